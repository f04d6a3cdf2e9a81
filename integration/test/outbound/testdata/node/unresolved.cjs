// Calls a cluster by its name, which DNS does not know, in ways that involve a lookup or another Host.
const dns = require('node:dns');
const { Agent } = require('node:http');
const axios = require('axios');

/** @type {(lookup: import('node:net').LookupFunction) => object} */
const lookingUp = (lookup) => ({ httpAgent: new Agent({ lookup }) });

/** The results of the event `lookup`. */
const events = [];
/** @type {(url: string) => Promise<string>} */
const watched = (url) => require('got')(url, { agent: { http: new Agent() } })
  .on('request', (request) => request.on('socket', (socket) => socket.on('lookup', (error, address) => events.push(address ?? (error && 'error')))))
  .text();

(async () => {
  console.log(await watched('http://orders/listener'));
  for (const [path, options] of Object.entries({
    system: lookingUp(dns.lookup),
    cache: lookingUp((_host, _, done) => done(Object.assign(new Error(), { code: 'ENOTFOUND' }))),
    silent: lookingUp(() => {}),
    forwarded: { headers: { Host: 'visitor.example' } },
    bound: { httpAgent: new Agent({ localAddress: '127.0.0.9' }) },
  })) console.log((await axios(`http://orders/${path}`, options)).data);

  const guard = lookingUp((host, hints, done) => dns.lookup(host, hints, (error) => done(error ?? new Error('refused'))));
  await axios('http://store.node.example./', guard).catch((error) => console.log(error.message));

  dns.setServers(['127.0.0.1:9']); // nothing listens there
  console.log((await axios('http://orders.node.example/query', lookingUp((host, _, done) => dns.resolve4(host, done)))).data);
  console.log(`events: ${events.splice(0)}`);

  let lookups = 0;
  dns.lookup = () => lookups++; // a name server that never answers
  for (let i = 0; i < 2; i++) await Promise.all([1, 2].map(() => watched('http://orders.node.example/')));
  console.log(`${lookups} lookup\nevents: ${events}`);
})();
