// Combines a URL, three patterns, a cookie and two header edits.
// request: GET /products/4711?ref=home
// header: cookie: theme=dark; beta=0
// expect: one
const ASSET = /\.(css|js|png|svg|woff2)$/, API = /^\/api\/v\d+\//, PRODUCT = /^\/products\/(\d+)$/;

export default (req) => {
  const url = new URL(req.url);
  if (ASSET.test(url.pathname)) return 'three';
  if (API.test(url.pathname)) return 'two';
  return {
    cluster: req.cookies.get('beta') === '1' ? 'two' : 'one',
    requestHeaders: { 'X-Page': PRODUCT.test(url.pathname) ? 'product' : 'other' },
    responseHeaders: { 'Cache-Control': 'private' },
  };
};
