// Opens sockets without an HTTP client, and prints the warnings and what each has got.
// The sidecar intercepts raw.node.example, has a cluster for opaque.node.example, and knows no other host.
const http2 = require('node:http2');
const net = require('node:net');
const tls = require('node:tls');
const { once } = require('node:events');
const { text } = require('node:stream/consumers');

/** @type {(socket: net.Socket, host: string, path: string) => Promise<string>} */
async function get(socket, host, path) {
  socket.write(`GET ${path} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`);
  return (await text(socket)).split('\r\n').pop();
}

/** @type {(socket: net.Socket, url: string) => Promise<string>} */
function overHTTP2(socket, url) {
  const session = http2.connect(url, { createConnection: () => socket });
  return text(session.request({ ':path': new URL(url).pathname })).finally(() => session.close());
}

const [raw, opaque, other, session] = ['raw', 'opaque', 'other', 'session'].map((name) => `${name}.node.example`);
const calls = [
  () => get(tls.connect(443, raw), raw, '/tls'),
  () => get(tls.connect({ socket: net.connect(443, raw), servername: raw }), raw, '/layers'),
  () => overHTTP2(tls.connect(443, raw, { ALPNProtocols: ['h2'] }), `https://${raw}/h2`),
  () => once(tls.connect(443, opaque).end().resume(), 'close').then(() => 'connected'),
  () => get(net.connect(80, other), other, '/net'),
  () => get(tls.connect({ socket: net.connect(443, other), servername: other }), other, '/layers'),
  () => overHTTP2(net.connect(80, session), `http://${session}/h2c`),
  () => once(net.connect(9), 'connect'),
];

process.stderr.write = (warning) => process.stdout.write(warning);

(async () => {
  for (const call of calls) console.log(await call().catch((error) => error.code));
})();
