import assert from 'node:assert/strict';
import test from 'node:test';
import { charge } from './shop.mjs';

for (const [client, pay] of Object.entries(charge)) {
  test(`a charge by ${client} is confirmed`, async () => assert.equal(await pay(`item=${client}`), `charged item=${client}`));
}

test('the options of the app are in force', () => assert.equal(Error.stackTraceLimit, 37));
