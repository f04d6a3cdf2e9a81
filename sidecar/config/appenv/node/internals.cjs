// This part checks the undocumented parts of Node that the module uses. If one is missing, the app runs as it
// does without the sidecar, and gets a warning.
'use strict';

const { Socket } = require('net');
const { TLSSocket } = require('tls');

const { connect } = Socket.prototype; // before the module or a mock library replaces it
/**
 * Whether tunnels work, for sockets with and without TLS, once that is known.
 * @type {Map<boolean, boolean>}
 */
const checked = new Map();
/**
 * The missing parts that have been reported.
 * @type {Set<string>}
 */
const reported = new Set();

exports.canTunnel = canTunnel;
exports.lacksTunnels = (/** @type {boolean} */ encrypted) => checked.get(encrypted) === false;
exports.reportMissing = reportMissing;

/**
 * Reports whether Node has everything that tunnel.cjs needs for a kind of socket, and warns if it does not.
 * @param {Address} proxy
 * @param {boolean} encrypted
 * @returns {boolean}
 */
function canTunnel(proxy, encrypted) {
  if (!checked.has(encrypted)) {
    const all = 'all calls of this process';
    checked.set(encrypted, encrypted
      ? canTunnel(proxy, false) && check('the TCP handle of TLS sockets', 'calls over TLS', () => hasHandle(new TLSSocket(), proxy))
      : check('the HTTPParser of _http_common', all, hasParser) && check('the TCP handle of sockets', all, () => hasHandle(new Socket(), proxy)));
  }
  return Boolean(checked.get(encrypted));
}

/**
 * Reports whether a part of Node works, and warns if it does not.
 * @param {string} part
 * @param {string} calls that need it
 * @param {() => boolean} works may throw instead of returning false
 */
function check(part, calls, works) {
  try {
    if (works()) return true;
  } catch (_) {} // reported below
  reportMissing(part, calls);
  return false;
}

function hasParser() {
  const { HTTPParser } = require('_http_common');
  return [HTTPParser.RESPONSE, HTTPParser.kOnExecute].every(Number.isInteger) &&
    hasMethods(HTTPParser.prototype, ['initialize', 'consume', 'unconsume', 'getCurrentBuffer', 'close']);
}

/**
 * Reports whether Node connects a new socket through a handle that a tunnel can take over. It sends nothing,
 * and destroys the socket.
 * @param {Socket} socket
 * @param {Address} proxy
 */
function hasHandle(socket, { port }) {
  let usable = false;
  /** @type {Lookup} */
  const lookup = (_host, _hints, proceed) => {
    const handle = socket.encrypted ? socket._handle && socket._handle._parent : socket._handle;
    if (!handle || !hasMethods(handle, ['connect', 'connect6', 'readStart', 'readStop'])) return;
    handle.connect = (request) => {
      usable = hasMethods(request, ['oncomplete']);
      return 0;
    };
    proceed(null, '127.0.0.1', 4);
  };
  try {
    connect.call(socket.on('error', () => {}), { host: 'localhost', port, family: 4, lookup });
    return usable;
  } finally {
    socket.destroy();
  }
}

/**
 * @param {object} object
 * @param {string[]} names
 */
function hasMethods(object, names) {
  return names.every((name) => typeof Reflect.get(object, name) === 'function');
}

/**
 * Warns once that a part of Node is missing.
 * @param {string} part
 * @param {string} calls that need it
 */
function reportMissing(part, calls) {
  if (reported.has(part)) return;
  reported.add(part);
  warn(`outrider: ${calls} bypass the sidecar, because ${part} is missing or has changed in Node ${process.versions.node}; upgrade Outrider, or use a version of Node from docs/guides/outbound.md#clients`);
}
