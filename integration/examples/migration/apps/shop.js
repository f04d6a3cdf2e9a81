// The old shop lists its products, and takes orders.
const http = require('node:http');

const items = [{ name: 'tea', price: '19.80' }, { name: 'cup', price: '7.00' }];

function respond(req) {
  if (req.method === 'GET' && req.url === '/products') return [200, { items, generatedAt: new Date() }];
  if (req.method === 'POST' && req.url === '/orders') return [200, { accepted: true }];
  return [404, { error: 'not found' }];
}

const server = http.createServer((req, res) => {
  const [status, body] = respond(req);
  res.writeHead(status, { 'Content-Type': 'application/json', App: 'shop' }).end(JSON.stringify(body));
}).listen(3000);

process.on('SIGTERM', () => server.close());
