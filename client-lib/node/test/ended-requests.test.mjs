// SPDX-License-Identifier: Apache-2.0
// A request that has ended is neither sent nor started, and a server that closes leaves no requester waiting.
import assert from 'node:assert/strict';
import { after, before, beforeEach, test } from 'node:test';
import { MockNode } from './mock-node.mjs';
import { belfry, eventually, Stage } from './stage.mjs';

// Only a test that fails waits that long.
const PATIENT = { timeout: 20_000 };
const FAILED = { code: 'REQUEST_FAILED', message: /the server closed/ };

const stage = new Stage();
let broker;
let client;
let server;
let topic;
let started;
let finish;
let tests = 0;

before(async () => {
  broker = await stage.broker();
  client = await stage.connect(broker);
});
beforeEach(async () => {
  [topic, started, finish] = [`ask.${++tests}`, [], undefined];
  server = await stage.connect(broker);
});
after(() => stage.end());

function handle(request) {
  started.push(request.text());
  return request.text() === 'long' ? new Promise(resolve => (finish = resolve)) : request.headers['belfry-timeout'] ?? 'none';
}
async function occupy(options) {
  const reply = client.request(topic, 'long', { ...PATIENT, ...options });
  await eventually('the handler is at work', () => finish);
  return { reply };
}
// Resolves when the server has received what the client has sent so far.
async function roundTrip() {
  const echo = await server.serve(`${topic}.echo`, () => {});
  await client.request(`${topic}.echo`);
  await echo.close();
}
// Of the second request. A group delivers it on a path of its own.
async function arrival(call) {
  if (call === 'serveInGroup') await eventually('the group has sent it', async () => JSON.parse(await belfry(broker, 'group', 'show', `g${tests}`, '--json')).open === 2);
  await roundTrip();
}

const SERVERS = {
  serve: () => server.serve(topic, handle, { concurrency: 1 }),
  serveInGroup: () => server.serveInGroup(`g${tests}`, topic, handle, { concurrency: 1, prefetch: 10 }),
};

test('a request says how much time it has left', async () => {
  await server.serve(topic, handle);
  const left = (await client.request(topic, '', { timeout: 60_000, headers: { 'belfry-timeout': 1 } })).json();
  assert.ok(left > 50_000 && left <= 60_000, String(left));
  assert.equal((await client.request(topic, '', { timeout: Infinity })).text(), 'none');
});

for (const [call, serve] of Object.entries(SERVERS)) {
  test(`${call} does not start a request that has timed out in its queue`, async () => {
    await serve();
    await occupy();
    const late = client.request(topic, 'late', { timeout: 500 });
    await arrival(call);
    // The server counts from the arrival, so its time runs out after the requester's.
    const arrived = performance.now();
    await assert.rejects(late, { code: 'TIMEOUT' });
    await eventually('its time has run out at the server', () => performance.now() > arrived + 500);
    finish();
    await client.request(topic, 'last', PATIENT);
    assert.deepEqual(started, ['long', 'last']);
  });

  test(`${call}: a server that stops answers what it has started, and fails the rest at once`, async () => {
    const serving = await serve();
    const { reply } = await occupy();
    const waiting = client.request(topic, 'waiting', PATIENT);
    await arrival(call);
    const stopped = serving[Symbol.asyncDispose]();
    await assert.rejects(waiting, FAILED);
    finish('done');
    assert.equal((await reply).text(), 'done');
    await stopped;
    assert.deepEqual(started, ['long']);
  });

  test(`${call}: a client that waits no longer for a handler fails its request`, async () => {
    await serve();
    const { reply } = await occupy();
    await server.close({ timeout: 0 });
    await assert.rejects(reply, FAILED);
  });
}

test("a client that closes fails the requests that a member's handler has not finished", async () => {
  topic = `state.${topic}`;
  await server.join(topic, 'ann', {}, { onRequest: handle });
  const { reply } = await occupy({ key: 'ann' });
  await server.close({ timeout: 0 });
  await assert.rejects(reply, FAILED);
});

for (const [what, close] of Object.entries({ subscription: serving => serving.close(), client: () => server.close() })) {
  test(`a request that is on its way to a ${what} that closes fails at once`, async () => {
    const proxy = await stage.proxy(broker);
    server = await stage.connect(proxy);
    const serving = await server.serve(topic, handle);
    proxy.hold();
    const reply = client.request(topic, 'on its way', PATIENT);
    await client.publish('town.square', 'the broker has sent the request');
    const closed = close(serving);
    proxy.release();
    await assert.rejects(reply, FAILED);
    await closed;
  });
}

test('a request that the end of its subscription has overtaken fails at once', async () => {
  const node = await MockNode.start(stage);
  node.onRemoved = () => node.deliver(topic, 'overtaken', { 'belfry-reply-to': '$m1.', 'belfry-request-id': 'r' });
  await (await (await stage.connect(node)).serve(topic, handle)).close();
  await eventually('it has a reply', () => node.publishes.some(publish => publish.topic === '$m1.'));
  assert.deepEqual(started, []);
});

test('a server that closes leaves a request to another with the same filter', async () => {
  const closing = await server.serve(topic, handle, { concurrency: 1 });
  await occupy();
  const before = client.request(topic, 'before', PATIENT);
  await roundTrip();
  let answer;
  await server.serve(topic, () => new Promise(resolve => (answer = resolve)));
  const shared = client.request(topic, 'shared', PATIENT);
  await eventually('the other is at work', () => answer);
  await closing.close();
  await assert.rejects(before, FAILED);
  answer('from the other');
  assert.equal((await shared).text(), 'from the other');
});

for (const [what, sever] of Object.entries({ 'is down': proxy => proxy.cut(), 'loses it': proxy => proxy.hold() })) {
  test(`a request that ends while the connection ${what} is not sent later`, async () => {
    await server.serve(topic, handle);
    const proxy = await stage.proxy(broker);
    const asker = await stage.connect(proxy, { onNotice() {} });
    await asker.request(topic, 'first');
    proxy.refuse(true);
    sever(proxy);
    await eventually('the client knows what it can know', () => what === 'loses it' || asker.state === 'reconnecting');
    const controller = new AbortController();
    const ask = (text, options) => asker.request(topic, text, { timeout: 60_000, ...options });
    const [a, aborted, b, late] = [ask('a'), ask('aborted', { signal: controller.signal }), ask('b'), ask('late', { timeout: 300 })];
    await assert.rejects(late, { code: 'TIMEOUT' });
    controller.abort(new Error('never mind'));
    await assert.rejects(aborted, /never mind/);
    proxy.cut();
    await eventually('the connection is gone', () => asker.state === 'reconnecting');
    proxy.release();
    proxy.refuse(false);
    for (const reply of await Promise.all([a, b])) assert.ok(reply.json() < 59_750, reply.text());
    await asker.flush();
    assert.deepEqual(started, ['first', 'a', 'b']);
  });
}
