// Returns the cluster for each request: 'one' or 'two'. A saved change is active
// within a second, and the demo's terminal shows it. Uncomment a rule to try it.
function route(req, ctx) {
  // Answer without a backend: curl localhost:6188/teapot
  // if (req.path === '/teapot') return { respond: { status: 418, body: 'short and stout\n' } };

  // Route by a header: curl -H 'X-Beta: 1' localhost:6188/two/hello
  // if (req.headers.get('x-beta')) return 'one';

  // Spare a cluster that has lost a backend: curl localhost:6187/kill/one-a
  // if (ctx.clusters.one.healthy < 2) return 'two';

  return req.path.startsWith('/one/') ? 'one' : 'two';
}
