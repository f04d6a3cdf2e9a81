// Outrider preloads this module to make Node's HTTP clients follow http_proxy, https_proxy and no_proxy.
// To turn it off, write `outbound: { runtimes: false }` in the sidecar's configuration.
//
// It changes no request, and sets no agent or dispatcher. It only replaces each connection that an HTTP
// client opens by a CONNECT tunnel. A client that follows the variables itself, such as axios, connects to
// the proxy, and is left alone. It avoids recent syntax, because an error here would stop every program.
'use strict';

const crypto = require('crypto');
const fs = require('fs');
const http = require('http');
const http2 = require('http2');
const net = require('net');
const stream = require('stream');
const tls = require('tls');

/** @typedef {{ host: string, port: number }} Address */

const proxies = { http: parseProxy(variable('http_proxy')), https: parseProxy(variable('https_proxy')) };
const exempt = variable('no_proxy').toLowerCase().split(/[\s,]+/).filter(Boolean);
const authority = readAuthority(process.env.NODE_EXTRA_CA_CERTS);
const connectSocket = net.Socket.prototype.connect;
const connectTLS = tls.connect;

/** The address to which an HTTP client is about to connect. Other connections are not ours to change. */
let expected = '';
/** The addresses that undici uses as proxies. @type {Set<string>} */
const ownProxies = new Set();
/** The addresses whose bypass has been reported. @type {Set<string>} */
const reported = new Set();

const installed = Symbol.for('outrider.proxy');
if (!(installed in net)) { // a nested sidecar preloads a second copy
  Object.defineProperty(net, installed, { value: true });
  watchClients();
  replaceConnections();
}

/** Sets `expected` whenever http, https, http2 or undici, which implements fetch, opens a connection. */
function watchClients() {
  http.Agent.prototype.createSocket = expecting(http.Agent.prototype.createSocket, (_, options) => format(addressOf(options)));
  http2.connect = expecting(http2.connect, addressOfOrigin);
  if (parseInt(process.versions.node) < 16) return;
  const channels = ['undici:client:beforeConnect', 'undici:request:create'].map((name) => require('diagnostics_channel').channel(name));
  Object.defineProperty(http, installed, { value: channels }); // Node 16 forgets channels that nothing refers to
  channels[0].subscribe(({ connectParams }) => {
    expected = addressOfOrigin(connectParams);
    queueMicrotask(() => { expected = ''; });
  });
  channels[1].subscribe(({ request }) => {
    if (!request.path.startsWith('/')) ownProxies.add(addressOfOrigin(request.origin));
  });
}

/**
 * Returns a function like `open`, during which a connection is expected.
 * @param {Function} open
 * @param {(...args: any[]) => string} address returns its address, given the arguments
 */
function expecting(open, address) {
  return new Proxy(open, {
    apply(_, self, args) {
      expected = address(...args);
      try {
        return open.apply(self, args);
      } finally {
        expected = '';
      }
    },
  });
}

function replaceConnections() {
  const { getName } = http.Agent.prototype;
  http.Agent.prototype.getName = function name(options = {}) { // the two kinds of tunnels need separate pools
    return getName.call(this, options) + (isForItsHost(options) ? '' : ':other-host');
  };
  net.Socket.prototype.connect = function connect(/** @type {any[]} */ ...args) {
    const { options, listener } = normalize(Array.isArray(args[0]) ? args[0] : args);
    const proxy = !this.encrypted && proxyFor(options, proxies.http);
    if (!proxy) return connectSocket.apply(this, args);
    if (listener) this.once('connect', listener);
    return openTunnel(this, proxy, addressOf(options), isForItsHost(options));
  };
  tls.connect = function connect(...args) {
    const { options, listener } = normalize(args);
    const proxy = !options.socket && proxyFor(options, proxies.https);
    if (!proxy) return connectTLS.apply(this, args);
    return secure(openTunnel(new net.Socket({ allowHalfOpen: true }), proxy, addressOf(options), false), options, listener);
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
 * Returns the proxy through which a connection has to go, if any.
 * @param {ConnectOptions} options
 * @param {Address | undefined} proxy
 */
function proxyFor(options, proxy) {
  const target = addressOf(options);
  const address = format(target);
  const isHTTP = address === expected || 'headers' in options || /^https?:$/.test(options.protocol || ''); // also without an agent
  if (!proxy || !isHTTP || options.path || !target.port || address === format(proxy) || exempt.some((entry) => matches(entry, target))) {
    return undefined;
  }
  if (!options.lookup && !options.localAddress) return proxy;
  if (!reported.has(address)) { // a proxy cannot honour these options, and lookup may be an access check
    reported.add(address);
    process.emitWarning(`calls to ${address} bypass the sidecar, because they have the option ${options.lookup ? 'lookup' : 'localAddress'}`, 'Outrider');
  }
  return undefined;
}

/**
 * Reports whether a connection carries requests for the host that it leads to, and not to a proxy of the app.
 * @param {ConnectOptions} options
 */
function isForItsHost(options) {
  const target = addressOf(options);
  const named = Object.entries(options.headers || {}).find(([name]) => name.toLowerCase() === 'host');
  const spellings = [format(target), format(target).replace(/:\d+$/, '')];
  return options.method !== 'CONNECT' && !ownProxies.has(format(target)) && (!named || spellings.includes(String(named[1]).toLowerCase()));
}

/**
 * Connects a socket through the proxy. It stays in the state "connecting" until the tunnel is open.
 * @param {Socket} socket
 * @param {Address} proxy
 * @param {Address} target
 * @param {boolean} cleartext tells the sidecar to read the requests in the tunnel, whatever its host
 */
function openTunnel(socket, proxy, target, cleartext) {
  const { emit, push } = socket;
  const address = format(target);
  let response = '';
  socket.emit = (event, ...args) => {
    if (event !== 'connect') return event !== 'ready' && emit.call(socket, event, ...args);
    const head = `CONNECT ${address} HTTP/1.1\r\nHost: ${address}\r\n${cleartext ? 'X-Outrider-Tunnel: http\r\n' : ''}\r\n`;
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
  const ca = options.ca && authority ? [authority].concat(options.ca) : options.ca;
  const secured = connectTLS({ ...options, ca, socket }, listener);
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
  tunnel.setNoDelay(true);
  return options.timeout ? secured.setTimeout(options.timeout) : secured;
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
