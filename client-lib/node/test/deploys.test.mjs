// SPDX-License-Identifier: Apache-2.0
// Nodes that are drained, restarted or killed, while jobs run and applications start.
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { connect } from 'node:http2';
import { test } from 'node:test';

import { belfry, endOf, eventually, HOST, Stage } from './stage.mjs';

async function clusterFor(t) {
  const stage = new Stage();
  t.after(() => stage.end());
  return [stage, ...await stage.cluster([`listen.web=${HOST}:0`, 'session.drain_window=0s'])];
}

/** Resolves to the stream of a plain gRPC call once it has a response. `request` is encoded, and short. */
async function callPlainly(t, node, method, request) {
  const connection = connect(`http://${node.address}`).on('error', () => {});
  t.after(() => connection.destroy());
  const call = connection.request({ ':method': 'POST', ':path': `/belfry.v1.Broker/${method}`, 'content-type': 'application/grpc', te: 'trailers' });
  call.on('error', () => {}).end(Buffer.from([0, 0, 0, 0, request.length, ...request]));
  const [headers] = await once(call, 'response');
  assert.equal(headers['grpc-message'], undefined);
  return call.resume();
}

test('a drained node ends its streams once, and serves plain gRPC reads', async t => {
  const [, a] = await clusterFor(t);
  await belfry(a, 'pub', 'log.a', 'one', '--ack', 'stored');
  const topic = [5, ...Buffer.from('log.a')];
  const subscribe = () => callPlainly(t, a, 'Subscribe', [0x0a, 1 + topic.length, 0x12, ...topic]);
  const call = await subscribe();
  const [ended, retired] = [once(call, 'trailers'), once(call.session, 'goaway')];
  const events = await fetch(`http://${HOST}:${a.ports.web}/subscribe?topic=log.a`);
  await belfry(a, 'node', 'drain', 'a');
  assert.match((await ended)[0]['grpc-message'], /NODE_DRAINED/);
  await retired;
  assert.ok(Number(/retry: (\d+)\n$/.exec(await events.text())[1]) <= 250);

  await callPlainly(t, a, 'Fetch', [0x0a, ...topic, 0x12, 2, 0x10, 1]);
  await subscribe();
  assert.equal(await belfry(a, 'node', 'drain', 'a'), 'a is drained\n');
});

test('a client learns of a new node before its next heartbeat', async t => {
  const stage = new Stage();
  t.after(() => stage.end());
  const old = await stage.cluster(['session.heartbeat=10m']);
  const client = await stage.connect(old[0], { name: 'wanderer', onNotice() {} });
  const added = await stage.broker({ name: 'd', data: 'data-d', sets: [`cluster.seeds=["${HOST}:${old[0].ports.peer}"]`] });
  await belfry(added, 'wait', '--timeout', '2m');
  await belfry(old[0], 'wait', '--replicas', '--timeout', '2m');
  await client.publish('log.a', 'one', { ack: 'stored' });
  for (const node of old.reverse()) await node.kill();
  await eventually('the client has reached the new node', async () => (await belfry(added, 'sessions')).includes('wanderer'));
});

test('publishes outwait a lost quorum in order, and fail with OWNER_AWAY at their timeout', async t => {
  const [stage, a, b, c] = await clusterFor(t);
  const client = await stage.connect(a, { onNotice() {} });
  await Promise.all([b.kill(), c.kill()]);
  await eventually('a publish is rejected', () => client.publish('log.a', 'x', { ack: 'stored', timeout: '1s' }).catch(error => error.code === 'OWNER_AWAY'));
  const offsets = [];
  for (let i = 0; i < 500; i++) {
    void client.publish('log.a', `${i}`, { ack: 'stored', timeout: '5m' }).then(({ position }) => (offsets[i] = position.offset));
    await client.publish('live.a', 'passes', { ack: 'none' });
  }
  await Promise.all([client.flush(), stage.broker({ name: 'c', data: 'data-c', peer: c.ports.peer, sets: [`cluster.seeds=["${HOST}:${a.ports.peer}"]`] })]);
  assert.deepEqual(offsets, Array.from({ length: 500 }, (_, i) => offsets[0] + i));
});

test('ensureTopics outwaits a node that restarts', async t => {
  const [stage, a, , c] = await clusterFor(t);
  const client = await stage.connect(a);
  await c.end();
  await assert.rejects(client.ensureTopics('new.>', { replay: 'disk', timeout: '10s' }), { retryable: true, message: /no link to c/ });
  await Promise.all([
    client.ensureTopics('new.>', { replay: 'disk', timeout: '2m' }),
    stage.broker({ name: 'c', data: 'data-c', peer: c.ports.peer, sets: [`cluster.seeds=["${HOST}:${a.ports.peer}"]`] }),
  ]);
});

test('a dead letter that is retried by ID stays with its worker through a restart', async t => {
  const [stage, ...nodes] = await clusterFor(t);
  const group = async () => JSON.parse(await belfry(nodes[0], 'group', 'show', 'jobs', '--json'));
  await belfry(nodes[0], 'cluster', 'balance', '--timeout', '2m');
  await belfry(nodes[0], 'group', 'set', 'jobs', '--filter', 'log.jobs', '--max-attempts', '1', '--deadline', '1h');
  const [host] = nodes.splice('abc'.indexOf((await group()).node), 1);
  const client = await stage.connect(nodes[0], { onNotice() {} });
  const started = [];
  const letter = new EventEmitter();
  await client.work('jobs', 'log.jobs', job => {
    if (started.push(job.text()) === 1) throw new Error('declined');
    return job.text() === 'letter' ? once(letter, 'finish') : undefined;
  }, { concurrency: 4 });
  await client.publish('log.jobs', 'letter', { ack: 'stored' });
  await eventually('the job is a dead letter', async () => (await group()).dead_waiting === 1);
  await belfry(nodes[0], 'group', 'retry', 'jobs', '0');
  await eventually('the retry has started', () => started.length === 2);
  await host.end();
  await client.publish('log.jobs', 'next', { ack: 'stored' });
  await eventually('the next node has read both', async () => started.includes('next') && (await group()).open === 1);
  letter.emit('finish');
  await eventually('the letter is acknowledged', async () => (await group()).lag === 0);
  assert.deepEqual(started, ['letter', 'letter', 'next']);
});

test('a node without clients hands over the backlog of a live group when it stops', async t => {
  const stage = new Stage();
  t.after(() => stage.end());
  const nodes = await stage.cluster();
  const group = async () => JSON.parse(await belfry(nodes[0], 'group', 'show', 'jobs', '--json'));
  await belfry(nodes[0], 'cluster', 'balance', '--timeout', '2m');
  await belfry(nodes[0], 'group', 'set', 'jobs', '--filter', 'live.jobs', '--deadline', '1h');
  const [host] = nodes.splice('abc'.indexOf((await group()).node), 1);
  const client = await stage.connect(nodes[0], { onNotice() {} });
  const [handled, gaps] = [[], []];
  const first = new EventEmitter();
  await client.work('jobs', 'live.jobs', job => (handled.push(job.text()) === 1 ? once(first, 'finish') : undefined), {
    concurrency: 1,
    onGap: gap => gaps.push(gap.cause),
  });
  const jobs = Array.from({ length: 50 }, (_, number) => String(number));
  await Promise.all(jobs.map(job => client.publish('live.jobs', job)));
  await eventually('the jobs wait', async () => handled.length === 1 && (await group()).lag === jobs.length);
  await host.end();
  first.emit('finish');
  await eventually('the backlog is handled or lost', () => handled.length >= jobs.length || gaps.length !== 0);
  assert.deepEqual([handled.sort((a, b) => a - b), gaps], [jobs, []]);
});

test("a job stays with its worker when the group's node crashes, and a void attempt aborts", async t => {
  const [stage, ...nodes] = await clusterFor(t);
  await belfry(nodes[0], 'cluster', 'balance', '--timeout', '2m');
  const creator = await stage.connect(nodes[0]);
  await creator.work('jobs', 'log.jobs', () => {}, { deadline: '1h' });
  await creator.close();
  const { node } = JSON.parse(await belfry(nodes[0], 'group', 'show', 'jobs', '--json'));
  const [host] = nodes.splice('abc'.indexOf(node), 1);
  const client = await stage.connect(nodes[0], { onNotice() {} });
  const started = [];
  let longJob;
  await client.work('jobs', 'log.jobs', (job, attempt) => {
    started.push(job.text());
    return job.text() === 'long' ? (longJob = endOf(attempt)) : undefined;
  }, { concurrency: 4 });
  await client.publish('log.jobs', 'long', { ack: 'stored' });
  await eventually('the attempt is stored', () => client.get('belfry.group.jobs', 'at:log.jobs'));
  await host.kill();
  await eventually('a publish is stored', () => client.publish('log.jobs', 'short', { ack: 'stored' }).catch(() => false));
  await eventually('the next job has started', () => started.includes('short'));
  assert.deepEqual(started.slice(0, 2), ['long', 'short']);

  await belfry(nodes[0], 'group', 'replay', 'jobs', '--from', 'now', '--yes');
  assert.equal(await longJob, 'TIMEOUT');
});
