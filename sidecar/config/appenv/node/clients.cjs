// This part tells which connections belong to HTTP clients, and what they will carry.
'use strict';

const http = require('http');
const http2 = require('http2');
const { addressOf, addressOfOrigin, format, isIntercepted } = require('./address.cjs');
const { noteOwnProxy } = require('./bypass.cjs');

/** @typedef {{ address: string, content: () => Content }} Intent */

/**
 * The connection that an HTTP client is about to open.
 * @type {Intent | undefined}
 */
let expected;
/**
 * The addresses of the latest requests. An agent or a mock library may open their connections later.
 * @type {Set<string>}
 */
const called = new Set();
const maxCalled = 10000;
/**
 * The addresses to which undici sends requests for other hosts.
 * @type {Set<string>}
 */
const sharedAddresses = new Set();

exports.watchClients = watchClients;
exports.contentOfConnection = contentOfConnection;

/**
 * Returns a function that tells what a connection carries; undefined if it is not known to be for HTTP.
 * Call that function late, because an app may set headers after it has created its request.
 * @param {ConnectOptions} options
 * @returns {(() => Content) | undefined}
 */
function contentOfConnection(options) {
  const target = addressOf(options);
  if (expected && expected.address === format(target)) return expected.content;
  const ofRequest = ['headers', '_agentKey'].some((name) => name in options); // a request may have no agent
  if (ofRequest) return () => contentOf(options.protocol, isForItsHost(options));
  const offersHTTP = /^https?:$/.test(options.protocol || '') || /\b(?:h2|http\/1\.1)\b/.test(String(options.ALPNProtocols));
  return offersHTTP || isIntercepted(target) || called.has(format(target)) ? () => '' : undefined;
}

/** Sets `expected` whenever http, https, http2 or undici, which implements fetch, opens a connection. */
function watchClients() {
  separatePools();
  watchAgents();
  http2.connect = expecting(http2.connect, (origin) => ({ address: addressOfOrigin(origin), content: () => 'h2c' }));
  watchUndici();
}

function watchAgents() {
  if (!http.Agent.prototype.createSocket) return; // it is undocumented; without it, contentOfConnection goes by the options
  http.Agent.prototype.createSocket = expecting(http.Agent.prototype.createSocket, (request, options) => {
    const address = format(addressOf(options));
    if (!(request instanceof http.ClientRequest)) return { address, content: () => '' }; // an agent that connects in advance
    noteOwnProxy(address, request.path);
    return { address, content: () => contentOf(request.protocol, isFor(address, request.path, request.getHeader('host'))) };
  });
}

function watchUndici() {
  if (parseInt(process.versions.node) < 16) return;
  const channels = ['client:beforeConnect', 'request:create'].map((name) => require('diagnostics_channel').channel(`undici:${name}`));
  Object.defineProperty(http, Symbol('outrider.channels'), { value: channels }); // Node 16 forgets channels that nothing refers to
  channels[0].subscribe(({ connectParams }) => {
    const address = addressOfOrigin(connectParams);
    noteCall(address);
    expected = { address, content: () => contentOf(connectParams.protocol, !sharedAddresses.has(address)) };
    queueMicrotask(() => { expected = undefined; });
  });
  channels[1].subscribe(({ request }) => {
    const address = addressOfOrigin(request.origin);
    noteOwnProxy(address, request.path);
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
    noteCall(format(addressOf(options)));
    if (!(pool in options)) Reflect.set(options, pool, isForItsHost(options) ? '' : ':other-host');
    return getName.call(this, options) + (Reflect.get(options, pool) || '');
  };
}

/** @param {string} address */
function noteCall(address) {
  called.delete(address);
  called.add(address);
  if (called.size > maxCalled) called.delete(called.values().next().value || '');
}

/**
 * Returns the content of a connection for HTTP/1.
 * @param {string | undefined} protocol
 * @param {boolean} forItsHost
 * @returns {Content}
 */
function contentOf(protocol, forItsHost) {
  if (protocol === 'https:') return '';
  return forItsHost ? 'http' : 'vhost';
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
