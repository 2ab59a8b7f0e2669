// SPDX-License-Identifier: Apache-2.0
// Members and leases whose node is cut off from its cluster, or falls silent.
import assert from 'node:assert/strict';
import { afterEach, beforeEach, test } from 'node:test';
import { MockNode } from './mock-node.mjs';
import { eventually, Stage } from './stage.mjs';

const SHORT = { leaveAfter: '1s' };

let stage;
let node;
let reasons;
beforeEach(async () => {
  stage = new Stage();
  node = await MockNode.start(stage, { heartbeatMs: 200 });
  reasons = [];
});
afterEach(() => stage.end());

const connect = () => stage.connect(node, { onState: (state, why) => why && reasons.push(why.code) });
const lost = lease => eventually('the lease is lost', () => lease.signal.reason?.code === 'LEASE_LOST');
async function secondNode(settings) {
  const other = await MockNode.start(stage, settings);
  node.endpoints = other.endpoints = [node.address, other.address];
  return other;
}
function partition() {
  node.partitioned = true;
  node.endpoints = [node.address];
  node.heartbeat();
}

test('a partitioned node costs only the leases whose leaders it cannot reach', async () => {
  const client = await connect();
  const near = await client.acquire('near', 'job', SHORT);
  const far = await client.acquire('far', 'job', { leaveAfter: '2s' });
  node.isUnreachable = topic => topic === 'far';
  partition();
  await lost(far);
  assert.deepEqual([near.signal.aborted, node.accepted], [false, 1]);
});

test('a write confirms its topic, and a heartbeat that answers no ping confirms none', async () => {
  const client = await connect();
  const written = await client.acquire('written', 'job', SHORT);
  const idle = await client.acquire('idle', 'job', { leaveAfter: '2s' });
  node.answersPings = false;
  partition();
  await eventually('the idle lease is lost', () => written.update('x').then(() => idle.signal.aborted));
  assert.ok(!written.signal.aborted);
});

test('the client asks at once when it learns of a partition, or needs another topic', async () => {
  node.heartbeatMs = 3_600_000;
  const client = await connect();
  await client.join('room', 'ann');
  partition();
  await eventually('a ping comes', () => node.pings.length === 1);
  await client.join('hall', 'ann');
  node.cut();
  await eventually('the next session has its ping', () => node.pings.length === 3);
  assert.deepEqual(node.pings.map(topics => topics.sort()), [['room'], ['hall'], ['hall', 'room']]);
});

test('a member moves from a partitioned node to one that it no longer tells of', async () => {
  const other = await secondNode();
  await (await connect()).join('room', 'ann');
  partition();
  await eventually('the member has moved', () => other.filters.includes('room'));
  assert.deepEqual([reasons[0], node.accepted], ['OWNER_AWAY', 1]);
});

test('moving among partitioned nodes does not prolong a lease', async () => {
  const other = await secondNode({ partitioned: true });
  const lease = await (await connect()).acquire('jobs', 'job', { leaveAfter: '3s' });
  partition();
  await lost(lease);
  assert.ok(other.accepted > 0);
});

test('a holder leaves a silent node before its lease runs out', async () => {
  node.heartbeatMs = 1500;
  const other = await secondNode();
  const lease = await (await connect()).acquire('jobs', 'job', { leaveAfter: '1800ms' });
  node.silent = true;
  await eventually('the holder has moved', () => other.filters.includes('jobs'));
  assert.deepEqual([lease.signal.aborted, reasons[0], node.accepted], [false, 'HEARTBEAT_TIMEOUT', 1]);
});

test('after a heartbeat timeout the other nodes are tried first', async () => {
  const other = await secondNode();
  await connect();
  node.silent = true;
  await eventually('the client has moved', () => other.accepted > 0);
  assert.deepEqual([reasons[0], node.accepted], ['HEARTBEAT_TIMEOUT', 1]);
});

test('a client without members or leases stays with a partitioned node', async () => {
  const other = await secondNode();
  await (await (await connect()).join('room', 'ann')).leave();
  partition();
  const { length } = node.pings;
  await eventually('heartbeats have passed', () => node.pings.length > length + 8);
  assert.deepEqual([other.accepted, node.pings.at(-1)], [0, []]);
});
