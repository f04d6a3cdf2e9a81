// CORS for an API that pages on other origins call with cookies. The sidecar answers preflight
// requests, and replaces whatever the backends say about CORS. CORS only decides who may read a
// response: a form on any site can still send a POST, so keep your protection against CSRF.
const ORIGINS = ['https://shop.example'];

export default defineRoute((req) => {
  const origin = ORIGINS.find((allowed) => allowed === req.headers.get('origin')) ?? null; // null sets no header

  if (req.method === 'OPTIONS' && req.headers.has('access-control-request-method')) {
    const headers = {
      'Access-Control-Allow-Origin': origin,
      'Access-Control-Allow-Credentials': 'true',
      'Access-Control-Allow-Methods': 'GET, POST, PUT, PATCH, DELETE',
      'Access-Control-Allow-Headers': 'Authorization, Content-Type',
      'Access-Control-Max-Age': 600,
      Vary: 'Origin',
    };
    return { rule: 'preflight', respond: { status: 204, headers } };
  }

  return {
    cluster: req.path.startsWith('/search') ? 'two' : 'one',
    responseEdits: {
      remove: 'Access-Control-Allow-*',
      set: { 'Access-Control-Allow-Origin': origin, 'Access-Control-Allow-Credentials': 'true' },
      // Vary keeps caches from giving one origin the response for another.
      append: { Vary: 'Origin', 'Access-Control-Expose-Headers': 'Retry-After' },
    },
  };
});
