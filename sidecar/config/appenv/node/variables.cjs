// This part reads the sidecar's variables, hides those that name the proxy from the app, and gives them to its children.
'use strict';

const { addressOf, addressOfProxy, isSame, matches } = require('./address.cjs');
const { variablesOfFiles } = require('./envfile.cjs');

/**
 * The variable that stays in place of the hidden ones: "URL,NAME+NAME,MODULE". With it, Node finds the sidecar
 * however it is started, and tells the sidecar from a proxy that the app has named.
 */
const record = 'outrider_hidden_proxy';
const { url, names } = recorded() || visible();
const proxy = parseProxy(url);
const noProxy = variable('no_proxy') || 'localhost,127.0.0.0/8,::1';
const exempt = noProxy.toLowerCase().split(/[\s,]+/).filter(Boolean);
if (exempt.includes('127.0.0.1')) exempt.push('::1'); // the sidecar leaves it out where Ruby would misread it
const bundle = process.env.NODE_EXTRA_CA_CERTS;
/** Clients fall back on these if the others are unset. npm gives its scripts the last one, from .npmrc. */
const fallbacks = ['all_proxy', 'ALL_PROXY', ...(process.env.npm_execpath && process.env.npm_config_proxy ? ['npm_config_proxy'] : [])];
const hidden = [...names, ...fallbacks];
const companions = Object.entries(process.env).filter(([name, value]) => value && (/^no_proxy$/i.test(name) || fallbacks.includes(name) || value === bundle));
const recordValue = [url, names.join('+'), __filename].join();

exports.proxy = proxy;
exports.bundle = bundle;
/** With `http: false`, only TLS uses the proxy. */
exports.onlyTLS = Boolean(proxy) && !names.some((name) => /^http_/i.test(name));
exports.isExempt = (/** @type {Address} */ target) => exempt.some((entry) => matches(entry, target));
exports.hideVariables = hideVariables;
exports.inheritedProxies = inheritedProxies;
exports.variableNaming = variableNaming;
exports.withVariables = withVariables;

/** Deletes the variables, or gives them the values from --env-file that they would have without the sidecar. */
function hideVariables() {
  if (!proxy) return;
  const ofFiles = variablesOfFiles({ args: process.execArgv });
  for (const name of hidden.filter((name) => process.env[name] === url || fallbacks.includes(name))) {
    if (name in ofFiles) process.env[name] = ofFiles[name];
    else delete process.env[name];
  }
  process.env[record] = recordValue;
  // gRPC resolves a name before it opens a socket, unless it has a proxy. No HTTP client reads this variable.
  if (!process.env.grpc_proxy && !variable('https_proxy')) process.env.grpc_proxy = url;
}

/**
 * Returns the hidden variable in which the app has named an address as its own proxy, if there is one.
 * @param {Address} target
 */
function variableNaming(target) {
  if (!proxy || isSame(proxy, target)) return undefined;
  return hidden.find((name) => {
    const own = proxyIn(name);
    return own && isSame(own, target);
  });
}

/**
 * Returns the proxies in the app's variables that a child inherits in place of the sidecar.
 * @param {Environment} env of the child
 */
function inheritedProxies(env) {
  return names.filter((name) => env[name] === process.env[name]).flatMap((name) => proxyIn(name) || []);
}

/** @param {string} name */
function proxyIn(name) {
  return addressOfProxy(process.env[name], /^https/i.test(name) ? 'https' : 'http');
}

/**
 * Returns the environment for a child, with each of the sidecar's variables that the app has not set itself.
 * @param {Environment} given
 */
function withVariables(given) {
  /** @type {Environment} */
  const own = {};
  for (const name in given) if (given[name] !== undefined) own[name] = given[name]; // as in Node, inherited properties count
  if (!proxy) return own;
  for (const name of hidden) if (own[name] === '') delete own[name];
  if (own.grpc_proxy === url) delete own.grpc_proxy;
  const env = { ...own };
  for (const [name, value] of [...companions, ...names.map((name) => [name, url]), [record, recordValue]]) {
    if ([own[name.toLowerCase()], own[name.toUpperCase()]].every((set) => set === undefined || set === value)) env[name] = value;
  }
  return env;
}

/** Returns what a parent has hidden, unless that parent belongs to another sidecar. */
function recorded() {
  const [url, names, ...path] = (process.env[record] || '').split(',');
  return path.join() === __filename ? { url, names: names.split('+') } : undefined;
}

function visible() {
  const url = variable('https_proxy') || variable('http_proxy');
  return { url, names: ['http_proxy', 'HTTP_PROXY', 'https_proxy', 'HTTPS_PROXY'].filter((name) => process.env[name] === url) };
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
