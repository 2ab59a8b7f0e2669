// SPDX-License-Identifier: Apache-2.0
// Members and leases while a broker restarts, or a node of a cluster is killed.
import assert from 'node:assert/strict';
import { afterEach, beforeEach, test } from 'node:test';
import { belfry, endOf, eventually, Stage, watchMembers } from './stage.mjs';

const config = '[[topics]]\nmatch = "memory.>"\nreplay = "memory"\nkeys = 100\n';
// The broker sends notices while a topic has no leader.
const QUIET = { onNotice() {} };

let stage;
beforeEach(() => (stage = new Stage()));
afterEach(() => stage.end());

async function restart(broker) {
  await broker.kill();
  return stage.broker({ config, port: broker.ports.grpc });
}

test('a restart with topics on disk: only the members of a client that does not return leave', async () => {
  const broker = await stage.broker({ config });
  const [client, dead, watcher] = await Promise.all([broker, broker, broker].map(each => stage.connect(each)));
  const events = await watchMembers(watcher, 'state.room');
  const ann = await client.join('state.room', 'ann', 'x', { leaveAfter: '1h' });
  const lease = await client.acquire('state.jobs', 'job', { leaveAfter: '1h' });
  await dead.join('state.room', 'bob', 'x', { leaveAfter: '1s' });
  await events.are(['joined ann x', 'joined bob x']);
  await broker.kill();
  await dead.close({ timeout: 0 });
  await restart(broker);
  await events.are(['joined ann x', 'joined bob x', 'left bob x (gone)']);
  await ann.update('y');
  await events.are(['joined ann x', 'joined bob x', 'left bob x (gone)', 'updated ann y']);
  await lease.update('still mine');
  assert.equal(await watcher.tryAcquire('state.jobs', 'job'), undefined);
});

test('a restart with topics in memory: members join again, and a lease is lost', async () => {
  const broker = await stage.broker({ config });
  const client = await stage.connect(broker);
  await client.join('memory.room', 'ann', 'x', { onRequest: () => 'here' });
  const lost = await client.acquire('memory.jobs', 'job', { leaveAfter: '1h' });
  const watcher = await stage.connect(await restart(broker));
  await (await watchMembers(watcher, 'memory.room')).are(['joined ann x']);
  assert.equal((await watcher.request('memory.room', '', { key: 'ann' })).text(), 'here');
  assert.equal(await endOf(lost), 'LEASE_LOST');
  assert.ok((await watcher.acquire('memory.jobs', 'job')).fencingToken > lost.fencingToken);
});

test('a gap does not bring back the data of an earlier join', async () => {
  const broker = await stage.broker({ config: `${config}retain_messages = 5\n`, sets: ['session.grace=0s'] });
  const proxy = await stage.proxy(broker);
  const [client, other] = await Promise.all([stage.connect(proxy, QUIET), stage.connect(broker)]);
  const first = await client.join('memory.room', 'ann', 'old', { leaveAfter: '1h' });
  proxy.refuse(true);
  proxy.cut();
  await other.join('memory.room', 'ann', 'new');
  for (let at = 0; at < 300; ++at) await other.put('memory.room', 'x', 'x');
  proxy.refuse(false);
  await eventually('the member is renewed', async () => (await other.get('memory.room', 'ann')).position.offset > 300);
  assert.equal((await other.get('memory.room', 'ann')).text(), 'new');
  await first.update('newer');
  assert.equal((await other.get('memory.room', 'ann')).text(), 'newer');
});

test('a waiter that has seen no message gets the lease when the log and its holder are lost together', async () => {
  const broker = await stage.broker({ config });
  const [holder, waiter] = await Promise.all([stage.connect(broker), stage.connect(broker)]);
  await holder.acquire('memory.jobs', 'job', { leaveAfter: '1h' });
  const next = waiter.acquire('memory.jobs', 'job');
  await holder.acquire('memory.others', 'job');
  assert.equal(await waiter.tryAcquire('memory.others', 'job'), undefined);
  await broker.kill();
  await holder.close({ timeout: 0 });
  await restart(broker);
  await next;
});

test("a client's node is killed: nobody leaves, no lease is lost, and requests reach the holders", async () => {
  const nodes = await stage.cluster(['session.heartbeat=500ms', 'session.drain_window=0s']);
  const [client, watcher] = await Promise.all([stage.connect(nodes[0], QUIET), stage.connect(nodes[1], QUIET)]);
  // Some of them are led by the node that is killed.
  const rooms = Array.from({ length: 6 }, (_, at) => `state.rooms.${at}`);
  const events = await watchMembers(watcher, 'state.rooms.*');
  const joined = rooms.map(() => 'joined ann x');
  await Promise.all(rooms.map(room => client.join(room, 'ann', 'x', { leaveAfter: '5s', onRequest: () => room })));
  const leases = await Promise.all(rooms.map((_, at) => client.acquire(`state.jobs.${at}`, 'job', { leaveAfter: '5s' })));
  await events.are(joined);
  await nodes[0].kill();
  // The leave of a member that came later shows that ann's leaveAfter has passed at each leader.
  const late = await stage.connect(nodes[2], QUIET);
  await Promise.all(rooms.map(room => late.join(room, 'bob', 'x', { leaveAfter: '5s' })));
  await late.close({ handOver: true });
  await events.are([...joined, ...rooms.map(() => 'joined bob x'), ...rooms.map(() => 'left bob x (gone)')]);
  await Promise.all(leases.map(lease => lease.update('still mine')));
  await eventually('the client has a node', () => client.state === 'connected');
  const replies = await Promise.all(rooms.map(room => watcher.request(room, '', { key: 'ann' })));
  assert.deepEqual(replies.map(reply => reply.text()), rooms);
  await Promise.all([client.close(), watcher.close()]);
  await Promise.all(nodes.map(node => node.kill()));
});

test('the node that has rooms in memory is killed: their members join again', async () => {
  const nodes = await stage.cluster(['session.heartbeat=500ms', 'session.drain_window=0s']);
  await belfry(nodes[1], 'topic', 'set', '--wildcard', 'memory.>', '--replay', 'memory', '--keys', '100');
  const client = await stage.connect(nodes[1], QUIET);
  // Some of them are on the node that is killed.
  const rooms = Array.from({ length: 12 }, (_, at) => `memory.${at}`);
  await Promise.all(rooms.map(room => eventually('the setting has arrived', () => client.join(room, 'ann').catch(() => false))));
  // The client then has a position in each log, so only the broker can report the loss.
  for (const room of rooms) await client.join(room, 'ben');
  await nodes[0].kill();
  for (const room of rooms) await eventually(`ann is in ${room}`, async () => (await client.count(room).catch(() => 0)) === 2);
  await client.close();
  await Promise.all(nodes.map(node => node.kill()));
});
