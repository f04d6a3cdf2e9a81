// Chooses a cluster by the first of four prefixes that matches. The load asks for the last one.
const ROUTES = [['/api/', 'two'], ['/auth/', 'two'], ['/static/', 'two'], ['/one/', 'one']];

function route(req) {
  for (const [prefix, cluster] of ROUTES) {
    if (req.path.startsWith(prefix)) return cluster;
  }
  return 'two';
}
