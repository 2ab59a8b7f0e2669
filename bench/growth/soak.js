// SPDX-License-Identifier: Apache-2.0
//
// The load of ./dev bench soak: rooms that open at a fixed rate, are used for a few seconds and are never used again.
// Prints JSON at the end: how many rooms there were, and what went wrong.
import { once } from 'node:events';
import http from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Broker, PATIENCE_MS } from './broker.js';

const PAYLOAD = Buffer.alloc(200, 'x');
const STORED = { ack: 'stored', timeout: PATIENCE_MS };
const MESSAGES = 5;
const MESSAGE_EVERY_MS = 500;
const ROOMS_PER_CLIENT = 100;
const ROOMS_PER_GROUP = 10;
// A machine that cannot keep up skips rooms, so that the load's own backlog is not taken for growth.
const OPEN_SECONDS_MAX = 15;

const text = { type: 'string' };
const texts = { ...text, multiple: true };
const { values: options } = parseArgs({ options: { server: texts, web: texts, seconds: text, rate: text } });
const brokers = options.server.map(server => new Broker({ server }));
const rate = Number(options.rate);
const totals = { rooms: 0, skipped: 0, failed: 0, gaps: 0, published: 0, read: 0, worked: 0 };
const onGap = () => void ++totals.gaps;

/** Resolves to a function that closes it. */
async function openStream(address, topic) {
  const request = http.get(`http://${address}/subscribe?topic=${topic}&from=earliest`, { agent: false });
  const [response] = await once(request, 'response');
  response.on('error', () => {}).resume();
  if (response.statusCode !== 200) throw new Error(`event stream: status ${response.statusCode}`);
  return () => request.destroy();
}

async function useRoom(client, room) {
  const [chat, state, members] = ['chat', 'state', 'members'].map(kind => `${kind}.${room}`);
  const endings = [];
  try {
    const subscription = await client.subscribe(chat, () => {}, { start: 'earliest', onGap });
    endings.push(() => subscription.close());
    endings.push(await openStream(options.web[room % options.web.length], chat));
    for (const name of ['ann', 'bob']) {
      const member = await client.join(members, name, {}, { timeout: PATIENCE_MS });
      endings.push(() => member.leave());
    }
    const lease = await client.acquire(state, 'host', { timeout: PATIENCE_MS });
    endings.push(() => lease.release());
    if (room % ROOMS_PER_GROUP === 0) {
      const worker = await client.work(`room-${room}`, chat, () => {}, { expireAfter: '5s', onGap });
      endings.push(() => worker.stop());
    }
    await client.put(state, 'subject', PAYLOAD, { ttl: '5s', timeout: PATIENCE_MS });
    for (let message = 0; message < MESSAGES; ++message) {
      await client.publish(chat, PAYLOAD, STORED);
      ++totals.published;
      await sleep(MESSAGE_EVERY_MS);
    }
    ++totals.rooms;
  } catch (error) {
    ++totals.failed;
    console.error(`room ${room}: ${error.message}`);
  }
  await Promise.all(endings.map(end => end()));
}

// These stay for the whole run, and see every room come and go.
const resident = await brokers[0].connect();
const reader = await resident.subscribe('chat.>', () => void ++totals.read, { start: 'earliest', onGap });
await resident.mirror('state.>');
await resident.presence('members.>');
const archive = await resident.work('archive', 'chat.>', () => void ++totals.worked, { concurrency: 50, onGap });

const begun = performance.now();
const rooms = Math.ceil(rate * Number(options.seconds));
const closing = new Set();
let open = 0;
for (let first = 0; first < rooms; first += ROOMS_PER_CLIENT) {
  const client = await brokers[(first / ROOMS_PER_CLIENT) % brokers.length].connect();
  const used = [];
  for (let room = first; room < Math.min(first + ROOMS_PER_CLIENT, rooms); ++room) {
    await sleep(Math.max(0, begun + 1000 * room / rate - performance.now()));
    if (open > rate * OPEN_SECONDS_MAX) {
      ++totals.skipped;
    } else {
      ++open;
      used.push(useRoom(client, room).finally(() => --open));
    }
  }
  const closed = Promise.all(used).then(() => client.close()).finally(() => closing.delete(closed));
  closing.add(closed);
}
await Promise.all(closing);
const positionBytes = JSON.stringify(reader.positions).length;
await archive.stop();
await resident.close();
console.log(JSON.stringify({ ...totals, position_bytes: positionBytes }));
