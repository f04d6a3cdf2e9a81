import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import test from 'node:test';

const shop = process.env.SHOP_URL ?? 'http://127.0.0.1:8080';
const sidecar = process.env.OUTRIDER_URL ?? 'http://127.0.0.1:6189';
const token = readFileSync(new URL('../secrets/token', import.meta.url), 'utf8').trim();

const outrider = (method, path, body) => fetch(sidecar + path, {
  method, body: JSON.stringify(body), headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
});

const checkout = (order, id = randomUUID()) =>
  fetch(`${shop}/checkout`, { method: 'POST', body: JSON.stringify(order), headers: { 'x-test': id } });

// Causes a failure of the payments service for one test alone, and returns the test's id.
async function failing(failure) {
  const id = randomUUID();
  const added = await outrider('POST', '/overrides', { match: { cluster: 'payments', headers: { 'x-test': id } }, ...failure });
  assert.ok(added.ok, await added.text());
  return id;
}

test('an order is paid', async () => {
  const response = await checkout({ item: 'tea', card: '4242' });
  assert.equal(response.status, 200);
  assert.match((await response.json()).paid, /^ch_/);
});

test('a declined card is reported', async () => {
  assert.equal((await checkout({ item: 'tea', card: '4000' })).status, 402);
});

test('without payments the shop says so', async () => {
  const id = await failing({ respond: { status: 500 } });
  assert.equal((await checkout({ item: 'tea', card: '4242' }, id)).status, 503);
});

test('the shop does not wait for slow payments', async () => {
  const id = await failing({ fault: { delay: '5s' } });
  assert.equal((await checkout({ item: 'tea', card: '4242' }, id)).status, 504);
});

test('an order is paid once', async () => {
  await outrider('DELETE', '/requests');
  await checkout({ item: 'cup', card: '4242' });
  const paid = await outrider('GET', '/requests?cluster=payments&path=/charges&count=1');
  assert.equal(paid.status, 200, await paid.text());
});

// A connection to Redis has no header that names its test, so these faults apply to all, until they end.
test('without Redis nothing is charged', async () => {
  for (const fault of [{ reset: true }, { hang: true }]) {
    await outrider('DELETE', '/requests');
    await outrider('POST', '/overrides', { match: { cluster: 'redis' }, fault });
    const broken = await checkout({ item: 'tea', card: '4242' });
    await outrider('DELETE', '/overrides');
    assert.equal(broken.status, 503);
    assert.equal((await checkout({ item: 'tea', card: '4242' })).status, 200);
    const paid = await outrider('GET', '/requests?cluster=payments&count=1');
    assert.equal(paid.status, 200, await paid.text());
  }
});
