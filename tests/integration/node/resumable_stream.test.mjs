// SPDX-License-Identifier: Apache-2.0
// One suite against the npm package resumable-stream on redis-server, which shows that the suite is right, and against
// belfry/resumable-stream. Two contexts stand for two servers.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, describe, test } from 'node:test';
import { createClient } from 'redis';
import * as onRedis from 'resumable-stream';
import { connect } from '../../../client-lib/node/dist/index.js';
import * as onBelfry from '../../../client-lib/node/dist/resumable-stream.js';
import { Reader, Source } from '../../../client-lib/node/test/sources.mjs';
import { systems } from './redis_systems.mjs';
import { eventually, HOST, Stage } from './support.mjs';

// Each returns a function that makes a context.
const IMPLEMENTATIONS = {
  async 'resumable-stream'(stage) {
    const { urls: [url] } = await systems['redis-server'](stage);
    const [publisher, subscriber] = [createClient({ url }), createClient({ url })];
    await Promise.all([publisher.connect(), subscriber.connect()]);
    stage.programs.push({ end: () => [publisher, subscriber].forEach(client => client.destroy()) });
    return options => onRedis.createResumableStreamContext({ publisher, subscriber, ...options });
  },
  async 'belfry/resumable-stream'(stage) {
    const broker = await stage.startBroker();
    const client = await connect(`${HOST}:${broker.ports.grpc}`);
    stage.programs.push({ end: () => client.close() });
    for (const topics of ['streams.>', 'other.>']) await client.ensureTopics(topics, { replay: 'disk', keys: 2, retainAge: '1h' });
    return options => onBelfry.createResumableStreamContext({ client, ...options });
  },
};

for (const [name, start] of Object.entries(IMPLEMENTATIONS)) {
  describe(name, () => {
    const stage = new Stage();
    const background = [];
    let contextWith, one, other;
    before(async () => {
      contextWith = await start(stage);
      [one, other] = [contextWith({ waitUntil: promise => background.push(promise) }), contextWith({ waitUntil: null })];
    });
    after(() => stage.end());

    async function begin(id = randomUUID()) {
      const source = new Source();
      const original = new Reader(await one.createNewResumableStream(id, source.make));
      source.write('one ', 'two ');
      await eventually('the creator reads', () => original.text === 'one two ');
      return { id, source, original };
    }

    test('a resumed stream has the text so far, and then the rest', async () => {
      const { id, source, original } = await begin();
      const readers = [new Reader(await other.resumeExistingStream(id)), new Reader(await other.resumableStream(id, assert.fail))];
      await eventually('the readers have caught up', () => readers.every(reader => reader.text === 'one two '));
      source.write('three');
      source.close();
      for (const reader of [original, ...readers]) assert.deepEqual(await reader.all(), ['one two three', 'closed']);
    });

    test('skipCharacters leaves out what the reader has', async () => {
      const { id, source } = await begin();
      const readers = [];
      for (let skip = 0; skip <= 'one two '.length; skip++) readers.push(new Reader(await other.resumeExistingStream(id, skip)));
      source.write('three');
      source.close();
      for (const [skip, reader] of readers.entries()) assert.deepEqual(await reader.all(), ['one two three'.slice(skip), 'closed']);
    });

    test('a stream is unknown, then running, then done', async () => {
      const id = randomUUID();
      assert.deepEqual([await other.hasExistingStream(id), await other.resumeExistingStream(id)], [null, undefined]);
      const { source } = await begin(id);
      assert.equal(await other.hasExistingStream(id), true);
      source.close();
      await background.at(-1);
      assert.deepEqual([await other.hasExistingStream(id), await other.resumeExistingStream(id), await other.resumableStream(id, assert.fail)],
        ['DONE', null, null]);
    });

    test('the source is read to its end after the creator and a reader have left', async () => {
      const [id, source] = [randomUUID(), new Source()];
      await (await one.resumableStream(id, source.make)).cancel();
      await (await other.resumeExistingStream(id)).cancel();
      const reader = new Reader(await other.resumeExistingStream(id));
      source.write('still ', 'here');
      source.close();
      assert.deepEqual([await reader.all(), source.calls, source.cancelled], [['still here', 'closed'], 1, false]);
    });

    test('text stays as it is', async () => {
      const { id, source } = await begin();
      const reader = new Reader(await other.resumeExistingStream(id));
      const texts = ['data: {"a":"\\n"}\n\n', '', '\0\r\n', 'Grüße 🔔', 'x'.repeat(200_000)];
      source.write(...texts);
      source.close();
      assert.deepEqual(await reader.all(), [`one two ${texts.join('')}`, 'closed']);
    });

    test('IDs and prefixes keep streams apart', async () => {
      const { id, source } = await begin('chat.1:*');
      for (const near of ['chat.1', 'chat.1:x', 'chat%002e1:*', '*', '>']) assert.equal(await other.hasExistingStream(near), null, near);
      assert.equal(await contextWith({ waitUntil: null, keyPrefix: 'other' }).hasExistingStream(id), null);
      source.close();
      await background.at(-1);
    });
  });
}
