// This part decides which sockets get a tunnel, and makes their TLS trust the sidecar.
'use strict';

const crypto = require('crypto');
const fs = require('fs');
const net = require('net');
const tls = require('tls');
const { addressOf, format, isIntercepted } = require('./address.cjs');
const { noteDirect, noteProxyVariable, watchLayer } = require('./bypass.cjs');
const { contentOfConnection } = require('./clients.cjs');
const { canTunnel } = require('./internals.cjs');
const { lookupFor } = require('./lookup.cjs');
const { divert } = require('./tunnel.cjs');
const { bundle, isExempt, onlyTLS, proxy } = require('./variables.cjs');

const authority = readAuthority(bundle);
/** @type {WeakMap<object, Tunnel>} */
const tunnels = new WeakMap();

exports.redirectConnections = redirectConnections;

function redirectConnections() {
  const connectSocket = net.Socket.prototype.connect;
  net.Socket.prototype.connect = function connect(/** @type {any[]} */ ...args) {
    const { options, listener } = normalize(Array.isArray(args[0]) ? args[0] : args);
    if (isRemote(options)) noteProxyVariable(addressOf(options));
    const tunnel = tunnelFor(options, this.encrypted);
    if (!tunnel) {
      if (isRemote(options)) noteDirect(this, addressOf(options));
      return connectSocket.apply(this, args);
    }
    tunnels.set(this, tunnel);
    const lookup = lookupFor(this, options, tunnel);
    connectSocket.call(this, { ...options, lookup, autoSelectFamily: false, localAddress: undefined, localPort: undefined }, listener);
    divert(this, options, tunnel);
    return this;
  };

  const connectTLS = tls.connect;
  tls.connect = function connect(...args) {
    const { options, listener } = normalize(args);
    const tunnel = options.socket ? tunnels.get(options.socket) : tunnelFor(options, true);
    if (!tunnel) return options.socket ? watchLayer(connectTLS.apply(this, args), options.socket) : connectTLS.apply(this, args);
    if (options.socket) tunnel.content = () => '';
    const servername = options.servername && options.servername.replace(/\.$/, ''); // RFC 6066, section 3; the sidecar refuses the dot
    return connectTLS({ ...options, ...trustFor(options, tunnel.target), servername }, listener);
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
 * Returns the tunnel that a connection needs, if any.
 * @param {ConnectOptions} options
 * @param {boolean | undefined} encrypted
 * @returns {Tunnel | undefined}
 */
function tunnelFor(options, encrypted) {
  const target = addressOf(options);
  if (!proxy || onlyTLS && !encrypted || !isRemote(options) || isExempt(target)) return undefined;
  const content = contentOfConnection(options);
  if (!content || !canTunnel(proxy, Boolean(encrypted))) return undefined;
  return { proxy, target, content: encrypted ? () => '' : content, addresses: [] };
}

/**
 * Reports whether a connection uses TCP, and leads elsewhere than to the proxy.
 * @param {ConnectOptions} options
 */
function isRemote(options) {
  const target = addressOf(options);
  return !options.path && target.port > 0 && !(proxy && format(proxy) === format(target));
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
