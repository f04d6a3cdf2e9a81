// typical.js as most people would write it: each call builds a URL and a decision object.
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
