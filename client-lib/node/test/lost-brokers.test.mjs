// SPDX-License-Identifier: Apache-2.0
// A single broker that is killed, stopped, frozen or replaced. Clients wait for it, and say what was lost.
import assert from 'node:assert/strict';
import { afterEach, beforeEach, test } from 'node:test';
import { eventually, freeze, Stage } from './stage.mjs';

let stage;
let broker;
let client;
// What subscriptions have received: messages as texts, gaps by their cause, verdicts.
let live;
let logged;

const record = items => [
  message => items.push(message.text()),
  { onGap: gap => items.push({ gap: gap.cause }), onStarted: verdict => items.push({ verdict }) },
];

beforeEach(async () => {
  stage = new Stage();
  broker = await stage.broker({ sets: ['session.heartbeat=200ms', 'session.drain_window=0s'] });
  client = await stage.connect(broker);
  const [take, options] = record((live = []));
  await client.subscribe('town.square', take, options);
  const [takeLogged, loggedOptions] = record((logged = []));
  await client.subscribe('log.square', takeLogged, { ...loggedOptions, start: 'earliest' });
  await client.publish('log.square', 'before', { ack: 'stored' });
  await eventually('it arrives', () => logged.includes('before'));
});
afterEach(() => stage.end());

const startAgain = options => stage.broker({ port: broker.ports.grpc, ...options });

for (const [how, stop] of [['killed', () => broker.kill()], ['stopped', () => broker.end()]]) {
  test(`a broker that was ${how} and starts again: the log goes on exactly, live topics after a gap`, async () => {
    await stop();
    const meanwhile = client.publish('log.square', 'meanwhile', { ack: 'stored', timeout: 60_000 });
    await eventually('the loss is noticed', () => client.state === 'reconnecting');
    await startAgain();
    assert.equal((await meanwhile).position.offset, 1);
    await eventually('both subscriptions go on', async () => {
      await client.publish('town.square', 'after');
      return live.includes('after') && logged.includes('meanwhile');
    });
    assert.deepEqual(live.slice(0, 2), [{ gap: 'reconnect' }, 'after']);
    assert.deepEqual(logged, [{ verdict: 'new' }, 'before', { verdict: 'resumed' }, 'meanwhile']);
  });
}

test('a broker that was replaced by an empty one: the log begins again, and says so', async () => {
  await broker.kill();
  await startAgain({ data: 'empty' });
  await client.publish('log.square', 'after', { ack: 'stored', timeout: 60_000 });
  await eventually('it arrives', () => logged.includes('after'));
  assert.deepEqual(logged, [{ verdict: 'new' }, 'before', { verdict: 'reset' }, { gap: 'topic-reset' }, 'after']);
});

test('a broker that stands still and wakes up: the session goes on', async () => {
  await freeze(broker);
  const meanwhile = client.publish('town.square', 'meanwhile', { timeout: 60_000 });
  await eventually('the silence is noticed', () => client.state === 'reconnecting');
  broker.signal('SIGCONT');
  await meanwhile;
  await eventually('it arrives', () => live.length > 0);
  assert.deepEqual(live, ['meanwhile']);
});

test('publishes in flight when a broker dies: what is to be stored is sent again, of others nobody can say', async () => {
  await freeze(broker);
  const stored = client.publish('log.square', 'stored', { ack: 'stored', timeout: 60_000 });
  const accepted = assert.rejects(client.publish('town.square', 'accepted', { timeout: 60_000 }), { code: 'CONNECTION_LOST', published: 'unknown' });
  await eventually('the silence is noticed', () => client.state === 'reconnecting');
  await broker.kill();
  await startAgain();
  await accepted;
  assert.equal((await stored).position.offset, 1);
});
