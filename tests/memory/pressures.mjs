// SPDX-License-Identifier: Apache-2.0
// The table of pressures. Each row offers a node more than 1.5 times its limits.memory.
import assert from 'node:assert/strict';
import { createHash, createHmac, randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { belfry, eventually, HOST } from '../../client-lib/node/test/stage.mjs';
import { PATIENCE_MS } from '../integration/node/support.mjs';
import { ask, dial, eventStream, field, frame, LISTENERS, PREFACE, TOPIC } from './listeners.mjs';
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

const web = (site, path, options) => fetch(`http://${HOST}:${site.nodes[0].ports.web}${path}`, options);

/** Reads a response up to its end, or until it has this size. Returns the bytes read. */
async function sizeOf(response, enough = Infinity) {
  if (!response.ok) assert.fail(`status ${response.status}: ${await response.text()}`);
  let bytes = 0;
  for await (const part of response.body) if ((bytes += part.length) > enough) break;
  return bytes;
}

/** Clients that read promptly may be delayed, but must not be evicted. `grows`: the size of `character` in the response. */
const concurrentReaders = (path, character = 'x', grows = 1) => async site => {
  const bytes = 2.5 * MiB;
  await (await site.client()).publish('log.large', character.repeat(bytes), STORED);
  const count = site.limit / MiB / (grows === 1 ? 1 : 4);
  const enough = path.startsWith('/fetch') ? Infinity : grows * bytes;
  const sizes = await each(count, count, async () => sizeOf(await web(site, `${path}topic=log.large&from=earliest`), enough));
  assert.ok(sizes.every(size => size > grows * bytes));
};

/** Each new subscriber of a Pusher cache channel gets its own copy of the last event. */
async function cachedControlCharacters(site) {
  const bytes = 2.5 * MiB;
  await (await site.client()).publish('1.cache.cache-a', '\x01'.repeat(bytes), STORED);
  const sockets = await each(32, 32, async () => (await LISTENERS.WebSocket.subscribe(site, 'cache-a', '\\u0001')).resume());
  await eventually('all sockets have the event', () => sockets.every(socket => socket.destroyed || socket.bytesRead > 6 * bytes));
  assert.ok(sockets.every(socket => !socket.destroyed));
}

/** Sends this request until the node takes it. */
const insistOn = (site, path, options) => eventually('the node takes the batch', async () => {
  // The node closes the connection of an upload that it evicts.
  const response = await web(site, path, { method: 'POST', ...options }).catch(() => undefined);
  const text = await response?.text().catch(() => '');
  assert.ok([undefined, 200, 503].includes(response?.status), `status ${response?.status}: ${text?.slice(0, 200)}`);
  return response?.status === 200;
}, PRESSURE_MS);

/** Lists of 7 MiB, as many at once as are twice the limit. */
const batches = (messages, encode = json => ({ body: json })) => async site => {
  const payload = 'x'.repeat(7 * MiB / messages);
  const options = encode(JSON.stringify(Array.from({ length: messages }, (_, number) => ({ topic: `log.${number % 64}`, payload }))));
  const count = 2 * site.limit / (8 * MiB);
  await each(count, count, () => insistOn(site, '/publish?ack=stored', options));
};
const compressed = json => ({ body: gzipSync(json), headers: { 'content-encoding': 'gzip' } });

/** Small requests that stand for more than the limit: by many headers, by a key for all messages, and by many channels. */
async function expandingBatches(site) {
  const headers = Object.fromEntries(Array.from({ length: 800 }, (_, number) => [number.toString(36), '']));
  const event = JSON.stringify({ name: 'e', channels: Array.from({ length: 100 }, (_, number) => `c${number}`), data: 'x'.repeat(2.5 * MiB) });
  const query = `auth_key=key&auth_timestamp=${Math.floor(Date.now() / 1000)}&auth_version=1.0&body_md5=${createHash('md5').update(event).digest('hex')}`;
  const signature = createHmac('sha256', 's'.repeat(40)).update(`POST\n/apps/1/events\n${query}`).digest('hex');
  const requests = [
    ['/publish', compressed(JSON.stringify(Array(1200).fill({ topic: 'log.a', headers })))],
    [`/publish?key=${'k'.repeat(30_000)}`, { body: JSON.stringify(Array(10_000).fill({ topic: 'log.a' })) }],
    [`/apps/1/events?${query}&auth_signature=${signature}`, { body: event }],
  ];
  for (const [path, options] of requests) assert.equal((await web(site, path, { method: 'POST', ...options })).status, 413, path.slice(0, 20));
}

/** Requests that wait, each with a large body or head that nothing needs any more. */
async function bulkyRequests(site) {
  const body = '&'.repeat(4 * MiB);
  const pull = `POST /pull?group=g&topic=log.none&wait=60s HTTP/1.1\r\nHost: ${HOST}\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
  await each(64, 1, () => new Promise(resolve => dial(site, 'web').resume().write(pull, resolve)));
  const streams = await each(3000, 50, () => eventStream(site, `/subscribe?topic=a${'&'.repeat(60_000)}`, 'a:\r\n'.repeat(900)));
  assert.ok(streams.every(stream => !stream.destroyed));
}

/** Connections with 100 requests each that never end. A header of each costs the client one byte, and the node this many. */
const repeatedHeaders = (listener, connections, bytes, times) => async site => {
  const line = field(':method', 'POST') + field(':scheme', 'http') + field(':authority', HOST) + field('content-type', 'application/grpc') +
    field('te', 'trailers');
  const path = listener === 'grpc' ? '/belfry.v1.Broker/Session' : '/publish?topic=a';
  const remembered = `\x40${field('a', 'v'.repeat(bytes)).slice(1)}`;
  const requests = Array.from({ length: 100 }, (_, number) => frame(1, 4, 2 * number + 1, field(':path', path) + line + remembered + '\xbe'.repeat(times)));
  const text = PREFACE + requests.join('') + frame(6, 0, 0, 'the last');
  await each(connections, 8, () => ask(dial(site, listener), Buffer.from(text, 'latin1'), 'the last'));
};

/** Connections that have each sent most of one HTTP/2 header. */
const unfinishedHeaders = listener => async site => {
  const block = field('a', 'v'.repeat(65_000));
  const frames = [0, 1, 2].map(number => frame(number === 0 ? 1 : 9, 0, 1, block.slice(16_384 * number, 16_384 * (number + 1))));
  const text = Buffer.from(PREFACE + frames.join(''), 'latin1');
  await each(4000, 50, () => new Promise(resolve => dial(site, listener).resume().write(text, resolve)));
};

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
    return (await web(site, hub, { method: 'POST', body })).status;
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
  'concurrent fetches': [{}, concurrentReaders('/fetch?')],
  'concurrent fetches of control characters': [{}, concurrentReaders('/fetch?', '\x01', 6)],
  'event streams of control characters': [{}, concurrentReaders('/subscribe?format=json&', '\x01', 6)],
  'event streams of line breaks': [{}, concurrentReaders('/subscribe?', '\n', 7)],
  'WebSockets of control characters': [{}, cachedControlCharacters],
  'HTTP batches': [{}, batches(10_000)],
  'compressed HTTP batches': [{ slowDisk: true }, batches(10_000, compressed)],
  'compressed HTTP batches of large messages': [{ slowDisk: true }, batches(4, compressed)],
  'batches that expand': [{}, expandingBatches],
  'bulky requests that wait': [{}, bulkyRequests],
  'tiny headers over HTTP/2': [{}, repeatedHeaders('web', 50, 0, 900)],
  'far too many headers over HTTP/2': [{}, repeatedHeaders('web', 4, 0, 16_000)],
  'large headers over gRPC': [{}, repeatedHeaders('grpc', 100, 3000, 9)],
  'unfinished headers over HTTP/2': [{}, unfinishedHeaders('web')],
  'unfinished headers over gRPC': [{}, unfinishedHeaders('grpc')],
  'consumer groups without workers': [{}, idleGroups],
  'Mercure fan-out': [{}, mercureFanOut],
  'a connection flood': [{}, connectionFlood(4000)],
  'a connection flood with TLS': [TLS, connectionFlood(3000)],
  'sustained writes to a cluster': [CLUSTER, writes(64 << 10, 50)],
  'messages of 3 MiB in a cluster': [CLUSTER, writes(3 * MiB - 1024, 32)],
  'forwarded in-memory writes': [CLUSTER, inMemoryWrites],
  'concurrent fetches in a cluster': [CLUSTER, concurrentReaders('/fetch?')],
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
    try {
      t.diagnostic(await site.endure(pressure));
    } catch (error) {
      t.diagnostic(site.warnings());
      throw error;
    }
  });
}
