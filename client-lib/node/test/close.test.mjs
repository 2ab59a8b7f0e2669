// SPDX-License-Identifier: Apache-2.0
// flush() and close(): what they wait for, and what they do not.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { connect, filePositions, InvalidOption } from 'belfry';
import { Notices } from '../dist/notices.js';
import { eventually, Stage } from './stage.mjs';

const stage = new Stage();
let broker;
before(async () => (broker = await stage.broker()));
after(() => stage.end());

const login = options => connect({ servers: broker.address, shared: false, onNotice: () => {}, ...options });

test('a flush resolves behind a frame that was full at once', async () => {
  const client = await login();
  await client.publish('town.square', Buffer.alloc(40_000));
  await client.flush();
  await client.close({ timeout: 2 ** 31 - 1 });
});

test('a flush resolves when the last publish has failed', async () => {
  const proxy = await stage.proxy(broker);
  const client = await login({ servers: proxy.address });
  proxy.refuse(true);
  proxy.cut();
  const late = client.publish('town.square', 'x', { timeout: 100 });
  const flushed = client.flush();
  await assert.rejects(late, { code: 'TIMEOUT' });
  await flushed;
  await client.close();
});

test('a flush does not wait for what is published after it', async () => {
  const client = await login();
  let publishing = true;
  const steady = (async () => {
    while (publishing) await Promise.all([client.publish('town.square', 'x'), client.publish('town.square', 'y')]);
  })();
  await client.publish('town.square', 'first');
  await client.flush();
  publishing = false;
  await steady;
  await client.close();
});

test('close waits for the handler that is at work, and saves how far it came', async () => {
  const store = filePositions(stage.folder);
  const client = await login({ positions: store });
  for (const text of ['0', '1', '2']) await client.publish('log.jobs', text, { ack: 'stored' });
  const done = [];
  let finish;
  await client.subscribe('log.jobs', async message => {
    if (message.text() === '1') await new Promise(resolve => (finish = resolve));
    done.push(message.text());
  }, { name: 'worker', start: 'earliest' });
  await eventually('the second job has begun', () => finish !== undefined);
  const closed = client.close({ timeout: 2 ** 31 - 1 });
  finish();
  await closed;
  assert.deepEqual(done, ['0', '1']);
  assert.equal((await store.load('worker')).topics['log.jobs'].offset, 2);
});

test('handlers that close waits for can publish, and read and write values', async () => {
  const [client, other] = [await stage.connect(broker), await stage.connect(broker)];
  const waiting = [];
  const invoice = async message => {
    await new Promise(resolve => waiting.push(resolve));
    await client.put('state.invoices', message.topic, 'due');
    const value = await client.get('state.invoices', message.topic);
    client.publish('log.invoices', value.key, { ack: 'stored' });
    return value.text();
  };
  await client.subscribe('orders.placed', invoice);
  await client.serve('orders.asked', invoice);
  await other.publish('orders.placed', '');
  const reply = other.request('orders.asked', '', { timeout: Infinity });
  await eventually('both handlers run', () => waiting.length === 2);
  const closed = client.close({ timeout: Infinity });
  for (const finish of waiting) finish();
  await closed;
  assert.equal((await reply).text(), 'due');
  assert.deepEqual((await other.history('log.invoices', { count: 3 })).map(message => message.text()).sort(), ['orders.asked', 'orders.placed']);
  await assert.rejects(client.publish('log.invoices', 'late'), { code: 'CLIENT_CLOSED' });
  await assert.rejects(client.get('state.invoices', 'orders.placed'), { code: 'CLIENT_CLOSED' });
});

for (const how of ['close', 'abort']) {
  test(`a message whose handler fails after ${how}() does not count as handled`, async () => {
    const store = filePositions(stage.folder);
    const client = await login({ positions: store });
    const topic = `log.${how}`;
    for (const text of ['0', '1']) await client.publish(topic, text, { ack: 'stored' });
    const controller = new AbortController();
    let fail;
    await client.subscribe(topic, async message => {
      if (message.text() === '1') await new Promise((_, reject) => (fail = reject));
    }, { name: how, start: 'earliest', signal: controller.signal });
    await eventually('the second job has begun', () => fail !== undefined);
    if (how === 'abort') controller.abort();
    const closed = client.close({ timeout: Infinity });
    fail(new Error('interrupted'));
    await closed;
    assert.equal((await store.load(how)).topics[topic].offset, 1);
  });
}

test('close gives up a store that does not answer', async () => {
  const client = await login({ positions: { load: () => undefined, save: () => new Promise(() => {}) } });
  await client.subscribe('log.stuck', () => {}, { name: 'worker', start: 'earliest' });
  await client.close({ timeout: 10 });
});

test('a fetch ends with its client', async () => {
  const client = await login();
  for (let number = 0; number < 10; number++) await client.publish('log.read', String(number), { ack: 'stored' });
  const read = async () => {
    for await (const message of client.fetch('log.read')) if (message.text() === '0') await client.close();
  };
  await assert.rejects(read, { code: 'CLIENT_CLOSED' });
});

test('publishes that nobody awaits do not fail in silence', async () => {
  const notices = [];
  const client = await login({ onNotice: notice => notices.push(notice) });
  client.publish('$reserved', 'x');
  client.publish('town.square', undefined);
  client.publish('town.square', new Map());
  await client.close();
  assert.deepEqual(notices.map(({ code }) => code), ['BAD_TOPIC', 'INVALID_OPTION']);
  assert.match(notices[1].message, /^2 publishes failed: payload/);
});

test('without onNotice, process warnings say how many publishes failed', async () => {
  const warnings = [];
  const listen = ({ message }) => warnings.push(message);
  process.on('warning', listen);
  const client = await login({ onNotice: undefined });
  for (let number = 0; number < 3; number++) client.publish('$reserved', 'x');
  await client.close();
  await new Promise(setImmediate);
  process.off('warning', listen);
  assert.equal(warnings.length, 2);
  assert.match(warnings[0], /^a publish failed: the topic/);
  assert.match(warnings[1], /^2 publishes failed: the topic/);
});

test('warnings that follow the first of their kind are counted', async t => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const warn = t.mock.method(process, 'emitWarning', () => {});
  for (const [count, counted] of [[1, []], [2, ['1 more warning like this one: no bell']], [3, ['2 more warnings like this one: no bell']]]) {
    const notices = new Notices(new Set());
    for (let number = 0; number < count; number++) notices.report(new Error('no bell'));
    t.mock.timers.tick(10_000);
    assert.deepEqual(warn.mock.calls.map(({ arguments: [message] }) => message), ['no bell', ...counted]);
    warn.mock.resetCalls();
  }
});

test('a subscription of the same name takes the place of the one before, also of another client', async () => {
  const positions = filePositions(stage.folder);
  const received = [];
  const clients = [];
  const publisher = await login();
  for (const text of ['0', '1']) {
    const client = await connect({ servers: broker.address, positions });
    clients.push(client);
    await client.subscribe('log.module', message => received.push(message.text()), { name: 'module', start: 'earliest' });
    await publisher.publish('log.module', text, { ack: 'stored' });
    await eventually(`${text} has come`, () => received.includes(text));
  }
  assert.deepEqual(received, ['0', '1']);
  for (const client of [publisher, ...clients]) await client.close();
});

test('a handler that is missing is not taken for a wish to iterate', async () => {
  const client = await login();
  await assert.rejects(client.subscribe('town.square', undefined, { overflow: 'conflate' }), InvalidOption);
  await client.close();
});

test('messages that wait do not keep the frames of others', async () => {
  const client = await login();
  const slow = await client.subscribe('town.small');
  await client.subscribe('town.big', () => {});
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc');
  const memory = () => {
    collectGarbage();
    return process.memoryUsage().arrayBuffers;
  };
  const before = memory();
  const big = Buffer.alloc(30_000);
  for (let number = 0; number < 3000; number++) {
    client.publish('town.small', String(number));
    await client.publish('town.big', big);
  }
  await eventually('all wait', () => slow.queued === 3000);
  assert.ok(memory() - before < 40 << 20);
  for (let number = 0; number < 3000; number++) assert.equal((await slow.next()).value.text(), String(number));
  await client.close();
});
