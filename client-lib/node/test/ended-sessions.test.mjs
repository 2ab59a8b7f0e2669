// SPDX-License-Identifier: Apache-2.0
// Sessions that others end: an operator, or a newer process with the same name.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { belfry, eventually, Stage } from './stage.mjs';

const stage = new Stage();
let broker;

before(async () => (broker = await stage.broker()));
after(() => stage.end());

async function login(name) {
  const reasons = [];
  const client = await stage.connect(broker, { name, onState: (state, why) => reasons.push(why?.code) });
  return { client, reasons };
}

test('a client whose session is ended by an operator connects again, and goes on behind a gap', async () => {
  const { client, reasons } = await login('web-1');
  const received = [];
  await client.subscribe('town.square', message => received.push(message.text()), { onGap: ({ cause }) => received.push(cause) });
  const session = JSON.parse(await belfry(broker, 'sessions', '--json'));
  await belfry(broker, 'session', 'kick', session.session_id);
  await eventually('messages arrive again', async () => {
    await client.publish('town.square', 'after');
    return received.includes('after');
  });
  assert.deepEqual(received.slice(0, 2), ['reconnect', 'after']);
  assert.ok(reasons.includes('KICKED'), String(reasons));
});

test('a newer process takes the name over, and keeps it until it ends', async () => {
  const older = await login('web-2');
  const newer = await login('web-2');
  await eventually('the older one has learnt it', () => older.reasons.includes('TAKEN_OVER'));
  await eventually('the older one has asked again', () => older.reasons.includes('STALE_INCARNATION'));
  assert.equal(newer.client.state, 'connected');
  assert.deepEqual(newer.reasons, [undefined]);
  await newer.client.close();
  await older.client.publish('town.square', 'back', { timeout: 60_000 });
});
