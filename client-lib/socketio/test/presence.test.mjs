// SPDX-License-Identifier: Apache-2.0
// The members of a room are the users with a socket in it, on whichever server.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Presence } from 'belfry-socketio';
import { eventually, Stage } from './stage.mjs';

const stage = new Stage();
let broker;

before(async () => {
  broker = await stage.broker({ config: '[[topics]]\nmatch = "socketio.members.>"\nreplay = "memory"\nkeys = 3\n' });
});
after(() => stage.end());

async function start(options = {}) {
  const server = await stage.server(broker);
  const events = [];
  const onEvent = ({ type, member, cause }) => events.push([member, type, cause].filter(Boolean).join(' '));
  const presence = new Presence(server, server.client, { linger: 0, onEvent, ...options });
  async function enter(room, name, data) {
    const isFirst = await presence.count(room) === 0;
    const browser = await stage.browser(server, name);
    const socket = server.of('/').sockets.get(browser.id);
    await presence.join(socket, room, name, data);
    // A watcher may get the first changes of a new topic as its values, so that some are merged.
    await eventually('an event', () => events.length > 0 || !isFirst);
    return { browser, socket };
  }
  return { server, presence, events, enter };
}

test('a user with two tabs leaves with the last', async () => {
  const [first, second] = await Promise.all([start(), start()]);
  await first.enter('a.room', 'ben', 'Ben');
  const tabs = [await first.enter('a.room', 'ann', { name: 'Ann' }), await second.enter('a.room', 'ann', { name: 'Ann' })];
  assert.deepEqual(await second.presence.members('a.room'), [{ member: 'ben', data: 'Ben' }, { member: 'ann', data: { name: 'Ann' } }]);
  tabs[0].browser.disconnect();
  await second.enter('a.room', 'cat');
  assert.equal(await first.presence.count('a.room'), 3);
  await tabs[1].socket.leave('a.room');
  await eventually('the events', () => first.events.length === 4 && second.events.length === 2);
  assert.deepEqual(first.events, ['ben joined', 'ann joined', 'cat joined', 'ann left left']);
  assert.deepEqual(second.events, ['cat joined', 'ann left left']);
});

test('joining again changes the data', async () => {
  const { presence, events, enter } = await start();
  const { socket } = await enter('again', 'ann', 1);
  await presence.join(socket, 'again', 'ann', 2);
  await enter('again', 'ben');
  await eventually('the events', () => events.at(-1) === 'ben joined');
  assert.deepEqual(events, ['ann joined', 'ann updated', 'ben joined']);
  await socket.leave('again');
  await eventually('the leave', async () => await presence.count('again') === 1);
});

test('nobody leaves in a rolling deploy, but users that do not come back do', async () => {
  const [old, next] = await Promise.all([start({ linger: 60_000, leaveAfter: '3s' }), start()]);
  await next.enter('deploy', 'cat');
  for (const name of ['ann', 'ben']) (await old.enter('deploy', name)).browser.io.reconnection(false);
  const again = await stage.browser(next.server, 'ann');
  await old.server.close();
  await old.server.client.close({ handOver: true });
  await next.presence.join(next.server.of('/').sockets.get(again.id), 'deploy', 'ann');
  await eventually('the events', () => next.events.length === 4);
  assert.deepEqual(next.events, ['cat joined', 'ann joined', 'ben joined', 'ben left gone']);
});

test('a join that fails names the cause', async () => {
  const { presence, enter } = await start();
  for (const name of ['ann', 'ben', 'cat']) await enter('full', name);
  await assert.rejects(enter('full', 'dan'), { code: 'TOO_MANY_KEYS' });
  assert.equal(await presence.count('full'), 3);
  await assert.rejects((await start({ prefix: 'other' })).enter('room', 'ann'), { code: /^NO_(KEYS|REPLAY)$/ });
});
