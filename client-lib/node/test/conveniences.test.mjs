// SPDX-License-Identifier: Apache-2.0
// URLs, durations as texts, messages as JSON, and topics whose names look like wildcards.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { inspect } from 'node:util';
import { connect, InvalidOption } from 'belfry';
import { checkOptions } from '../dist/options.js';
import { eventually, Stage } from './stage.mjs';

const stage = new Stage();
let broker;
let client;

before(async () => {
  broker = await stage.broker({ sets: ['limits.payload_bytes=64KiB'] });
  client = await stage.connect({ address: `belfry://${broker.address}/` }, { timeout: '30s' });
});
after(() => stage.end());

function parsed(given) {
  const { servers, user, password } = checkOptions(given);
  return [servers.join(), user, password];
}

test('options follow a URL, and a URL asks for TLS', async () => {
  assert.equal(checkOptions('belfry://a', { tls: true }).tls, true);
  assert.equal(checkOptions(new URL('belfrys://a')).tls, true);
  assert.deepEqual(parsed('belfrys://ann:secret@a, belfrys://ann:secret@b'), ['a:7450,b:7450', 'ann', 'secret']);
  for (const wrong of [['belfrys://a', { tls: false }], ['belfrys://a,belfry://b'], ['a', { servers: 'b' }], ['a', 7450], ['a', { tsl: true }]]) {
    assert.throws(() => checkOptions(...wrong), InvalidOption);
  }
  await assert.rejects(connect(broker.address, { tls: true, timeout: 500 }), /does not use TLS/);
});

test('durations and sizes are spelled as in the configuration', async () => {
  for (const [text, ms] of [['1h30m', 5_400_000], [' 10 min ', 600_000], ['1.5 Seconds', 1500], ['250', 250]]) {
    assert.equal(checkOptions({ timeout: text }).timeout, ms);
  }
  assert.equal(checkOptions({ publishBytes: '1.5 GB' }).publishBytes, 1.5 * 2 ** 30);
  for (const timeout of ['30m1h', '1 month', '1h30', '']) assert.throws(() => checkOptions({ timeout }), InvalidOption);
  await client.ensureTopics('sized', { replay: 'memory', retainBytes: '1GB', retainAge: '1h30m', retainMessages: 'none' });
});

test('a URL has servers and a login, and options win over it', () => {
  assert.deepEqual(parsed('belfry://ann:secret@a,b:1,[::1]/'), ['a:7450,b:1,[::1]:7450', 'ann', 'secret']);
  assert.deepEqual(parsed('belfry://a%40b:p@:/,%C3%A9%2@a'), ['a:7450', 'a@b', 'p@:/,é%2']);
  assert.deepEqual(parsed(['belfry://ann:secret@a', 'b']), ['a:7450,b:7450', 'ann', 'secret']);
  assert.deepEqual(parsed({ servers: 'belfry://ann@a', password: 'other' }), ['a:7450', 'ann', 'other']);
  assert.deepEqual(parsed({ servers: 'belfry://ann:secret@a', token: 'token' }), ['a:7450', undefined, undefined]);
  assert.throws(() => parsed({ servers: 'belfry://ann:secret@a', user: 'bob' }), InvalidOption);
});

test('BELFRY_URL applies if no servers are given', t => {
  process.env.BELFRY_URL = 'belfry://ann:secret@a';
  t.after(() => delete process.env.BELFRY_URL);
  assert.deepEqual(parsed(undefined), ['a:7450', 'ann', 'secret']);
  assert.deepEqual(parsed('b'), ['b:7450', undefined, undefined]);
  process.env.BELFRY_URL = 'ann:secret';
  assert.throws(() => parsed({}), ({ message }) => message.startsWith('BELFRY_URL') && !message.includes('secret'));
});

test('no error has the password', () => {
  for (const url of ['belfry://ann:secret', 'belfry://ann:secret@', 'belfry://:secret@a', 'ann:secret@a', 'redis://ann:secret@a', 'belfry:/ann:secret',
    'belfry://ann:secret@a:0', 'belfry://ann:secret@a/path', ['belfry://ann:secret@a', 'belfry://bob:secret@b']]) {
    assert.throws(() => parsed(url), error => error instanceof InvalidOption && !inspect(error).includes('secret'), url);
  }
});

test('each timeout takes a text', async () => {
  const timeout = '30s';
  await client.publish('town.square', 'x', { timeout });
  await client.put('state.times', 'a', '1', { timeout });
  await (await client.join('state.times', 'ann', {}, { timeout })).leave();
  await client.serve('never', () => new Promise(() => {}));
  await assert.rejects(client.request('never', '', { timeout: '0.05s' }), { code: 'TIMEOUT', message: /50 ms/ });
  await assert.rejects(connect({ servers: broker.address, timeout: '0s' }), InvalidOption);
  const other = await stage.connect(broker);
  await assert.rejects(other.close({ timeout: 'soon' }), InvalidOption);
  await other.close({ timeout });
});

test('a message shows only itself, however it is serialized', async () => {
  const messages = [];
  await client.subscribe('inbox.*', message => messages.push(message));
  client.publish('inbox.ann', 'for Ann', { key: 'k', headers: { lang: 'en' } });
  client.publish('inbox.bob', Buffer.from([255, 0]));
  await eventually('both have come', () => messages.length === 2);
  const [ann, bob] = messages;
  assert.deepEqual(JSON.parse(JSON.stringify(messages)), [
    { topic: 'inbox.ann', key: 'k', headers: { lang: 'en' }, time: ann.time.toISOString(), payload: 'for Ann' },
    { topic: 'inbox.bob', time: bob.time.toISOString(), base64: '/wA=' },
  ]);
  assert.deepEqual(Reflect.ownKeys(ann), ['topic']);
});

test('a topic with * or > in its name can be read', async () => {
  for (const topic of ['state.5*', 'state.a>b', 'state.>.a', { topic: 'state.*' }, { topic: 'state.>' }]) {
    await client.put(topic, 'subject', 'tea');
    assert.equal((await client.get(topic, 'subject')).text(), 'tea');
    assert.equal((await client.fetch(topic, { limit: 1 }).next()).value.topic, topic.topic ?? topic);
    assert.deepEqual([await client.count(topic), (await client.members(topic)).length], [1, 1]);
  }
  await assert.rejects(client.get('state.*', 'subject'), { code: 'INVALID_OPTION', message: /\{ topic \}/ });
});

test('the client shows the payload limit', async () => {
  assert.equal(client.payloadBytesMax, 64 << 10);
  await client.publish('town.square', Buffer.alloc(client.payloadBytesMax));
});
