// SPDX-License-Identifier: Apache-2.0
// Keys: subscriptions to some of them, their latest values, and what a broken connection does to both.
import assert from 'node:assert/strict';
import { after, before, beforeEach, test } from 'node:test';
import { InvalidOption } from 'belfry';
import { eventually, PATIENCE_MS, Stage } from './stage.mjs';

const stage = new Stage();
let broker;
let publisher;
let topic;
let tests = 0;

before(async () => {
  broker = await stage.broker();
  publisher = await stage.connect(broker);
});
beforeEach(() => (topic = `log.${++tests}`));
after(() => stage.end());

const publish = (key, text) => publisher.publish(topic, text, { key, ack: 'stored' });

test('only messages with these keys arrive, from the log and live', async () => {
  for (const key of ['a', 'b', '']) await publish(key, `old ${key}`);
  const received = [];
  const client = await stage.connect(broker);
  await client.subscribe(topic, message => received.push(message.text()), { start: 'earliest', keys: ['a', ''], onGap: gap => received.push(gap) });
  for (const key of ['b', 'a']) await publish(key, `new ${key}`);
  await eventually('all have arrived', () => received.length === 3);
  assert.deepEqual(received, ['old a', 'old ', 'new a']);
});

test('keys change while messages flow', async () => {
  const received = [];
  const client = await stage.connect(broker);
  const messages = await client.subscribe(topic, message => received.push(message.text()), { keys: ['a'] });
  await publish('b', 'too early');
  await publish('a', '0');
  await eventually('the subscription has passed it', () => received.length > 0);
  await Promise.all([messages.addKeys(['b', 'c']), messages.addKeys(['b'])]);
  await publish('b', '1');
  await messages.addKeys(['b']);
  messages.removeKeys(['b']);
  await publish('b', 'too late');
  await publish('c', '2');
  await eventually('the last has arrived', () => received.includes('2'));
  assert.deepEqual(received, ['0', '1', '2']);
});

test('a change survives a broken connection', async () => {
  const proxy = await stage.proxy(broker);
  const received = [];
  const client = await stage.connect({ address: proxy.address });
  const messages = await client.subscribe(topic, message => received.push(message.text()), { keys: ['a'] });
  proxy.cut();
  const added = messages.addKeys(['b']);
  messages.removeKeys(['a']);
  await added;
  for (const key of ['a', 'b']) await publish(key, key);
  await eventually('it has arrived', () => received.length > 0);
  assert.deepEqual(received, ['b']);
});

test('a key that is added while the broker has yet to answer the subscription is selected', async () => {
  const first = await stage.broker({ name: 'own', data: 'own' });
  const received = [];
  const client = await stage.connect(await stage.proxy(first));
  const messages = await client.subscribe(topic, message => received.push(message.text()), { keys: ['a'] });
  await first.kill();
  const restarted = stage.broker({ name: 'own', data: 'own', port: first.ports.grpc });
  // Through the proxy, the answer takes several turns of this event loop.
  for (const deadline = Date.now() + PATIENCE_MS; messages.route.state !== 'sent'; await new Promise(setImmediate)) {
    assert.ok(Date.now() < deadline, 'the client subscribes again');
  }
  await Promise.all([messages.addKeys(['b']), restarted]);
  for (const key of ['b', 'a']) await client.publish(topic, key, { key, ack: 'stored' });
  await eventually('the last has arrived', () => received.includes('a'));
  assert.deepEqual(received, ['b', 'a']);
});

test('many keys at once', async () => {
  const client = await stage.connect(broker);
  const received = [];
  const messages = await client.subscribe(topic, message => received.push(message.key), { keys: ['a'] });
  const names = Array.from({ length: 30_000 }, (_, i) => `room ${i}`);
  await messages.addKeys(names);
  for (const key of ['room 0', 'other', 'room 29999']) await publish(key, '');
  await eventually('they have arrived', () => received.length === 2);
  assert.deepEqual(received, ['room 0', 'room 29999']);
});

test('a slow handler can ask for more keys', async () => {
  await Promise.all(Array.from({ length: 300 }, (_, i) => publish('a', `${i}`)));
  const client = await stage.connect(broker);
  let handled = 0;
  // The first message may be handled before the caller of subscribe() continues.
  const subscribed = client.subscribe(topic, async () => {
    await (await subscribed).addKeys([`room ${++handled}`]);
  }, { start: 'earliest', keys: ['a'], queueMessages: 20 });
  await eventually('all are handled', () => handled === 300);
});

test('a state is the latest message of each key, and then what changes', async () => {
  topic = `state.${tests}`;
  for (const [key, text] of [['a', '1'], ['b', '2'], ['a', '3'], ['c', '4'], ['c', '']]) await publish(key, text);
  const client = await stage.connect(broker);
  const received = [];
  await client.subscribe(topic, ({ key, payload }) => received.push(`${key}=${payload}`), { start: 'state', onGap: gap => received.push(gap) });
  await eventually('the state has arrived', () => received.length === 2);
  await publish('b', '5');
  await eventually('the change has arrived', () => received.length === 3);
  assert.deepEqual(received, ['b=2', 'a=3', 'b=5']);

  const values = async options => {
    const found = [];
    for await (const { key, payload } of client.fetch(topic, { start: 'state', ...options })) found.push(`${key}=${payload}`);
    return found;
  };
  assert.deepEqual(await values(), ['a=3', 'b=5']);
  assert.deepEqual(await values({ keys: ['b', 'c'] }), ['b=5']);
  assert.deepEqual(await values({ limit: 1 }), ['a=3']);
  await assert.rejects(values({ to: 2 }), InvalidOption);
});

test('a slow handler gets each value once, however short its queue is', async () => {
  topic = `state.${tests}`;
  for (const text of ['old', 'new']) await Promise.all(Array.from({ length: 300 }, (_, i) => publish(`${i}`, text)));
  const client = await stage.connect(broker);
  const received = [];
  let complete;
  const handle = async ({ key, payload }) => {
    await new Promise(setImmediate);
    received.push(`${key}=${payload}`);
  };
  const messages = await client.subscribe(topic, handle, { start: 'state', queueMessages: 10, onComplete: ({ next }) => (complete = next) });
  assert.deepEqual(messages.positions.topics, {});
  await eventually('all have arrived', () => complete !== undefined);
  assert.deepEqual(received, Array.from({ length: 300 }, (_, i) => `${i}=new`));
  assert.deepEqual(messages.positions.topics, { [topic]: complete });
  // From there on, the log.
  await publish('a', '1');
  const { positions } = messages;
  await messages.close();
  await client.subscribe(topic, handle, { start: { positions } });
  await eventually('it goes on', () => received.includes('a=1'));
  assert.equal(received.length, 301);
});

test('the states of many topics, each once', async () => {
  topic = `state.${tests}`;
  const names = Array.from({ length: 300 }, (_, i) => `${topic}.${i}`);
  for (const text of ['old', 'new']) await Promise.all(names.map(name => publisher.publish(name, text, { ack: 'stored' })));
  const client = await stage.connect(broker);
  const received = [];
  await client.subscribe(`${topic}.*`, message => received.push(message.text()), { start: 'state' });
  await eventually('all have arrived', () => received.length >= names.length);
  assert.deepEqual(new Set(received), new Set(['new']));
  assert.equal(received.length, names.length);
});

test('positions move on with the messages that others get', async () => {
  const client = await stage.connect(broker);
  const messages = await client.subscribe(topic, () => {}, { start: 'earliest', keys: ['a'] });
  await Promise.all(Array.from({ length: 1500 }, () => publish('b', '')));
  await eventually('the subscription knows', () => messages.positions.topics[topic]?.offset >= 1000);
});

test('wrong keys are refused at once', async () => {
  const client = await stage.connect(broker);
  await assert.rejects(client.subscribe('log.>', () => {}, { keys: ['a'] }), /keys: requires a single topic/);
  for (const keys of [[1], 5, false, {}]) await assert.rejects(client.subscribe(topic, () => {}, { keys }), InvalidOption);
  await assert.rejects(client.subscribe(topic, () => {}, { keys: ['a'], start: '' }), InvalidOption);
  await (await client.subscribe(topic, () => {}, { keys: null })).close();
  await assert.rejects(client.subscribe('live.topic', () => {}, { keys: ['a'] }), { code: 'NO_REPLAY' });
  const all = await client.subscribe(topic, () => {}, { start: 'now' });
  await assert.rejects(all.addKeys(['a']), /receives all messages/);
  const messages = await client.subscribe(topic, () => {}, { keys: ['a'] });
  const added = messages.addKeys(['b']);
  await messages.close();
  await assert.rejects(added, { code: 'CLIENT_CLOSED' });
});
