// Keeps a visitor in one group of an experiment.
// request: GET /pricing
// header: cookie: theme=dark; consent=yes
// expect: two
export default (req, ctx) => {
  const known = req.cookies.get('group');
  const group = known ?? (ctx.hash(req.ip) < 0 ? 'test' : 'control');
  const cluster = group === 'test' ? 'one' : 'two';
  if (known) return cluster;
  return { cluster, responseHeaders: { 'Set-Cookie': `group=${group}; Path=/; Max-Age=86400` } };
};
