// The sidecar resolves the names of tunnels. This part resolves them in Node too, if the app checks or chooses the addresses.
'use strict';

const dns = require('dns');
const net = require('net');
const { clearTimeout, setImmediate, setTimeout } = require('timers'); // before a test can fake them
const { addressOf, clusterAt } = require('./address.cjs');

/**
 * The result of a lookup. After an error there are no addresses, and the call goes on unless it is refused.
 * @typedef {{ addresses?: string[], error?: Error, refused?: boolean }} Resolution
 */

const systemLookup = dns.lookup;
/** The time in ms for which a call to a cluster waits for a name server, which it does not need. */
const clusterLookupTimeout = 500;
/**
 * The hosts of clusters for which the system has not answered in time. Further lookups would hold up those of other hosts.
 * @type {Set<string>}
 */
const unanswered = new Set();
/**
 * The callbacks of each lookup that the system has not finished.
 * @type {Map<string, Parameters<Lookup>[2][]>}
 */
const pending = new Map();

exports.lookupFor = lookupFor;
exports.preferred = preferred;
exports.systemAddresses = systemAddresses;

/**
 * Returns the option `lookup` for a socket with a tunnel. It sets tunnel.addresses, emits the event `lookup`
 * for each or for the error, and fails only if the app refuses the host.
 * @param {Socket} socket
 * @param {ConnectOptions} options
 * @param {Tunnel} tunnel
 * @returns {Lookup}
 */
function lookupFor(socket, options, tunnel) {
  return (host, hints, done) => setImmediate(() => { // by then, the client has added its listeners
    if (!options.lookup && !options.blockList && !socket.listenerCount('lookup')) return proceed(socket, preferred([]), done);
    resolve(options, asksForAll(options) ? { ...hints, all: true } : hints, ({ addresses = [], error, refused }) => {
      if (error && refused) return done(error); // Node emits the event
      if (error && socket.connecting) socket.emit('lookup', error, undefined, undefined, host);
      tunnel.addresses = addresses;
      for (const address of addresses) if (socket.connecting) socket.emit('lookup', null, address, net.isIP(address), host);
      proceed(socket, preferred(addresses), done);
    });
  });
}

/**
 * Reports whether Node would ask for all addresses of a host.
 * @param {ConnectOptions} options
 */
function asksForAll({ autoSelectFamily = net.getDefaultAutoSelectFamily && net.getDefaultAutoSelectFamily(), family, localAddress }) {
  return autoSelectFamily && !family && !localAddress;
}

/**
 * Looks up the host of a connection as the app would.
 * @param {ConnectOptions} options
 * @param {object} hints
 * @param {(result: Resolution) => void} done
 */
function resolve(options, hints, done) {
  const target = addressOf(options);
  if (!options.lookup && clusterAt(target) && unanswered.has(target.host)) return done(timedOut(target.host));
  let waiting = true;
  /** @type {typeof done} */
  const finish = (result) => {
    if (!waiting) return;
    waiting = false;
    clearTimeout(timer);
    done(result);
  };
  const fail = (/** @type {Error} */ error, /** @type {boolean} */ refused) => {
    if (refused || !target.host.endsWith('.')) return finish({ error, refused });
    resolve({ ...options, host: target.host.slice(0, -1) }, hints, finish); // the sidecar finds such a name in /etc/hosts, and Node does not
  };
  const timer = clusterAt(target) && setTimeout(() => {
    if (!options.lookup) unanswered.add(target.host);
    finish(timedOut(target.host));
  }, clusterLookupTimeout);
  try {
    (options.lookup || sharedLookup)(target.host, hints, (error, found) => {
      if (error) return isRefusal(error, target, (refused) => fail(error, refused));
      unanswered.delete(target.host);
      const addresses = (Array.isArray(found) ? found.map((entry) => entry.address) : [String(found)]).filter(net.isIP);
      if (addresses.length) finish({ addresses });
      else fail(new Error(`the app's lookup has returned no IP address for ${target.host}`), true);
    });
  } catch (error) {
    if (!waiting) throw error; // of a listener
    fail(/** @type {Error} */ (error), true);
  }
}

/**
 * Returns the result of a lookup for which a call to a cluster does not wait any longer.
 * @param {string} hostname
 * @returns {Resolution}
 */
function timedOut(hostname) {
  return { error: Object.assign(new Error(`the lookup of ${hostname} has taken more than ${clusterLookupTimeout} ms`), { code: 'EAI_AGAIN', hostname }) };
}

/**
 * Is like dns.lookup, but lets simultaneous calls share one of Node's few threads.
 * @type {Lookup}
 */
function sharedLookup(host, hints, done) {
  const key = JSON.stringify([host, hints]);
  const callbacks = pending.get(key) || [];
  pending.set(key, callbacks);
  if (callbacks.push(done) > 1) return;
  dns.lookup(host, hints, (...result) => {
    pending.delete(key);
    for (const callback of callbacks) callback(...result);
  });
}

/**
 * Tells whether the error of a lookup ends the call. A failure of DNS does so if the system resolves the name, because
 * the sidecar would then connect to an address that the app has not checked. A cluster needs no DNS, but a guard
 * may refuse it: both caches and guards make up the code ENOTFOUND.
 * @param {SystemError} error
 * @param {Address} target
 * @param {(refused: boolean) => void} done
 */
function isRefusal(error, target, done) {
  const ofQuery = /^(?:getaddrinfo|query)/.test(error.syscall || '');
  if (ofQuery && (clusterAt(target) || sidecar.services.includes(target.host))) done(false);
  else if (ofQuery || /^(?:ENOTFOUND|ENODATA|EAI_AGAIN)$/.test(error.code || '')) systemAddresses(target.host, (addresses) => done(addresses.length > 0));
  else done(true);
}

/**
 * Lets Node go on to connect. It needs some address for that, which the app must not take for the host's.
 * @param {Socket} socket
 * @param {string} address
 * @param {Parameters<Lookup>[2]} done
 */
function proceed(socket, address, done) {
  const { emit } = socket;
  socket.emit = () => { // drops the event `lookup`, with which Node begins
    socket.emit = emit;
    return false;
  };
  done(null, address, net.isIP(address));
}

/**
 * Returns the address to use of those that a host has; the unspecified address if none is known.
 * @param {string[]} addresses
 */
function preferred(addresses) {
  return addresses.find(net.isIPv4) || addresses[0] || '0.0.0.0';
}

/**
 * Looks up a host without the app's functions.
 * @param {string} host
 * @param {(addresses: string[]) => void} done
 */
function systemAddresses(host, done) {
  if (net.isIP(host)) return done([host]);
  systemLookup(host, { all: true }, (_, found) => done(Array.isArray(found) ? found.map((entry) => entry.address) : []));
}
