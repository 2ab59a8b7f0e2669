// SPDX-License-Identifier: Apache-2.0
// Mirrors: they have what the broker has, whatever happens to the connection, the log and the broker.
import assert from 'node:assert/strict';
import { after, before, beforeEach, test } from 'node:test';
import { BelfryError, InvalidOption } from 'belfry';
import * as wire from '../dist/wire.js';
import { MockNode } from './mock-node.mjs';
import { belfry, eventually, Stage } from './stage.mjs';

const stage = new Stage();
let broker;
let writer;
let topic;
let tests = 0;

before(async () => {
  broker = await stage.broker();
  writer = await stage.connect(broker);
});
beforeEach(() => (topic = `state.${++tests}`));
after(() => stage.end());

const textOf = ({ topic, key, payload }) => `${topic} ${key}=${payload}`;
const contentOf = mirror => [...mirror].map(textOf).sort();
// "key: before > after"
const log = changes => ({ key, previous, message }) => changes.push(`${key}: ${previous?.text() ?? ''} > ${message?.text() ?? ''}`);

/** The mirror gets to what the values of these topics are, and the changes that it has reported lead there. */
async function agrees(mirror, topics, changes) {
  const there = [];
  for (const name of topics) for await (const message of writer.fetch(name, { start: 'state' })) there.push(textOf(message));
  there.sort();
  await eventually('the mirror has the same', () => contentOf(mirror).join() === there.join());
  assert.equal(mirror.size, there.length);
  const replayed = new Map();
  for (const { topic, key, previous, message } of changes) {
    const place = `${topic} ${key}`;
    assert.equal(previous?.id, replayed.get(place)?.id);
    if (message === undefined) replayed.delete(place);
    else replayed.set(place, message);
  }
  assert.deepEqual([...replayed.values()].map(textOf).sort(), there);
}

test('it begins with all values, and follows each change', async () => {
  await writer.put(topic, 'a', '1');
  await writer.put(topic, 'b', '1');
  const changes = [];
  const mirror = await writer.mirror(topic, log(changes));
  assert.deepEqual([mirror.size, mirror.get(topic, 'a').text(), mirror.has(topic, 'x'), mirror.get('other', 'a')], [2, '1', false, undefined]);
  await writer.put(topic, 'a', '2');
  await writer.remove(topic, 'x');
  await writer.remove(topic, 'b');
  await writer.put(topic, '', 'without a key');
  await eventually('all have come', () => changes.length === 5);
  assert.deepEqual(changes, ['a:  > 1', 'b:  > 1', 'a: 1 > 2', 'b: 1 > ', ':  > without a key']);
  assert.deepEqual(contentOf(mirror), [`${topic} =without a key`, `${topic} a=2`]);
  assert.equal(mirror.get(topic).text(), 'without a key');
  await mirror.close();
  await writer.put(topic, 'a', '3');
  assert.deepEqual([mirror.closed, mirror.get(topic, 'a').text()], [true, '2']);
});

test('many topics, and those that come later', async () => {
  const names = Array.from({ length: 300 }, (_, i) => `${topic}.${i}`);
  await Promise.all(names.map(name => writer.put(name, 'a', name)));
  const mirror = await writer.mirror(`${topic}.*`);
  assert.equal(mirror.size, 300);
  await writer.put(`${topic}.new`, 'a', 'new');
  await eventually('the new one is there', () => mirror.get(`${topic}.new`, 'a')?.text() === 'new');
  assert.deepEqual([...mirror.values(names[7])].map(textOf), [`${names[7]} a=${names[7]}`]);
  assert.deepEqual([...mirror.values('other')], []);
});

test('a topic without messages, and a filter without topics, are complete', async () => {
  for (const filter of [topic, `${topic}.>`]) assert.equal((await writer.mirror(filter)).size, 0);
  await writer.put(topic, 'a', '1');
  await writer.remove(topic, 'a');
  assert.equal((await writer.mirror(topic)).size, 0);
});

test('it survives broken connections', async () => {
  const proxy = await stage.proxy(broker);
  const client = await stage.connect({ address: proxy.address });
  const topics = [0, 1, 2].map(i => `${topic}.${i}`);
  const changes = [];
  const put = i => (i % 7 === 0 ? writer.remove(topics[i % 3], i % 20) : writer.put(topics[i % 3], i % 20, `${i}`));
  await Promise.all(Array.from({ length: 200 }, (_, i) => put(i)));
  const mirror = await client.mirror(`${topic}.>`, change => changes.push(change));
  for (let round = 0; round < 5; round++) {
    const changed = Array.from({ length: 200 }, (_, i) => put(i + round));
    await changed[100];
    proxy.cut();
    await Promise.all(changed);
  }
  await agrees(mirror, topics, changes);
});

test('retention has removed what it missed: it learns what was removed meanwhile', async () => {
  await belfry(broker, 'topic', 'set', topic, '--retain-messages', '10');
  for (const key of ['a', 'b', 'c']) await writer.put(topic, key, '1');
  const proxy = await stage.proxy(broker);
  const client = await stage.connect({ address: proxy.address });
  const changes = [];
  const mirror = await client.mirror(topic, change => changes.push(change));
  proxy.refuse(true);
  proxy.cut();
  await writer.remove(topic, 'b');
  await writer.put(topic, 'c', '2');
  // So many that the broker's queue for the lost client does not hold them.
  await Promise.all(Array.from({ length: 300 }, () => writer.put(topic, 'd', 'x'.repeat(10_000))));
  await eventually('the log is short', async () => {
    for await (const { position } of writer.fetch(topic, { limit: 1 })) return position.offset > 100;
    return false;
  });
  proxy.refuse(false);
  await eventually('it has missed nothing', () => !mirror.has(topic, 'b') && mirror.has(topic, 'd'));
  await agrees(mirror, [topic], changes);
  // What has not changed is not reported.
  assert.equal(changes.filter(({ key }) => key === 'a').length, 1);
});

test('the log is replaced, or the broker', async () => {
  for (const key of ['a', 'b', 'c']) await writer.put(topic, key, 'old');
  const changes = [];
  const mirror = await writer.mirror(topic, change => changes.push(change));
  await belfry(broker, 'topic', 'delete', topic, '--yes');
  await writer.put(topic, 'b', 'new');
  await eventually('it follows', () => mirror.size === 1);
  await agrees(mirror, [topic], changes);

  const { grpc } = broker.ports;
  await broker.kill();
  broker = await stage.broker({ port: grpc });
  await writer.put(topic, 'c', 'newer');
  await eventually('it follows', () => mirror.size === 2);
  await agrees(mirror, [topic], changes);

  await broker.kill();
  broker = await stage.broker({ port: grpc, data: 'other data' });
  await eventually('nothing is left', () => mirror.size === 0);
  await agrees(mirror, [topic], changes);
});

test('a first snapshot that is broken off begins again, because a resume may lack a shard', async () => {
  const starts = [];
  const node = await MockNode.start(stage, {
    onStart(start) {
      starts.push(start.has(wire.Start.state) ? 'state' : 'resume');
      return [[wire.SubscribeResult.topicsWithValues, start.has(wire.Start.state) ? 2 : 0]];
    },
  });
  const changes = [];
  const loading = (await stage.connect(node)).mirror('x.>', log(changes)).then(contentOf);
  await eventually('it has subscribed', () => starts.length === 1);
  node.snapshot('x.deleted', 'a', '1');
  await eventually('one topic has come', () => changes.length === 1);
  node.cut();
  await eventually('it has subscribed again', () => starts.length === 2);
  // A topic's values come twice if retention overtakes the subscription.
  for (let i = 0; i < 2; i++) node.snapshot('x.near', 'b', '2');
  await eventually('another topic has come', () => changes.length >= 2);
  node.snapshot('x.far', 'c', '3');
  assert.deepEqual(await loading, ['x.far c=3', 'x.near b=2']);
  node.cut();
  await eventually('it has subscribed once more', () => starts.length === 3);
  assert.deepEqual(starts, ['state', 'state', 'resume']);
});

test('a mirror is complete although its connection breaks while it loads', async () => {
  const topics = Array.from({ length: 20 }, (_, at) => `${topic}.${at}`);
  await Promise.all(topics.map(name => writer.put(name, 'k', 'x'.repeat(200_000))));
  const proxy = await stage.proxy(broker);
  const client = await stage.connect(proxy);
  const changes = [];
  const mirror = await client.mirror(`${topic}.*`, change => changes.push(change) === 2 && proxy.cut());
  assert.equal(mirror.size, topics.length);
  await agrees(mirror, topics, changes);
});

test('onChange may throw or fail', async () => {
  const notices = [];
  const client = await stage.connect(broker, { onNotice: notice => notices.push(notice.code) });
  const mirror = await client.mirror(topic, ({ key }) => {
    if (key === 'a') throw new Error('no');
    return Promise.reject(new Error('not later, either'));
  });
  for (const key of ['a', 'b']) await writer.put(topic, key, '1');
  await eventually('both are reported', () => notices.length === 2);
  assert.deepEqual([notices, mirror.size], [['HANDLER_THREW', 'HANDLER_THREW'], 2]);
});

test('it can be given up, and wrong arguments are refused', async () => {
  const client = await stage.connect(broker);
  const reason = new Error('enough');
  const controller = new AbortController();
  const waiting = client.mirror(topic, undefined, { signal: controller.signal });
  controller.abort(reason);
  await assert.rejects(waiting, error => error === reason);
  await assert.rejects(client.mirror(topic, undefined, { signal: controller.signal }), error => error === reason);
  for (const wrong of [client.mirror(topic, 'onChange'), client.mirror(topic, undefined, { keys: ['a'] }), client.mirror(topic, undefined, { onEnd: 1 })]) {
    await assert.rejects(wrong, InvalidOption);
  }
  await assert.rejects(client.mirror('a.b*'), BelfryError);
  const closing = client.mirror(topic);
  await client.close();
  await assert.rejects(closing, { code: 'CLIENT_CLOSED' });
});
