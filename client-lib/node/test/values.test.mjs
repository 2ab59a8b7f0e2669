// SPDX-License-Identifier: Apache-2.0
// Values of keys: set, changed under a condition, added to and read, also while the connection breaks or the broker is away.
import assert from 'node:assert/strict';
import { after, before, beforeEach, test } from 'node:test';
import { InvalidOption, PublishError } from 'belfry';
import { eventually, Stage } from './stage.mjs';

const stage = new Stage();
let broker;
let client;
let topic;
let tests = 0;

before(async () => {
  broker = await stage.broker();
  client = await stage.connect(broker);
});
beforeEach(() => (topic = `state.${++tests}`));
after(() => stage.end());

const read = async key => (await client.get(topic, key))?.text();
const conflict = currentId => error => {
  assert.ok(error instanceof PublishError, error);
  assert.deepEqual([error.code, error.published, error.currentId], ['CONDITION_FAILED', false, currentId]);
  return true;
};

test('a value is there until it is replaced or removed', async () => {
  assert.equal(await read('tea'), undefined);
  const { id, position } = await client.put(topic, 'tea', { price: 3 });
  const message = await client.get(topic, 'tea');
  assert.deepEqual([message.json(), message.key, message.id, message.position], [{ price: 3 }, 'tea', id, position]);
  await client.put(topic, 'tea', Buffer.from('4'), { headers: { by: 'Ann' } });
  assert.equal((await client.get(topic, 'tea')).headers.by, 'Ann');
  await client.put(topic, 7, 'a number as a key');
  assert.equal(await read('7'), 'a number as a key');
  await client.remove(topic, 'tea');
  await client.remove(topic, 'never there');
  assert.equal(await read('tea'), undefined);
});

test('conditions: only if absent, only if unchanged', async () => {
  const first = await client.put(topic, 'lock', 'Ann', { ifAbsent: true });
  await assert.rejects(client.put(topic, 'lock', 'Bob', { ifAbsent: true }), conflict(first.id));
  const second = await client.put(topic, 'lock', 'Bob', { ifId: first.id });
  await assert.rejects(client.put(topic, 'lock', 'Ann', { ifId: first.id }), conflict(second.id));
  await assert.rejects(client.remove(topic, 'lock', { ifId: first.id }), conflict(second.id));
  await client.remove(topic, 'lock', { ifId: second.id });
  await assert.rejects(client.put(topic, 'lock', 'Ann', { ifId: second.id }), conflict(undefined));
  // Of many that ask at once, one gets it.
  const outcomes = await Promise.allSettled(Array.from({ length: 50 }, (_, i) => client.put(topic, 'lock', `${i}`, { ifAbsent: true })));
  assert.equal(outcomes.filter(({ status }) => status === 'fulfilled').length, 1);
});

test('a value expires', async () => {
  await client.put(topic, 'a', '1', { ttl: 100 });
  await client.put(topic, 'b', '1', { ttl: '1h' });
  await client.add(topic, 'c', 1, { ttl: '0.1s' });
  await eventually('it is gone', async () => (await read('a')) === undefined && (await read('c')) === undefined);
  assert.equal(await read('b'), '1');
});

test('sums are exact, also below zero and beyond 32 bits', async () => {
  const sums = [];
  for (const number of [5, -7, 2 ** 40, -(2 ** 41), Number.MAX_SAFE_INTEGER]) sums.push(await client.add(topic, 'n', number));
  assert.deepEqual(sums, [5, -2, 2 ** 40 - 2, -(2 ** 40) - 2, Number.MAX_SAFE_INTEGER - 2 ** 40 - 2]);
  await client.put(topic, 'n', '-9223372036854775808');
  assert.equal(await client.add(topic, 'n', 0), -(2 ** 63));
  await assert.rejects(client.add(topic, 'n', -1), { code: 'NOT_A_NUMBER' });
  await client.put(topic, 'n', 'five');
  await assert.rejects(client.add(topic, 'n', 1), { code: 'NOT_A_NUMBER' });
});

test('connections that break: each addition counts once', async () => {
  const proxy = await stage.proxy(broker);
  const unlucky = await stage.connect({ address: proxy.address });
  const sums = [];
  for (let round = 0; round < 5; round++) {
    const added = Array.from({ length: 100 }, () => unlucky.add(topic, 'n', 1));
    await added[0];
    proxy.cut();
    sums.push(...(await Promise.all(added)));
  }
  assert.deepEqual(sums.sort((a, b) => a - b), Array.from({ length: 500 }, (_, i) => i + 1));
  assert.equal(await read('n'), '500');
});

test('while the broker is away, reads and changes wait for it', async () => {
  await client.put(topic, 'a', '1');
  const { grpc } = broker.ports;
  await broker.kill();
  const waiting = [client.get(topic, 'a'), client.add(topic, 'n', 2), client.add(topic, 'n', 3)];
  await eventually('the loss is noticed', () => client.state === 'reconnecting');
  broker = await stage.broker({ port: grpc });
  const [value, ...sums] = await Promise.all(waiting);
  assert.deepEqual([value.text(), ...sums], ['1', 2, 5]);
});

test('many values at once', async () => {
  const keys = Array.from({ length: 5000 }, (_, i) => `key ${i}`);
  await Promise.all(keys.map(key => client.put(topic, key, `value of ${key}`)));
  const values = await Promise.all([...keys, 'other', 'key 0'].map(read));
  assert.deepEqual(values, [...keys.map(key => `value of ${key}`), undefined, 'value of key 0']);
});

test('what is wrong is refused at once, and changes nothing', async () => {
  await client.put(topic, 'a', '1');
  const put = (...rest) => client.put(topic, 'a', ...rest);
  for (const wrong of [
    put(''), put(new Uint8Array(0)), put(undefined), put('2', { ifAbsent: true, ifId: '1-1' }), put('2', { ifId: undefined }), put('2', { ifId: '' }),
    put('2', { ttl: 0 }), put('2', { ttl: -1 }), put('2', { ttl: 'soon' }), put('2', { ack: 'none' }), put('2', 'ifAbsent'), put('2', { timeout: 0 }),
    client.put(topic, undefined, '2'), client.put(topic, null, '2'), client.remove(topic), client.remove(topic, 'a', { ttl: 1 }),
    client.add(topic, 'a', 0.5), client.add(topic, 'a', '1'), client.add(topic, 'a'), client.add(topic, 'a', 1, { ifAbsent: true }),
  ]) await assert.rejects(wrong, InvalidOption);
  await assert.rejects(put('2', { ifId: 'first' }), { code: 'BAD_HEADER' });
  await assert.rejects(client.get(topic, {}), InvalidOption);
  await assert.rejects(client.get('state.>', 'a'), InvalidOption);
  await assert.rejects(client.get('', 'a'), { code: 'BAD_TOPIC' });
  assert.equal(await read('a'), '1');
});

test('topics without values say so', async () => {
  for (const [name, code] of [['log.a', 'NO_KEYS'], ['town.square', 'NO_REPLAY']]) {
    const advice = { code, message: /keys/, fix: /--replay disk --keys/ };
    await assert.rejects(client.get(name, 'a'), advice);
    await assert.rejects(client.put(name, 'a', '1'), { ...advice, published: false });
    await assert.rejects(client.remove(name, 'a'), advice);
    await assert.rejects(client.add(name, 'a', 1), advice);
    await assert.rejects(client.mirror(name), advice);
    await assert.rejects(client.count(name), advice);
  }
});

test('a closed client answers at once', async () => {
  const other = await stage.connect(broker);
  const waiting = other.get(topic, 'a');
  await other.close();
  await assert.rejects(waiting, { code: 'CLIENT_CLOSED' });
  await assert.rejects(other.get(topic, 'a'), { code: 'CLIENT_CLOSED' });
  await assert.rejects(other.put(topic, 'a', '1'), { code: 'CLIENT_CLOSED' });
  await assert.rejects(other.mirror(topic), { code: 'CLIENT_CLOSED' });
});
