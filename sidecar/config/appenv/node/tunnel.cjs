// This part opens a tunnel on the TCP handle of a socket, below TLS and below the libraries that mock sockets.
// Node learns that the handle is connected only when the tunnel is open, so the socket behaves like any other.
// internals.cjs checks each undocumented part of Node that is used here.
'use strict';

const net = require('net');
const { setImmediate } = require('timers'); // before a test can fake it
const { clusterAt, format } = require('./address.cjs');
const { preferred, systemAddresses } = require('./lookup.cjs');
const { isExempt } = require('./variables.cjs');

const { Socket } = net;
/**
 * The options whose loss has been reported.
 * @type {Set<string>}
 */
const reported = new Set();

exports.divert = divert;

/**
 * Makes a socket that has begun to connect do so through the proxy.
 * @param {Socket} socket
 * @param {ConnectOptions} options
 * @param {Tunnel} tunnel
 */
function divert(socket, options, tunnel) {
  if (!socket._handle) return; // it was aborted
  const handle = socket._handle._parent || socket._handle;
  if (Object.keys(handle).includes('connect')) return; // a mock library has taken it over
  handle.connect = handle.connect6 = (request) => {
    const connection = { socket, handle, request };
    if (options.localAddress) reportIgnored('localAddress', tunnel.target, 'the sidecar opens their connections');
    if (options.lookup) followLookup(connection, tunnel);
    else open(connection, tunnel);
    return 0;
  };
}

/**
 * Opens a tunnel for an app with its own lookup function. If that has chosen another address than the system
 * would, the call is for that address.
 * @param {Connection} connection
 * @param {Tunnel} tunnel
 */
function followLookup(connection, tunnel) {
  const { target, addresses } = tunnel;
  if (!addresses.length || clusterAt(target)) return open(connection, tunnel);
  systemAddresses(target.host, (usual) => {
    const chosen = { host: preferred(addresses), port: target.port };
    if (addresses.some((address) => usual.includes(address))) return open(connection, tunnel);
    if (isExempt(chosen)) return dial(connection, chosen);
    if (!sidecar.restricted) return open(connection, { ...tunnel, target: chosen, content: () => (tunnel.content() === 'http' ? 'vhost' : tunnel.content()) });
    reportIgnored('lookup', target, 'with outbound.allow, the sidecar chooses the address');
    open(connection, tunnel);
  });
}

/**
 * @param {string} option
 * @param {Address} target
 * @param {string} reason
 */
function reportIgnored(option, target, reason) {
  if (reported.has(option)) return;
  reported.add(option);
  print(`outrider: calls such as those to ${format(target)} do not follow the option ${option}, because ${reason}; to call a host directly, add it to no_proxy`);
}

/**
 * @param {Connection} connection
 * @param {Tunnel} tunnel
 */
function open(connection, tunnel) {
  const { socket, handle, request } = connection;
  const { oncomplete } = request;
  const address = format(tunnel.target);
  const peer = net.isIP(tunnel.target.host) ? tunnel.target.host : preferred(tunnel.addresses);
  handle.getpeername = (name) => {
    Object.assign(name, { address: peer, family: `IPv${net.isIP(peer)}`, port: tunnel.target.port });
    return 0;
  };
  request.oncomplete = (status, ...result) => {
    if (status !== 0 || socket.destroyed) return oncomplete.call(request, status, ...result);
    const content = tunnel.content();
    receive(connection, (response) => {
      if (!/^HTTP\S+ 2/.test(response)) return socket.destroy(refusal(address, response));
      oncomplete.call(request, status, ...result);
      const early = response.slice(response.indexOf('\r\n\r\n') + 4);
      if (early && !socket.encrypted) socket.push(Buffer.from(early, 'latin1'));
    });
    send(connection, `CONNECT ${address} HTTP/1.1\r\nHost: ${address}\r\n${content && `X-Outrider-Tunnel: ${content}\r\n`}\r\n`);
  };
  dial(connection, tunnel.proxy);
}

/**
 * @param {Connection} connection
 * @param {Address} to
 */
function dial({ socket, handle, request }, { host, port }) {
  systemAddresses(host, (addresses) => {
    if (socket.destroyed) return;
    if (!addresses.length) return socket.destroy(Object.assign(new Error(`cannot resolve ${host}, the sidecar's name`), { code: 'ENOTFOUND' }));
    const address = preferred(addresses);
    Object.assign(request, { address, port }); // for the message of an error
    const status = Object.getPrototypeOf(handle)[net.isIPv4(address) ? 'connect' : 'connect6'].call(handle, request, address, port);
    if (status !== 0) request.oncomplete(status, handle, request);
  });
}

/**
 * Writes to a handle, past the buffer and the TLS of its socket. A new connection takes a short text at once.
 * @param {Connection} connection
 * @param {string} text
 */
function send({ socket, handle }, text) {
  Object.assign(new Socket(), { _handle: handle })._write(text, 'latin1', (error) => error && socket.destroy(error));
}

/**
 * Reads from a handle up to the end of a response's head. It uses Node's HTTP parser, which alone can take
 * the input of a handle from TLS, and give it back.
 * @param {Connection} connection
 * @param {(response: string) => unknown} done gets '' if the proxy closes the connection
 */
function receive({ socket, handle }, done) {
  const { HTTPParser } = require('_http_common');
  const parser = new HTTPParser();
  let response = '';
  const finish = (/** @type {string} */ result) => {
    socket.removeListener('end', fail).removeListener('close', fail);
    parser.unconsume();
    setImmediate(() => { // a parser cannot be closed while it runs
      parser.close();
      if (!socket.destroyed) done(result);
    });
  };
  const fail = () => finish('');
  parser.initialize(HTTPParser.RESPONSE, {});
  parser[HTTPParser.kOnExecute] = () => {
    response += parser.getCurrentBuffer().toString('latin1');
    if (!response.includes('\r\n\r\n')) return;
    handle.readStop();
    finish(response);
  };
  socket.on('end', fail).on('close', fail);
  parser.consume(handle);
  handle.readStart();
}

/**
 * @param {string} address
 * @param {string} response of the proxy, as far as it has arrived
 */
function refusal(address, response) {
  const status = response.split('\r\n')[0].replace(/^\S+ /, '') || 'no response';
  const reason = (response.split('\r\n\r\n')[1] || '').split('\n')[0];
  const code = /\berror=dns_/.test(response) ? 'ENOTFOUND' : 'ECONNREFUSED'; // by Proxy-Status
  return Object.assign(new Error(`the sidecar has opened no tunnel to ${address}: ${status}${reason && ': '}${reason}`), { code });
}
