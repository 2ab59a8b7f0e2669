// SPDX-License-Identifier: Apache-2.0
// A client that does not read, so that its queues at the broker overflow.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { eventually, Stage } from './stage.mjs';

// More than all sockets on the way hold.
const COUNT = 400;
const payload = Buffer.alloc(100_000);

const stage = new Stage();
let broker;

before(async () => (broker = await stage.broker({ sets: ['limits.payload_bytes=128KiB', 'slow.queue_bytes=1MiB'] })));
after(() => stage.end());

// Subscribes behind a proxy that lets nothing through until all is published. Returns what came: messages, and gaps as the
// numbers lost.
async function readTooLate(topic, options) {
  const proxy = await stage.proxy(broker);
  const client = await stage.connect(proxy, { onNotice: () => {} });
  const items = [];
  const subscription = await client.subscribe(topic, message => items.push(message), { onGap: gap => items.push(gap), ...options });
  const other = [];
  await client.subscribe('town.other', message => other.push(message.text()), { onGap: gap => other.push(gap.cause) });
  proxy.hold();
  const publisher = await stage.connect(broker);
  for (let number = 0; number < COUNT; number++) await publisher.publish(topic, payload, { headers: { number: String(number) }, ack: 'accepted' });
  proxy.release();
  return { client, subscription, items, other };
}
const numberOf = message => Number(message.headers.number);
const total = items => items.reduce((sum, item) => sum + (item.kind === 'gap' ? item.count : 1), 0);

test('drop-oldest: what is lost is counted, and the latest messages arrive', async () => {
  const { items } = await readTooLate('town.oldest', {});
  await eventually('all are accounted for', () => total(items) === COUNT);
  assert.ok(items.some(({ kind, cause }) => kind === 'gap' && cause === 'overflow'));
  assert.equal(numberOf(items.at(-1)), COUNT - 1);
});

test('drop-newest: what is lost is counted, and the oldest messages arrive', async () => {
  const { items } = await readTooLate('town.newest', { overflow: 'drop-newest' });
  await eventually('all are accounted for', () => total(items) === COUNT);
  assert.equal(items.at(-1).cause, 'overflow');
  items.slice(0, -1).forEach((message, at) => assert.equal(numberOf(message), at));
});

test('disconnect: this subscription ends, and the others of the client go on behind a gap', async () => {
  const ends = [];
  const { client, subscription, other } = await readTooLate('town.strict', { overflow: 'disconnect', onEnd: error => ends.push(error.code) });
  await eventually('it has ended', () => subscription.closed);
  assert.deepEqual(ends, ['SLOW_SUBSCRIBER']);
  await eventually('the others go on', async () => {
    await client.publish('town.other', 'after');
    return other.includes('after');
  });
  assert.deepEqual(other.slice(0, 2), ['reconnect', 'after']);
});

test('a log loses nothing', async () => {
  const { items } = await readTooLate('log.slow', { start: 'earliest' });
  await eventually('all have arrived', () => items.length === COUNT);
  assert.deepEqual(items.map(numberOf), Array.from({ length: COUNT }, (_, at) => at));
});
