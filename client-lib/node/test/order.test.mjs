// SPDX-License-Identifier: Apache-2.0
// Synchronous handlers of live subscriptions run in the order of arrival, although a client with a lease yields to the event loop.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { eventually, Stage } from './stage.mjs';

const stage = new Stage();
const upTo = count => Array.from({ length: count }, (_, number) => number);
let broker;

before(async () => (broker = await stage.broker()));
after(() => stage.end());

/** A client with a lease, and a handler that seems to compute for 30 ms. */
async function holder(t) {
  const client = await stage.connect(broker);
  t.after(() => client.close());
  const lease = await client.acquire('state.jobs', t.name);
  const received = [];
  const now = performance.now.bind(performance);
  t.mock.method(performance, 'now', () => now() + 30 * received.length);
  const burst = (count, topics) => Promise.all(upTo(count).map(number => client.publish(`live.${number % topics}`, number)));
  const hasGot = number => eventually(`message ${number} is handled`, () => received.includes(number));
  return { client, lease, received, burst, hasGot, handle: message => void received.push(message.json()) };
}

for (const [name, topics, options] of [['two', 2], ['many', 37], ['full', 3, { queueMessages: 1 }]]) {
  test(`${name} queues keep the order`, async t => {
    const { client, received, burst, hasGot, handle } = await holder(t);
    for (const topic of upTo(topics)) await client.subscribe(`live.${topic}`, handle, options);
    await burst(120, topics);
    await hasGot(119);
    assert.deepEqual(received, upTo(120));
  });
}

test('the order outlasts the lease', async t => {
  const { client, lease, received, burst, hasGot, handle } = await holder(t);
  for (const topic of upTo(3)) await client.subscribe(`live.${topic}`, handle);
  await Promise.all([burst(200, 2), lease.release()]);
  await client.publish('live.2', 200);
  await hasGot(200);
  assert.deepEqual(received, upTo(201));
});

test('an async handler that waits delays no other', async t => {
  const { client, received, burst, hasGot, handle } = await holder(t);
  const stuck = await client.subscribe('live.*', message => (message.json() === 10 ? hasGot(39) : undefined));
  for (const topic of upTo(2)) await client.subscribe(`live.${topic}`, handle);
  await burst(40, 2);
  await hasGot(39);
  assert.deepEqual(received, upTo(40));
  await eventually('it catches up', () => stuck.queued === 0);
});

test('a subscription that is closed while it waits gets no more', async t => {
  const { client, received, burst, hasGot, handle } = await holder(t);
  const odd = await client.subscribe('live.1', handle);
  await client.subscribe('live.0', message => void (handle(message), message.json() === 20 && odd.close()));
  await burst(41, 2);
  await hasGot(40);
  assert.deepEqual(received, upTo(41).filter(number => number < 20 || number % 2 === 0));
});

// The queue overflows once the burst has taken a heartbeat interval.
for (const overflow of ['drop-oldest', 'drop-newest']) {
  test(`with ${overflow}, a gap comes before the later messages of other subscriptions`, async t => {
    const { client, received, burst, hasGot, handle } = await holder(t);
    await client.subscribe('live.0', handle, { overflow, queueMessages: 4, onGap: () => received.push('gap') });
    await client.subscribe('live.1', handle, { overflow });
    await burst(260, 2);
    await hasGot(259);
    const gapAt = received.indexOf('gap');
    assert.notEqual(gapAt, -1);
    assert.deepEqual(received.slice(0, gapAt), upTo(gapAt));
    const numbers = received.filter(item => item !== 'gap');
    assert.deepEqual(numbers, [...numbers].sort((a, b) => a - b));
  });
}
