// This part warns of each connection that stays direct, if it leads to a cluster or carries HTTP, and of the app's own proxies.
'use strict';

const http2 = require('http2');
const { addressOf, clusterAt, format } = require('./address.cjs');
const { lacksTunnels } = require('./internals.cjs');
const { isExempt, onlyTLS, proxy, variableNaming } = require('./variables.cjs');

/** @typedef {{ target: Address, trace: Error }} Bypass a direct connection, and the stack that has opened it */

/**
 * The sockets that connect directly, although no_proxy does not say so.
 * @type {WeakMap<object, Bypass>}
 */
const direct = new WeakMap();
/**
 * The addresses whose bypass has been reported.
 * @type {Set<string>}
 */
const reported = new Set();

exports.noteDirect = noteDirect;
exports.noteOwnProxy = noteOwnProxy;
exports.noteProxyVariable = noteProxyVariable;
exports.watchLayer = (/** @type {Socket} */ secured, /** @type {Socket} */ below) => watchDirect(secured, direct.get(below));
exports.watchSessions = watchSessions;

/**
 * Watches a socket that connects without the proxy.
 * @param {Socket} socket
 * @param {Address} target
 */
function noteDirect(socket, target) {
  if (!isExempt(target)) watchDirect(socket, bypassTo(target));
  else if (clusterAt(target) && needsProxy(socket)) report(bypassTo(target), 'no_proxy covers that address');
}

/**
 * Reports a request that asks another proxy than the sidecar for a cluster.
 * @param {string} address to which it is sent
 * @param {string} path a URL or host:port, if the request is for a proxy
 */
function noteOwnProxy(address, path) {
  const [, scheme, host, port] = /^(?:(https?):\/\/)?([^/]+?)(?::(\d+))?(?:\/|$)/.exec(path) || [];
  const target = addressOf({ host, port: port || (scheme === 'http' ? 80 : 443) });
  if (!host || !proxy || !clusterAt(target) || [proxy, target].map(format).includes(address)) return;
  report(bypassTo(target), `the app sends them to its own proxy, ${address}`);
}

/**
 * Reports a connection to a proxy that the app has put into the variables. Even in a tunnel, the sidecar cannot see its calls.
 * @param {Address} target
 */
function noteProxyVariable(target) {
  const name = variableNaming(target);
  if (name) report(bypassTo(target), `the app has named that proxy in ${name}; remove it there, and give it to the sidecar (docs/guides/outbound.md#a-parent-proxy)`, 'through');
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
  if (bypass && needsProxy(socket)) report(bypass, proxy ? 'the app opens their connections itself' : 'this process has lost the variable https_proxy');
}

/** @param {Socket} socket */
function needsProxy(socket) {
  return (socket.encrypted || !onlyTLS) && !lacksTunnels(Boolean(socket.encrypted)); // one warning covers those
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
 * @param {'to' | 'through'} [relation] of the calls to the address
 */
function report({ target, trace }, reason, relation = 'to') {
  const address = format(target);
  if (reported.has(address)) return;
  reported.add(address);
  const cluster = clusterAt(target);
  const [, client] = /[( ](?:file:\/\/)?(\/.*:\d+):\d+\)?$/m.exec(String(trace.stack)) || []; // the frames of this module name no file
  warn(`outrider: calls ${relation} ${address}${cluster ? ` (cluster ${cluster.name})` : ''} bypass the sidecar, because ${reason}${client ? `; the client is at ${client}` : ''}`);
}
