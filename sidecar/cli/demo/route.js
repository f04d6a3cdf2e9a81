// Returns the cluster for each request: 'one' or 'two'. A saved change is active
// within a second, and the demo's terminal shows it.
//
// Things to try:
//   if (req.path === '/teapot') return { respond: { status: 418, body: 'short and stout' } };
//   if (req.headers.get('x-beta')) return 'one';
//   return ctx.clusters.one.healthy > 1 ? 'one' : 'two';
function route(req, ctx) {
  return req.path.startsWith('/one/') ? 'one' : 'two';
}
