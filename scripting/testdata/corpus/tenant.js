// Turns a subdomain into a path and a header.
// request: GET /dashboard
// header: x-site: acme.example.com
// expect: one
export default (req) => {
  const [tenant, ...domain] = (req.headers.get('x-site') ?? req.host).split('.');
  if (domain.length < 2 || tenant === 'www') return 'two';
  return { cluster: 'one', path: `/tenants/${tenant}${req.path}`, requestHeaders: { 'X-Tenant': tenant } };
};
