// The shop passes each request on to orders, and adds its own name to the response.
const http = require('node:http');
const { hostname } = require('node:os');
const { buffer, text } = require('node:stream/consumers');

function callOrders(req, body) {
  const headers = { 'x-request-id': req.headers['x-request-id'] ?? '', 'content-length': body.length };
  return new Promise((resolve, reject) => {
    http.request(process.env.ORDERS_URL + req.url, { method: req.method, headers }, resolve).on('error', reject).end(body);
  });
}

http.createServer(async (req, res) => {
  console.log(req.method, req.url);
  try {
    const response = await callOrders(req, await buffer(req));
    const lines = await text(response);
    res.writeHead(response.statusCode === 200 ? 200 : 502).end(`shop ${hostname()}\n${lines}`);
  } catch (error) {
    res.writeHead(502).end(`shop ${hostname()}: ${error.message}\n`);
  }
}).listen(process.env.PORT ?? 3000);
