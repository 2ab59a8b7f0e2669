// SPDX-License-Identifier: Apache-2.0
// Leases: one holder at a time, numbers that rise, and losses that are reported.
import assert from 'node:assert/strict';
import { after, before, beforeEach, test } from 'node:test';
import { belfry, endOf, eventually, Stage } from './stage.mjs';

const stage = new Stage();
let broker;
let one;
let other;
let topic;
let tests = 0;

before(async () => {
  broker = await stage.broker();
  [one, other] = await Promise.all([stage.connect(broker, { name: 'one' }), stage.connect(broker)]);
});
beforeEach(() => (topic = `state.${++tests}`));
after(() => stage.end());

test('workers in two clients take turns, each with a greater number', async () => {
  const numbers = [];
  let holders = 0;
  await Promise.all([one, one, other, other].map(async client => {
    for (let round = 0; round < 10; round++) {
      const lease = await client.acquire(topic, 'job');
      assert.equal(++holders, 1);
      numbers.push(lease.fencingToken);
      await client.publish('town.square', 'work');
      assert.ok(!lease.signal.aborted);
      --holders;
      await lease.release();
      assert.equal(lease.signal.reason.code, 'CLIENT_CLOSED');
    }
  }));
  assert.ok(numbers.every((number, at) => Number.isSafeInteger(number) && number > (numbers[at - 1] ?? 0)), String(numbers));
  assert.equal(await one.count(topic), 0);
});

test('a client that has released everything still holds its next lease beyond leaveAfter', async () => {
  await (await one.acquire(topic, 'job', { leaveAfter: '1s' })).release();
  const lease = await one.acquire(topic, 'job', { leaveAfter: '1s' });
  const gone = await stage.connect(broker);
  await gone.join(topic, 'clock', {}, { leaveAfter: '2s' });
  await gone.close({ handOver: true });
  await eventually('the broker has removed what nobody holds', async () => (await other.get(topic, 'clock')) === undefined);
  assert.equal(await other.tryAcquire(topic, 'job'), undefined);
  await lease.release();
});

test('tryAcquire does not wait', async () => {
  const lease = await one.tryAcquire(topic, 'job');
  assert.deepEqual([await one.tryAcquire(topic, 'job'), await other.tryAcquire(topic, 'job')], [undefined, undefined]);
  await lease[Symbol.asyncDispose]();
  assert.ok((await other.tryAcquire(topic, 'job')).fencingToken > lease.fencingToken);
});

test('the value says who has the lease, and new data leaves its number', async () => {
  const lease = await one.acquire(topic, 'job');
  assert.equal((await other.get(topic, 'job')).text(), 'one');
  await lease.update({ done: 5 });
  const value = await other.get(topic, 'job');
  assert.deepEqual([value.json(), Number(value.headers['belfry-lease']), lease.signal.aborted], [{ done: 5 }, lease.fencingToken, false]);
});

test('a signal or a timeout ends the wait, but not a lease', async () => {
  const controller = new AbortController();
  const { signal } = controller;
  const lease = await one.acquire(topic, 'job', { signal });
  const [given, next] = [other.acquire(topic, 'job', { signal }), other.acquire(topic, 'job')];
  await assert.rejects(other.acquire(topic, 'job', { timeout: 50 }), { code: 'TIMEOUT' });
  controller.abort(new Error('never mind'));
  await assert.rejects(given, /never mind/);
  assert.ok(!lease.signal.aborted);
  await lease.release();
  await next;
});

test('a wait that is given up while its write is under way leaves no lease behind', async () => {
  await one.acquire(topic, 'another');
  const controller = new AbortController();
  const given = one.acquire(topic, 'job', { signal: controller.signal });
  controller.abort();
  await assert.rejects(given, { name: 'AbortError' });
  await one.flush();
  await other.acquire(topic, 'job');
});

test('the lease of a killed process is handed on', async () => {
  const program = stage.program(`
    import { connect } from 'belfry';
    console.log((await (await connect('${broker.address}')).acquire('${topic}', 'job', { leaveAfter: '1s' })).fencingToken);
  `);
  await eventually('the program has the lease', () => program.output.endsWith('\n'));
  const next = one.acquire(topic, 'job');
  program.child.kill('SIGKILL');
  assert.ok((await next).fencingToken > Number(program.output));
});

test('a holder that is cut off reports the loss, and can acquire the key again', async () => {
  const proxy = await stage.proxy(broker);
  const client = await stage.connect(proxy);
  const lost = await client.acquire(topic, 'job', { leaveAfter: '1s' });
  proxy.refuse(true);
  proxy.cut();
  assert.equal(await endOf(lost), 'LEASE_LOST');
  await assert.rejects(lost.update('late'), { code: 'LEASE_LOST' });
  const next = await one.acquire(topic, 'job');
  const again = client.acquire(topic, 'job');
  proxy.refuse(false);
  await lost.release();
  await next.update('the late release has not removed it');
  await next.release();
  assert.ok(lost.fencingToken < next.fencingToken && next.fencingToken < (await again).fencingToken);
});

test('a holder whose connection falls silent reports the loss', async () => {
  const quick = await stage.broker({ name: 'quick', data: 'quick', sets: ['session.heartbeat=200ms'] });
  const proxy = await stage.proxy(quick);
  const lost = await (await stage.connect(proxy)).acquire(topic, 'job', { leaveAfter: '1s' });
  proxy.hold();
  assert.equal(await endOf(lost), 'LEASE_LOST');
  await (await stage.connect(quick)).acquire(topic, 'job');
});

test('a short break costs no lease', async () => {
  const proxy = await stage.proxy(broker);
  const lease = await (await stage.connect(proxy)).acquire(topic, 'job', { leaveAfter: '1h' });
  proxy.cut();
  await lease.update('after the break');
  assert.ok(!lease.signal.aborted);
});

test('a lease whose value is removed is lost, and its listener can acquire it again', async () => {
  const lost = await one.acquire(topic, 'job');
  const again = new Promise(resolve => lost.signal.addEventListener('abort', () => resolve(one.acquire(topic, 'job'))));
  await other.remove(topic, 'job');
  assert.ok((await again).fencingToken > lost.fencingToken);
  assert.equal(lost.signal.reason.code, 'LEASE_LOST');
});

test('a topic gets a new log: the holder reports the loss, and a waiter gets the lease', async () => {
  const lost = await one.acquire(topic, 'job');
  const next = other.acquire(topic, 'job');
  await other.tryAcquire(topic, 'another');
  await belfry(broker, 'topic', 'delete', topic, '--yes');
  await other.put(topic, 'first', 'of the new log');
  assert.equal(await endOf(lost), 'LEASE_LOST');
  assert.ok((await next).fencingToken > lost.fencingToken);
});

test('close() aborts the work at once, and releases the lease when positions are saved', async () => {
  const saved = [];
  const save = async () => {
    saved.push(await other.tryAcquire(topic, 'job'));
  };
  const client = await stage.connect(broker, { positions: { load: async () => undefined, save } });
  const lease = await client.acquire(topic, 'job', { leaveAfter: '1h' });
  let working;
  await client.subscribe(`log.${topic}`, () => (working = endOf(lease).then(() => lease.release())), { name: 'reader', start: 'earliest' });
  await other.publish(`log.${topic}`, 'work');
  await eventually('the handler is at work', () => working !== undefined);
  await client.close({ handOver: true, timeout: 600_000 });
  assert.equal(lease.signal.reason.code, 'CLIENT_CLOSED');
  assert.deepEqual([...new Set(saved)], [undefined]);
  assert.ok(await other.tryAcquire(topic, 'job'));
  await assert.rejects(client.acquire(topic, 'job'), { code: 'CLIENT_CLOSED' });
});

test('acquire() gives no lease that was lost in the same tick', async t => {
  const { Claim } = await import('../dist/claim.js');
  const { onHeld } = Claim.prototype;
  t.after(() => (Claim.prototype.onHeld = onHeld));
  Claim.prototype.onHeld = function (number) {
    onHeld.call(this, number);
    this.lose('in the same tick');
  };
  await assert.rejects(one.acquire(topic, 'job'), { code: 'LEASE_LOST' });
});
