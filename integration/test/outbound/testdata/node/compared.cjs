// Calls three hosts with each client that supports a setting, and prints the results: node compared.cjs SETTING
// The sidecar intercepts open.same.example, and has no cluster for the other two.
const dns = require('node:dns');
const fs = require('node:fs');
const http = require('node:http');
const https = require('node:https');
const net = require('node:net');
const tls = require('node:tls');
const { once } = require('node:events');
const { text } = require('node:stream/consumers');
const { promisify } = require('node:util');

const origins = ['http://plain.same.example', 'https://closed.same.example', 'https://open.same.example'];
const ca = fs.readFileSync('mocks.pem');

/** @typedef {(url: string, agent?: http.Agent) => Promise<string>} Client */
/** @typedef {{ clients: Record<string, Client>, origins?: string[], prepare?: () => unknown, agent?: (url: string) => http.Agent }} Setting */

/** @param {string} url */
const moduleFor = (url) => (url.startsWith('https') ? https : http);

/** @type {Record<string, Client>} */
const withAgents = {
  http: async (url, agent) => text((await once(moduleFor(url).request(url, { method: 'POST', agent }).end('tea'), 'response'))[0]),
  axios: async (url, agent) => (await require('axios').post(url, 'tea', { httpAgent: agent, httpsAgent: agent })).data,
  got: (url, agent) => require('got').post(url, { body: 'tea', agent: agent && { http: agent, https: agent } }).text(),
};
if (process.env.WITH_REQUEST === 'true') {
  withAgents.request = async (url, agent) => (await promisify(require('request').post)({ url, body: 'tea', agent })).body;
}
/** @type {Record<string, Client>} */
const withDispatchers = {
  fetch: async (url) => (await fetch(url, { method: 'POST', body: 'tea' })).text(),
  undici: async (url) => (await require('undici').request(url, { method: 'POST', body: 'tea' })).body.text(),
};
/** @type {Record<string, Client>} */
const all = { ...withAgents, ...withDispatchers, 'got, HTTP/2': (url) => require('got').post(url, { body: 'tea', http2: true }).text() };

/** @type {(options: https.AgentOptions, watch?: (socket: net.Socket) => unknown) => Setting} */
const agentWith = (options, watch = () => {}) => ({
  clients: withAgents,
  agent: (url) => new (class extends moduleFor(url).Agent {
    createConnection(...args) {
      const socket = super.createConnection(...args);
      watch(socket);
      return socket;
    }
  })(options),
});

/** @type {net.LookupFunction} */
function failedQuery(host, _, done) {
  const resolver = new dns.Resolver();
  resolver.setServers(['127.0.0.1:9']); // nothing listens there
  resolver.resolve4(host, (error) => done(Object.assign(error, { message: `${error.syscall} failed` })));
}

/** @type {Record<string, Setting>} */
const settings = {
  'all clients': { clients: all },
  'unknown root': { clients: all, origins: [origins[1]] },
  'unknown host': { clients: all, origins: ['https://unknown.same.example'] },
  'roots of the global agent': { clients: withAgents, prepare: () => { https.globalAgent.options.ca = ca; } },
  'roots of an agent': agentWith({ ca }),
  'secure context': agentWith({ secureContext: tls.createSecureContext({ ca }) }),
  'pinned certificate': { ...agentWith({ checkServerIdentity: () => new Error('wrong pin') }), origins: origins.slice(1) },
  'nock': {
    clients: withAgents,
    prepare() {
      const nock = require('nock');
      nock.disableNetConnect();
      nock.enableNetConnect('127.0.0.1');
      for (const origin of origins) nock(origin).persist().post('/charges').reply(200, 'mocked');
    },
  },
  'nock, other path': {
    clients: withAgents,
    prepare: () => origins.map((origin) => require('nock')(origin, { allowUnmocked: true }).get('/other').reply(200)),
  },
  'mock agent of undici': {
    clients: withDispatchers,
    prepare() {
      const agent = new (require('undici').MockAgent)();
      for (const origin of origins) agent.get(origin).intercept({ path: '/charges', method: 'POST' }).reply(200, 'mocked').persist();
      require('undici').setGlobalDispatcher(agent);
    },
  },
  'mocked handle': agentWith({}, (socket) => { // msw takes a connection over at this point
    socket._handle.connect = () => void socket.destroy(new Error('mocked'));
  }),
  'refusal in the lookup event': agentWith({}, (socket) => socket.on('lookup', (_, address) => socket.destroy(new Error(`refused ${address}`)))),
  'refusal by a lookup function': agentWith({ lookup: (host, _, done) => done(new Error(`refused ${host}`)) }),
  'refusal as an unknown host': agentWith({ lookup: (_host, _, done) => done(Object.assign(new Error(), { code: 'ENOTFOUND' })) }),
  'failed query': { ...agentWith({ lookup: failedQuery }), origins: origins.slice(0, 2) },
  'failed query, trailing dot': { ...agentWith({ lookup: failedQuery }), origins: [`${origins[0]}.`] },
  'event of a failed lookup': {
    ...agentWith({}, (socket) => socket.on('lookup', (error, ...rest) => socket.destroy(new Error(`${error.syscall} ${rest}`)))),
    origins: ['http://unknown.same.example', 'https://unknown.same.example'],
  },
  'lookup function': agentWith({ lookup: dns.lookup }),
  'name that only the app knows': {
    ...agentWith({ lookup: (_, hints, done) => dns.lookup('plain.same.example', hints, done) }),
    origins: ['http://unknown.same.example'],
  },
  'peer': agentWith({ lookup: dns.lookup }, (socket) => socket.on('connect', () => socket.destroy(new Error(`peer ${socket.remoteAddress}:${socket.remotePort}`)))),
  'agent that connects later': {
    clients: withAgents,
    agent: (url) => Object.assign(new (moduleFor(url).Agent)(), {
      createConnection: ({ host, port }, done) => void setImmediate(() => done(null, (url.startsWith('https') ? tls : net).connect(port, host))),
    }),
  },
};

/** @param {NodeJS.ErrnoException} error */
const describe = ({ code = '', message }) => (/^E(?:NOTFOUND|AI_AGAIN)$/.test(code) ? 'unknown host' : message);

(async () => {
  const setting = settings[process.argv[2]];
  setting.prepare?.();
  for (const [name, client] of Object.entries(setting.clients)) {
    for (const origin of setting.origins ?? origins) {
      console.log(`${name}, ${origin}: ${await client(`${origin}/charges`, setting.agent?.(origin)).catch((error) => describe(error.cause ?? error))}`);
    }
  }
  process.exit(); // got keeps its HTTP/2 sessions
})();
