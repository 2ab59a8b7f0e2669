// SPDX-License-Identifier: Apache-2.0
// belfry/resumable-stream beyond what the npm package does: stop, replay, and writers that die. The shared suite is
// tests/integration/node/resumable_stream.test.mjs.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { after, before, beforeEach, test } from 'node:test';
import { BelfryError, PublishError } from 'belfry';
import { createResumableStreamContext } from 'belfry/resumable-stream';
import { Reader, Source } from './sources.mjs';
import { belfry, eventually, Stage } from './stage.mjs';

const stage = new Stage();
const notices = [];
let broker, client, one, other, id, source;
let tests = 0;

const contextOf = (of, options) => createResumableStreamContext({ client: of, keyPrefix: 'state', ...options });
const has = (reader, text) => eventually(`the reader has "${text}"`, () => reader.text === text);
const replay = async () => new Reader(await other.readStream(id)).all();

before(async () => {
  broker = await stage.broker();
  client = await stage.connect(broker, { onNotice: error => notices.push(error.code) });
  [one, other] = [contextOf(client), contextOf(await stage.connect(broker))];
});
beforeEach(() => ([id, source] = [`stream${++tests}`, new Source()]));
after(() => stage.end());

test('a finished stream is replayed from any character, and its ID is not used again', async () => {
  assert.equal(await other.readStream(id), undefined);
  const original = new Reader(await one.createNewResumableStream(id, source.make));
  const reader = new Reader(await other.readStream(id));
  source.write('a\ud83d');
  await has(reader, 'a\ud83d');
  source.write('\udd14b');
  source.close();
  assert.deepEqual(await original.all(), ['a🔔b', 'closed']);
  for (let skip = 0; skip < 6; skip++) assert.deepEqual(await new Reader(await other.readStream(id, skip)).all(), ['a🔔b'.slice(skip), 'closed']);
  await assert.rejects(other.createNewResumableStream(id, assert.fail), { code: 'CONDITION_FAILED' });
  assert.equal(await client.get(`state.${id}`, 'text'), undefined);
});

test('of fifty simultaneous creators, one makes the stream', async () => {
  const streams = await Promise.all(Array.from({ length: 50 }, (_, at) => (at % 2 ? one : other).resumableStream(id, source.make)));
  source.write('once');
  source.close();
  for (const stream of streams) assert.deepEqual(await new Reader(stream).all(), ['once', 'closed']);
  assert.equal(source.calls, 1);
});

test('a creator that is overtaken by a whole stream does not begin another', async () => {
  const slow = await stage.connect(broker);
  const put = slow.put.bind(slow);
  slow.put = async (...given) => {
    await new Reader(await one.createNewResumableStream(id, () => ReadableStream.from(['first']))).end;
    return put(...given);
  };
  assert.equal(await contextOf(slow).resumableStream(id, assert.fail), null);
  assert.deepEqual(await replay(), ['first', 'closed']);
});

test('a stop from another server aborts the signal, and keeps the last words of the source', async () => {
  const original = new Reader(await one.createNewResumableStream(id, source.make));
  source.signal.onabort = () => (source.write(' [stopped]'), source.close());
  source.write('so far');
  const reader = new Reader(await other.resumeExistingStream(id));
  await other.stopStream(id);
  for (const all of [await original.all(), await reader.all(), await replay()]) assert.deepEqual(all, ['so far [stopped]', 'stopped']);
});

test('a stop before the stream cancels even a source that ignores the signal', async () => {
  await other.stopStream(id);
  assert.deepEqual(await new Reader(await one.createNewResumableStream(id, source.make)).all(), ['', 'stopped']);
  assert.ok(source.cancelled);
});

test('a stop ends a stream whose makeStream hangs, and cancels its source when it comes', async () => {
  let hand;
  const created = one.createNewResumableStream(id, () => new Promise(resolve => (hand = resolve)));
  await eventually('makeStream is called', () => hand);
  await other.stopStream(id);
  assert.deepEqual([await new Reader(await created).all(), await replay()], [['', 'stopped'], ['', 'stopped']]);
  hand(source.make());
  await eventually('the source is cancelled', () => source.cancelled);
});

test('a stop reaches a writer that was declared dead, and one that has expired reaches nobody', async () => {
  await other.stopStream(id);
  await client.remove(`state.${id}`, 'stop');
  const original = new Reader(await contextOf(client, { writerTimeout: '3s' }).createNewResumableStream(id, source.make));
  await client.remove(`state.${id}`, 'text');
  await eventually('the writer notices', () => notices.splice(0).includes('STREAM_ABANDONED'));
  assert.equal(source.signal.aborted, false);
  await other.stopStream(id);
  assert.deepEqual(await original.all(), ['', 'stopped']);
});

test('a reader that hears nothing and cannot reach the broker gets an error', async () => {
  const cutOff = await stage.connect(broker);
  const original = new Reader(await one.createNewResumableStream(id, source.make));
  const stream = await contextOf(cutOff, { writerTimeout: 100 }).readStream(id);
  cutOff.history = () => Promise.reject(new BelfryError('CONNECTION_LOST', 'the broker is down'));
  assert.deepEqual(await new Reader(stream).all(), ['', 'CONNECTION_LOST']);
  source.close();
  await original.end;
});

test('a source that fails is an error after its text, for every reader', async () => {
  const original = new Reader(await one.createNewResumableStream(id, source.make));
  source.write('half');
  await has(original, 'half');
  source.fail(new Error('the model is overloaded'));
  assert.deepEqual([await original.all(), await replay()], [['half', 'the model is overloaded'], ['half', 'STREAM_FAILED']]);
  await assert.rejects(one.createNewResumableStream(`${id}b`, () => 'text'), { code: 'INVALID_OPTION' });
  assert.equal(await other.hasExistingStream(`${id}b`), 'DONE');
  const bytes = await one.createNewResumableStream(`${id}c`, () => ReadableStream.from([Buffer.from('a')]));
  assert.deepEqual(await new Reader(bytes).all(), ['', 'INVALID_OPTION']);
});

test('a writer that was declared dead cannot append, but still feeds its own request', async () => {
  const writer = stage.program(`
    import { connect } from 'belfry';
    import { createResumableStreamContext } from 'belfry/resumable-stream';
    const client = await connect(process.argv[1], { onNotice: error => console.log(error.code) });
    const woken = new Promise(resolve => process.once('SIGUSR2', resolve));
    const streams = createResumableStreamContext({ client, keyPrefix: 'state', writerTimeout: '3s' });
    const source = async function* () { yield 'early'; await woken; yield 'late'; };
    for await (const text of await streams.createNewResumableStream(process.argv[2], () => ReadableStream.from(source()))) console.log(text);
    await client.close();`, broker.address, id);
  const reader = new Reader(await eventually('the stream exists', () => other.resumeExistingStream(id)));
  await has(reader, 'early');
  writer.child.kill('SIGSTOP');
  assert.deepEqual(await reader.all(), ['early', 'STREAM_ABANDONED']);
  writer.child.kill('SIGUSR2');
  writer.child.kill('SIGCONT');
  assert.equal(await writer.exited, 0, writer.errors);
  assert.ok(['late', 'STREAM_ABANDONED'].every(line => writer.output.includes(line)), writer.output);
  assert.equal((await client.history(`state.${id}`, { count: 1 }))[0].headers['belfry-removed'], 'expired');
  assert.deepEqual([await replay(), await other.hasExistingStream(id)], [['early', 'STREAM_ABANDONED'], 'DONE']);
});

test('heartbeats keep the stream of a silent source alive', async () => {
  const original = new Reader(await contextOf(client, { writerTimeout: '3s' }).createNewResumableStream(id, source.make));
  await eventually('the claim was renewed for longer than it lasts', async () => (await client.history(`state.${id}`)).length > 8);
  source.close();
  assert.deepEqual([await original.all(), await replay()], [['', 'closed'], ['', 'closed']]);
});

test('writes whose results are unknown are stored once', async () => {
  const unsure = await stage.connect(broker, { onNotice: error => notices.push(error.code) });
  let calls = 0;
  for (const method of ['put', 'remove']) {
    const call = unsure[method].bind(unsure);
    unsure[method] = async (...given) => {
      // The claim succeeds. After it, some writes are lost, and the others lose their result.
      if (++calls === 1) return call(...given);
      if (calls % 3 !== 2) await call(...given);
      throw new PublishError('unknown', new BelfryError('OWNER_LOST', 'the leader has failed'));
    };
  }
  let finished;
  await contextOf(unsure, { waitUntil: promise => (finished = promise) }).createNewResumableStream(id, source.make);
  const reader = new Reader(await other.readStream(id));
  for (const text of ['a', 'ab', 'abc']) {
    source.write(text.at(-1));
    await has(reader, text);
  }
  source.close();
  await finished;
  assert.deepEqual([await reader.all(), notices], [['abc', 'closed'], []]);
});

test('a stream that retention has cut, or whose topic is deleted, is an error', async () => {
  for (const kept of [2, 1]) {
    id = `cut${kept}`;
    await client.ensureTopics(`state.${id}`, { replay: 'disk', keys: 2, retainMessages: kept });
    await new Reader(await one.createNewResumableStream(id, () => ReadableStream.from(['x'.repeat(100_000)]))).end;
    await eventually('retention has run', async () => (await client.history(`state.${id}`)).length === kept);
    assert.deepEqual(await replay(), ['', 'STREAM_INCOMPLETE']);
  }
  await one.createNewResumableStream('deleted', source.make);
  source.write('some');
  const reader = new Reader(await contextOf(client, { writerTimeout: 100 }).readStream('deleted'));
  await has(reader, 'some');
  await belfry(broker, 'topic', 'delete', 'state.deleted', '--yes');
  assert.deepEqual(await reader.all(), ['some', 'STREAM_INCOMPLETE']);
  source.close();
  await eventually('the writer notices', () => notices.splice(0).includes('STREAM_ABANDONED'));
});

test('a reader whose client closes gets an error', async () => {
  const closing = await stage.connect(broker);
  const original = new Reader(await one.createNewResumableStream(id, source.make));
  source.write('some');
  const reader = new Reader(await contextOf(closing).resumeExistingStream(id));
  await has(reader, 'some');
  await closing.close();
  assert.deepEqual(await reader.all(), ['some', 'CLIENT_CLOSED']);
  source.close();
  await original.end;
});

test('a source that is faster than the broker waits for it', async () => {
  const chunks = Array.from({ length: 100 }, (_, at) => `${at}${'🔔'.repeat(50_000)}`);
  await one.createNewResumableStream(id, () => ReadableStream.from(chunks));
  let text = '';
  for await (const piece of await other.readStream(id)) {
    assert.doesNotMatch(piece, /\p{Surrogate}/u);
    text += piece;
  }
  assert.ok(text === chunks.join(''));
});

test('finished streams leave no entries, subscriptions or timers, and a probe leaves no topic', async () => {
  const own = await stage.broker({ name: 'own', data: 'own' });
  const program = stage.program(`
    import { createResumableStreamContext } from 'belfry/resumable-stream';
    import { connect } from 'belfry';
    const client = await connect(process.argv[1]);
    const streams = createResumableStreamContext({ client, keyPrefix: 'state' });
    await Promise.all(Array.from({ length: 300 }, async (_, id) => {
      await streams.resumeExistingStream('unknown' + id);
      await streams.createNewResumableStream(id, () => ReadableStream.from(['a', 'b']));
      for await (const text of await streams.readStream(id));
    }));
    console.log('written');
    process.once('SIGUSR2', () => client.close());`, own.address);
  await eventually('all are written', () => program.output.includes('written') || assert.equal(program.errors, ''));
  const lines = async (...words) => (await belfry(own, ...words, '--json')).split('\n').filter(Boolean).map(line => JSON.parse(line));
  await eventually('no subscription is left', async () => (await lines('sessions')).every(session => session.subscriptions === 0));
  const topics = await lines('topics', 'state.>');
  assert.deepEqual([topics.length, topics.filter(topic => topic.values > 0)], [300, []]);
  program.child.kill('SIGUSR2');
  await once(program.child, 'close');
});

test('wrong settings and arguments say what to do', async () => {
  for (const keyPrefix of ['live', 'log']) {
    await assert.rejects(contextOf(client, { keyPrefix }).resumableStream(id, assert.fail),
      { code: 'NO_KEYS', message: new RegExp(`topic set --wildcard '${keyPrefix}.>' --replay disk --keys 2`) });
  }
  for (const options of [{ publisher: {} }, { client: 'localhost' }, { waitUntil: 1 }, { keyPrefix: '' }, { writerTimeout: 30 }]) {
    assert.throws(() => contextOf(client, options), { code: 'INVALID_OPTION' });
  }
  for (const call of [() => one.hasExistingStream(''), () => one.readStream(id, -1), () => one.resumableStream(id)]) {
    await assert.rejects(call, { code: 'INVALID_OPTION' });
  }
  const required = createRequire(import.meta.url)('belfry/resumable-stream').createResumableStreamContext({ client, keyPrefix: 'state' });
  assert.equal(await required.hasExistingStream(id), null);
});
