// The front end passes each request on to the shop, which it knows by name.
const http = require('node:http');

const server = http.createServer((req, res) => {
  const call = http.request(process.env.SHOP_URL + req.url, { method: req.method }, (response) => {
    response.pipe(res.writeHead(response.statusCode, response.headers));
  });
  req.pipe(call.on('error', (error) => res.writeHead(502).end(`${error.message}\n`)));
}).listen(3000);

process.on('SIGTERM', () => server.close());
