// Tests three patterns on the path, reads a cookie, and sets a header in each direction. Like the versions
// for njs and Lua, whose configurations name the headers, a call fills in a value and builds no object.
const ASSET = /\.(css|js|png|svg)$/, API = /^\/api\/v\d+\//, PAGE = /^\/one\/(\w*)/;
const requestHeaders = { 'X-Group': '' };
const decision = { cluster: 'one', requestHeaders, responseHeaders: { 'Cache-Control': 'private' } };

function route(req) {
  const path = req.path;
  if (ASSET.test(path) || API.test(path) || !PAGE.test(path)) return 'two';
  requestHeaders['X-Group'] = req.cookies.get('group') ?? 'none';
  return decision;
}
