// SPDX-License-Identifier: Apache-2.0
// Without a broker, a server serves its own browsers, and no question succeeds without a server that can be reached.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { freeze } from '../../node/test/stage.mjs';
import { eventually, soon, Stage } from './stage.mjs';

const RECOVERY = { connectionStateRecovery: {} };
const LIMIT = { timeout: 120_000 };

function stageOf(t) {
  const stage = new Stage();
  t.after(() => stage.end());
  return stage;
}
const namesOf = sockets => sockets.map(({ data }) => data.name).sort().join(' ');
const isLost = ({ client }) => eventually('the server has lost its broker', () => client.state !== 'connected');

/** The heartbeats of servers that start from now on come only when the result is called, and each takes five seconds off the clock. */
function manualHeartbeats(t) {
  const beats = [];
  const { setInterval } = globalThis;
  t.mock.method(globalThis, 'setInterval', (callback, time) => (time === 5000 ? (beats.push(callback), setInterval(() => {}, time)) : setInterval(callback, time)));
  const now = performance.now.bind(performance);
  let skipped = 0;
  t.mock.method(performance, 'now', () => now() + skipped);
  return server => ((skipped += 5000), beats[server]());
}

for (const [outage, begin] of [['killed', broker => broker.kill()], ['frozen', freeze]]) {
  for (const [kind, options] of [['a server', {}], ['a server with recovery', RECOVERY]]) {
    test(`${kind} lets browsers connect and join, and closes, while the broker is ${outage}`, LIMIT, async t => {
      const stage = stageOf(t);
      const broker = await stage.brokerWithLog();
      const server = await stage.server(broker, options);
      stage.programs.push({ end: broker.kill });
      await begin(broker);
      const ann = await stage.browser(server, 'ann', ['red']);
      const joined = server.sockets.sockets.get(ann.id).join('blue');
      assert.equal(await Promise.race([joined.then(() => 'joined'), nextTurn('waiting')]), 'joined', 'only the first join waits');
      server.to('blue').emit('news', 'local');
      await eventually('ann has heard it', () => ann.heard.length === 1);

      server.of('/new').on('connection', socket => socket.emit('joined'));
      await stage.browser(server, 'ben', [], { namespace: '/new' });
      // Publishes fail at their timeout. Closing must not wait for that.
      t.mock.method(server.client, 'publish', () => new Promise(() => {}));
      await server.close();
    });
  }
}

test('a room that was joined without a broker gets packets once the broker is back', LIMIT, async t => {
  const stage = stageOf(t);
  const broker = await stage.broker();
  const [first, second] = [await stage.server(broker), await stage.server(broker)];
  await broker.kill();
  const ann = await stage.browser(first, 'ann', ['red']);
  await stage.broker({ port: broker.ports.grpc });
  await eventually('ann hears the other server', () => (second.to('red').emit('news'), ann.heard.length > 0));
});

test('a server that starts without a broker answers its own questions, and fails the others', LIMIT, async t => {
  const stage = stageOf(t);
  const broker = await stage.broker();
  const client = await stage.connect(broker, { onNotice() {} });
  await broker.kill();
  const server = await stage.serverOn(client);
  await stage.browser(server, 'ann');
  assert.deepEqual(await server.local.timeout(60_000).emitWithAck('ask'), ['ann']);
  await assert.rejects(server.timeout(50).fetchSockets(), /^Error: timeout reached/);
});

test('a browser that comes back while there is no broker gets a new session', LIMIT, async t => {
  const stage = stageOf(t);
  const broker = await stage.brokerWithLog();
  const server = await stage.server(broker, RECOVERY);
  const ann = await stage.browser(server, 'ann');
  await broker.kill();
  await isLost(server);
  const back = soon(ann, 'connect');
  ann.io.engine.close();
  await back;
  assert.equal(ann.recovered, false);
});

test('a server that closes while the log is slow has handed all its packets to the client', LIMIT, async t => {
  const stage = stageOf(t);
  const server = await stage.server(await stage.brokerWithLog(), RECOVERY);
  const publish = t.mock.method(server.client, 'publish', () => new Promise(() => {})).mock;
  for (let number = 0; number < 20; number++) {
    server.emit('news', number);
    await nextTurn();
  }
  await server.close();
  assert.equal(publish.calls.filter(({ arguments: [topic, frame] }) => topic === 'socketio.log./' && frame.includes('news')).length, 20);
});

test('a server is asked again as soon as it gets packets, though it has not announced itself', LIMIT, async t => {
  const stage = stageOf(t);
  manualHeartbeats(t);
  const broker = await stage.broker();
  const proxy = await stage.proxy(broker);
  const [first, second] = [await stage.server(broker), await stage.server(proxy)];
  const ben = await stage.browser(second, 'ben');
  proxy.refuse(true);
  proxy.cut();
  await eventually('the first server does without the second', () => first.timeout(500).fetchSockets().then(({ length }) => length === 0, () => false));
  proxy.refuse(false);
  await eventually('ben hears the first server', () => (first.emit('news'), ben.heard.length > 0));
  const [sockets, answers] = await Promise.all([first.fetchSockets(), first.timeout(60_000).emitWithAck('ask')]);
  assert.deepEqual([namesOf(sockets), answers], ['ben', ['ben']]);
});

test('a server whose node is killed is asked on its next node, and knows the servers that have started meanwhile', LIMIT, async t => {
  const stage = stageOf(t);
  manualHeartbeats(t);
  const nodes = await stage.cluster();
  const first = await stage.server(nodes[0]);
  const second = await stage.serverProcess(nodes[1]);
  const ben = await stage.browser(second, 'ben');
  second.signal('SIGSTOP');
  await nodes[1].kill();
  await eventually('the first server does without the second', () => first.timeout(500).fetchSockets().then(({ length }) => length === 0, () => false));
  const third = await stage.server(nodes[2]);
  await stage.browser(third, 'cat');
  second.signal('SIGCONT');
  await eventually('ben hears the first server', () => (first.emit('news'), ben.heard.length > 0));
  assert.equal(namesOf(await first.timeout(60_000).fetchSockets()), 'ben cat');
  await eventually('the second server knows the third', async () => (await second.fetchNames()).join(' ') === 'ben cat');
});

test('a server that is cut off forgets nobody, so its questions fail', LIMIT, async t => {
  const stage = stageOf(t);
  const beat = manualHeartbeats(t);
  const broker = await stage.broker();
  const [first] = [await stage.server(broker), await stage.server(broker)];
  await eventually('they know each other', async () => (await first.of('/').adapter.serverCount()) === 2);
  await broker.kill();
  await isLost(first);
  for (let count = 0; count < 20; count++) beat(0);
  await assert.rejects(first.timeout(50).fetchSockets(), { message: 'timeout reached: missing 1 responses' });
});

test('a frozen server is forgotten after some heartbeats, and known again when it wakes up', LIMIT, async t => {
  const stage = stageOf(t);
  const beat = manualHeartbeats(t);
  const broker = await stage.broker();
  const [first, second] = [await stage.server(broker), await stage.serverProcess(broker)];
  const count = () => first.of('/').adapter.serverCount();
  await eventually('they know each other', async () => (await count()) === 2);
  second.signal('SIGSTOP');
  await eventually('it is forgotten', async () => (beat(0), (await count()) === 1));
  assert.deepEqual(await first.fetchSockets(), []);
  second.signal('SIGCONT');
  await eventually('it is known again', async () => (await count()) === 2);
});

test('an answer of which a part is lost does not count', LIMIT, async t => {
  const stage = stageOf(t);
  const broker = await stage.broker();
  const [first, second] = [await stage.server(broker), await stage.server(broker)];
  await Promise.all([stage.browser(second, 'ben'), stage.browser(second, 'cat')]);
  const publish = second.client.publish.bind(second.client);
  t.mock.method(second.client, 'publish', (topic, frame, options) => (frame.includes('"last":false') ? Promise.resolve({}) : publish(topic, frame, options)));
  await assert.rejects(first.timeout(500).emitWithAck('ask'), /timed out/);
});
