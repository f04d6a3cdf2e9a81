// What an AI agent may reach. It calls https:// addresses through the sidecar, which lets it talk to these
// hosts alone and adds their API keys, so that neither the agent nor a prompt can give them away.
//
//   outbound: { script: true, allow: [] }       # and the agent gets the variables of `outrider env`
//   script: { file: agent.ts, secrets: [SEARCH_KEY, TICKETS_KEY] }
//   clusters:
//     one: { backends: ["https://api.search.example"], intercept: true }
//     two: { backends: ["https://api.tickets.example"], intercept: true }
//
// The script sees no tunnels to other hosts; `allow: []` refuses those. Give the agent its own container,
// because one that the sidecar runs inherits the keys.
const HOSTS = new Map([
  ['api.search.example', { cluster: 'one', key: 'SEARCH_KEY', methods: ['GET'] }],
  ['api.tickets.example', { cluster: 'two', key: 'TICKETS_KEY', methods: ['GET', 'POST'] }],
]);

export default defineRoute((req, ctx) => {
  // Only the agent's calls get the keys. If the agent also serves requests, return 'app' here.
  if (req.listener !== 'outbound') return { respond: { status: 403 }, rule: 'incoming' };

  const host = HOSTS.get(req.host);
  if (!host) return { respond: { status: 403, body: `${req.host} is not among the allowed hosts\n` }, rule: 'unknown host' };
  if (!host.methods.includes(req.method)) return { respond: { status: 405 }, rule: 'method' };
  const key = ctx.env[host.key];
  if (!key) return { respond: { status: 503, body: `${host.key} is not set\n` }, rule: 'no key' };
  return { cluster: host.cluster, rule: req.host, requestHeaders: { Authorization: `Bearer ${key}` }, limit: { key: req.host, rate: '60/min' } };
});
