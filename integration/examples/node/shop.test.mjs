import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';

const project = new URL('..', import.meta.url);
const compose = (words) => execSync(`${process.env.COMPOSE ?? 'docker compose'} ${words}`, { cwd: project }).toString().trim();
let shop, sidecar;

const checkout = async (id, card) =>
  (await fetch(`${shop}/checkout`, { method: 'POST', body: JSON.stringify({ item: 'tea', card }), headers: { 'x-test': id } })).status;

// Calls the admin API. It fails the test if the sidecar refuses, or if a count is wrong.
async function outrider(method, path, body) {
  const token = readFileSync(new URL('secrets/token', project), 'utf8').trim();
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const response = await fetch(sidecar + path, { method, body: JSON.stringify(body), headers });
  const text = await response.text();
  const alreadyGone = method === 'DELETE' && response.status === 404;
  assert.ok(response.ok || alreadyGone, text);
  return JSON.parse(text);
}

// Returns a function that asserts on the requests from now on, by the sidecar's clock.
async function watch() {
  const { now } = await outrider('GET', '/requests?since=0s');
  return (query) => outrider('GET', `/requests?since=${now}&${query}`);
}

// Adds an override until the test ends, even if it fails. It returns a function that removes it earlier.
async function override(t, body) {
  const { id } = await outrider('POST', '/overrides', body);
  const remove = () => outrider('DELETE', `/overrides/${id}`);
  t.after(remove);
  return remove;
}

describe('the shop', () => {
  before(async () => {
    compose('up --detach');
    [shop, sidecar] = [8080, 6189].map((port) => `http://${compose(`port sidecar ${port}`)}`);
    const isUp = () => fetch(shop).then((response) => response.status < 500, () => false);
    for (let tries = 0; tries < 600 && !(await isUp()); tries++) await setTimeout(100);
  });
  after(() => compose('down'));

  test('reports a declined card', async () => {
    assert.equal(await checkout(randomUUID(), '4000'), 402);
  });

  test('does not repeat a failed payment', async (t) => {
    const id = randomUUID(); // the shop passes it on, so the fault hits this test alone
    const expect = await watch();
    await override(t, { match: { cluster: 'payments', headers: { 'x-test': id } }, respond: { status: 500 } });
    assert.equal(await checkout(id, '4242'), 503);
    await expect(`cluster=payments&count=1&header.x-test=${id}`);
  });

  test('charges nothing without Redis', async (t) => {
    const id = randomUUID();
    const expect = await watch();
    const remove = await override(t, { match: { cluster: 'redis' }, fault: { reset: true } });
    assert.equal(await checkout(id, '4242'), 503);
    await remove();
    assert.equal(await checkout(id, '4242'), 200);
    await expect(`cluster=payments&count=1&header.x-test=${id}`);
  });
});
