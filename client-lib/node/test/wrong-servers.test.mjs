// SPDX-License-Identifier: Apache-2.0
// Addresses where no broker answers, or something else does. connect() says what it has met.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http2 from 'node:http2';
import net from 'node:net';
import { after, before, test } from 'node:test';
import { connect, ConnectError } from 'belfry';
import { MockNode } from './mock-node.mjs';
import { eventually, HOST, Stage } from './stage.mjs';

const stage = new Stage();
let broker;

before(async () => (broker = await stage.broker({ sets: [`listen.http=${HOST}:0`, `listen.redis=${HOST}:0`] })));
after(() => stage.end());

const fails = (code, retryable, address) => error => {
  assert.ok(error instanceof ConnectError);
  assert.equal(error.code, code);
  assert.equal(error.retryable, retryable);
  assert.ok(error.message.includes(address), error.message);
  return true;
};

// While `use` runs, something listens at the address that it gets.
async function withServer(answer, use) {
  const server = net.createServer(socket => answer(socket.on('error', () => {}))).listen(0, HOST);
  await once(server, 'listening');
  try {
    await use(`${HOST}:${server.address().port}`);
  } finally {
    server.close();
  }
}

test('a server that hangs up', () => withServer(socket => socket.destroy(), async address => {
  await assert.rejects(connect({ servers: address, timeout: 200 }), fails('CONNECTION_LOST', true, address));
}));

for (const [what, answer] of [
  ['a web server', socket => socket.end('HTTP/1.1 400 Bad Request\r\nconnection: close\r\n\r\n')],
  ['a server that greets first', socket => socket.write('220 mail.test ESMTP\r\n')],
]) {
  test(`${what} is not taken for a broker`, () => withServer(answer, async address => {
    await assert.rejects(connect({ servers: address, timeout: 60_000 }), fails('PROTOCOL_ERROR', false, address));
  }));
}

test("the broker's other listeners are not taken for the one for clients", async () => {
  for (const port of [broker.ports.http, broker.ports.redis]) {
    await assert.rejects(connect({ servers: `${HOST}:${port}`, timeout: 60_000 }), fails('PROTOCOL_ERROR', false, String(port)));
  }
});

test('a server that never answers: connect() gives up in time, or when it is aborted', async () => {
  const proxy = await stage.proxy(broker);
  proxy.hold();
  await assert.rejects(connect({ servers: proxy.address, timeout: 200 }), fails('CONNECTION_LOST', true, proxy.address));
  const controller = new AbortController();
  const connecting = connect({ servers: proxy.address, signal: controller.signal });
  controller.abort(new Error('never mind'));
  await assert.rejects(connecting, /never mind/);
  // And it has left nothing behind that the next one could meet.
  proxy.release();
  const client = await connect(proxy.address);
  await client.publish('town.square', 'x');
  await client.close();
});

test('one right address among wrong ones is enough', () => withServer(socket => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'), async address => {
  const client = await connect([address, broker.address]);
  await client.close();
}));

for (const [status, code, retryable] of [[401, 'UNAUTHENTICATED', false], [403, 'PERMISSION_DENIED', false], [404, 'UNSUPPORTED', false],
  [500, 'CONNECTION_LOST', false], [503, 'CONNECTION_LOST', true]]) {
  test(`the HTTP status ${status} of a proxy is ${code}`, async () => {
    const proxy = http2.createServer().on('stream', stream => stream.on('error', () => {}).respond({ ':status': status }, { endStream: true }));
    await withServer(socket => proxy.emit('connection', socket), address =>
      assert.rejects(connect({ servers: address, timeout: 1000 }), fails(code, retryable, `HTTP status ${status} from ${address}`)));
  });
}

test('a broker before 0.6 is refused by connect(), and by a notice after a reconnect', async () => {
  const refusal = { code: 'VERSION_MISMATCH', message: /through 0\.6, or with all nodes stopped/ };
  const node = await MockNode.start(stage, { heartbeatMs: 60_000, isCurrent: false });
  await assert.rejects(stage.connect(node, { timeout: Infinity }), refusal);

  node.isCurrent = true;
  const notices = [];
  const client = await stage.connect(node, { onNotice: notice => notices.push(notice) });
  node.isCurrent = false;
  node.cut();
  await eventually('it is reported', () => notices.some(({ code }) => code === refusal.code));
  node.isCurrent = true;
  await client.publish('town.square', 'after the upgrade', { timeout: 60_000 });
});
