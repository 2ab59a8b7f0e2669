// SPDX-License-Identifier: Apache-2.0
// Workers of groups.
import assert from 'node:assert/strict';
import { after, before, beforeEach, test } from 'node:test';
import { InvalidOption } from 'belfry';
import { belfry, eventually, Stage } from './stage.mjs';

const stage = new Stage();
let broker;
let client;
let group;
let topic;
let tests = 0;

before(async () => {
  broker = await stage.broker({ config: '[[topics]]\nmatch = "jobs.>"\nreplay = "disk"\n' });
  client = await stage.connect(broker, { onNotice() {} });
});
beforeEach(() => ([group, topic] = [`g${++tests}`, `jobs.${tests}`]));
after(() => stage.end());

const show = async () => JSON.parse(await belfry(broker, 'group', 'show', group, '--json'));
const failure = promise => promise.then(() => assert.fail('it has succeeded'), error => error);

test('each message goes to one worker, whole', async () => {
  const got = [[], []];
  const other = await stage.connect(broker);
  await client.work(group, `${topic}.*`, message => got[0].push(message));
  await other.work(group, `${topic}.*`, async message => got[1].push(message), { concurrency: 8 });
  const first = await client.publish(`${topic}.a`, '', { key: 'k', headers: { a: 'b' }, ack: 'stored' });
  await Promise.all(Array.from({ length: 2000 }, (_, at) => client.publish(`${topic}.b`, at)));
  await eventually('all are done', async () => (await show()).done === 2001);
  assert.equal(new Set(got.flat().map(message => message.text())).size, 2001);
  assert.ok(got.every(each => each.length > 0));
  const empty = got.flat().find(message => message.text() === '');
  assert.deepEqual([empty.topic, empty.key, empty.headers, empty.attempt, empty.position], [`${topic}.a`, 'k', { a: 'b' }, 1, first.position]);
});

test('a stored message has the same uid for workers and readers, and a live one has none', async () => {
  const { position } = await client.publish(topic, 'a', { ack: 'stored' });
  const job = await new Promise(resolve => client.work(group, topic, resolve));
  const [, microseconds] = RegExp(`^${topic}/(\\d+)-${position.offset}$`).exec(job.uid);
  assert.equal(Math.floor(microseconds / 1000), job.time.getTime());
  await client.publish(topic, 'b', { ack: 'stored', headers: { 'belfry-restored': '4@1970-01-01T00:00:00.000017Z', 'belfry-origin': '17-4' } });
  const uids = [];
  for await (const message of client.fetch(topic)) uids.push(message.uid);
  assert.deepEqual(uids, [job.uid, `${topic}/17-4`]);
  const live = await client.subscribe('town.square');
  await client.publish('town.square', 'c');
  assert.equal((await live.next()).value.uid, undefined);
  await live.close();
});

test('a handler that rejects gets the message again, before later ones of its key', async () => {
  const got = [];
  await client.work(group, topic, async message => {
    got.push(`${message.text()}/${message.attempt}`);
    if (message.text() === 'bad') throw new Error('no such card');
  }, { maxAttempts: 2, backoff: '1ms', orderByKey: true, concurrency: 4 });
  await Promise.all(['bad', 'good'].map(text => client.publish(topic, text, { key: 'ann' })));
  await eventually('both are over', () => got.length === 3);
  assert.deepEqual(got, ['bad/1', 'bad/2', 'good/1']);
  for await (const letter of client.fetch(`belfry.dead.${group}`)) assert.equal(letter.headers['belfry-dead-reason'], 'no such card');
  assert.equal((await show()).dead, 1);
});

test('close waits for the handler, and gives the other messages back', async () => {
  await Promise.all(['a', 'b', 'c'].map(text => client.publish(topic, text, { ack: 'stored' })));
  const closing = await stage.connect(broker);
  let finish;
  await closing.work(group, topic, async () => {
    await new Promise(resolve => (finish = resolve));
    await closing.publish('results', 'the handler can still publish');
  }, { prefetch: 10 });
  await eventually('it is at work', () => finish);
  const closed = closing.close({ timeout: 60_000 });
  finish();
  await closed;
  const got = [];
  await client.work(group, topic, message => got.push(`${message.text()}/${message.attempt}`));
  await eventually('the rest is done', () => got.length === 2);
  assert.deepEqual(got, ['b/1', 'c/1']);
});

test('messages that wait behind a stuck one do not become dead letters', async () => {
  await Promise.all(['stuck', 'b', 'c'].map(text => client.publish(topic, text, { ack: 'stored' })));
  let finish;
  const done = [];
  const handle = message => (message.text() === 'stuck' ? new Promise(resolve => (finish = resolve)) : done.push(message.text()));
  await client.work(group, topic, handle, { maxAttempts: 1, deadline: '1s', prefetch: 10 });
  await eventually('the worker is overdue', async () => (await show()).workers[0].state === 'overdue');
  finish();
  await eventually('the others are done', () => new Set(done).size === 2);
});

test('the messages of a killed process come again', async () => {
  const killed = stage.program(`
    import { connect } from 'belfry';
    const client = await connect({ servers: process.argv[1] });
    await client.work('${group}', '${topic}', () => new Promise(() => console.log('at work')), { deadline: '1h' });`, broker.address);
  await client.publish(topic, 'a');
  await eventually('it is at work', () => killed.output.includes('at work'));
  killed.child.kill('SIGKILL');
  const message = await new Promise(resolve => client.work(group, topic, resolve));
  assert.deepEqual([message.text(), message.attempt], ['a', 2]);
});

test('a program ends when its worker is stopped and its client closed', async () => {
  await client.publish(topic, 'a', { ack: 'stored' });
  const program = stage.program(`
    import { connect } from 'belfry';
    const client = await connect({ servers: process.argv[1] });
    const worker = await client.work('${group}', '${topic}', () => void worker.stop().then(() => client.close()));`, broker.address);
  assert.deepEqual([await program.exited, program.errors], [0, '']);
  assert.equal((await show()).lag, 0);
});

test('requests go to one worker each', async () => {
  for (const name of ['one', 'two']) await client.serveInGroup(group, 'quote', () => name);
  const repliers = new Set();
  for (let i = 0; i < 10; i++) {
    const replies = await client.requestAll('quote', '', { timeout: Infinity });
    assert.equal(replies.length, 1);
    repliers.add(replies[0].text());
  }
  assert.equal(repliers.size, 2);
});

test('a new group begins where its start says', async () => {
  await client.publish(topic, 'old', { ack: 'stored' });
  const firstOf = async (name, start) => {
    let first;
    await client.work(name, topic, message => (first ??= message.text()), { start });
    await client.publish(topic, 'new');
    return eventually('a message comes', () => first).then(() => first);
  };
  assert.deepEqual([await firstOf(`${group}a`, 'now'), await firstOf(`${group}b`, { age: '1h' })], ['new', 'old']);
});

test('mistakes are refused with their cause', async () => {
  const work = (...rest) => failure(client.work(...rest));
  await client.work(group, topic, () => {});
  assert.match((await work(group, 'other', () => {})).message, /consumes jobs\.\d+, not other/);
  assert.equal((await work('a b', topic, () => {})).code, 'BAD_GROUP');
  assert.match((await work(group, topic, () => {}, { deadline: 1 })).message, /100ms to 1d/);
  for (const options of [{ retries: 3 }, { concurrency: 0 }, { start: { last: 1 } }, { deadline: 'soon' }, { orderByKey: 'yes' }]) {
    assert.ok(await work(group, topic, () => {}, options) instanceof InvalidOption, JSON.stringify(options));
  }
  assert.ok(await work(group, topic) instanceof InvalidOption);
});

test('a worker acknowledges its message although the publish buffer is full', async () => {
  await Promise.all(['a', 'b'].map(text => client.publish(topic, text, { ack: 'stored' })));
  const busy = await stage.connect(broker, { publishBytes: 1000, onNotice() {} });
  const stopped = [];
  const worker = await busy.work(group, topic, () => {
    busy.publish('results', Buffer.alloc(2000));
    stopped.push(worker.stop());
  });
  await eventually('it stops', () => stopped.length > 0);
  await stopped[0];
  await busy.close();
  const got = [];
  await client.work(group, topic, message => got.push(message.text()));
  await eventually('the rest is done', () => got.includes('b'));
  await eventually('nothing is in flight', async () => (await show()).open === 0);
  assert.deepEqual(got, ['b']);
});

test('a close that gives up on a handler aborts its signal, and keeps the leases', async () => {
  await Promise.all(['a', 'b'].map(text => client.publish(topic, text, { ack: 'stored' })));
  const closing = await stage.connect(broker);
  await closing.acquire(`state.${group}`, 'lease', { leaveAfter: '5m' });
  const attempts = [];
  await closing.work(group, topic, (_, attempt) => new Promise(() => attempts.push(attempt)), { concurrency: 2 });
  await eventually('both are at work', () => attempts.length === 2);
  const { signal } = attempts[0];
  await closing.close({ timeout: 100 });
  assert.deepEqual([signal.reason?.code, attempts[1].signal.reason?.code], ['CLIENT_CLOSED', 'CLIENT_CLOSED']);
  assert.equal(await client.count(`state.${group}`), 1);
});

test('a worker that uses up the timeout of close leaves time for positions and members', async t => {
  const TIMEOUT = 37;
  await client.publish(topic, 'a', { ack: 'stored' });
  const saved = [];
  const save = async (name, positions) => {
    await client.put('state.positions', name, positions);
    saved.push(name);
  };
  t.mock.method(globalThis, 'setInterval', () => ({ unref() {} }));
  const closing = await stage.connect(broker, { positions: { load() {}, save } });
  await closing.join(`state.${group}`, 'ann', {}, { leaveAfter: '5m' });
  let calls = 0;
  await closing.subscribe(topic, () => ++calls, { name: 'reader', start: 'earliest' });
  await closing.work(group, topic, (_, { signal }) => new Promise(resolve => {
    ++calls;
    signal.addEventListener('abort', resolve);
  }));
  await eventually('both handlers were called', () => calls === 2);
  // Only the wait for the worker times out, however slow the machine is.
  const { setTimeout } = globalThis;
  let waits = 0;
  t.mock.method(globalThis, 'setTimeout', (then, delay) => setTimeout(then, delay === TIMEOUT && waits++ > 0 ? 60_000 : delay));
  await closing.close({ timeout: TIMEOUT });
  assert.deepEqual(saved, ['reader']);
  assert.equal(await client.count(`state.${group}`), 0);
});
