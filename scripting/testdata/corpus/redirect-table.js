// Redirects old pages by a table.
// request: GET /company/team
// expect: 301
const MOVED = new Map([['/company/team', '/about'], ['/jobs', '/careers'], ['/docs/v1', '/docs']]);

export default (req) => {
  const url = new URL(req.url);
  const target = MOVED.get(url.pathname);
  return target ? { respond: { status: 301, headers: { Location: `${url.origin}${target}${url.search}` } } } : 'one';
};
