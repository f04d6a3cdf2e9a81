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
  assert.ok(response.ok, await response.text());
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

  test('does not repeat a failed payment', async () => {
    const id = randomUUID(); // the shop passes it on, so the fault hits this test alone
    await outrider('POST', '/overrides', { match: { cluster: 'payments', headers: { 'x-test': id } }, respond: { status: 500 } });
    assert.equal(await checkout(id, '4242'), 503);
    await outrider('GET', `/requests?cluster=payments&count=1&header.x-test=${id}`);
  });

  test('charges nothing without Redis', async () => {
    const id = randomUUID();
    await outrider('POST', '/overrides', { match: { cluster: 'redis' }, fault: { reset: true } });
    assert.equal(await checkout(id, '4242'), 503);
    await outrider('DELETE', '/overrides');
    assert.equal(await checkout(id, '4242'), 200);
    await outrider('GET', `/requests?cluster=payments&count=1&header.x-test=${id}`);
  });
});
