// The rewrite of the shop keeps prices in cents. It has a bug for the mirror to find: it also sends them so.
const http = require('node:http');

const products = [{ name: 'tea', cents: 1980 }, { name: 'cup', cents: 700 }];

function listProducts() {
  const items = products.map(({ name, cents }) => ({ name, price: cents }));
  return { generatedAt: new Date(), items };
}

const routes = new Map([
  ['GET /products', listProducts],
  ['POST /orders', () => ({ accepted: true })],
]);

const server = http.createServer((req, res) => {
  const handler = routes.get(`${req.method} ${req.url}`);
  res.writeHead(handler ? 200 : 404, { 'Content-Type': 'application/json', App: 'next' });
  res.end(JSON.stringify(handler ? handler() : { error: 'not found' }));
}).listen(3000);

process.on('SIGTERM', () => server.close());
