// SPDX-License-Identifier: Apache-2.0
// Calls that wait: for their turn at a lease, for a broker that is short of memory, and for a connection after a freeze.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import * as wire from '../dist/wire.js';
import { fakeDate } from './fake-time.mjs';
import { MockNode } from './mock-node.mjs';
import { belfry, eventually, Stage } from './stage.mjs';

const stage = new Stage();
after(() => stage.end());

const NODE_MEMORY = [[wire.Error.code, 10], [wire.Error.text, 'the node is short of memory'], [wire.Error.retryable, 1]];
const CONDITION_FAILED = [[wire.Error.code, 37]];

async function waiter() {
  const node = await MockNode.start(stage, { heartbeatMs: 5000, refusalOfPublish: () => CONDITION_FAILED });
  const client = await stage.connect(node);
  let seen;
  await client.subscribe('seen', () => seen());
  const lease = client.acquire('leases', 'job');
  lease.catch(() => {});
  await eventually('it has asked', () => node.publishes.length === 1);
  // Returns how often the client has asked for the lease, once it has read all that the node has sent.
  const attempts = async () => {
    await new Promise(resolve => node.deliver('seen', String((seen = resolve))));
    await client.publish('barrier', '').catch(() => {});
    return node.publishes.filter(({ topic }) => topic === 'leases').length;
  };
  await attempts();
  return { node, lease, attempts, holder: node.filters.find(filter => filter.startsWith('$h')) };
}

test('the first waiter asks at once, and later ones not if the lease is granted before their turn', async t => {
  const { node, attempts, holder } = await waiter();
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const free = next => node.append('leases', 'job', '', { 'belfry-next': next });
  free(`${holder} $h2.`);
  assert.equal(await attempts(), 2);

  free(`$h1. $h2. ${holder}`);
  await attempts();
  t.mock.timers.tick(199);
  assert.equal(await attempts(), 2);
  t.mock.timers.tick(1);
  assert.equal(await attempts(), 3);

  free('$h1. $h2. $h3.');
  await attempts();
  t.mock.timers.tick(299);
  assert.equal(await attempts(), 3);
  t.mock.timers.tick(401);
  assert.equal(await attempts(), 4);

  free(`$h1. ${holder}`);
  node.append('leases', 'job', 'other', { 'belfry-hold': '10000ms $h1.' });
  await attempts();
  t.mock.timers.tick(700);
  assert.equal(await attempts(), 4);
});

test('calls that wait for memory say so, and go on when there is some', async () => {
  for (const refusal of ['refusalOfSubscribe', 'refusalOfPublish']) {
    const node = await MockNode.start(stage, { heartbeatMs: 5000, [refusal]: () => NODE_MEMORY });
    const notices = [];
    const client = await stage.connect(node, { onNotice: ({ code }) => notices.push(code) });
    const joined = client.join('room', 'ann');
    await eventually('there is a notice', () => notices.includes('NODE_MEMORY'));
    const failure = { code: 'NODE_MEMORY', message: /short of memory/, retryable: true };
    await Promise.all([
      assert.rejects(client.join('room', 'ann', {}, { timeout: '1s' }), failure),
      assert.rejects(client.tryAcquire('room', 'job', { timeout: '1s' }), failure),
      assert.rejects(client.request('price', '', { timeout: '1s' }), failure),
    ]);
    node[refusal] = () => undefined;
    await joined;
  }
});

test('the first publish after a freeze arrives once, in a new session', async () => {
  const broker = await stage.broker({ sets: ['session.heartbeat=200ms', 'session.grace=200ms'] });
  const received = [];
  await (await stage.connect(broker)).subscribe('orders', message => received.push(message.text()));
  const program = stage.program(`
    import { connect } from 'belfry';
    const client = await connect({ servers: '${broker.address}', name: 'sleeper' });
    console.log('ready');
    process.kill(process.pid, 'SIGSTOP');
    await client.publish('orders', 'thawed');
    await client.publish('orders', 'last');
    await client.close();
  `);
  await eventually('it is ready', () => program.output.includes('ready'));
  await eventually('its session has ended', async () => !(await belfry(broker, 'sessions', '--json')).includes('sleeper'));
  program.child.kill('SIGCONT');
  assert.equal(await program.exited, 0, program.errors);
  await eventually('they have come', () => received.includes('last'));
  assert.deepEqual(received, ['thawed', 'last']);
});

test('after a suspension of the machine, a connection that stays silent is replaced before a publish', async t => {
  const node = await MockNode.start(stage, { heartbeatMs: 5000 });
  const client = await stage.connect(node);
  const date = fakeDate(t, Date.now() + 60_000);
  await client.publish('orders', 'over the same connection');
  assert.equal(node.accepted, 1);
  date.tick(60_000);
  node.silent = true;
  const published = client.publish('orders', 'over a new one');
  await eventually('it connects again', () => node.accepted > 1);
  assert.equal(node.publishes.length, 1);
  node.silent = false;
  node.cut();
  await published;
});
