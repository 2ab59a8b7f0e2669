// SPDX-License-Identifier: Apache-2.0
// What is too large, cannot be serialized or is never answered harms nobody, and whoever has asked for it gets an error.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { createAdapter, Presence } from 'belfry-socketio';
import { Adapter } from 'socket.io-adapter';
import parser from 'socket.io-msgpack-parser';
import { Server as Server40 } from 'socketio40';
import { eventually, soon, Stage } from './stage.mjs';
import { Application, belfry } from './systems.mjs';

const LONG = 60_000;
const PATIENT = { adapter: { requestsTimeout: LONG } };
const RECOVERY = { connectionStateRecovery: {} };
const TOO_LARGE = { code: 'PAYLOAD_TOO_LARGE' };
const stage = new Stage();
let broker;

before(async () => {
  broker = await stage.broker({ config: '[[topics]]\nmatch = "*.log.>"\nreplay = "disk"\n' });
});
after(() => stage.end());

const application = (t, node = broker) => new Application(t, belfry([node]), stage);
const brokerWith = (name, ...sets) => stage.broker({ name, data: name, sets });

/** Breaks the browser's connection, calls `meanwhile`, and connects it again. */
async function reconnect(browser, meanwhile) {
  const gone = soon(browser.remote, 'disconnect');
  browser.io.engine.close();
  await gone;
  await meanwhile?.();
  await soon(browser.connect(), 'connect');
}

for (const [kind, options] of [['without', {}], ['with', RECOVERY]]) {
  test(`a packet over the limit throws, and reaches nobody (${kind} recovery)`, async t => {
    const app = application(t);
    const [a, b] = await app.servers(2, options);
    const [ann, ben, emitter] = [await app.browser(a), await app.browser(b), await app.emitter()];
    for (const large of ['é'.repeat(1_600_000), Buffer.alloc(4 << 20)]) {
      for (const sender of [a, a.to(ben.id), a.to(['red', 'blue']), ann.remote.broadcast, emitter]) assert.throws(() => sender.emit('large', large), TOO_LARGE);
      for (const sender of [a, emitter]) assert.throws(() => sender.serverSideEmit('large', large), TOO_LARGE);
      await assert.rejects(a.timeout(1).emitWithAck('large', large), TOO_LARGE);
      await assert.rejects(a.serverSideEmitWithAck('large', large), TOO_LARGE);
    }
    for (const sender of [a, emitter]) sender.emit('small');
    for (const browser of [ann, ben, ann, ben]) await browser.next('small');
    assert.deepEqual([ann.events, ben.events], [[], []]);
    if (options === RECOVERY) {
      await reconnect(ben, () => a.emit('missed'));
      await ben.next('missed');
    }
    // These need no broker.
    for (const sender of [ann.remote, a.local]) {
      sender.emit('local', Buffer.alloc(4 << 20));
      await ann.next('local');
    }
  });
}

test('the limit is that of the broker', async t => {
  const [low, high] = [await brokerWith('low', 'limits.payload_bytes=4KiB'), await brokerWith('high', 'limits.payload_bytes=6MiB')];
  await t.test('a low one', async t => {
    const app = application(t, low);
    const [a, b] = await app.servers(2, PATIENT);
    const ben = await app.browser(b);
    assert.throws(() => a.emit('news', 'x'.repeat(5000)), TOO_LARGE);
    for (const length of [5000, 400_000]) {
      ben.remote.data = 'x'.repeat(length);
      assert.equal((await a.fetchSockets())[0].data.length, length);
    }
  });
  await t.test('a high one', async t => {
    const app = application(t, high);
    const ann = await app.browser(await app.server());
    (await app.emitter()).emit('news', 'x'.repeat(5 << 20));
    assert.equal((await ann.next('news'))[0].length, 5 << 20);
  });
});

test('answers that are larger than the queue of the server that has asked', async t => {
  const app = application(t, await brokerWith('short', 'limits.payload_bytes=128KiB', 'slow.queue_bytes=1MiB'));
  const [a, ...others] = await app.servers(3, PATIENT);
  for (const server of others) (await app.browser(server)).remote.data = Buffer.alloc(20 << 20);
  assert.deepEqual((await a.fetchSockets()).map(({ data }) => data.length), [20 << 20, 20 << 20]);
});

test('socket.data that cannot be serialized is an error for the server that asks', async t => {
  const app = application(t);
  const [a, b] = await app.servers(2, PATIENT);
  const ben = await app.browser(b);
  const circular = {};
  circular.self = circular;
  for (const data of [circular, { count: 1n }, { toJSON: () => assert.fail('broken') }]) {
    ben.remote.data = data;
    await assert.rejects(a.fetchSockets(), /another server cannot serialize its response/);
    assert.deepEqual(await a.of('/').adapter.allRooms(), new Set([ben.id]));
  }
  b.on('ask', answer => answer(circular));
  await assert.rejects(a.serverSideEmitWithAck('ask'), /circular/);
  ben.remote.data = 'plain';
  assert.equal((await a.fetchSockets())[0].data, 'plain');
});

test('with recovery, such socket.data costs only the session', async t => {
  const app = application(t);
  const ann = await app.browser(await app.server(RECOVERY));
  ann.remote.data.socket = ann.remote;
  await ann.remote.join('red');
  await reconnect(ann);
  assert.equal(ann.recovered, false);
});

test('acknowledgements that never come are forgotten by every server', async t => {
  const app = application(t);
  const [a, b] = await app.servers(2);
  const browsers = [await app.browser(a), await app.browser(b)];
  await Promise.allSettled([a.timeout(20).emitWithAck('ask'), a.to(browsers[1].id).timeout(20).emitWithAck('ask')]);
  for (const browser of [...browsers, browsers[1]]) await browser.next('ask');
  await eventually('no callback is left', () => browsers.every(({ remote }) => remote.acks.size === 0));
});

test('an emitter refuses the names that servers reserve', async t => {
  const emitter = await application(t).emitter();
  for (const name of ['connect', 'connection', 'new_namespace']) assert.throws(() => emitter.serverSideEmit(name), /reserved event name/);
});

test('durations beyond the range of timers do not become 1 ms', async t => {
  const timers = ['setTimeout', 'setInterval'].map(name => t.mock.method(globalThis, name).mock);
  const own = await stage.broker({ name: 'long', data: 'long', config: '[[topics]]\nmatch = "socketio.members.>"\nreplay = "memory"\nkeys = 9\n' });
  const [first, second] = [await stage.server(own), await stage.server(own)];
  const browser = await stage.browser(first, 'ann');
  assert.equal((await second.timeout(Infinity).fetchSockets()).length, 1);
  const socket = first.of('/').sockets.get(browser.id);
  await new Presence(first, first.client, { linger: Infinity }).join(socket, 'room', 'ann');
  socket.disconnect();
  for (const maxDisconnectionDuration of [14 * 86_400_000, '120000']) await stage.server(own, { connectionStateRecovery: { maxDisconnectionDuration } });
  assert.deepEqual(timers.flatMap(({ calls }) => calls.map(call => call.arguments[1])).filter(delay => delay >= 2 ** 31), []);
});

test('a maxDisconnectionDuration that is not a number becomes the default', async t => {
  const intervals = t.mock.method(globalThis, 'setInterval').mock;
  const warnings = t.mock.method(process, 'emitWarning', () => {}).mock;
  const own = await stage.broker({ name: 'unset', data: 'unset', config: '[[topics]]\nmatch = "socketio.log.>"\nreplay = "disk"\n' });
  for (const maxDisconnectionDuration of [undefined, NaN, '2m']) {
    const server = await stage.server(own, { connectionStateRecovery: { maxDisconnectionDuration } });
    const browser = await stage.browser(server, 'ann');
    browser.io.engine.close();
    await soon(browser, 'connect');
    assert.ok(browser.recovered);
  }
  assert.ok(intervals.calls.every(call => !Number.isNaN(call.arguments[1])));
  assert.deepEqual(warnings.calls.map(call => /maxDisconnectionDuration.*: (\S+) is not/.exec(call.arguments[0])?.[1]), ['NaN', '2m']);
});

test('options that make no sense', () => {
  for (const options of [{ requestsTimeout: -1 }, { requestsTimeout: 'soon' }, { requestsTimeout: Infinity }, { subscriptionMode: 'all' }]) {
    assert.throws(() => createAdapter(undefined, options), { code: 'INVALID_OPTION', message: new RegExp(Object.keys(options)[0]) });
  }
});

test('a browser cannot make a server keep much during a join', async t => {
  const app = application(t);
  const ann = await app.browser(await app.server());
  const { client } = ann.remote.nsp.server.link;
  t.mock.method(client, 'subscribe', () => new Promise(() => {}));
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const heard = soon(ann.remote, 'upload');
  ann.remote.join('red');
  for (let count = 0; count < 10; count++) ann.emit('upload', Buffer.alloc(900_000));
  await heard.finally(() => t.mock.timers.reset());
});

test('a broadcast does not overtake packets that wait for a join, even if the engine can write to a room directly', async t => {
  const app = application(t);
  const a = await app.server();
  const ann = await app.browser(a);
  // As Socket.IO does for uWebSockets.js.
  t.mock.method(Adapter.prototype, 'broadcast', ({ parts }) => ann.remote.conn.write(parts[0]));
  ann.remote.join('red');
  ann.remote.emit('number', 1);
  a.to('red').emit('number', 2);
  assert.deepEqual([await ann.next('number'), await ann.next('number')], [[1], [2]]);
});

test('a server that joins a room and emits to it sends nothing to servers without the room', async t => {
  const app = application(t);
  const a = await app.server();
  const ann = await app.browser(a);
  const publish = t.mock.method(a.link.client, 'publish').mock;
  ann.remote.join('red');
  a.to('red').emit('news');
  assert.deepEqual(publish.calls.map(({ arguments: [topic] }) => topic), [`${app.key}.room./.red`]);
});

test('recovery across a namespace that is created again, and of packets that an emitter sent without the parser', async t => {
  const app = application(t);
  const [a, b] = await app.servers(2, { ...RECOVERY, parser, cleanupEmptyChildNamespaces: true });
  const namespace = '/team';
  a.of(/^\/team$/);
  await b.of(namespace).adapter.init();
  const [ben, emitter, at] = [await app.browser(b, { namespace, parser }), await app.emitter(), new Date(1000)];
  await reconnect(ben, async () => {
    for (const round of [0, 1]) {
      const ann = await app.browser(a, { namespace, parser });
      ann.remote.broadcast.emit('news', round);
      ann.disconnect();
      await eventually('the namespace is removed', () => !a._nsps.has(namespace));
    }
    emitter.of(namespace).emit('date', at);
  });
  assert.equal(ben.recovered, true);
  for (const round of [0, 1]) assert.equal((await ben.next('news'))[0], round);
  assert.deepEqual((await ben.next('date'))[0], at);
});

test('Socket.IO 4.0', async t => {
  const app = application(t);
  const [a, b] = [await app.server({ Kind: Server40 }), await app.server()];
  a.on('connection', socket => void socket.join('red'));
  const ann = app.open(a).on('connect', () => b.to('red').emit('welcome', Buffer.from([1])));
  assert.deepEqual(await ann.next('welcome'), [Buffer.from([1])]);
  const ben = await app.browser(b);
  a.emit('news');
  await Promise.all([ann.next('news'), ben.next('news')]);
  for (const server of [a, b]) assert.equal((await server.fetchSockets()).length, 2);
});
