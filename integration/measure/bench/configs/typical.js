// Parses the URL, tests three patterns, reads a cookie, and sets a header in each direction.
const ASSET = /\.(css|js|png|svg)$/, API = /^\/api\/v\d+\//, PAGE = /^\/one\/(\w*)/;

function route(req) {
  const { pathname } = new URL(req.url);
  if (ASSET.test(pathname) || API.test(pathname) || !PAGE.test(pathname)) return 'two';
  return {
    cluster: 'one',
    requestHeaders: { 'X-Group': req.cookies.get('group') ?? 'none' },
    responseHeaders: { 'Cache-Control': 'private' },
  };
}
