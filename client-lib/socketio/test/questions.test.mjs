// SPDX-License-Identifier: Apache-2.0
// Questions to all servers and their browsers. Nobody waits for a server that is gone.
import assert from 'node:assert/strict';
import { after, before, beforeEach, test } from 'node:test';
import { eventually, soon, Stage } from './stage.mjs';

const stage = new Stage();
let broker;
let first, second;
let ann, ben;

before(async () => {
  broker = await stage.broker();
  [first, second] = await Promise.all([stage.server(broker), stage.server(broker)]);
  [ann, ben] = await Promise.all([stage.browser(first, 'ann', ['red']), stage.browser(second, 'ben')]);
  second.on('who', answer => answer('second'));
  second.on('never answered', answer => answer('second'));
});
after(() => stage.end());
beforeEach(() => eventually('both are alone', async () => (await first.of('/').adapter.serverCount()) === 2));

const namesOf = sockets => sockets.map(({ data }) => data.name).sort().join(' ');

test('all servers tell of their sockets', async () => {
  second.sockets.sockets.get(ben.id).data.bytes = Buffer.from([1, 2]);
  const sockets = await first.fetchSockets();
  assert.equal(namesOf(sockets), 'ann ben');
  const { id, data, rooms, handshake } = sockets.find(socket => socket.id === ben.id);
  assert.deepEqual([id, data.bytes, rooms, handshake.auth.name], [ben.id, Buffer.from([1, 2]), new Set([ben.id]), 'ben']);
  assert.equal(namesOf(await second.in('red').fetchSockets()), 'ann');
  assert.equal(namesOf(await second.local.fetchSockets()), 'ben');
  assert.equal(namesOf(await second.except('red').fetchSockets()), 'ben');
});

test('browsers acknowledge a broadcast', async () => {
  assert.deepEqual((await first.timeout(10_000).emitWithAck('ask')).sort(), ['ann', 'ben']);
  assert.deepEqual(await second.to('red').timeout(10_000).emitWithAck('ask'), ['ann']);
  assert.deepEqual(await first.to('nobody').timeout(10_000).emitWithAck('ask'), []);
  assert.deepEqual(await first.local.timeout(10_000).emitWithAck('ask'), ['ann']);
  const [remote] = await first.in(ben.id).fetchSockets();
  assert.equal(await remote.timeout(10_000).emitWithAck('ask'), 'ben');
  ann.on('ask only ann', answer => answer(Buffer.from('ann')));
  await assert.rejects(first.timeout(200).emitWithAck('ask only ann'), ({ responses }) => {
    assert.deepEqual(responses, [Buffer.from('ann')]);
    return true;
  });
});

test('servers answer each other', async () => {
  assert.deepEqual(await first.serverSideEmitWithAck('who'), ['second']);
  const heard = soon(second, 'event');
  first.serverSideEmit('event', 1, Buffer.from([2]));
  assert.deepEqual(await heard, [1, Buffer.from([2])]);
});

test('nobody waits for a server that is killed before or after the question', async () => {
  const third = await stage.serverProcess(broker);
  const cat = await stage.browser(third, 'cat', ['red'], { reconnection: false });
  assert.equal(namesOf(await first.fetchSockets()), 'ann ben cat');
  assert.deepEqual((await first.serverSideEmitWithAck('who')).sort(), ['process', 'second']);

  cat.off('ask');
  const asked = soon(cat, 'ask');
  const questions = [first.timeout(50_000).emitWithAck('ask'), first.serverSideEmitWithAck('never answered')];
  await asked;
  await third.kill();
  const [browsers, servers] = await Promise.all(questions);
  assert.deepEqual(browsers.sort(), ['ann', 'ben']);
  assert.deepEqual(servers, ['second']);
  assert.equal(await first.of('/').adapter.serverCount(), 2);

  const fourth = await stage.serverProcess(broker);
  await eventually('the others know it', async () => (await first.of('/').adapter.serverCount()) === 3);
  await fourth.kill();
  assert.equal(namesOf(await first.fetchSockets()), 'ann ben');
});

test('a server that is closed says goodbye', async () => {
  const third = await stage.server(broker);
  assert.equal(await third.of('/').adapter.serverCount(), 3);
  await third.close();
  await eventually('the others know that it has left', async () => (await first.of('/').adapter.serverCount()) === 2);
});

test('a server that is closed does not wait for answers', async () => {
  const [third, frozen] = await Promise.all([stage.server(broker), stage.serverProcess(broker)]);
  await eventually('it knows the others', async () => (await third.of('/').adapter.serverCount()) === 4);
  frozen.signal('SIGSTOP');
  const asked = third.timeout(50_000).fetchSockets();
  await third.close();
  await asked;
  await frozen.kill();
});
