// Lets only some networks reach internal pages.
// request: GET /internal/metrics
// expect: one
const number = (address) => address.split('.').reduce((sum, part) => sum * 256 + Number(part), 0);
const NETWORKS = ['10.0.0.0/8', '172.16.0.0/12', '192.0.2.0/24'].map((network) => {
  const [address, bits] = network.split('/');
  return { first: number(address), size: 2 ** (32 - bits) };
});

export default (req) => {
  if (!req.path.startsWith('/internal/')) return 'two';
  const client = number(req.ip);
  return NETWORKS.some(({ first, size }) => client >= first && client < first + size) ? 'one' : { respond: { status: 403 } };
};
