// A shop that pays through each of Node's usual clients. It knows nothing of proxies.
import https from 'node:https';
import { createRequire } from 'node:module';
import { text } from 'node:stream/consumers';

const axios = createRequire(import.meta.url)('axios'); // only require reads NODE_PATH
const url = 'https://api.node.example/charges';
const agent = new https.Agent({ keepAlive: true });

/** @type {(options: https.RequestOptions) => (body: string) => Promise<string>} */
const withHTTPS = (options) => (body) => new Promise((resolve, reject) => {
  https.request(url, { method: 'POST', ...options }, (response) => resolve(text(response))).on('error', reject).end(body);
});

/** @type {Record<string, (body: string) => Promise<string>>} */
export const charge = {
  fetch: async (body) => (await fetch(url, { method: 'POST', body })).text(),
  https: withHTTPS({}),
  agent: withHTTPS({ agent }),
  axios: async (body) => (await axios.post(url, body)).data,
  axiosWithoutProxy: async (body) => (await axios.post(url, body, { proxy: false, httpsAgent: agent })).data,
};
