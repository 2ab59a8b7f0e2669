// SPDX-License-Identifier: Apache-2.0
// Saving positions, heartbeats and the loss of leases need timers, so no consumer of a backlog may keep the event loop to itself.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { eventually, Stage } from './stage.mjs';

const COUNT = 40;
const ALL = Array.from({ length: COUNT }, (_, number) => number);
const stage = new Stage();
let broker;

before(async () => {
  broker = await stage.broker();
  const client = await stage.connect(broker);
  await Promise.all(ALL.map(number => client.publish('log.backlog', number, { ack: 'stored' })));
});
after(() => stage.end());

/** A handler that seems to compute for 30 ms. `longestRun`: the most calls in one turn of the event loop. */
function slowHandler(t) {
  const now = performance.now.bind(performance);
  const slow = { received: [], longestRun: 0 };
  t.mock.method(performance, 'now', () => now() + 30 * slow.received.length);
  let run = 0;
  slow.handle = message => {
    if (run++ === 0) setImmediate(() => (run = 0));
    slow.longestRun = Math.max(slow.longestRun, run);
    slow.received.push(message.json());
  };
  return slow;
}

async function loop(items, handle) {
  for await (const item of items) {
    if (item.kind !== 'message') continue;
    handle(item);
    if (item.json() === COUNT - 1) return;
  }
}

const start = 'earliest';
for (const [kind, consume] of Object.entries({
  'a handler': (client, handle) => client.subscribe('log.backlog', handle, { start }),
  'an async handler': (client, handle) => client.subscribe('log.>', async message => handle(message), { start }),
  'a loop': async (client, handle) => loop(await client.subscribe('log.backlog', { start }), handle),
  'a loop over items': async (client, handle) => loop((await client.subscribe('log.backlog', { start })).items(), handle),
  'a fetch': (client, handle) => loop(client.fetch('log.backlog'), handle),
  'a worker': (client, handle) => client.work('slow', 'log.backlog', handle, { prefetch: COUNT }),
})) {
  test(`${kind} yields to the event loop`, async t => {
    const client = await stage.connect(broker);
    const slow = slowHandler(t);
    await consume(client, slow.handle);
    await eventually('all are handled', () => slow.received.length === COUNT);
    await client.close();
    assert.deepEqual(slow.received, ALL);
    assert.ok(slow.longestRun <= 4, `${slow.longestRun} messages in one turn`);
  });
}

test('yielding loses no live messages', async t => {
  const client = await stage.connect(broker);
  const slow = slowHandler(t);
  const gaps = [];
  await client.subscribe('>', slow.handle, { start: 'now', queueMessages: 4, onGap: gap => gaps.push(gap) });
  for (const number of ALL) client.publish('live', number);
  await eventually('all are handled or lost', () => slow.received.length === COUNT || gaps.length > 0);
  await client.close();
  assert.deepEqual(slow.received, ALL);
});

for (const [kind, consume] of Object.entries({
  'a live handler': (client, handle) => client.subscribe('live', handle),
  'an async live handler': (client, handle) => client.subscribe('live', async message => handle(message)),
  'a live loop': async (client, handle) => void loop(await client.subscribe('live'), handle),
  'a request handler': (client, handle) => client.serve('live', handle),
})) {
  test(`${kind} yields to the event loop while its client has a lease`, async t => {
    const client = await stage.connect(broker);
    await client.acquire('state.jobs', kind);
    const slow = slowHandler(t);
    await consume(client, slow.handle);
    await Promise.all(ALL.map(number => client[kind === 'a request handler' ? 'request' : 'publish']('live', number)));
    await eventually('all are handled', () => slow.received.length === COUNT);
    await client.close();
    assert.deepEqual(slow.received, ALL);
    assert.ok(slow.longestRun <= 4, `${slow.longestRun} messages in one turn`);
  });
}

// At most 8 loops or async handlers start together.
for (const [kind, runMax, consume] of [
  ['handlers', 4, (client, topic, handle) => client.subscribe(topic, handle)],
  ['async handlers', 8 + 4, (client, topic, handle) => client.subscribe(topic, message => Promise.resolve(message).then(handle))],
  ['loops', 8 + 4, async (client, topic, handle) => void loop(await client.subscribe(topic), handle)],
]) {
  test(`many live ${kind} share one turn while their client has a lease, and none starves`, async t => {
    const client = await stage.connect(broker);
    await client.acquire('state.jobs', `many ${kind}`);
    const slow = slowHandler(t);
    const rounds = ALL.slice(0, 10);
    const received = ALL.map(() => []);
    let leadMax = 0;
    await Promise.all(received.map((own, index) => consume(client, `live.${index}`, message => {
      slow.handle(message);
      own.push(message.json());
      leadMax = Math.max(leadMax, own.length - Math.min(...received.map(other => other.length)));
    })));
    for (const round of rounds) for (const index of ALL) client.publish(`live.${index}`, round);
    await eventually('all are handled', () => slow.received.length === COUNT * rounds.length);
    await client.close();
    assert.deepEqual(received, ALL.map(() => rounds));
    assert.ok(slow.longestRun <= runMax, `${slow.longestRun} messages in one turn`);
    assert.ok(leadMax < rounds.length, 'a subscription has finished before another has begun');
  });
}

// Each may handle its first message at once.
for (const [kind, consume] of Object.entries({
  fetches: (client, handle) => loop(client.fetch('log.backlog'), handle),
  workers: (client, handle, index) => client.work(`many${index}`, 'log.backlog', handle, { prefetch: COUNT }),
})) {
  test(`many ${kind} share one turn while their client has a lease`, async t => {
    const client = await stage.connect(broker);
    await client.acquire('state.jobs', `many ${kind}`);
    const slow = slowHandler(t);
    const received = Array.from({ length: 8 }, () => []);
    await Promise.all(received.map((own, index) => consume(client, message => {
      slow.handle(message);
      own.push(message.json());
    }, index)));
    await eventually('all are handled', () => slow.received.length === COUNT * received.length);
    await client.close();
    assert.deepEqual(received, received.map(() => ALL));
    assert.ok(slow.longestRun <= received.length + 4, `${slow.longestRun} messages in one turn`);
  });
}

test('without members and leases, slow live handlers keep the order across subscriptions', async t => {
  const client = await stage.connect(broker);
  const slow = slowHandler(t);
  for (const topic of ['live.0', 'live.1']) await client.subscribe(topic, slow.handle);
  for (const number of ALL) client.publish(`live.${Number(number % 10 === 9)}`, number);
  await eventually('all are handled', () => slow.received.length === COUNT);
  await client.close();
  assert.deepEqual(slow.received, ALL);
});

// The default heartbeat of 5 s lasts for 167 calls of the slow handler, and a long turn reads the clock for every 16th.
for (const [count, overflows] of [[COUNT, false], [1000, true]]) {
  test(`a full queue delays yielding for a lease by one heartbeat at most: ${count} messages`, async t => {
    const client = await stage.connect(broker);
    const lease = await client.acquire('state.jobs', `burst of ${count}`);
    const slow = slowHandler(t);
    let lost = 0;
    await client.subscribe('live', slow.handle, { queueMessages: 4, onGap: gap => (lost += gap.count) });
    for (let number = 0; number < count; number++) client.publish('live', number);
    await eventually('all are handled or lost', () => slow.received.length + lost === count);
    assert.ok(slow.longestRun <= 167 + 16, `${slow.longestRun} messages in one turn`);
    if (!overflows) assert.equal(lost, 0);
    assert.ok(!lease.signal.aborted);
    await client.close();
  });
}
