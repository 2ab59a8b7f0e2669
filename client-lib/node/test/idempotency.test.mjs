// SPDX-License-Identifier: Apache-2.0
// Publishes and increments with idempotency keys.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Stage } from './stage.mjs';

const stage = new Stage();
let one, other;

before(async () => {
  const broker = await stage.broker();
  [one, other] = [await stage.connect(broker), await stage.connect(broker)];
});
after(() => stage.end());

test('a repeat from another client returns the first result', async () => {
  const [first, plain] = await Promise.all([one.publish('log.a', 'tea', { idempotencyKey: 'k', ack: 'none' }), one.publish('log.a', 'tea', { ack: 'stored' })]);
  const again = await other.publish('log.a', 'tea', { idempotencyKey: 'k', headers: { attempt: 2 } });
  const messages = await one.history('log.a');
  assert.equal(messages.length, 2);
  assert.deepEqual([first, again].map(({ ack, id, idempotent, duplicate }) => [ack, id, idempotent, duplicate]),
    [['stored', messages[0].id, true, false], ['stored', messages[0].id, true, true]]);
  assert.deepEqual(Object.keys(plain), ['ack', 'subscribers', 'nodes', 'position']);
  await assert.rejects(other.publish('log.a', 'coffee', { idempotencyKey: 'k' }), { code: 'IDEMPOTENCY_KEY_REUSED', published: false });
});

test('a repeated increment returns its first sum', async () => {
  assert.equal(await one.add('state.a', 'n', 2, { idempotencyKey: 'k' }), 2);
  await one.add('state.a', 'n', 10);
  const { sum, duplicate } = await other.increment('state.a', 'n', 2, { idempotencyKey: 'k' });
  assert.deepEqual([sum, duplicate, (await one.get('state.a', 'n')).text()], [2, true, '12']);
});

test('a key that cannot be honoured is refused', async () => {
  await assert.rejects(one.publish('live', 'x', { idempotencyKey: 'k' }), { code: 'NO_IDEMPOTENCY', published: false });
  await assert.rejects(one.publish('log.b', 'x', { idempotencyKey: 'ü'.repeat(129) }), { code: 'BAD_IDEMPOTENCY_KEY', published: false });
  for (const idempotencyKey of ['', {}]) await assert.rejects(one.publish('log.b', 'x', { idempotencyKey }), { code: 'INVALID_OPTION' });
});
