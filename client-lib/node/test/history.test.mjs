// SPDX-License-Identifier: Apache-2.0
// What a chat needs: topics that it declares itself, pages of history, the last messages of a key, and the end of the stored messages.
import assert from 'node:assert/strict';
import { after, before, beforeEach, test } from 'node:test';
import { InvalidOption } from 'belfry';
import { belfry, eventually, Stage } from './stage.mjs';

const stage = new Stage();
let broker;
let client;
let topic;
let tests = 0;

before(async () => (client = await stage.connect((broker = await stage.broker()))));
beforeEach(() => (topic = `log.${++tests}`));
after(() => stage.end());

const range = (from, to, step = 1) => Array.from({ length: Math.ceil((to - from) / step) }, (_, at) => from + at * step);
const numbers = messages => messages.map(message => message.json());
// Every tenth message has the key 'quiet'.
const fill = count => Promise.all(range(0, count).map(number => client.publish(topic, number, { key: number % 10 ? 'busy' : 'quiet', ack: 'stored' })));

async function pages(options) {
  const all = [await client.history(topic, options)];
  while (all[0].length > 0) all.unshift(await client.history(topic, { ...options, before: all[0][0].id }));
  return all.map(numbers);
}

test('pages end at the first message', async () => {
  assert.deepEqual(await client.history(topic), []);
  await fill(120);
  assert.deepEqual(await pages({}), [[], range(0, 20), range(20, 70), range(70, 120)]);
  assert.deepEqual(await pages({ keys: ['quiet'], count: 6 }), [[], range(0, 60, 10), range(60, 120, 10)]);
  assert.deepEqual(await pages({ keys: ['nobody'] }), [[]]);
  assert.deepEqual(await pages({ keys: [] }), [[]]);
});

test('an id of a deleted log is refused, and so are wrong options', async () => {
  await fill(3);
  const [{ id }] = await client.history(topic, { count: 1 });
  await belfry(broker, 'topic', 'delete', topic, '--yes');
  await fill(3);
  await assert.rejects(client.history(topic, { before: id }), { code: 'BAD_POSITION' });
  for (const options of [{ before: '' }, { before: 5 }, { count: 0 }, { limit: 5 }, { keys: 5 }]) await assert.rejects(client.history(topic, options), InvalidOption);
  await assert.rejects(client.history('town.square'), { code: 'NO_REPLAY' });
  await assert.rejects(client.subscribe('log.>', { start: { lastMatching: 1 } }), InvalidOption);
  await assert.rejects(client.subscribe(topic, { onCaughtUp() {} }), InvalidOption);
});

test('`limit: 0` and `to: 0` are no bounds', async () => {
  await fill(3);
  const fetched = [];
  for await (const message of client.fetch(topic, { limit: 0, to: 0 })) fetched.push(message.json());
  assert.deepEqual(fetched, [0, 1, 2]);
});

test('the last messages of a key come, then the signal, and then new ones; once, also after a new session', async () => {
  await fill(100);
  const events = [];
  const reader = await stage.connect(broker, { name: 'reader' });
  await reader.subscribe(topic, message => events.push(message.json()), {
    start: { lastMatching: 3 }, keys: ['quiet'], onCaughtUp: () => events.push('caught up'),
  });
  await eventually('it has caught up', () => events.includes('caught up'));
  const sessions = (await belfry(broker, 'sessions', '--json')).trim().split('\n');
  await belfry(broker, 'session', 'kick', JSON.parse(sessions.find(line => line.includes('"reader"'))).session_id);
  await client.publish(topic, 100, { key: 'quiet', ack: 'stored' });
  await eventually('the new one has come', () => events.includes(100));
  assert.deepEqual(events, [70, 80, 90, 'caught up', 100]);
});

test('the signal waits for a slow handler with a small queue', async () => {
  await fill(100);
  let handled = 0;
  const handler = async () => {
    await new Promise(setImmediate);
    ++handled;
  };
  const atSignal = await new Promise(resolve => client.subscribe(topic, handler, { start: 'earliest', queueMessages: 8, onCaughtUp: () => resolve(handled) }));
  assert.equal(atSignal, 100);
});

test('a loop gets the signal, too, also of a topic without messages', async () => {
  for (const count of [0, 5]) {
    await fill(count);
    const events = [];
    const messages = await client.subscribe(topic, { start: 'earliest', onCaughtUp: () => messages.close() });
    for await (const message of messages) events.push(message.json());
    assert.deepEqual(events, range(0, count));
  }
});

test('ensureTopics can be repeated, and deletes nothing', async () => {
  const settings = { replay: 'disk', keys: 1000, retainAge: '30d' };
  await Promise.all(range(0, 5).map(() => client.ensureTopics('rooms.>', settings)));
  for (const key of ['a', 'b']) await client.put('rooms.1', key, 'tea');
  await client.ensureTopics('rooms.>', settings);
  await assert.rejects(client.ensureTopics('rooms.>', { keys: 0 }), { code: 'CONDITION_FAILED', message: /never deletes/ });
  assert.equal(await client.count('rooms.1'), 2);
  await client.ensureTopics({ topic: 'halls.*' }, { replay: 'memory' });
  await client.publish('halls.*', 'x', { ack: 'stored' });
  await assert.rejects(client.publish('halls.1', 'x', { ack: 'stored' }), { code: 'NO_REPLAY' });
  await assert.rejects(client.ensureTopics('rooms.>', { replicas: 3 }), { code: 'UNSUPPORTED', message: /needs a cluster/ });
  for (const wrong of [{}, { replay: 'none' }, { keys: 2 ** 32 }, { retainAge: 'long' }, { retain: 5 }]) {
    await assert.rejects(client.ensureTopics('rooms.>', wrong), InvalidOption);
  }
});

test('in a cluster, all servers can call ensureTopics at once', async t => {
  const cluster = new Stage();
  t.after(() => cluster.end());
  const servers = await Promise.all((await cluster.cluster()).map(node => cluster.connect(node)));
  for (const name of ['rooms', 'halls', 'yards']) {
    await Promise.all(servers.map(async server => {
      await server.ensureTopics(`${name}.>`, { replay: 'disk', keys: 100 });
      await server.add(`${name}.1`, 'servers', 1);
    }));
    assert.equal((await servers[0].get(`${name}.1`, 'servers')).text(), '3');
  }
});

test('ensureTopics waits for the broker, until it is aborted', async () => {
  const proxy = await stage.proxy(broker);
  const other = await stage.connect(proxy);
  proxy.refuse(true);
  const aborting = new AbortController();
  const aborted = assert.rejects(other.ensureTopics('never.>', { replay: 'disk', signal: aborting.signal }), { name: 'AbortError' });
  const ensured = other.ensureTopics('later.>', { replay: 'disk' });
  await eventually('it has tried again', () => proxy.accepted > 3);
  aborting.abort();
  await aborted;
  proxy.refuse(false);
  await ensured;
  await client.publish('later.1', 'x', { ack: 'stored' });
});
