// SPDX-License-Identifier: Apache-2.0
// Messages that later ones of their sender have overtaken, as after a node was frozen.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { eventually, soon, Stage } from './stage.mjs';

const stage = new Stage();
let broker;

before(async () => (broker = await stage.brokerWithLog()));
after(() => stage.end());

async function setUp(t, options) {
  const [sender, receiver] = [await stage.server(broker, options), await stage.server(broker, options)];
  const ann = await stage.browser(receiver, 'ann', ['hall', 'private']);
  t.after(() => (ann.disconnect(), Promise.all([sender.close(), receiver.close()])));
  const heard = () => ann.heard.map(([value]) => value);
  const say = (room, value) => (sender.to(room).emit('news', value), eventually(`ann hears ${value}`, () => heard().includes(value)));
  /** Holds back the live messages of a call. Returns a function that sends them. */
  const delay = call => {
    const { mock } = t.mock.method(sender.client, 'publish', async () => ({}));
    call();
    mock.restore();
    return () => mock.calls.forEach(held => sender.client.publish(...held.arguments));
  };
  return { sender, heard, say, delay };
}

test('a late packet is reported as lost, and a packet for two rooms is not', async t => {
  const { sender, heard, say, delay } = await setUp(t);
  const warnings = t.mock.method(process, 'emitWarning', () => {}).mock;
  const send = delay(() => sender.to('hall').emit('news', 0));
  await say(['hall', 'private'], 1);
  await say('hall', 2);
  assert.equal(warnings.callCount(), 0);
  send();
  await say('hall', 3);
  assert.match(warnings.calls[0].arguments[0], /lost.*out of order/);
  assert.deepEqual(heard(), [1, 2, 3]);
});

test('with recovery, a late packet is read from the log, once', async t => {
  const { sender, heard, say, delay } = await setUp(t, { connectionStateRecovery: {} });
  const send = delay(() => sender.to(['hall', 'private']).emit('news', 0));
  await say('hall', 1);
  send();
  await say('hall', 2);
  send();
  await say('hall', 3);
  assert.deepEqual(heard(), [1, 0, 2, 3]);
});

for (const options of [{}, { connectionStateRecovery: {} }]) {
  test(`a late socketsLeave() still takes effect: ${JSON.stringify(options)}`, async t => {
    const { sender, heard, say, delay } = await setUp(t, options);
    const send = delay(() => sender.socketsLeave('private'));
    await say('hall', 1);
    send();
    await soon(process, 'warning');
    sender.to('private').emit('news', 'a secret');
    await say('hall', 2);
    assert.deepEqual(heard(), [1, 2]);
  });
}

test('with recovery, a gap that may have held a socketsLeave() is reported', async t => {
  const client = await stage.connect(broker);
  const { mock } = t.mock.method(client, 'subscribe');
  await stage.serverOn(client, { connectionStateRecovery: {} });
  const [, , { onGap }] = mock.calls.map(call => call.arguments).find(([{ topic }]) => topic === 'socketio.all./');
  onGap({ cause: 'overflow' });
  assert.match((await soon(process, 'warning'))[0].message, /socketsLeave.*lost.*overflow/);
});
