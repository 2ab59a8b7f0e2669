// SPDX-License-Identifier: Apache-2.0
// Whatever works with Socket.IO's Redis adapter works with this one. Each scenario runs with Redis first, which shows that it is right.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import parser from 'socket.io-msgpack-parser';
import { Server as Server45 } from 'socketio45';
import { Server as Server46 } from 'socketio46';
import { eventually, soon, Stage } from './stage.mjs';
import { Application, belfry, redis } from './systems.mjs';

const LONG = 60_000;
const SYSTEMS = {
  'Redis': redis,
  'Belfry, one node': async stage => belfry([await stage.broker()]),
  'Belfry, three nodes': async stage => belfry(await stage.cluster()),
};

const scenarios = new Map();
const scenario = (name, run) => scenarios.set(name, run);
const range = count => Array.from({ length: count }, (_, number) => number);
const namesOf = ({ events }) => events.map(([name]) => name);

// ---- joining rooms

for (const transport of ['websocket', 'polling']) {
  const transports = [transport];

  scenario(`a browser is in the rooms of its connection handler and middlewares when it connects (${transport})`, async app => {
    const [a, b] = await app.servers(2);
    a.on('connection', socket => void socket.join('handler'));
    a.of('/guarded').use((socket, next) => (socket.join('middleware'), next()));
    const ann = app.open(a, { transports }).on('connect', () => b.to('handler').emit('welcome'));
    const ben = app.open(a, { transports, namespace: '/guarded' }).on('connect', () => b.of('/guarded').to('middleware').emit('welcome'));
    await Promise.all([ann.next('welcome'), ben.next('welcome')]);
  });

  scenario(`a browser is in a room when it hears so, though join() was not awaited (${transport})`, async app => {
    const [a, b] = await app.servers(2);
    const ann = await app.browser(a, { transports });
    ann.remote.on('join', (room, acknowledge) => (ann.remote.join(room), acknowledge()));
    ann.emit('join', 'red', () => b.to('red').emit('acknowledged'));
    await ann.next('acknowledged');
    ann.on('joined', room => b.to(room).emit('told', room));
    ann.remote.join('blue');
    a.to('blue').emit('joined', 'blue');
    assert.deepEqual(await ann.next('told'), ['blue']);
  });

  scenario(`listeners that are added after await join() get the first events, in order (${transport})`, async app => {
    const a = await app.server();
    a.on('connection', async socket => {
      await socket.join('red');
      await socket.join('blue');
      socket.on('echo', (...values) => socket.emit('echo', ...values));
    });
    const ann = app.open(a, { transports });
    const sent = [[1], [Buffer.from([2])], [3]];
    for (const values of sent) ann.emit('echo', ...values);
    for (const values of sent) assert.deepEqual(await ann.next('echo'), values);
  });

  scenario(`what is emitted between join() and disconnect() arrives (${transport})`, async app => {
    const a = await app.server();
    for (const close of [false, true]) {
      const ann = await app.browser(a, { transports });
      const gone = soon(ann, 'disconnect');
      ann.remote.join(`room ${close}`);
      ann.remote.emit('goodbye');
      ann.remote.disconnect(close);
      assert.equal((await gone)[0], 'io server disconnect');
      assert.deepEqual(namesOf(ann), ['goodbye']);
    }
  });
}

scenario('a browser is in a room when it hears so, though the handler acknowledges first', async app => {
  const [a, b] = await app.servers(2);
  const ann = await app.browser(a);
  ann.remote.on('join', (room, acknowledge) => (acknowledge(), ann.remote.join(room)));
  ann.emit('join', 'red', () => b.to('red').emit('welcome'));
  await ann.next('welcome');
});

scenario('an event that follows a join finds its listener, and the socket in the room', async app => {
  const [a, b] = await app.servers(2);
  const ann = await app.browser(a);
  ann.remote.on('join', async room => {
    ann.emit(`say in ${room}`);
    await ann.remote.join(room);
    ann.remote.on(`say in ${room}`, () => b.to(room).emit('said'));
  });
  ann.emit('join', 'red');
  await ann.next('said');
});

scenario('a handler that awaits join() hears the disconnection of a browser that leaves at once', async app => {
  const a = await app.server();
  for (const leave of [browser => browser.disconnect(), browser => browser.io.engine.close()]) {
    const ann = await app.browser(a);
    let reason;
    ann.remote.on('join', async () => {
      leave(ann);
      await ann.remote.join(`room of ${ann.remote.id}`);
      ann.remote.on('disconnect', why => (reason = why));
    });
    ann.emit('join');
    await eventually('the handler hears the disconnection', () => reason);
    assert.equal(a.of('/').adapter.rooms.size, 0);
  }
});

scenario('a browser leaves a namespace and comes back on the same connection during a join', async app => {
  const a = await app.server();
  a.of('/chat').on('connection', socket => socket.emit('hello'));
  const ann = await app.browser(a);
  const chat = ann.io.socket('/chat');
  await soon(chat, 'hello');
  const again = soon(chat, 'hello');
  ann.remote.join('red');
  const left = soon(ann.remote.conn, 'data');
  chat.disconnect();
  await left;
  chat.connect();
  await again;
  assert.ok(ann.connected);
});

scenario('packets keep their order around joins, and a volatile one is not dropped', async app => {
  const a = await app.server();
  const ann = await app.browser(a);
  ann.remote.join('red');
  ann.remote.volatile.emit('number', 0);
  a.to('red').emit('number', 1, Buffer.from([1]));
  ann.remote.join('blue');
  ann.remote.emit('number', 2);
  await ann.remote.join('green');
  a.emit('number', 3);
  for (const number of range(4)) assert.equal((await ann.next('number'))[0], number);
});

scenario('another server emits to a room as soon as it is told of the join', async app => {
  const [a, b] = await app.servers(2);
  const ann = await app.browser(a);
  b.on('greet', room => b.to(room).emit('welcome', room));
  ann.remote.join('red');
  a.serverSideEmit('greet', 'red');
  assert.deepEqual(await ann.next('welcome'), ['red']);
  a.on('join', (room, acknowledge) => (ann.remote.join(room), acknowledge()));
  await b.serverSideEmitWithAck('join', 'blue');
  b.to('blue').emit('welcome', 'blue');
  assert.deepEqual(await ann.next('welcome'), ['blue']);
});

scenario('a third server emits to a room that sockets were ordered to join', async app => {
  const [a, b, c] = await app.servers(3);
  const [ann, cat] = [await app.browser(a), await app.browser(c)];
  c.of('/').adapter.on('join-room', room => void a.fetchSockets().then(() => c.to(room).emit('welcome')));
  b.in([ann.id, cat.id]).socketsJoin('red');
  await ann.next('welcome');
});

scenario('a server in the same process emits to a room in the turn of the join', async app => {
  const [a, b] = await app.servers(2, { together: true });
  const ann = await app.browser(a);
  ann.remote.join('red');
  b.to('red').emit('welcome');
  await ann.next('welcome');
});

scenario('with static subscriptions, any process emits to a room in the turn of the join', async app => {
  const a = await app.server({ adapter: { subscriptionMode: 'static' } });
  const [ann, emitter] = [await app.browser(a), await app.emitter()];
  ann.remote.join(['red', 'blue']);
  emitter.to(['red', 'blue']).emit('welcome');
  emitter.emit('end');
  await eventually('the end has arrived', () => namesOf(ann).includes('end'));
  assert.deepEqual(namesOf(ann), ['welcome', 'end']);
});

for (const subscriptionMode of ['dynamic', 'static']) {
  scenario(`rooms with unusual names (${subscriptionMode} subscriptions)`, async app => {
    const [a, b] = await app.servers(2, { adapter: { subscriptionMode } });
    const ann = await app.browser(a);
    for (const room of ['', 0, 123, 1.5, ' ', '#', 'a.b', '*', '>', '$SYS', '__proto__', 'exactly_twenty_chars', 'é'.repeat(1000)]) {
      await ann.remote.join(room);
      b.to(room).emit('news', room);
      assert.deepEqual(await ann.next('news'), [room]);
      ann.remote.leave(room);
    }
  });
}

// ---- namespaces

scenario('a namespace that is created again is heard, and hears', async app => {
  const [a, b] = await app.servers(2, { cleanupEmptyChildNamespaces: true });
  for (const server of [a, b]) server.of(/^\/team-\d+$/);
  const namespace = '/team-1';
  const ben = await app.browser(b, { namespace });
  for (const round of range(3)) {
    const ann = await app.browser(a, { namespace });
    for (const number of range(3 - round)) ann.remote.broadcast.emit('news', round, number);
    for (const number of range(3 - round)) assert.deepEqual(await ben.next('news'), [round, number]);
    ben.remote.broadcast.emit('reply');
    await ann.next('reply');
    assert.equal((await b.of(namespace).fetchSockets()).length, 2);
    ann.disconnect();
    await eventually('the namespace is removed', () => !a._nsps.has(namespace));
  }
});

scenario('a server without the namespace holds up no question', async app => {
  const [a] = await app.servers(2);
  const only = a.of('/only');
  const ann = await app.browser(a, { namespace: '/only' });
  ann.on('ask', answer => answer('ann'));
  assert.deepEqual(await only.timeout(LONG).emitWithAck('ask'), ['ann']);
  assert.deepEqual(await only.serverSideEmitWithAck('who'), []);
  assert.equal((await only.fetchSockets()).length, 1);
});

scenario('applications with different keys do not hear each other', async app => {
  const [a, other] = [await app.server(), await app.server({ adapter: { key: `${app.key}-other` } })];
  const [ann, ben] = [await app.browser(a), await app.browser(other)];
  assert.deepEqual((await a.fetchSockets()).map(({ id }) => id), [ann.id]);
  (await app.emitter({ key: `${app.key}-other` })).emit('news');
  await ben.next('news');
  assert.deepEqual(ann.events, []);
});

// ---- emitters

scenario('emitters of one connection act as one', async app => {
  const a = await app.server();
  a.of('/chat');
  const ann = await app.browser(a, { namespace: '/chat' });
  const link = (await app.server()).link;
  const emitter = link.emitter({ key: app.key });
  for (const [room, chat] of [['red', () => emitter.of('/chat')], ['blue', () => link.emitter({ key: app.key }).of('chat')]]) {
    chat().in(ann.id).socketsJoin(room);
    chat().to(room).emit('welcome', room);
    chat().in(room).socketsLeave(room);
    chat().to(room).emit('late');
    assert.deepEqual(await ann.next('welcome'), [room]);
  }
  const gone = soon(ann, 'disconnect');
  emitter.of('/chat').disconnectSockets();
  await gone;
  assert.deepEqual(ann.events, []);
});

scenario('an emitter refuses reserved names and acknowledgements', async app => {
  const emitter = await app.emitter();
  for (const name of ['connect', 'connect_error', 'disconnect', 'disconnecting', 'newListener', 'removeListener']) {
    for (const to of [emitter, emitter.of('/chat').to('red')]) assert.throws(() => to.emit(name), { message: `"${name}" is a reserved event name` });
  }
  assert.throws(() => emitter.emit('news', () => {}));
  assert.throws(() => emitter.serverSideEmit('news', () => {}), /Acknowledgements are not supported/);
});

// ---- values

scenario('bytes of every kind', async app => {
  const [a, b] = await app.servers(2);
  const ann = await app.browser(a);
  ann.on('echo', (value, answer) => answer(value));
  const bytes = [Buffer.alloc(0), new Uint8Array([1, 2]), new Uint8Array([3, 4]).buffer, new Uint8Array([5, 6, 7]).subarray(1)];
  const expected = [[], [1, 2], [3, 4], [6, 7]].map(each => Buffer.from(each));
  for (const sender of [b, await app.emitter()]) {
    sender.emit('news', { bytes }, '');
    assert.deepEqual(await ann.next('news'), [{ bytes: expected }, '']);
  }
  assert.deepEqual(await b.timeout(LONG).emitWithAck('echo', bytes), [expected]);
});

const RICH = { at: new Date(1_700_000_000_123), list: [Infinity, NaN, Buffer.from([1])], text: '2023-11-14T22:13:20.123Z' };

scenario('with msgpack, dates and numbers survive broadcasts, emitters and acknowledgements', async app => {
  const [a, b] = await app.servers(2, { parser });
  const ann = await app.browser(a, { parser });
  const outgoing = [];
  ann.remote.onAnyOutgoing((...event) => outgoing.push(event));
  for (const sender of [b, await app.emitter()]) {
    sender.emit('news', RICH);
    assert.deepEqual(await ann.next('news'), [RICH]);
    assert.deepEqual(outgoing.splice(0), [['news', RICH]]);
  }
  ann.on('echo', (value, answer) => answer(value));
  assert.deepEqual(await b.timeout(LONG).emitWithAck('echo', RICH), [RICH]);
  assert.deepEqual(await b.timeout(LONG).emitWithAck('echo', RICH.at), [RICH.at]);
});

scenario('servers with different parsers', async app => {
  const [a, b] = [await app.server({ parser }), await app.server()];
  const [ann, ben] = [await app.browser(a, { parser }), await app.browser(b)];
  for (const sender of [a, b]) {
    sender.emit('news', RICH.at, Buffer.from([1]));
    assert.deepEqual(await ann.next('news'), [RICH.at, Buffer.from([1])]);
    assert.deepEqual(await ben.next('news'), [RICH.text, Buffer.from([1])]);
  }
});

scenario('between servers, values are JSON', async app => {
  const [a, b] = await app.servers(2);
  const ben = await app.browser(b);
  ben.remote.data = { at: RICH.at, missing: undefined };
  ben.remote.handshake.sessionStore = ben.remote;
  const [{ data, handshake }] = await a.fetchSockets();
  assert.deepEqual([data, handshake.url], [{ at: RICH.text }, ben.remote.handshake.url]);
  b.on('echo', (value, answer) => answer(value));
  assert.deepEqual(await a.serverSideEmitWithAck('echo', RICH.at), [RICH.text]);
});

// ---- questions

scenario('answers that are larger than a message', async app => {
  const [a, b] = await app.servers(2, { adapter: { requestsTimeout: LONG }, maxHttpBufferSize: 1e7 });
  const large = 'é'.repeat(2_000_000);
  const browsers = [await app.browser(b), await app.browser(b)];
  for (const browser of browsers) {
    browser.remote.data.profile = large;
    browser.on('ask', answer => answer(large));
  }
  b.on('ask', answer => answer(large));
  assert.deepEqual((await a.fetchSockets()).map(({ data }) => data.profile === large), [true, true]);
  assert.deepEqual((await a.timeout(LONG).emitWithAck('ask')).map(answer => answer === large), [true, true]);
  assert.deepEqual((await a.serverSideEmitWithAck('ask')).map(answer => answer === large), [true]);
});

scenario('allRooms()', async app => {
  const [a, b, c] = await app.servers(3);
  const [ann, ben] = [await app.browser(a), await app.browser(b)];
  ann.remote.join(['red', 'blue']);
  ben.remote.join(['red', 7]);
  for (const server of [a, c]) assert.deepEqual(await server.of('/').adapter.allRooms(), new Set([ann.id, ben.id, 'red', 'blue', 7]));
  assert.deepEqual(await a.of('/empty').adapter.allRooms(), new Set());
});

scenario('requestsTimeout', async app => {
  const [patient, hasty] = [await app.server({ adapter: { requestsTimeout: LONG } }), await app.server({ adapter: { requestsTimeout: 20 } })];
  const usual = await app.server();
  const answers = [];
  for (const server of [patient, hasty, usual]) server.on('ask', (who, answer) => who === 'patient' && answers.push(answer));
  const failures = [];
  const ask = (server, who) => server.serverSideEmitWithAck('ask', who).catch(({ message }) => failures.push(`${who} ${message.split(':')[0]}`));
  const [slow, ...failing] = [ask(patient, 'patient'), ask(usual, 'usual'), ask(hasty, 'hasty')];
  await Promise.all(failing);
  for (const answer of answers) answer('late');
  assert.deepEqual(await slow, ['late', 'late']);
  assert.deepEqual(failures, ['hasty timeout reached', 'usual timeout reached']);
});

scenario('a remote socket is moved, asked and disconnected', async app => {
  const [a, b] = await app.servers(2);
  const ben = await app.browser(b);
  ben.on('ask', answer => answer('ben'));
  const [remote] = await a.fetchSockets();
  remote.join('red');
  a.to('red').emit('welcome');
  await ben.next('welcome');
  assert.equal(await remote.timeout(LONG).emitWithAck('ask'), 'ben');
  remote.leave('red');
  assert.deepEqual(await a.in('red').fetchSockets(), []);
  const gone = soon(ben, 'disconnect');
  remote.disconnect();
  await gone;
});

scenario('a broadcast that times out has the acknowledgements so far', async app => {
  const [a, b] = await app.servers(2);
  const [ben] = [await app.browser(b), await app.browser(b)];
  ben.on('ask', answer => answer('ben'));
  await eventually('the acknowledgement is in time', () => a.timeout(100).emitWithAck('ask').then(assert.fail, ({ responses }) => responses[0] === 'ben'));
});

// ---- versions

for (const [version, Kind] of [['4.5', Server45], ['4.6', Server46]]) {
  scenario(`Socket.IO ${version}`, async app => {
    const [a, b] = [await app.server({ Kind }), await app.server()];
    a.on('connection', socket => void socket.join('red'));
    const ann = await app.browser(a);
    ann.on('ask', answer => answer('ann'));
    for (const server of [a, b]) {
      server.to('red').emit('news', Buffer.from([1]));
      assert.deepEqual(await ann.next('news'), [Buffer.from([1])]);
      assert.deepEqual(await new Promise(done => server.timeout(LONG).emit('ask', (...result) => done(result))), [null, ['ann']]);
      assert.equal((await server.fetchSockets()).length, 1);
    }
  });
}

for (const [name, start] of Object.entries(SYSTEMS)) {
  describe(name, () => {
    const stage = new Stage();
    let system;
    before(async () => (system = await start(stage)));
    after(() => stage.end());
    for (const [title, run] of scenarios) test(`${name}: ${title}`, t => run(new Application(t, system, stage)));
  });
}
