// Prints the results of calls by axios with agents that have TLS options.
const axios = require('axios');
const { Agent } = require('https');

const ca = require('fs').readFileSync('mocks.pem');
const pinned = { ca, checkServerIdentity: () => new Error('wrong pin') };
const call = (host, options) => axios(`https://${host}/path`, { httpsAgent: new Agent(options) })
  .then((response) => response.data, (error) => error.message.split(':')[0])
  .then(console.log);

(async () => {
  await call('closed.axios.example', { ca });
  await call('closed.axios.example', { rejectUnauthorized: false });
  await call('closed.axios.example', pinned);
  await call('open.axios.example', pinned);
  await call('denied.node.example', { ca });
})();
