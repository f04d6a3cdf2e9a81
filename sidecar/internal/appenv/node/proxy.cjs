// Outrider preloads this module to make Node's HTTP clients follow http_proxy, https_proxy and no_proxy.
// To turn it off, write `outbound: { runtimes: false }` in the sidecar's configuration.
//
// It changes no request, and sets no agent or dispatcher. It only replaces each connection that an HTTP
// client opens by a CONNECT tunnel. A client that follows the variables itself, such as axios, connects to
// the proxy, and is left alone unless it would lose its TLS options. The module warns of each connection
// that stays direct, if that leads to a cluster or carries HTTP. It avoids recent syntax, because an error
// here would stop every program.
'use strict';

const crypto = require('crypto');
const fs = require('fs');
const http = require('http');
const http2 = require('http2');
const net = require('net');
const stream = require('stream');
const tls = require('tls');

/** @typedef {{ host: string, port: number }} Address */
/** @typedef {'http' | 'h2c' | ''} Content of a tunnel: cleartext HTTP/1 for its host, cleartext HTTP/2, or anything else */
/**
 * @typedef {object} Intent
 * @property {string} address
 * @property {() => Content} content
 */
/** @typedef {{ target: Address, trace: Error }} Bypass a direct connection, and the stack that has opened it */

const proxies = { http: parseProxy(variable('http_proxy')), https: parseProxy(variable('https_proxy')) };
const noProxy = variable('no_proxy') || (proxies.https ? '' : 'localhost,127.0.0.0/8,::1'); // it may be lost with https_proxy
const exempt = noProxy.toLowerCase().split(/[\s,]+/).filter(Boolean);
const authority = readAuthority(process.env.NODE_EXTRA_CA_CERTS);
const connectSocket = net.Socket.prototype.connect;
const connectTLS = tls.connect;

/**
 * The connection that an HTTP client is about to open. Other connections are not ours to change.
 * @type {Intent | undefined}
 */
let expected;
/** The addresses to which undici sends requests for other hosts. @type {Set<string>} */
const sharedAddresses = new Set();
/** The address to which each tunnel leads. @type {WeakMap<object, Address>} */
const tunnels = new WeakMap();
/** The sockets that connect directly, although no_proxy does not say so. @type {WeakMap<object, Bypass>} */
const direct = new WeakMap();
/** The addresses whose bypass has been reported. @type {Set<string>} */
const reported = new Set();

const installed = Symbol.for('outrider.proxy');
if (!(installed in net)) { // a nested sidecar preloads a second copy
  Object.defineProperty(net, installed, { value: true });
  watchClients();
  separatePools();
  keepAgentsOfAxios();
  replaceConnections();
  watchSessions();
}

/** Sets `expected` whenever http, https, http2 or undici, which implements fetch, opens a connection. */
function watchClients() {
  http.Agent.prototype.createSocket = expecting(http.Agent.prototype.createSocket, (request, options) => {
    const address = format(addressOf(options));
    if (!(request instanceof http.ClientRequest)) return { address, content: () => '' }; // an agent that connects in advance
    return { address, content: () => contentOf(request.protocol, isFor(address, request.path, request.getHeader('host'))) };
  });
  http2.connect = expecting(http2.connect, (origin) => ({ address: addressOfOrigin(origin), content: () => 'h2c' }));
  if (parseInt(process.versions.node) < 16) return;
  const channels = ['client:beforeConnect', 'request:create'].map((name) => require('diagnostics_channel').channel(`undici:${name}`));
  Object.defineProperty(http, installed, { value: channels }); // Node 16 forgets channels that nothing refers to
  channels[0].subscribe(({ connectParams }) => {
    const address = addressOfOrigin(connectParams);
    expected = { address, content: () => contentOf(connectParams.protocol, !sharedAddresses.has(address)) };
    queueMicrotask(() => { expected = undefined; });
  });
  channels[1].subscribe(({ request }) => {
    const address = addressOfOrigin(request.origin);
    if (!isFor(address, request.path, request.host || address)) sharedAddresses.add(address);
  });
}

/**
 * Returns a function like `open`, during which a connection is expected.
 * @param {Function} open
 * @param {(...args: any[]) => Intent} intent describes it, given the arguments
 */
function expecting(open, intent) {
  return new Proxy(open, {
    apply(_, self, args) {
      expected = intent(...args);
      try {
        return open.apply(self, args);
      } finally {
        expected = undefined;
      }
    },
  });
}

/** Keeps the two kinds of tunnels in separate pools. An agent's options keep their pool if the app changes the headers later. */
function separatePools() {
  const { getName } = http.Agent.prototype;
  const pool = Symbol('outrider.pool');
  http.Agent.prototype.getName = function name(options = {}) {
    if (!(pool in options)) Reflect.set(options, pool, isForItsHost(options) ? '' : ':other-host');
    return getName.call(this, options) + (Reflect.get(options, pool) || '');
  };
}

/** With a proxy, axios sends https:// calls to it in cleartext, and ignores its httpsAgent. This undoes that where it matters. */
function keepAgentsOfAxios() {
  http.request = new Proxy(http.request, {
    apply(request, self, args) {
      const options = withOwnTLS(args[0] || {});
      return options ? require('https').request(options, ...args.slice(1)) : request.apply(self, args);
    },
  });
}

/**
 * Returns the options that a request of axios would have without the proxy, if its agent has TLS options
 * and the host is not intercepted.
 * @param {ConnectOptions} options
 */
function withOwnTLS(options) {
  const agent = options.agents && options.agents.https;
  if (!agent || !hasTLSOptions(agent.options) || !isProxy(addressOf({ host: options.hostname, port: options.port }))) return undefined;
  const [, host, port, path] = /^https:\/\/([^/]+?)(?::(\d+))?(\/.*)$/.exec(options.path || '') || [];
  const target = addressOf({ host, port: port || 443 });
  return host && !isIntercepted(target) ? { ...options, ...target, hostname: target.host, protocol: 'https:', path, agent } : undefined;
}

/**
 * Reports whether the options of an agent choose the servers to trust, or a client certificate.
 * @param {Record<string, unknown>} options
 */
function hasTLSOptions(options = {}) {
  return options.rejectUnauthorized === false || ['ca', 'crl', 'cert', 'pfx', 'secureContext', 'checkServerIdentity'].some((name) => options[name]);
}

function replaceConnections() {
  net.Socket.prototype.connect = function connect(/** @type {any[]} */ ...args) {
    const { options, listener } = normalize(Array.isArray(args[0]) ? args[0] : args);
    const proxy = proxyFor(options, this.encrypted ? proxies.https : proxies.http);
    if (!proxy || this.encrypted || !takesTunnel(options)) {
      noteDirect(this, options);
      return connectSocket.apply(this, args);
    }
    if (listener) this.once('connect', listener);
    const intent = intentOf(options);
    return openTunnel(this, proxy, addressOf(options), intent ? intent.content : () => contentOf(options.protocol, isForItsHost(options)));
  };
  tls.connect = function connect(...args) {
    const { options, listener } = normalize(args);
    const { socket } = options;
    const target = socket && tunnels.get(socket);
    if (socket && target) return secure(socket, { ...options, host: options.host || target.host }, listener);
    if (socket) return watchDirect(connectTLS.apply(this, args), direct.get(socket));
    const proxy = proxyFor(options, proxies.https);
    if (!proxy || !takesTunnel(options)) return connectTLS.apply(this, args);
    return secure(openTunnel(new net.Socket({ allowHalfOpen: true }), proxy, addressOf(options), () => ''), options, listener);
  };
}

/**
 * Converts the arguments of the connect functions: ([port, [host]], [options], [listener]).
 * @param {any[]} args
 * @returns {{ options: ConnectOptions, listener?: () => void }}
 */
function normalize(args) {
  const positional = typeof args[0] === 'object' ? {} : { port: args[0], host: typeof args[1] === 'string' ? args[1] : undefined };
  return { options: { ...positional, ...args.find((a) => typeof a === 'object') }, listener: args.find((a) => typeof a === 'function') };
}

/**
 * Returns the proxy that the variables name for a connection, if any.
 * @param {ConnectOptions} options
 * @param {Address | undefined} proxy
 */
function proxyFor(options, proxy) {
  return isRemote(options) && !isExempt(addressOf(options)) ? proxy : undefined;
}

/**
 * Reports whether a connection uses TCP, and leads elsewhere than to the proxy.
 * @param {ConnectOptions} options
 */
function isRemote(options) {
  const target = addressOf(options);
  return !options.path && target.port > 0 && !isProxy(target);
}

/** @param {Address} target */
function isProxy(target) {
  return Object.values(proxies).some((proxy) => proxy && format(proxy) === format(target));
}

/** @param {Address} target */
function isExempt(target) {
  return exempt.some((entry) => matches(entry, target));
}

/** @param {Address} target */
function clusterAt({ host, port }) {
  const canonical = (/** @type {string} */ name) => name.replace(/\.$/, '').replace(/^(?:localhost|::1)$/, '127.0.0.1');
  return clusters.find((cluster) => cluster.port === port && canonical(cluster.host) === canonical(host));
}

/** @param {Address | undefined} target */
function isIntercepted(target) {
  const cluster = target && clusterAt(target);
  return Boolean(cluster && cluster.intercept);
}

/** @param {ConnectOptions} options */
function intentOf(options) {
  return expected && expected.address === format(addressOf(options)) ? expected : undefined;
}

/**
 * Reports whether a connection is for HTTP, and has no option that a proxy cannot honour. Such an option
 * may be an access check.
 * @param {ConnectOptions} options
 */
function takesTunnel(options) {
  if (!isForHTTP(options)) return false;
  const obstacle = /** @type {const} */ (['lookup', 'localAddress', 'blockList', 'onread']).find((name) => options[name]);
  if (obstacle) report(bypassTo(addressOf(options)), `they have the option ${obstacle}`);
  return !obstacle;
}

/**
 * Reports whether a connection is known to be for HTTP before it has carried anything.
 * @param {ConnectOptions} options
 */
function isForHTTP(options) {
  const ofRequest = 'headers' in options || /^https?:$/.test(options.protocol || ''); // a request may have no agent
  const offersHTTP = /\b(?:h2|http\/1\.1)\b/.test(String(options.ALPNProtocols));
  return Boolean(intentOf(options)) || ofRequest || offersHTTP || isIntercepted(addressOf(options));
}

/**
 * Watches a socket that connects without the proxy.
 * @param {Socket} socket
 * @param {ConnectOptions} options
 */
function noteDirect(socket, options) {
  const target = addressOf(options);
  if (!isRemote(options)) return;
  if (!isExempt(target)) watchDirect(socket, bypassTo(target));
  else if (clusterAt(target) && needsProxy(socket)) report(bypassTo(target), 'no_proxy covers that address');
}

/**
 * Reports a direct socket at once if it leads to a cluster, and otherwise if it begins with an HTTP request.
 * @param {Socket} socket
 * @param {Bypass | undefined} bypass
 */
function watchDirect(socket, bypass) {
  if (!bypass) return socket;
  direct.set(socket, bypass);
  if (clusterAt(bypass.target)) reportIfDirect(socket);
  else onFirstWrite(socket, (text) => /^[A-Z]+ \S+ HTTP\/\d|^(?:GET|HEAD|POST|PUT|PATCH|DELETE) \//.test(text) && reportIfDirect(socket));
  return socket;
}

/** Reports the direct sockets of HTTP/2 sessions, whose writes JavaScript does not see. */
function watchSessions() {
  http2.connect = new Proxy(http2.connect, {
    apply: (connect, self, args) => connect.apply(self, args).once('connect', (/** @type {unknown} */ _, /** @type {Socket} */ socket) => reportIfDirect(socket)),
  });
}

/**
 * @param {Socket} socket
 * @param {(text: string) => unknown} listener gets the beginning of what is written
 */
function onFirstWrite(socket, listener) {
  const { _write, _writev } = socket;
  const first = (/** @type {string | Buffer} */ chunk) => {
    Object.assign(socket, { _write, _writev });
    listener(String(chunk.slice(0, 8192)));
  };
  socket._write = (chunk, ...args) => {
    first(chunk);
    _write.call(socket, chunk, ...args);
  };
  socket._writev = (chunks, done) => {
    first(chunks[0].chunk);
    _writev.call(socket, chunks, done);
  };
}

/** @param {Socket} socket */
function reportIfDirect(socket) {
  const bypass = direct.get(socket);
  if (bypass && needsProxy(socket)) report(bypass, proxies.https ? 'the app opens their connections itself' : 'this process has lost the variable https_proxy');
}

/**
 * Reports whether such a socket is meant to use the proxy. With `http: false`, which sets only https_proxy, only TLS is.
 * @param {Socket} socket
 */
function needsProxy(socket) {
  return Boolean(socket.encrypted || proxies.http || !proxies.https);
}

/**
 * @param {Address} target
 * @returns {Bypass}
 */
function bypassTo(target) {
  const limit = Reflect.get(Error, 'stackTraceLimit');
  Reflect.set(Error, 'stackTraceLimit', 30); // Node's own frames may fill the default of 10
  const trace = new Error();
  Reflect.set(Error, 'stackTraceLimit', limit);
  return { target, trace };
}

/**
 * Warns of a bypass. It does not use process.emitWarning, because many test scripts have --no-warnings.
 * @param {Bypass} bypass
 * @param {string} reason
 */
function report({ target, trace }, reason) {
  const address = format(target);
  if (reported.has(address)) return;
  reported.add(address);
  const cluster = clusterAt(target);
  const [, client] = /[( ](?:file:\/\/)?(\/.*:\d+):\d+\)?$/m.exec(String(trace.stack)) || []; // the frames of this module name no file
  warn(`outrider: calls to ${address}${cluster ? ` (cluster ${cluster.name})` : ''} bypass the sidecar, because ${reason}${client ? `; the client is at ${client}` : ''}`);
}

/**
 * Returns the content of a connection for HTTP/1.
 * @param {string | undefined} protocol
 * @param {boolean} forItsHost
 * @returns {Content}
 */
function contentOf(protocol, forItsHost) {
  return protocol !== 'https:' && forItsHost ? 'http' : '';
}

/**
 * Reports whether a request is for the address to which it is sent, and not for a proxy of the app or a virtual host.
 * @param {string} address
 * @param {string} path
 * @param {unknown} host its Host header
 */
function isFor(address, path, host) {
  return path.startsWith('/') && [address, address.replace(/:\d+$/, '')].includes(String(host).toLowerCase());
}

/**
 * Is like isFor, as far as the options of a connection tell.
 * @param {ConnectOptions} options
 */
function isForItsHost(options) {
  const address = format(addressOf(options));
  const named = Object.entries(options.headers || {}).find(([name]) => name.toLowerCase() === 'host');
  return options.method !== 'CONNECT' && isFor(address, '/', named ? named[1] : address);
}

/**
 * Connects a socket through the proxy. It stays in the state "connecting" until the tunnel is open.
 * @param {Socket} socket
 * @param {Address} proxy
 * @param {Address} target
 * @param {() => Content} content is asked late, because an app may set headers after it has created its request
 */
function openTunnel(socket, proxy, target, content) {
  const { emit, push } = socket;
  const address = format(target);
  let response = '';
  tunnels.set(socket, target);
  socket.emit = (event, ...args) => {
    if (event !== 'connect') return event !== 'ready' && emit.call(socket, event, ...args);
    const announced = content();
    const head = `CONNECT ${address} HTTP/1.1\r\nHost: ${address}\r\n${announced && `X-Outrider-Tunnel: ${announced}\r\n`}\r\n`;
    socket._write(head, 'latin1', (error) => error && socket.destroy(error)); // ahead of what the client has written
    socket._read(0);
    socket.connecting = true;
    return true;
  };
  socket.push = (chunk) => {
    response += chunk ? chunk.toString('latin1') : '';
    const end = response.indexOf('\r\n\r\n');
    if (chunk && end < 0) return true;
    if (!chunk || !/^HTTP\S+ 2/.test(response)) {
      socket.destroy(refusal(address, response));
      return false;
    }
    Object.assign(socket, { emit, push, connecting: false });
    socket.emit('connect');
    socket.emit('ready');
    return socket.push(Buffer.from(response.slice(end + 4), 'latin1'));
  };
  return connectSocket.call(socket, proxy);
}

/**
 * @param {string} address
 * @param {string} response of the proxy, as far as it has arrived
 */
function refusal(address, response) {
  const status = response.split('\r\n')[0].replace(/^\S+ /, '') || 'no response';
  const reason = (response.split('\r\n\r\n')[1] || '').split('\n')[0];
  return Object.assign(new Error(`the sidecar has opened no tunnel to ${address}: ${status}${reason && ': '}${reason}`), { code: 'ECONNREFUSED' });
}

/**
 * Starts TLS in a tunnel. It hides the socket behind a stream, because TLS would take over a socket at
 * once, and read the response of the proxy.
 * @param {Socket} tunnel
 * @param {ConnectOptions} options
 * @param {(() => void) | undefined} listener
 */
function secure(tunnel, options, listener) {
  const socket = new stream.Duplex({
    read: () => tunnel.resume(),
    write: (chunk, _, done) => tunnel.write(chunk, () => done()),
    final: (done) => tunnel.end(() => done()),
  });
  const servername = options.servername && options.servername.replace(/\.$/, ''); // RFC 6066, section 3; the sidecar refuses the dot
  const secured = connectTLS({ ...options, ...trustFor(options, tunnels.get(tunnel)), servername, socket }, listener);
  tunnel.on('data', (chunk) => socket.push(chunk) || tunnel.pause());
  tunnel.on('end', () => socket.push(null));
  tunnel.on('error', (error) => secured.destroy(error));
  secured.on('close', () => tunnel.destroy());
  for (const method of /** @type {const} */ (['ref', 'unref', 'setKeepAlive'])) {
    secured[method] = (...args) => {
      tunnel[method](...args);
      return secured;
    };
  }
  secured._getpeername = () => tunnel._getpeername();
  secured._getsockname = () => tunnel._getsockname();
  secured.connecting = tunnel.connecting;
  tunnel.once('connect', () => {
    secured.connecting = false;
    secured.emit('connect');
    secured.emit('ready');
  });
  tunnel.setNoDelay(true);
  return options.timeout ? secured.setTimeout(options.timeout) : secured;
}

/**
 * Returns the options that make a client with roots of its own trust the sidecar. A secureContext is shared
 * and cannot be copied, so it is left out where the server is known to be the sidecar.
 * @param {ConnectOptions} options
 * @param {Address | undefined} target
 */
function trustFor(options, target) {
  if (authority && options.secureContext && isIntercepted(target)) return { secureContext: undefined, ca: authority };
  return authority && options.ca ? { ca: [authority].concat(options.ca) } : {};
}

/**
 * Reports whether an entry of no_proxy applies: *, a network, or a host or domain with an optional port.
 * @param {string} entry
 * @param {Address} target
 */
function matches(entry, { host, port }) {
  const [network, bits] = entry.split('/');
  if (bits) {
    const family = net.isIP(host);
    if (!family || family !== net.isIP(network) || !net.BlockList || !(Number(bits) <= (family === 4 ? 32 : 128))) return false;
    const list = new net.BlockList();
    list.addSubnet(network, Number(bits), `ipv${family}`);
    return list.check(host, `ipv${family}`);
  }
  const [, name, only] = net.isIP(entry) ? ['', entry, ''] : /^[*.[]*(.*?)\]?(?::(\d+))?$/.exec(entry) || [];
  return entry === '*' || (!only || Number(only) === port) && `.${host.replace(/\.$/, '')}`.endsWith(`.${name}`);
}

/** @param {ConnectOptions} options */
function addressOf({ host, port }) {
  return { host: String(host || 'localhost').toLowerCase().replace(/^\[|\]$/g, ''), port: Number(port) };
}

/** @param {string | Origin} origin */
function addressOfOrigin(origin) {
  try {
    const url = typeof origin === 'string' ? new URL(origin) : origin;
    return format(addressOf({ host: url.hostname || url.host, port: url.port || (url.protocol === 'http:' ? 80 : 443) }));
  } catch (_) {
    return ''; // the client reports it
  }
}

/** @param {Address} address */
function format({ host, port }) {
  return `${net.isIP(host) === 6 ? `[${host}]` : encodeURIComponent(host)}:${port}`;
}

/** @param {string} name */
function variable(name) {
  return process.env[name] || process.env[name.toUpperCase()] || '';
}

/** @param {string} value */
function parseProxy(value) {
  const found = /^http:\/\/([^/@]+):(\d+)\/?$/.exec(value);
  return found ? addressOf({ host: found[1], port: found[2] }) : undefined;
}

/**
 * Returns the sidecar's certificate, if the file is its bundle. A client with its own `ca` ignores that file.
 * @param {string | undefined} path
 */
function readAuthority(path) {
  try {
    const first = fs.readFileSync(path || '', 'latin1').split(/(?<=-----END CERTIFICATE-----)/, 1)[0];
    return new crypto.X509Certificate(first).subject.includes('CN=Outrider CA ') ? first : undefined;
  } catch (_) {
    return undefined;
  }
}
