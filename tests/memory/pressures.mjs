// SPDX-License-Identifier: Apache-2.0
// The table of pressures. Each row offers a node more than 1.5 times its limits.memory.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { belfry, eventually, HOST } from '../../client-lib/node/test/stage.mjs';
import { PATIENCE_MS } from '../integration/node/support.mjs';
import { dial, eventStream, LISTENERS, TOPIC } from './listeners.mjs';
import { MiB, PRESSURE_MS, Site } from './site.mjs';

const noise = randomBytes(4 * MiB);
const payloadOf = (number, bytes) => noise.subarray(number % MiB, number % MiB + bytes);
const PATIENT = { timeout: PATIENCE_MS };
const STORED = { ack: 'stored', ...PATIENT };

/** Calls `step` for each number below `count`, `atOnce` at a time. Returns the results. */
async function each(count, atOnce, step) {
  const results = [];
  let next = 0;
  await Promise.all(Array.from({ length: atOnce }, async () => {
    for (let number; (number = next++) < count;) results[number] = await step(number);
  }));
  return results;
}

/** Resolves to false if the call is worth repeating. A culprit may be refused. */
const isTaken = call => call.then(() => true, error => (error.retryable || error.published === 'unknown' ? false : Promise.reject(error)));
/** Writers that share a client race for its in-flight limit, and one may lose until the others have finished. */
const insist = call => eventually('the node takes the write', () => isTaken(call()), PRESSURE_MS);

/** Stores messages and entries in persistent topics, twice the limit in all. */
const writes = (bytes, atOnce, publishers = 1) => async site => {
  const clients = await each(publishers, publishers, () => site.client());
  await each(2 * site.limit / bytes, atOnce, number => insist(() => (number % 7 === 0
    ? clients[number % publishers].put(`state.${number % 64}`, `k${number}`, payloadOf(number, bytes), PATIENT)
    : clients[number % publishers].publish(`log.${number % 64}`, payloadOf(number, bytes), STORED))));
};

async function catchUp(site) {
  await site.nodes[2].end();
  await writes(64 << 10, 48)(site);
  site.nodes[2] = await site.startNode(2);
  await belfry(site.nodes[2], 'wait', '--replicas', '--timeout', '3m');
}

/** Offers one in-memory topic twice the limit, through every node, and removes the entries again. */
async function inMemoryWrites(site) {
  const clients = await Promise.all(site.nodes.map(node => site.client(node)));
  const bytes = 128 << 10;
  const call = (method, number, ...value) => clients[number % clients.length][method]('cache.a', `k${number}`, ...value, PATIENT);
  const taken = await each(2 * site.limit / bytes, 6, number => isTaken(call('put', number, payloadOf(number, bytes))));
  assert.ok(taken.includes(false), 'the topic grew without a limit');
  await each(taken.length, 6, number => taken[number] && call('remove', number));
  await belfry(site.nodes[0], 'topic', 'delete', 'cache.a', '--yes');
}

const broadcast = listener => async site => {
  const bytes = MiB;
  const streams = await each(2 * site.limit / bytes, 20, () => listener.subscribe(site));
  const received = streams.map(() => 0);
  streams.forEach((stream, number) => stream.on('data', data => (received[number] += data.length)));
  await (await site.client()).publish(TOPIC, 'x'.repeat(bytes), PATIENT);
  await eventually('all subscribers have the message', () => received.every(count => count >= bytes));
};

/** Reads these streams, and waits until one of them receives a NODE_MEMORY error. */
function learnsOfEviction(streams) {
  let isTold = false;
  const hear = said => (isTold ||= (Buffer.isBuffer(said) ? said : said['grpc-message'] ?? '').includes('NODE_MEMORY'));
  for (const stream of streams) stream.on('data', hear).on('response', hear).on('trailers', hear).resume();
  return eventually('an evicted client learns why', () => isTold);
}

const stalledReaders = listener => async site => {
  const client = await site.client();
  const streams = [];
  // Each reader stalls at another message.
  while (streams.length < 50) {
    streams.push((await listener.subscribe(site)).pause());
    for (let count = 0; count < 2; count++) await isTaken(client.publish(TOPIC, 'x'.repeat(2.5 * MiB), PATIENT));
  }
  // Only gRPC can end a message in its middle.
  if (listener === LISTENERS.gRPC) await learnsOfEviction(streams);
};

const halfSentUploads = listener => async site => {
  const bytes = 2.5 * MiB;
  const streams = await each(2 * site.limit / bytes, 1, () => listener.upload(site, bytes));
  await learnsOfEviction(streams);
  await eventually('each upload is sent or ended', () => streams.every(stream => stream.destroyed || stream.closed || stream.writableLength === 0));
  await site.evictionsAreReported();
};

async function wildcardReaders(site) {
  const client = await site.client();
  await each(20_000, 500, number => client.publish(`log.${number}`, 'x', STORED));
  // A stream is confirmed once it has a position in each topic.
  await each(site.limit / 2 / MiB, 64, async () => (await eventStream(site, '/subscribe?topic=log.%3E&from=earliest')).pause());
}

/** Clients that read promptly may be delayed, but must not be evicted. */
async function concurrentFetches(site) {
  await (await site.client()).publish('log.large', 'x'.repeat(2.5 * MiB), STORED);
  const count = site.limit / MiB;
  const sizes = await each(count, count, async () => {
    const { body } = await fetch(`http://${HOST}:${site.nodes[0].ports.web}/fetch?topic=log.large&from=earliest`);
    let bytes = 0;
    for await (const part of body) bytes += part.length;
    return bytes;
  });
  assert.ok(sizes.every(bytes => bytes > 2.5 * MiB));
}

async function idleGroups(site) {
  const [node] = site.nodes;
  await each(100, 4, number => belfry(node, 'group', 'set', `g${number}`, '--filter', 'log.jobs'));
  await (await site.client()).publish('log.jobs', 'x'.repeat(2.5 * MiB), STORED);
  await eventually('each group has a lag', async () => (await belfry(node, 'groups', '--json')).match(/"lag":1/g)?.length === 100);
  await belfry(node, 'group', 'delete', 'g0', '--yes');
}

/** Updates for 100 topics, each with a subscriber: one that is too large, and then eight at once that are not. */
async function mercureFanOut(site) {
  const hub = '/.well-known/mercure';
  const streams = await each(100, 20, number => eventStream(site, `${hub}?match=topic${number}`));
  const update = async bytes => {
    const body = new URLSearchParams([...streams.map((_, number) => ['topic', `topic${number}`]), ['data', 'x'.repeat(bytes)]]);
    return (await fetch(`http://${HOST}:${site.nodes[0].ports.web}${hub}`, { method: 'POST', body })).status;
  };
  assert.equal(await update(2.5 * MiB), 413);
  const bytes = 300_000;
  await each(8, 8, () => eventually('the node takes the update', async () => (await update(bytes)) === 200));
  await eventually('all subscribers have an update, or were closed', () => streams.every(stream => stream.destroyed || stream.bytesRead > bytes));
}

/** Connections that have each sent most of the largest request header. */
const connectionFlood = count => async site => {
  const head = `GET /subscribe?topic=${'a'.repeat(60_000)}`;
  await each(count, 50, () => new Promise(resolve => dial(site, 'web').resume().write(head, resolve)));
};

const CLUSTER = { cluster: true };
const TLS = { tls: true };

// By name: the site's options, and the pressure.
export const PRESSURES = {
  'sustained writes': [{}, writes(64 << 10, 50)],
  'messages of 3 MiB': [{}, writes(3 * MiB - 1024, 32)],
  'a slow disk': [{ slowDisk: true }, writes(256 << 10, 768, 48)],
  'in-memory writes': [{}, inMemoryWrites],
  'wildcard readers': [{}, wildcardReaders],
  'concurrent fetches': [{}, concurrentFetches],
  'consumer groups without workers': [{}, idleGroups],
  'Mercure fan-out': [{}, mercureFanOut],
  'a connection flood': [{}, connectionFlood(4000)],
  'a connection flood with TLS': [TLS, connectionFlood(3000)],
  'sustained writes to a cluster': [CLUSTER, writes(64 << 10, 50)],
  'messages of 3 MiB in a cluster': [CLUSTER, writes(3 * MiB - 1024, 32)],
  'forwarded in-memory writes': [CLUSTER, inMemoryWrites],
  'concurrent fetches in a cluster': [CLUSTER, concurrentFetches],
  'catch-up': [CLUSTER, catchUp],
};
for (const [name, listener] of Object.entries(LISTENERS)) {
  for (const [over, options] of [[name, {}], [`${name} with TLS`, TLS]]) {
    PRESSURES[`a broadcast over ${over}`] = [options, broadcast(listener)];
    PRESSURES[`stalled readers over ${over}`] = [options, stalledReaders(listener)];
    if (listener.upload) PRESSURES[`half-sent uploads over ${over}`] = [options, halfSentUploads(listener)];
  }
}

// The rows of the quick tier.
export const SHORT = ['sustained writes', 'in-memory writes', 'a broadcast over WebSocket', 'stalled readers over HTTP/1.1', 'half-sent uploads over gRPC'];

/** Tests the other rows whose site has these options. */
export function testPressures(wanted) {
  for (const [name, [options]] of Object.entries(PRESSURES)) if (!SHORT.includes(name) && wanted(options)) testPressure(name);
}

export function testPressure(name) {
  test(name, async t => {
    const [options, pressure] = PRESSURES[name];
    const site = new Site();
    t.after(() => site.end());
    await site.begin(options);
    t.diagnostic(await site.endure(pressure));
  });
}
