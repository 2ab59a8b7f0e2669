// SPDX-License-Identifier: Apache-2.0
// Handlers that throw, reject, never return, or are too slow. Others do not notice.
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { after, afterEach, before, beforeEach, test } from 'node:test';
import { SubscribeError } from 'belfry';
import { eventually, Stage } from './stage.mjs';

const stage = new Stage();
let broker;
let client;
let notices;

before(async () => (broker = await stage.broker()));
beforeEach(async () => {
  notices = [];
  client = await stage.connect(broker, { onNotice: notice => notices.push(notice) });
});
afterEach(() => client.close());
after(() => stage.end());

const numbers = (from, to) => Array.from({ length: to - from }, (_, at) => from + at);
const publish = (topic, from, to) => Promise.all(numbers(from, to).map(number => client.publish(topic, String(number))));
// What comes to a subscription of the same topic, which is as fast as can be.
async function control(topic) {
  const received = [];
  await client.subscribe(topic, message => received.push(Number(message.text())));
  return received;
}

for (const [what, fail] of [
  ['throws', () => { throw new Error('no bell'); }],
  ['rejects', () => Promise.reject(new Error('no bell'))],
  ['throws what is no error', () => { throw 'no bell'; }],
]) {
  test(`a handler that ${what} gets the next message, and a notice tells of each failure`, async () => {
    const received = [];
    await client.subscribe('town.square', message => {
      received.push(Number(message.text()));
      return fail();
    });
    await publish('town.square', 0, 10);
    await eventually('all have arrived', () => received.length === 10);
    assert.deepEqual(received, numbers(0, 10));
    await eventually('all failures are reported', () => notices.length === 10);
    assert.equal(notices[0].code, 'HANDLER_THREW');
    assert.match(notices[0].message, /town\.square.*no bell/);
  });
}

for (const [what, thrown, reason] of [
  ['a plain object', { code: 7, message: 'no bell' }, /no bell/],
  ['an object without a prototype', Object.create(null), /cannot be converted/],
  ['an error whose message is an object', Object.assign(new RangeError(), { message: { code: 7 } }), /RangeError/],
  ['an error without a message', new AggregateError([]), /AggregateError/],
]) {
  test(`handlers that throw ${what} are reported, and get the next message`, { timeout: 60_000 }, async () => {
    const name = what.replaceAll(' ', '-');
    const fail = () => Promise.reject(thrown);
    await client.serve('town.hall', fail);
    await client.subscribe(`log.${name}`, fail);
    await client.work(name, `log.${name}`, fail, { maxAttempts: 1 });
    await assert.rejects(client.request('town.hall', '', { timeout: Infinity }), { code: 'REQUEST_FAILED', message: reason });
    await publish(`log.${name}`, 0, 2);
    await eventually('all failures are reported', () => notices.length === 4);
    for (const { message } of notices) assert.match(message, reason);
  });
}

test('callbacks that throw are reported as well', async () => {
  const fail = () => { throw new Error('no bell'); };
  const other = await stage.connect(broker, { onState: fail, onNotice: notice => notices.push(notice) });
  await other.publish('log.callbacks', 'x');
  const received = [];
  await other.subscribe('log.callbacks', message => received.push(message), { start: 'earliest', onStarted: fail, onAttached: fail, onGap: fail });
  await eventually('it arrives', () => received.length === 1);
  assert.ok(notices.length >= 2);
  for (const notice of notices) assert.equal(notice.code, 'HANDLER_THREW');
});

test('async callbacks that reject are reported, and are no unhandled rejections', async () => {
  const failing = name => () => Promise.reject(new Error(`no bell for ${name}`));
  const onNotice = notice => {
    notices.push(notice);
    return Promise.reject(new Error('the log is away, too'));
  };
  const other = await stage.connect(broker, { onState: failing('onState'), onNotice });
  await other.publish('log.rejections', 'x', { ack: 'stored' });
  await other.subscribe('log.rejections', () => {}, { start: 'earliest', onStarted: failing('onStarted'), onCaughtUp: failing('onCaughtUp') });
  for (const name of ['onState', 'onStarted', 'onCaughtUp']) {
    await eventually(`${name} is reported`, () => notices.some(({ message }) => message.includes(`no bell for ${name}`)));
  }
  await other.close();
});

test('a handler that never returns holds up nobody else, and does not hold up close()', async () => {
  const stuck = [];
  await client.subscribe('town.square', message => {
    stuck.push(message);
    return new Promise(() => {});
  });
  const received = await control('town.square');
  await publish('town.square', 0, 1000);
  await eventually('all have arrived', () => received.length === 1000);
  assert.equal(stuck.length, 1);
  await client.close();
});

test('drop-oldest: a slow handler gets the latest messages, behind a gap', async () => {
  const { received, gaps } = await overflow({ overflow: 'drop-oldest' });
  assert.deepEqual(received, [0, ...numbers(91, 102)]);
  assert.deepEqual(gaps, [{ behind: 1, cause: 'local-overflow', count: 90 }]);
});

test('drop-newest: a slow handler gets the oldest messages, before a gap', async () => {
  const { received, gaps } = await overflow({ overflow: 'drop-newest' });
  assert.deepEqual(received, [...numbers(0, 11), 101]);
  assert.deepEqual(gaps, [{ behind: 11, cause: 'local-overflow', count: 90 }]);
});

test('conflate: a slow handler gets the latest message of each topic, without a gap', async () => {
  const { received, gaps } = await overflow({ overflow: 'conflate' });
  assert.deepEqual(received, [0, 100, 101]);
  assert.deepEqual(gaps, []);
});

test('disconnect: the subscription of a slow handler ends behind what has waited, and says why', async () => {
  const ends = [];
  const { received } = await overflow({ overflow: 'disconnect', onEnd: error => ends.push(error) });
  await eventually('it has ended', () => ends.length > 0);
  assert.deepEqual(received, numbers(0, 11));
  assert.equal(ends.length, 1);
  assert.ok(ends[0] instanceof SubscribeError);
  assert.equal(ends[0].code, 'SLOW_SUBSCRIBER');
});

test('a slow handler of a log misses nothing', async () => {
  const { received, gaps } = await overflow({ start: 'earliest' }, 'log.slow');
  assert.deepEqual(received, numbers(0, 102));
  assert.deepEqual(gaps, []);
});

// A handler stands at message 0 while 100 more come, with room for 10; then it goes on.
async function overflow(options, topic = 'town.square') {
  const received = [];
  const gaps = [];
  let release;
  const held = new Promise(done => (release = done));
  const subscription = await client.subscribe(topic, message => {
    received.push(Number(message.text()));
    return held;
  }, { queueMessages: 10, onGap: ({ cause, count }) => gaps.push({ behind: received.length, cause, count }), ...options });
  const fast = await control(topic);
  await client.publish(topic, '0');
  await eventually('the handler is at work', () => received.length === 1);
  await publish(topic, 1, 101);
  await eventually('all have arrived elsewhere', () => fast.length === 101);
  release();
  await client.publish(topic, '101');
  await eventually('the handler has caught up', () => subscription.closed || received.at(-1) === 101);
  return { received, gaps };
}

for (const kind of ['subscribe', 'serve', 'work']) {
  test(`each call of a handler of ${kind}() begins with the asynchronous context of that call`, async () => {
    const tenant = new AsyncLocalStorage();
    const topic = `context.${kind}`;
    const found = [];
    async function handler(message) {
      const before = tenant.getStore();
      tenant.enterWith(message);
      await null;
      found.push(tenant.getStore() === message ? before : 'lost');
    }
    await tenant.run('of the call', () => (kind === 'work' ? client.work('group', topic, handler) : client[kind](topic, handler)));
    await tenant.run('of the publisher', () => Promise.all(numbers(0, 20).map(() => client[kind === 'serve' ? 'request' : 'publish'](topic, 'x'))));
    await eventually('all are handled', () => found.length === 20);
    assert.deepEqual(new Set(found), new Set(['of the call']));
    tenant.disable();
  });
}
