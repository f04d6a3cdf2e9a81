const fs = require('node:fs');
const http2 = require('node:http2');

for (const url of process.argv.slice(2)) {
  const session = http2.connect(url);
  session.request({ ':method': 'POST' })
    .on('data', (text) => process.stdout.write(text))
    .on('close', () => session.close())
    .end(fs.readFileSync('body'));
}
