// Chooses a cluster by the first matching prefix.
// request: GET /static/app.js
// expect: three
const ROUTES = [['/api/', 'one'], ['/auth/', 'one'], ['/images/', 'three'], ['/static/', 'three']];

export default (req) => {
  for (const [prefix, cluster] of ROUTES) {
    if (req.path.startsWith(prefix)) return cluster;
  }
  return 'two';
};
