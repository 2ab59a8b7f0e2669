// SPDX-License-Identifier: Apache-2.0
// What is sent to rooms reaches the sockets in them, on whichever server, once and in order, and nobody else.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Emitter } from 'belfry-socketio';
import { eventually, soon, Stage } from './stage.mjs';

const ODD = '*.>%[é] \r\n\ud800';
const LONG = 'long'.repeat(500);
const stage = new Stage();
let servers;
let ann, ben, cat, dan;
let browsers;

before(async () => {
  const nodes = await stage.cluster();
  servers = await Promise.all(nodes.map(node => stage.server(node)));
  browsers = await Promise.all([
    stage.browser(servers[0], 'ann', ['red']),
    stage.browser(servers[1], 'ben', ['blue', ODD]),
    stage.browser(servers[1], 'cat', ['red', 'blue', LONG]),
    stage.browser(servers[2], 'dan'),
  ]);
  [ann, ben, cat, dan] = browsers;
});
after(() => stage.end());

// The names of those who hear `news` sent to `to`. What `server` sends to all afterwards comes behind it.
async function hear(server, to, ...news) {
  const ended = browsers.map(browser => soon(browser, 'last'));
  to.emit('news', ...news);
  server.emit('last');
  await Promise.all(ended);
  return browsers.flatMap(({ name, heard }) => heard.splice(0).map(values => (assert.deepEqual(values, news), name))).join(' ');
}

test('to rooms', async () => {
  const [first, second, third] = servers;
  const cases = [
    [first, first, 'ann ben cat dan'],
    [second, second.to('red'), 'ann cat'],
    [third, third.to('red').to('blue'), 'ann ben cat'],
    [first, first.to('red').except('blue'), 'ann'],
    [first, first.except('red'), 'ben dan'],
    [first, first.to(ODD), 'ben'],
    [first, first.to(LONG), 'cat'],
    [first, first.to(Array.from({ length: 100 }, (_, number) => `room ${number}`)).to('blue'), 'ben cat'],
    [first, first.to('nobody'), ''],
    [first, first.to(dan.id), 'dan'],
    [first, first.to(ann.id), 'ann'],
    [first, first.local, 'ann'],
    [second, second.sockets.sockets.get(ben.id).broadcast, 'ann cat dan'],
    [second, second.volatile.to('red'), 'ann cat'],
  ];
  for (const [server, to, names] of cases) assert.equal(await hear(server, to, 'text', { number: 1 }), names);
});

test('bytes, and text that looks like the frames of the adapter', async () => {
  const [first] = servers;
  const news = [Buffer.from([0, 10, 255]), 'a\nb', { deep: [Buffer.alloc(300_000, 1)] }, '{"parts":[1]}\n'];
  assert.equal(await hear(first, first.to('red'), ...news), 'ann cat');
});

test('a socket in the private room of another', async () => {
  const [first, second] = servers;
  await second.sockets.sockets.get(ben.id).join(ann.id);
  assert.equal(await hear(first, first.to(ann.id), 'shared'), 'ann ben');
  assert.equal(await hear(second, second.to(ann.id), 'shared'), 'ann ben');
  await second.sockets.sockets.get(ben.id).leave(ann.id);
  assert.equal(await hear(first, first.to(ann.id), 'alone'), 'ann');
});

test('all packets of one turn in one write to each WebSocket', async t => {
  const socket = servers[0].sockets.sockets.get(ann.id);
  const writes = ['_write', '_writev'].map(method => t.mock.method(socket.conn.transport.socket._socket, method).mock);
  const numbers = Array.from({ length: 20 }, (_, number) => number);
  for (const number of numbers) (number % 2 === 0 ? socket : servers[0].local.to(ann.id)).emit('news', number);
  await eventually('ann has heard all', () => ann.heard.length === numbers.length);
  assert.deepEqual(ann.heard.splice(0).flat(), numbers);
  assert.deepEqual(writes.map(write => write.callCount()), [0, 1]);
});

test('texts of each size that WebSocket frames tell apart, in order with bytes', async () => {
  // With `42["news",""]`, the frames have 125, 126, 65,535 and 65,536 bytes.
  const news = ['', 'é€😀', 'x'.repeat(112), 'x'.repeat(113), Buffer.from([1]), 'x'.repeat(65_522), Buffer.from([2]), 'x'.repeat(65_523)];
  for (const each of [...news.filter(text => typeof text === 'string'), ...news]) servers[0].to('red').emit('news', each);
  for (const { heard } of [ann, cat]) {
    await eventually('all has arrived', () => heard.length === 14);
    assert.deepEqual(heard.splice(0).flat(), [...news.filter(text => typeof text === 'string'), ...news]);
  }
});

test('listeners of Engine.IO hear of each packet', async () => {
  const { conn } = servers[0].sockets.sockets.get(ann.id);
  const created = soon(conn, 'packetCreate');
  assert.equal(await hear(servers[1], servers[1].to('red'), 'watched'), 'ann cat');
  assert.equal((await created)[0].data, '2["news","watched"]');
});

test('long polling, compression, and a browser that is behind', async () => {
  const server = await stage.server(await stage.broker({ name: 'alone', data: 'alone' }), { perMessageDeflate: { threshold: 0 } });
  const others = [await stage.browser(server, 'polls', [], { transports: ['polling'] }), await stage.browser(server, 'inflates')];
  const { socket } = server.sockets.sockets.get(others[1].id).conn.transport;
  server.emit('news', 'x'.repeat(100_000));
  server.emit('news', 'end');
  await eventually('both have heard both', () => others.every(({ heard }) => heard.length === 2 && heard[1][0] === 'end'));
  assert.ok(socket._socket.bytesWritten < 10_000);

  const stream = servers[0].sockets.sockets.get(ann.id).conn.transport.socket._socket;
  ann.io.engine.transport.ws.pause();
  await eventually('the connection is full', () => {
    if (stream.writableLength > 0) return true;
    servers[0].local.to(ann.id).emit('filler', 'x'.repeat(1 << 20));
  });
  servers[0].local.to(ann.id).emit('news', 'kept');
  servers[0].local.volatile.to(ann.id).emit('news', 'dropped');
  ann.io.engine.transport.ws.resume();
  servers[0].local.to(ann.id).emit('news', 'end');
  await eventually('ann has heard the end', () => ann.heard.at(-1)?.[0] === 'end');
  assert.deepEqual(ann.heard.splice(0).flat(), ['kept', 'end']);
});

test('in the order of the calls, though each room has a topic of its own', async () => {
  for (let number = 0; number < 1000; number++) servers[0].to(['red', 'blue', dan.id, ['red', 'blue']][number % 4]).emit('news', number);
  await eventually('cat has heard all that is for her', () => cat.heard.length === 750);
  const numbers = cat.heard.splice(0).flat();
  assert.deepEqual(numbers, Array.from({ length: 1000 }, (_, number) => number).filter(number => number % 4 !== 2));
  await eventually('dan has heard his part', () => dan.heard.length === 250);
  for (const { heard } of browsers) heard.length = 0;
});

test('sockets join and leave rooms by order of another server, and get what follows at once', async () => {
  const [first, second] = servers;
  first.in('blue').socketsJoin('green');
  assert.equal(await hear(first, first.to('green'), 'joined'), 'ben cat');
  first.in('red').socketsLeave('green');
  assert.equal(await hear(first, first.to('green'), 'left'), 'ben');
  second.in('blue').socketsLeave('green');
  assert.equal(await hear(second, second.to('green'), 'empty'), '');
});

test('a process without sockets', async () => {
  const emitter = new Emitter(servers[2].client);
  assert.equal(await hear(emitter, emitter.to('red').except('blue'), 'by an emitter', Buffer.from([1])), 'ann');
  assert.equal(await hear(emitter, emitter.to(dan.id), 'private'), 'dan');
  emitter.in('red').socketsJoin('grey');
  assert.equal(await hear(emitter, emitter.in(['grey']), 'joined'), 'ann cat');
  const told = Promise.all(servers.map(server => soon(server, 'told')));
  emitter.serverSideEmit('told', 1);
  assert.deepEqual(await told, [[1], [1], [1]]);
  assert.equal(await servers[0].of('/').adapter.serverCount(), 3);
});

test('a namespace of its own', async () => {
  const [first, second] = servers;
  for (const server of servers) {
    server.of('/other').on('connection', async socket => {
      await socket.join('red');
      socket.emit('joined');
    });
  }
  const eve = await stage.browser(second, 'eve', [], { namespace: '/other' });
  assert.equal(await hear(first, first.to('red'), 'main'), 'ann cat');
  first.of('/other').to('red').emit('news', 'other');
  new Emitter(first.client).of('other').to('red').emit('news', 'emitted');
  await eventually('eve has heard both', () => eve.heard.length === 2);
  assert.deepEqual(eve.heard, [['other'], ['emitted']]);
  assert.equal(await hear(first, first, 'main'), 'ann ben cat dan');
});

test('sockets are disconnected by another server, behind what was sent to them', async () => {
  const gone = soon(dan, 'disconnect');
  servers[0].to(dan.id).emit('news', 'goodbye');
  servers[0].in(dan.id).disconnectSockets();
  assert.deepEqual((await gone)[0], 'io server disconnect');
  assert.deepEqual(dan.heard, [['goodbye']]);
});
