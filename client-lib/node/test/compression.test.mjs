// SPDX-License-Identifier: Apache-2.0
// The option `compression`, with a real broker, and with answers that cannot be inflated.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, before, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { connect, InvalidOption } from 'belfry';
import { MockNode } from './mock-node.mjs';
import { eventually, Stage } from './stage.mjs';

const stage = new Stage();
let broker;

before(async () => (broker = await stage.broker()));
after(() => stage.end());

const TEXT = Buffer.from('the bell rings at noon; '.repeat(40_000));

test('small, large and incompressible messages arrive unchanged, live and from history', async () => {
  const payloads = [Buffer.from('small'), TEXT, randomBytes(100_000), Buffer.alloc(0), TEXT.subarray(0, 1100)];
  const [gzip, plain] = [await stage.connect(broker, { compression: 'gzip' }), await stage.connect(broker)];
  const live = [[], []];
  await gzip.subscribe('log.mixed', ({ payload }) => live[0].push(Buffer.from(payload)));
  await plain.subscribe('log.mixed', ({ payload }) => live[1].push(Buffer.from(payload)));
  for (const payload of payloads) await gzip.publish('log.mixed', payload, { ack: 'stored' });
  await eventually('both have all messages', () => live.every(each => each.length >= payloads.length));
  const history = (await gzip.history('log.mixed')).map(({ payload }) => Buffer.from(payload));
  assert.deepEqual([...live, history], [payloads, payloads, payloads]);
});

test('publishes, deliveries and history take fewer bytes, but only with the option', async () => {
  for (const compression of ['gzip', undefined]) {
    const proxy = await stage.proxy(broker);
    const client = await stage.connect(proxy, { compression });
    const topic = `log.${compression}`;
    let delivered = false;
    await client.subscribe(topic, () => (delivered = true));
    await client.publish(topic, TEXT, { ack: 'stored' });
    await eventually('it is delivered', () => delivered);
    assert.equal((await client.history(topic)).length, 1);
    if (compression) assert.ok(proxy.sent + proxy.received < TEXT.length / 4, `${proxy.sent} and ${proxy.received} bytes`);
    else assert.ok(proxy.sent > TEXT.length && proxy.received > 2 * TEXT.length, `${proxy.sent} and ${proxy.received} bytes`);
  }
});

test('a client with the option does not share the connection of one without it', async () => {
  const proxy = await stage.proxy(broker);
  await stage.connect(proxy, { shared: true });
  const client = await stage.connect(proxy, { shared: true, compression: 'gzip' });
  await client.publish('town.square', TEXT);
  assert.ok(proxy.sent < TEXT.length / 4, `${proxy.sent} bytes`);
});

function sendCompressed(stream, packed) {
  const prefix = Buffer.of(1, 0, 0, 0, 0);
  prefix.writeUInt32BE(packed.length, 1);
  stream.respond({ ':status': 200, 'content-type': 'application/grpc', 'grpc-encoding': 'gzip' });
  stream.write(Buffer.concat([prefix, packed]));
}

for (const [what, packed, compression, message] of [
  ['inflates beyond the limit', gzipSync(Buffer.alloc((32 << 20) + 1)), 'gzip', /inflates to more than 32 MiB/],
  ['is not gzip', Buffer.from('plain text'), 'gzip', /not valid gzip/],
  ['is truncated', gzipSync(TEXT).subarray(0, -4), 'gzip', /not valid gzip/],
  ['is compressed without the option', gzipSync(TEXT), undefined, /sent a compressed message/],
]) {
  test(`an answer that ${what} is refused`, async () => {
    const answer = stream => sendCompressed(stream, packed);
    const node = await MockNode.start(stage, { heartbeatMs: 60_000, ownAnswers: { Session: answer, Fetch: answer } });
    await assert.rejects(stage.connect(node, { compression, timeout: 60_000 }), { code: 'PROTOCOL_ERROR', message });
    delete node.ownAnswers.Session;
    const client = await stage.connect(node, { compression });
    await assert.rejects(client.history('log.a'), { code: 'PROTOCOL_ERROR', message });
  });
}

test('other values of the option are refused', async () => {
  for (const compression of ['zstd', 'GZIP', '', true]) {
    await assert.rejects(connect({ servers: broker.address, compression }), error => error instanceof InvalidOption && /compression: must be 'gzip'/.test(error.message));
  }
});
