// SPDX-License-Identifier: Apache-2.0
// Browsers that come back have their id, rooms and data, and get exactly what they missed, whatever happened to their server.
import assert from 'node:assert/strict';
import { after, before, beforeEach, test } from 'node:test';
import { BelfryError } from 'belfry';
import { createAdapter, Emitter } from 'belfry-socketio';
import { fakeDate } from '../../node/test/fake-time.mjs';
import { Proxy } from '../../node/test/proxy.mjs';
import { belfry } from '../../node/test/stage.mjs';
import { LogReader } from '../dist/log-reader.js';
import { eventually, route, soon, Stage } from './stage.mjs';

const RECOVERY = { connectionStateRecovery: { maxDisconnectionDuration: 60_000 } };
const stage = new Stage();
let broker;
let first, second;

before(async () => {
  broker = await stage.brokerWithLog();
  [first, second] = await Promise.all([stage.server(broker, RECOVERY), stage.server(broker, RECOVERY)]);
});
after(() => stage.end());

let name = 0;
let room;
beforeEach(() => (room = `room ${++name}`));

// The offset is the last value.
const numbersOf = ({ heard }) => heard.map(([number]) => number);
const upTo = count => Array.from({ length: count }, (_, number) => number);
const socketOf = (server, { id }) => server.sockets.sockets.get(id);

async function reconnected(browser, recovered = true) {
  await soon(browser, 'connect');
  assert.equal(browser.recovered, recovered);
}

test('the server is killed', async () => {
  const third = await stage.serverProcess(broker, RECOVERY);
  const ann = await stage.browser(third, 'ann', [room]);
  const { id } = ann;
  third.emit(room, 0);
  await eventually('ann has heard of it', () => ann.heard.length === 1);
  route(ann, second);
  const lost = soon(ann, 'disconnect');
  await third.kill();
  first.to(room).emit('news', 1);
  await lost;
  first.to('another room').emit('news', 'not for ann');
  first.except(room).emit('news', 'not for ann');
  first.volatile.to(room).emit('news', 'gone');
  first.to(id).emit('news', 2);
  first.to(room).to(id).emit('news', 3, Buffer.from('bytes'));
  await reconnected(ann);
  first.emit('news', 4);
  await eventually('ann has heard all', () => ann.heard.length >= 5);
  assert.deepEqual(numbersOf(ann), upTo(5));
  assert.deepEqual(ann.heard[3][1], Buffer.from('bytes'));
  assert.equal(ann.id, id);
  const socket = socketOf(second, ann);
  assert.deepEqual([socket.recovered, socket.data.name, socket.rooms], [true, 'ann', new Set([id, room])]);
  ann.disconnect();
});

test('the server is killed before the browser has received any packet', async () => {
  const third = await stage.serverProcess(broker, RECOVERY);
  const ben = await stage.browser(third, 'ben', [room], { quiet: true });
  const { id } = ben;
  await eventually('he is in his room', async () => (await first.in(room).fetchSockets()).length === 1);
  route(ben, first);
  const lost = soon(ben, 'disconnect');
  await third.kill();
  await lost;
  second.to(room).emit('news', 0);
  await reconnected(ben);
  second.to(room).emit('news', 1);
  await eventually('he has heard both', () => ben.heard.length >= 2);
  assert.deepEqual([ben.id, numbersOf(ben)], [id, [0, 1]]);
  ben.disconnect();
});

test('ten times, while the server before has not noticed that the connection is dead', async () => {
  const proxies = await Promise.all(upTo(11).map(() => Proxy.to('127.0.0.1', [first, second][Math.random() < 0.5 ? 0 : 1].httpServer.address().port)));
  stage.programs.push(...proxies);
  const urlOf = proxy => ({ url: `http://${proxy.address}` });
  const cat = await stage.browser(urlOf(proxies[0]), 'cat', [room]);
  const { id } = cat;
  let number = 0;
  for (const [at, proxy] of proxies.slice(1).entries()) {
    first.to(room).emit('news', number++);
    await eventually('she has heard the last one', () => cat.heard.length === number);
    proxies[at].hold();
    second.to(room).emit('news', number++);
    second.to(id).emit('news', number++);
    route(cat, urlOf(proxy));
    cat.io.engine.close();
    await reconnected(cat);
  }
  await eventually('she has heard all', () => cat.heard.length >= number);
  assert.deepEqual(numbersOf(cat), upTo(number));
  assert.equal((await first.in(id).fetchSockets()).length, 1);
  // The old connections end at last, which does not harm the new one.
  for (const proxy of proxies.slice(0, -1)) proxy.cut();
  first.to(room).emit('news', number++);
  await eventually('she is still in her room', () => cat.heard.length === number);
  cat.disconnect();
});

test('a session that the browser or the server has ended is not recovered', async () => {
  const dan = await stage.browser(first, 'dan', [room]);
  const { id } = dan;
  dan.disconnect();
  await eventually('the server knows it', () => socketOf(first, { id }) === undefined);
  dan.connect();
  await reconnected(dan, false);
  assert.notEqual(dan.id, id);
  dan.disconnect();
});

test('packets to a room from before the socket joined it, or that the log has no more, are not missed', async () => {
  const eve = await stage.browser(first, 'eve');
  const guest = await stage.browser(first, 'guest', [room]);
  second.to(room).emit('news', 'before');
  await eventually('it has arrived', () => guest.heard.length === 1);
  await socketOf(first, eve).join(room);
  route(eve, second);
  eve.io.engine.close();
  await reconnected(eve);
  first.to(room).emit('news', 'after');
  await eventually('she has heard something', () => eve.heard.length > 0);
  assert.deepEqual(numbersOf(eve), ['after']);
  for (const offset of ['', 'abc', '.', 'zz.', 'a.b.c', 'tqjs1y.abcdefgh-1.', 'tqjs1y.'.repeat(1000)]) {
    eve._pid = 'somebody';
    eve._lastOffset = offset;
    eve.io.engine.close();
    await reconnected(eve, false);
  }
  eve.disconnect();
  guest.disconnect();
});

test('packets of a process without sockets', async () => {
  const emitter = new Emitter(second.client);
  const hal = await stage.browser(first, 'hal', [room]);
  const { id } = hal;
  emitter.to(room).emit('news', 0);
  await eventually('he has heard it', () => hal.heard.length === 1);
  const lost = soon(socketOf(first, hal), 'disconnect');
  route(hal, second);
  hal.io.engine.close();
  await lost;
  emitter.to(room).emit('news', 1);
  new Emitter(first.client).to(id).emit('news', 2);
  await reconnected(hal);
  emitter.to(room).emit('news', 3);
  await eventually('he has heard all', () => hal.heard.length >= 4);
  assert.deepEqual(numbersOf(hal).sort(), upTo(4));
  hal.disconnect();
});

test('packets of a process that ends at once', async () => {
  const kim = await stage.browser(first, 'kim', [room]);
  const lost = soon(socketOf(first, kim), 'disconnect');
  route(kim, second);
  kim.io.engine.close();
  await lost;
  const client = await stage.connect(broker);
  const emitter = new Emitter(client);
  for (const number of upTo(20)) emitter.to(room).emit('news', number);
  await client.close();
  await reconnected(kim);
  await eventually('she has heard all', () => kim.heard.length >= 20);
  assert.deepEqual(numbersOf(kim), upTo(20));
  kim.disconnect();
});

// An emitter whose packets reach the log at once, and the servers only when `arrive` is called.
function slowEmitter(client) {
  const waiting = [];
  const publish = (topic, ...rest) =>
    topic.startsWith('socketio.log.') ? client.publish(topic, ...rest) : new Promise(resolve => waiting.push(() => resolve(client.publish(topic, ...rest))));
  return Object.assign(new Emitter({ publish }), { arrive: () => waiting.splice(0).forEach(send => send()) });
}
function moved(browser, server) {
  route(browser, server);
  browser.io.engine.close();
  return reconnected(browser);
}

test('what an emitter has sent is still on its way to a server where a browser recovers', async () => {
  const emitter = slowEmitter(first.client);
  const [stays, moves] = await Promise.all([stage.browser(second, 'stays', [room]), stage.browser(first, 'moves', [room])]);
  emitter.in(stays.id).socketsJoin(`${room} too`);
  emitter.volatile.to(stays.id).emit('news', 'volatile');
  emitter.to(room).emit('news', 0);
  await first.client.flush();
  await moved(moves, second);
  emitter.to(room).emit('news', 1);
  emitter.arrive();
  await eventually('both have heard the last one', () => [stays, moves].every(browser => numbersOf(browser).includes(1)));
  assert.deepEqual([numbersOf(stays), numbersOf(moves)], [['volatile', 0, 1], [0, 1]]);
  assert.ok(socketOf(second, stays).rooms.has(`${room} too`));
  for (const browser of [stays, moves]) browser.disconnect();
});

test('a packet that is only in the log counts as received for the browsers that have recovered it, and for no others', async () => {
  const emitter = slowEmitter(first.client);
  const browsers = await Promise.all([stage.browser(first, 'early', [room]), stage.browser(second, 'late', [room])]);
  emitter.to(room).emit('news', 'logged');
  await first.client.flush();
  await moved(browsers[0], second);
  for (const news of ['before', 'after']) {
    second.to(room).emit('news', news);
    await eventually('both have heard it', () => browsers.every(browser => numbersOf(browser).includes(news)));
    if (news === 'before') await Promise.all(browsers.map(browser => moved(browser, first)));
  }
  assert.deepEqual(browsers.map(numbersOf), [['logged', 'before', 'after'], ['before', 'logged', 'after']]);
  for (const browser of browsers) browser.disconnect();
});

test('an order that arrives while a server reads a lost packet from the log', async () => {
  const joe = await stage.browser(second, 'joe', [room]);
  const emitter = new Emitter({
    publish(topic, frame, options) {
      if (topic.startsWith('socketio.room.') && frame.includes('"lost"')) return Promise.reject(new Error('the connection broke'));
      const published = first.client.publish(topic, frame, options);
      if (frame.includes('"repair"')) {
        emitter.in(room).socketsJoin(`${room} too`);
        emitter.to(`${room} too`).emit('news', 'joined');
        emitter.to(room).emit('news', 'last');
      }
      return published;
    },
  });
  emitter.to(room).emit('news', 'lost');
  await eventually('he has heard the last one', () => numbersOf(joe).includes('last'));
  assert.deepEqual(numbersOf(joe), ['lost', 'joined', 'last']);
  joe.disconnect();
});

test('of two connections that ask for a session together, the later one gets it', async () => {
  const liz = await stage.browser(first, 'liz', [room], { reconnection: false });
  const { id, _pid: pid } = liz;
  // The server is busy with the first question when the others come.
  const sessions = await Promise.all(['somebody', pid, pid].map(each => second.of('/').adapter.restoreSession(each, '')));
  assert.deepEqual(sessions.map(session => session?.sid), [undefined, undefined, id]);
});

test('a server where browsers come back all the time does not keep old packets in memory', async t => {
  const topic = 'log.reader';
  const reader = new LogReader(first.client, topic, () => [], (payloads, payload) => payloads.push(payload));
  await first.client.publish(topic, 'old', { ack: 'stored' });
  const date = fakeDate(t, Date.now());
  let payloads = await reader.read(Date.now() - 60_000);
  assert.equal(payloads.length, 1);
  for (let seconds = 0; seconds < 120; seconds += 5) {
    date.tick(5000);
    payloads = await reader.read(Date.now());
  }
  assert.deepEqual(payloads, []);
});

test('the log cannot be read for a moment', async t => {
  const max = await stage.browser(first, 'max', [room]);
  t.mock.method(second.client, 'fetch').mock.mockImplementationOnce(() => {
    throw new BelfryError('OWNER_AWAY', 'no majority', { retryable: true });
  });
  await moved(max, second);
  max.disconnect();
});

test('the last packet of a server is missing in the log', async t => {
  const [sender, ned] = await Promise.all([stage.server(broker, RECOVERY), stage.browser(first, 'ned', [room], { reconnection: false })]);
  const lost = soon(socketOf(first, ned), 'disconnect');
  ned.io.engine.close();
  await lost;
  const publish = sender.client.publish.bind(sender.client);
  t.mock.method(sender.client, 'publish', (topic, ...rest) => (topic === 'socketio.log./' ? Promise.resolve() : publish(topic, ...rest)));
  sender.to(room).emit('news', 0);
  ned.connect();
  await reconnected(ned, false);
  ned.disconnect();
  await sender.close();
});

test('middlewares that take their time', async () => {
  const slow = await stage.server(broker, { connectionStateRecovery: { ...RECOVERY.connectionStateRecovery, skipMiddlewares: false } });
  const fay = await stage.browser(slow, 'fay', [room]);
  let go;
  const asked = new Promise(resolve => slow.use((_, next) => resolve((go = next))));
  fay.io.engine.close();
  await asked;
  first.to(room).emit('news', 0);
  first.to(room).emit('news', 1);
  await first.serverSideEmitWithAck('who').catch(() => {});
  go();
  await reconnected(fay);
  first.to(room).emit('news', 2);
  await eventually('she has heard all', () => fay.heard.length >= 3);
  assert.deepEqual(numbersOf(fay), upTo(3));
  fay.disconnect();
});

test('what a closed server had is recovered by the next one', async () => {
  const third = await stage.server(broker, RECOVERY);
  const gus = await stage.browser(third, 'gus', [room]);
  const { id } = gus;
  socketOf(third, gus).data.score = 7;
  route(gus, first);
  third.close();
  await reconnected(gus);
  assert.deepEqual([gus.id, socketOf(first, gus).data.score], [id, 7]);
  gus.disconnect();
});

test('servers that start together do not take what was sent before for missed', async () => {
  const other = await stage.broker({ name: 'again', data: 'again' });
  const client = await stage.connect(other);
  new Emitter(client).to(room).emit('news', 'before');
  await client.close();
  const clients = await Promise.all([stage.connect(other), stage.connect(other)]);
  const servers = await Promise.all(clients.map(each => stage.serverOn(each, RECOVERY)));
  for (const server of servers) {
    const pia = await stage.browser(server, 'pia', [room]);
    await moved(pia, server);
    assert.deepEqual(pia.heard, []);
    pia.disconnect();
  }
});

test('the broker restarts', async () => {
  const options = { name: 'restarted', data: 'restarted' };
  const other = await stage.broker(options);
  const [sender, receiver] = await Promise.all([stage.server(other, RECOVERY), stage.server(other, RECOVERY)]);
  const lea = await stage.browser(receiver, 'lea', [room]);
  await other.kill();
  for (const number of upTo(10)) sender.to(room).emit('news', number);
  await stage.broker({ ...options, port: other.ports.grpc });
  for (const number of upTo(10)) sender.to(room).emit('news', 10 + number);
  await eventually('she has heard all', () => lea.heard.length >= 20);
  // What was on its way to the broker can come last.
  assert.deepEqual(numbersOf(lea).sort((one, other) => one - other), upTo(20));
  lea.disconnect();
});

test('without a log, an emitter has nothing to warn of, even when its client is closed', async t => {
  const other = await stage.broker({ name: 'plain', data: 'plain', config: '' });
  const warnings = [];
  const listen = ({ name, message }) => name.startsWith('Belfry') && warnings.push(message);
  process.on('warning', listen);
  const client = await stage.connect(other);
  t.mock.timers.enable({ apis: ['setTimeout'] });
  for (const number of upTo(20)) new Emitter(client).to(room).emit('news', number);
  await client.close();
  t.mock.timers.tick(5000);
  t.mock.timers.reset();
  await new Promise(setImmediate);
  process.off('warning', listen);
  assert.deepEqual(warnings, []);
});

test('an emitter notices that the broker has got a log', async t => {
  const other = await stage.broker({ name: 'late', data: 'late', config: '' });
  const client = await stage.connect(other);
  const emitter = new Emitter(client);
  emitter.emit('news', 0);
  await client.flush();
  await belfry(other, 'topic', 'set', '--wildcard', 'socketio.log.>', '--replay', 'disk');
  const date = fakeDate(t, Date.now() + 60_000);
  emitter.emit('news', 1);
  date.reset();
  await client.flush();
  const kept = [];
  for await (const message of client.fetch('socketio.log./')) kept.push(message.text());
  assert.equal(kept.length, 1);
  assert.match(kept[0], /"news",1/);
});

test('without a log, packets arrive all the same, and a warning says what is missing', async () => {
  const other = await stage.broker({ name: 'other', data: 'other', config: '' });
  const warned = soon(process, 'warning');
  const server = await stage.server(other, RECOVERY);
  const ian = await stage.browser(server, 'ian', [room]);
  server.to(room).emit('news', 0);
  await eventually('he has heard it', () => ian.heard.length === 1);
  assert.match((await warned)[0].message, /browsers .* the topic is not a replay topic.*enable replay for the topic/);
  ian.io.engine.close();
  await reconnected(ian, false);
  ian.disconnect();
});

test('a server notices that the broker has got a log', async () => {
  const other = await stage.broker({ name: 'later', data: 'later', config: '' });
  const server = await stage.server(other, RECOVERY);
  const ola = await stage.browser(server, 'ola', [room], { quiet: true });
  await belfry(other, 'topic', 'set', '--wildcard', 'socketio.log.>', '--replay', 'disk');
  await eventually('her session is in the log', async () => /socketio\.log\.\/\.\d/.test(await belfry(other, 'topics')));
  await moved(ola, server);
  ola.disconnect();
});

async function breakConnection(server, browser) {
  const gone = soon(socketOf(server, browser), 'disconnect');
  browser.io.engine.close();
  await gone;
}

test('a session id that is too short does not fail the sessions that are recovered with it', async () => {
  const ann = await stage.browser(first, 'ann', [room], { reconnection: false });
  const { id, pid } = socketOf(first, ann);
  await breakConnection(first, ann);
  // The first request starts a round of its own. The others share the next one.
  const sessions = await Promise.all(['unknown', '', '7', pid].map(each => first.of('/').adapter.restoreSession(each, '')));
  assert.deepEqual(sessions.map(session => session?.sid), [undefined, undefined, undefined, id]);
});

test('a browser that was away for longer than maxDisconnectionDuration gets a new session', async t => {
  const ann = await stage.browser(first, 'ann', [room], { reconnection: false });
  const date = fakeDate(t, Date.now() - RECOVERY.connectionStateRecovery.maxDisconnectionDuration - 1);
  await breakConnection(first, ann);
  date.reset();
  route(ann, second);
  await reconnected(ann.connect(), false);
});

test('dates and infinite numbers in socket.data are recovered as such', async () => {
  const ann = await stage.browser(first, 'ann', [room], { reconnection: false });
  const data = { name: 'ann', login: { expires: new Date(1e12) }, quota: Infinity, key: Buffer.from('key') };
  socketOf(first, ann).data = data;
  await breakConnection(first, ann);
  route(ann, second);
  await reconnected(ann.connect());
  assert.deepEqual(socketOf(second, ann).data, data);
});

test('rooms that are not strings end no server, and one that JSON cannot hold costs only the session', async () => {
  const ann = await stage.browser(first, 'ann', [room], { reconnection: false });
  const odd = JSON.parse('{"toString":1}');
  await socketOf(first, ann).join([odd, 7]);
  first.to(odd).emit('news', 0);
  await eventually('ann has heard of it', () => ann.heard.length === 1);
  await socketOf(first, ann).join(7n);
  await breakConnection(first, ann);
  await reconnected(ann.connect(), false);
});

test('with unresponsiveTimeout, browsers recover while a frozen server still counts as present', async t => {
  const own = new Stage();
  t.after(() => own.end());
  const node = await own.brokerWithLog();
  const client = await own.connect(node);
  for (const unresponsiveTimeout of [0, -1, 15_001, 'soon']) assert.throws(() => createAdapter(client, { unresponsiveTimeout }), { code: 'INVALID_OPTION' });
  const server = await own.serverOn(client, { ...RECOVERY, adapter: createAdapter(client, { unresponsiveTimeout: 400 }) });
  const frozen = await own.serverProcess(node, RECOVERY);
  const ann = await own.browser(server, 'ann', [room]);
  const ben = await own.browser(frozen, 'ben', [room]);
  frozen.signal('SIGSTOP');
  for (const number of upTo(2)) {
    ann.io.engine.close();
    server.to(room).emit('news', number);
    await reconnected(ann);
  }
  // The frozen server may still change his session.
  route(ben, server);
  ben.io.engine.close();
  await reconnected(ben, false);
  assert.equal(await server.of('/').adapter.serverCount(), 2);
  frozen.signal('SIGCONT');
  frozen.emit(room, 2);
  await eventually('ann has heard all', () => ann.heard.length >= 3);
  assert.deepEqual(numbersOf(ann), upTo(3));
});
