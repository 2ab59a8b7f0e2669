// SPDX-License-Identifier: Apache-2.0
// Publishes that the broker cannot take: there is none, or they are too large or wrong in another way.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { InvalidOption, PublishError } from 'belfry';
import { eventually, Stage } from './stage.mjs';

const LIMIT = 64 << 10;

const stage = new Stage();
let broker;

before(async () => (broker = await stage.broker({ sets: [`limits.payload_bytes=${LIMIT}`] })));
after(() => stage.end());

const fails = (code, published = false) => error => {
  assert.ok(error instanceof PublishError, error);
  assert.equal(error.code, code);
  assert.equal(error.published, published);
  assert.notEqual(error.fix, '');
  return true;
};

test('a message over the limit is refused, and those beside it are published', async () => {
  const client = await stage.connect(broker);
  const received = [];
  await client.subscribe('town.square', message => received.push(message.payload.length));
  const outcomes = await Promise.allSettled(
    [10, LIMIT, LIMIT + 1, 50 << 20, 20].map(size => client.publish('town.square', Buffer.alloc(size))),
  );
  assert.deepEqual(outcomes.map(({ status }) => status), ['fulfilled', 'fulfilled', 'rejected', 'rejected', 'fulfilled']);
  for (const { reason } of outcomes) if (reason !== undefined) fails('PAYLOAD_TOO_LARGE')(reason);
  // As text, of which only the bytes count.
  await client.publish('town.square', 'ü'.repeat(LIMIT / 2));
  await assert.rejects(client.publish('town.square', 'ü'.repeat(LIMIT / 2 + 1)), fails('PAYLOAD_TOO_LARGE'));
  await eventually('all have arrived', () => received.length === 4);
  assert.deepEqual(received, [10, LIMIT, 20, LIMIT]);
});

test('wrong topics, headers and payloads are refused, and all else goes on', async () => {
  const client = await stage.connect(broker);
  const control = String.fromCharCode(7);
  for (const topic of ['', '$belfry', `a${control}b`, 'a'.repeat(5000), '\ud800', undefined, 7, null]) {
    await assert.rejects(client.publish(topic, 'x'), fails('BAD_TOPIC'));
  }
  for (const headers of [{ '': 'x' }, { [control]: 'x' }, { large: 'x'.repeat(33 << 10) }]) {
    await assert.rejects(client.publish('town.square', 'x', { headers }), fails('BAD_HEADER'));
  }
  const circle = {};
  circle.self = circle;
  for (const payload of [undefined, circle, () => {}, 10n, Symbol('x')]) {
    await assert.rejects(async () => client.publish('town.square', payload), InvalidOption);
  }
  for (const options of [{ ack: 'sorted' }, { timeout: 0 }, { timeout: 'soon' }]) {
    await assert.rejects(async () => client.publish('town.square', 'x', options), InvalidOption);
  }
  await assert.rejects(client.publish('town.square', 'x', { ack: 'stored' }), fails('NO_REPLAY'));
  await client.publish('town.square', 'x');
});

test('100,000 publishes without a broker: as many wait as there is room for, the others fail at once', async () => {
  const client = await stage.connect(broker, { publishBytes: 4 << 20 });
  const { grpc } = broker.ports;
  await broker.kill();
  await eventually('the loss is noticed', () => client.state === 'reconnecting');
  const payload = Buffer.alloc(100);
  const outcomes = Promise.allSettled(Array.from({ length: 100_000 }, () => client.publish('log.offline', payload, { ack: 'stored', timeout: 60_000 })));
  const refused = client.publish('log.offline', payload);
  await assert.rejects(refused, fails('IN_FLIGHT_FULL'));
  broker = await stage.broker({ port: grpc });
  const published = (await outcomes).filter(({ status }) => status === 'fulfilled');
  const failed = (await outcomes).filter(({ status }) => status === 'rejected');
  assert.ok(published.length > 10_000 && published.length < 50_000, String(published.length));
  for (const { reason } of failed) fails('IN_FLIGHT_FULL')(reason);
  // In their order, and there is room again.
  assert.deepEqual(published.map(({ value }) => value.position.offset), published.map((_, at) => at));
  await client.publish('log.offline', payload);
});

test('a publish that finds no broker fails when its time is over', async () => {
  const client = await stage.connect(broker);
  const { grpc } = broker.ports;
  await broker.kill();
  await eventually('the loss is noticed', () => client.state === 'reconnecting');
  await assert.rejects(client.publish('town.square', 'x', { timeout: 100 }), fails('TIMEOUT'));
  broker = await stage.broker({ port: grpc });
});

test('each publish has its own time, whatever waits beside it', async () => {
  const client = await stage.connect(broker);
  const { grpc } = broker.ports;
  await broker.kill();
  await eventually('the loss is noticed', () => client.state === 'reconnecting');
  const patient = client.publish('log.patient', 'x', { ack: 'stored', timeout: 600_000 });
  await assert.rejects(client.publish('log.patient', 'y', { ack: 'stored', timeout: 100 }), fails('TIMEOUT'));
  broker = await stage.broker({ port: grpc });
  assert.equal((await patient).position.offset, 0);
  // The one that was given up leaves no hole.
  assert.equal((await client.publish('log.patient', 'z', { ack: 'stored' })).position.offset, 1);
});
