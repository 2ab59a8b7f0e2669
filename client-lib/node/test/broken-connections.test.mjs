// SPDX-License-Identifier: Apache-2.0
// Connections that break, or fall silent, while messages are on their way.
import assert from 'node:assert/strict';
import http2 from 'node:http2';
import net from 'node:net';
import { after, before, beforeEach, test } from 'node:test';
import { eventually, Stage } from './stage.mjs';

const stage = new Stage();
let broker;
let proxy;

const numbers = count => Array.from({ length: count }, (_, at) => at);

before(async () => (broker = await stage.broker({ sets: ['session.heartbeat=100ms'] })));
beforeEach(async () => (proxy = await stage.proxy(broker)));
after(() => stage.end());

// Publishes numbers, and cuts the connection of `victim` five times on the way. Returns when all have an outcome.
async function publishOverBreaks(publisher, topic, victim, options) {
  const outcomes = [];
  let breaks = 0;
  for (let number = 0; number < 5000; number++) {
    outcomes.push(publisher.publish(topic, String(number), options));
    if (number % 1000 !== 500) continue;
    await eventually('the connection is up again', () => proxy.accepted > breaks && victim.state === 'connected');
    proxy.cut();
    ++breaks;
  }
  return Promise.all(outcomes);
}

for (const [kind, topic, start] of [['live', 'town.square', undefined], ['replay', 'log.square', 'earliest']]) {
  test(`a ${kind} subscription goes on exactly after each break`, async () => {
    const subscriber = await stage.connect(proxy);
    const received = [];
    await subscriber.subscribe(topic, message => received.push(Number(message.text())), { start, onGap: gap => received.push(gap) });
    await publishOverBreaks(await stage.connect(broker), topic, subscriber);
    await eventually('all have arrived', () => received.length >= 5000);
    assert.deepEqual(received, numbers(5000));
  });
}

test('publishes that were cut off on their way are stored once, in their order', async () => {
  const publisher = await stage.connect(proxy);
  const outcomes = await publishOverBreaks(publisher, 'log.cut', publisher, { ack: 'stored' });
  assert.deepEqual(outcomes.map(({ position }) => position.offset), numbers(5000));
  const stored = [];
  for await (const message of publisher.fetch('log.cut')) stored.push(Number(message.text()));
  assert.deepEqual(stored, numbers(5000));
});

/** Fetches a log of several frames, calls `interrupt` with the client after `count` messages, and checks that all arrive. */
async function assertFetchSurvives(topic, count, interrupt) {
  const reader = await stage.connect(proxy);
  const padding = ' '.repeat(500);
  await Promise.all(numbers(5000).map(number => reader.publish(topic, number + padding, { ack: 'stored' })));
  const read = [];
  for await (const message of reader.fetch(topic)) {
    if (read.push(Number(message.text())) === count) await interrupt(reader);
  }
  assert.deepEqual(read, numbers(5000));
}

async function firstOf(client, topic) {
  for await (const message of client.fetch(topic)) return message.text();
}

test('a fetch goes on exactly behind a break', () => assertFetchSurvives('log.fetched', 1000, () => proxy.cut()));

test('a fetch goes on behind a break that drops unread messages after the broker has sent all', () =>
  assertFetchSurvives('log.unread', 1, async reader => {
    // A later fetch on the same connection ends after the status of this one has arrived.
    for await (const other of reader.fetch('log.unread')) void other;
    proxy.cut();
    // The client has then noticed the break.
    await firstOf(reader, 'log.unread');
  }));

test('fetches use one connection, and connect again if it has broken since the last one', async () => {
  const reader = await stage.connect(proxy);
  await reader.publish('log.short', 'one', { ack: 'stored' });
  const before = proxy.accepted;
  for (let round = 0; round < 3; round++) await Promise.all(numbers(10).map(() => firstOf(reader, 'log.short')));
  assert.equal(proxy.accepted, before + 1);
  proxy.cut();
  assert.equal(await firstOf(reader, 'log.short'), 'one');
});

test('fetches that the application does not read hold up no others', async () => {
  const reader = await stage.connect(broker);
  // More than the window of a stream.
  await Promise.all(numbers(100).map(() => reader.publish('log.long', ' '.repeat(60_000), { ack: 'stored' })));
  const unread = numbers(110).map(() => reader.fetch('log.long'));
  for (const fetch of unread) await fetch.next();
  assert.equal((await firstOf(reader, 'log.long')).length, 60_000);
  for (const fetch of unread) await fetch.return();
});

// The HTTP/2 streams that are opened from now on.
function watchStreams(mock) {
  const streams = [];
  const { connect } = http2;
  mock.method(http2, 'connect', (...target) => {
    const session = connect(...target);
    const request = session.request.bind(session);
    session.request = headers => streams[streams.push(request(headers)) - 1];
    return session;
  });
  return streams;
}

test('a fetch that is left early frees what it has not read', async ({ mock }) => {
  const reader = await stage.connect(broker);
  await Promise.all(numbers(10).map(() => reader.publish('log.left', ' '.repeat(60_000), { ack: 'stored' })));
  const streams = watchStreams(mock);
  const fetch = reader.fetch('log.left');
  await fetch.next();
  await eventually('the rest has arrived', () => streams[0].closed);
  await fetch.return();
  assert.equal(streams[0].destroyed, true);
});

test('a fetch that times out gives up its connection', async ({ mock }) => {
  const reader = await stage.connect(proxy);
  await reader.publish('log.silent', 'one', { ack: 'stored' });
  const sockets = mock.method(net, 'connect');
  await firstOf(reader, 'log.silent');
  const { result: socket } = sockets.mock.calls[0];
  proxy.hold();
  const later = setTimeout;
  // The fetch's patience of ten seconds.
  mock.method(globalThis, 'setTimeout', (run, ms) => later(run, ms === 10_000 ? 1 : ms));
  await assert.rejects(firstOf(reader, 'log.silent'));
  await eventually('the socket is closed', () => socket.destroyed);
});

test('a connection that has fallen silent is given up, and the session goes on over another', async () => {
  const reasons = [];
  const subscriber = await stage.connect(proxy, { onState: (state, why) => reasons.push(why?.code) });
  const received = [];
  await subscriber.subscribe('town.square', message => received.push(message.text()), { onGap: gap => received.push(gap) });
  const publisher = await stage.connect(broker);
  proxy.hold();
  await publisher.publish('town.square', 'unheard');
  await eventually('the silence is noticed', () => subscriber.state === 'reconnecting');
  proxy.release();
  await eventually('the message arrives', () => received.length > 0);
  assert.deepEqual(received, ['unheard']);
  assert.ok(reasons.includes('HEARTBEAT_TIMEOUT'));
});

test('heartbeats keep a proxy from cutting a quiet connection', async () => {
  const calm = await stage.broker({ name: 'calm', data: 'calm', sets: ['session.heartbeat=1s'] });
  const impatient = await stage.proxy(calm, { idleLimit: 4000 });
  await stage.connect(impatient);
  const { chunks } = impatient;
  await eventually('heartbeats have passed for longer than the limit', () => impatient.chunks > chunks + 5);
  assert.equal(impatient.accepted, 1);
});

test('messages arrive whole, however the network cuts them', async () => {
  const crumbs = await stage.proxy(broker, { pieces: 997 });
  const both = await stage.connect(crumbs);
  const received = [];
  await both.subscribe('town.square', message => received.push(message.payload.toString('latin1')));
  const sent = [0, 1, 990, 996, 997, 998, 5000, 70_000, 2].map((size, at) => String(at).repeat(size));
  await Promise.all(sent.map(text => both.publish('town.square', text)));
  await eventually('all have arrived', () => received.length === sent.length);
  assert.deepEqual(received, sent);
});
