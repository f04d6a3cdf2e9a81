// This part parses, formats and compares addresses.
'use strict';

const net = require('net');

const defaultPorts = new Map([['http:', 80], ['https:', 443]]);
const socksPort = 1080;

exports.addressOf = addressOf;
exports.addressOfOrigin = addressOfOrigin;
exports.addressOfProxy = addressOfProxy;
exports.isSame = isSame;
exports.format = format;
exports.clusterAt = clusterAt;
exports.isIntercepted = isIntercepted;
exports.matches = matches;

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

/**
 * Returns the address in the value of a proxy variable; undefined if it has none.
 * @param {string | undefined} value
 * @param {string} scheme for a value without one
 */
function addressOfProxy(value, scheme) {
  if (!value) return undefined;
  try {
    const { protocol, hostname, port } = new URL(value.includes('://') ? value : `${scheme}://${value}`);
    return addressOf({ host: hostname, port: port || defaultPorts.get(protocol || '') || socksPort });
  } catch (_) {
    return undefined;
  }
}

/** @param {Address} address */
function format({ host, port }) {
  return `${net.isIP(host) === 6 ? `[${host}]` : encodeURIComponent(host)}:${port}`;
}

/** @param {Address} target */
function clusterAt(target) {
  return sidecar.clusters.find((cluster) => isSame(cluster, target));
}

/**
 * @param {Address} a
 * @param {Address} b
 */
function isSame(a, b) {
  const canonical = (/** @type {string} */ name) => name.replace(/\.$/, '').replace(/^(?:localhost|::1)$/, '127.0.0.1');
  return a.port === b.port && canonical(a.host) === canonical(b.host);
}

/** @param {Address | undefined} target */
function isIntercepted(target) {
  const cluster = target && clusterAt(target);
  return Boolean(cluster && cluster.intercept);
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
