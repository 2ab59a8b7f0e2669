// SPDX-License-Identifier: Apache-2.0
// A node of a cluster that is killed, drained or frozen. The client knows one of them, and learns of the others.
import assert from 'node:assert/strict';
import { afterEach, beforeEach, test } from 'node:test';
import { belfry, eventually, freeze, Stage } from './stage.mjs';

const COUNT = 2000;

let stage;
let nodes;
let client;

beforeEach(async () => {
  stage = new Stage();
  nodes = await stage.cluster(['session.heartbeat=200ms', 'session.drain_window=0s']);
  client = await stage.connect(nodes[0]);
});
afterEach(async () => {
  await client.close();
  await Promise.all(nodes.map(node => node.kill()));
  await stage.end();
});

for (const [what, strike] of Object.entries({
  killed: node => node.kill(),
  frozen: freeze,
  drained: node => belfry(node, 'node', 'drain', 'a'),
})) {
  test(`the node of a client is ${what}: another one takes over, and the log goes on exactly`, async () => {
    const received = [];
    await client.subscribe('log.square', message => received.push(Number(message.text())), {
      start: 'earliest',
      onGap: gap => received.push(gap),
    });
    const live = [];
    await client.subscribe('town.square', message => live.push(message.text()), { onGap: gap => live.push(gap.cause) });
    // A transfer of leadership to a frozen node pauses the shard for longer than a resent publish waits.
    await eventually('the balancer has made node a the leader', async () =>
      JSON.parse(await belfry(nodes[0], 'topic', 'show', 'log.square', '--json')).leader === 'a');
    const outcomes = [];
    for (let number = 0; number < COUNT; number++) {
      outcomes.push(client.publish('log.square', String(number), { ack: 'stored', timeout: 60_000 }));
      if (number !== COUNT / 2) continue;
      await outcomes[10];
      await strike(nodes[0]);
    }
    const offsets = (await Promise.all(outcomes)).map(({ position }) => position.offset);
    const expected = Array.from({ length: COUNT }, (_, at) => at);
    assert.deepEqual(offsets, expected);
    await eventually('all have arrived', () => received.length >= COUNT);
    assert.deepEqual(received, expected);
    await eventually('live messages arrive again', async () => {
      await client.publish('town.square', 'after');
      return live.includes('after');
    });
    assert.deepEqual(live.slice(0, 2), ['reconnect', 'after']);
  });
}

test('the node of a client is killed: sums stay exact, and a mirror follows', async () => {
  const mirror = await client.mirror('state.>');
  const topics = Array.from({ length: 8 }, (_, at) => `state.${at}`);
  const sums = [];
  for (let round = 0; round < 50; round++) {
    if (round === 25) await nodes[0].kill();
    sums.push(...(await Promise.all(topics.map(topic => client.add(topic, 'n', 1, { timeout: 60_000 })))));
  }
  assert.deepEqual(sums, Array.from({ length: 400 }, (_, at) => Math.floor(at / 8) + 1));
  const values = await Promise.all(topics.map(topic => client.get(topic, 'n')));
  assert.deepEqual(values.map(value => value.text()), topics.map(() => '50'));
  await eventually('the mirror is there, too', () => topics.every(topic => mirror.get(topic, 'n')?.text() === '50'));
  assert.equal(mirror.size, topics.length);
});
