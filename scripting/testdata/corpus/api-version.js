// Chooses a cluster by the version in the path, and removes it.
// request: GET /api/v2/orders/17
// expect: two
export default (req) => {
  const match = req.path.match(/^\/api\/v(\d+)(\/.*)$/);
  if (!match) return 'three';
  return { cluster: Number(match[1]) >= 2 ? 'two' : 'one', path: match[2], requestHeaders: { 'X-Api-Version': match[1] } };
};
