// SPDX-License-Identifier: Apache-2.0
//
// The load of ./dev bench soak: rooms that open at a fixed rate, are used for a few seconds and are then abandoned.
// Prints JSON at the end: how many rooms there were, and the incidents.
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Broker, PATIENCE_MS } from './broker.js';
import { Incidents, Ledger } from './ledger.js';
import { VISITS, monitor } from './visits.js';

const PAYLOAD_BYTES = 200;
const PATIENT = { timeout: PATIENCE_MS };
const MESSAGES = 5;
const MESSAGE_EVERY_MS = 500;
const ROOMS_PER_CLIENT = 100;
const ROOMS_PER_GROUP = 10;
const VISIT_MS = 10_000;
// How long a room's messages may take to reach the readers of all rooms.
const ARRIVAL_SECONDS = 60;
// A machine that cannot keep up skips rooms, so that the load's own backlog is not taken for growth.
const OPEN_SECONDS_MAX = 15;

// `nodes`: for each node, the addresses of its listeners. `names`: after how many rooms the names repeat, or null.
const { nodes, seconds, rate, names } = JSON.parse(parseArgs({ allowPositionals: true }).positionals[0]);
const totals = { rooms: 0, skipped: 0, published: 0 };
const incidents = new Incidents();
const ledgers = Object.fromEntries(['reader', 'group', 'live reader'].map(name => [name, new Ledger(name, incidents)]));
const gapsOf = where => gap => incidents.add('gap', where, gap.cause);
const payload = number => String(number).padEnd(PAYLOAD_BYTES);
const nodesFrom = first => nodes.map((_, step) => nodes[(first + step) % nodes.length]);
const connect = first => new Broker({ server: nodesFrom(first).map(node => node.grpc) }).connect();

async function attempt(where, step) {
  try {
    await step();
  } catch (error) {
    incidents.add('failure', where, error.cause?.code ?? error.code ?? error.message);
  }
}

async function publishAll(client, topic, ack, readers) {
  for (const reader of readers) reader.open(topic);
  for (let number = 0; number < MESSAGES; ++number) {
    await attempt(`publish, ${ack}`, async () => {
      await client.publish(topic, payload(number), { ack, ...PATIENT });
      ++totals.published;
      for (const reader of readers) reader.acknowledged(topic, number);
    });
    await sleep(MESSAGE_EVERY_MS);
  }
  const settled = (async () => {
    for (let waited = 0; waited < ARRIVAL_SECONDS && !readers.every(reader => reader.isComplete(topic)); ++waited) await sleep(1000);
    for (const reader of readers) reader.close(topic);
  })();
  track(settled);
}

async function useRoom(client, room) {
  const [chat, typing, state, members] = ['chat', 'typing', 'state', 'members'].map(kind => `${kind}.${room}`);
  const endings = [];
  await attempt('room', async () => {
    const subscription = await client.subscribe(chat, () => {}, { start: 'earliest', onGap: gapsOf('room') });
    endings.push(() => subscription.close());
    for (const name of ['ann', 'bob']) {
      const member = await client.join(members, name, {}, PATIENT);
      endings.push(() => member.leave());
    }
    const lease = await client.acquire(state, 'host', PATIENT);
    endings.push(() => lease.release());
    if (room % ROOMS_PER_GROUP === 0) {
      const worker = await client.work(`room-${room}`, chat, () => {}, { expireAfter: '5s', onGap: gapsOf('room group') });
      endings.push(() => worker.stop());
    }
    await client.put(state, 'subject', payload(0), { ttl: '5s', ...PATIENT });
    await Promise.all([
      publishAll(client, chat, 'stored', [ledgers.reader, ledgers.group]),
      publishAll(client, typing, 'accepted', [ledgers['live reader']]),
      ...Object.entries(VISITS).map(([name, visit]) =>
        attempt(name, () => visit(nodesFrom(room).slice(0, 2), room, AbortSignal.timeout(VISIT_MS)))),
    ]);
    ++totals.rooms;
  });
  await Promise.all(endings.map(end => attempt('leaving a room', end)));
}

const unfinished = new Set();
function track(promise) {
  unfinished.add(promise);
  promise.finally(() => unfinished.delete(promise));
}

// These stay for the whole run, and see every room come and go.
const resident = await connect(1);
const follow = (filter, { onMessage, onGap }, options) => resident.subscribe(filter, onMessage, { onGap, ...options });
const reader = await follow('chat.>', ledgers.reader, { start: 'earliest' });
await follow('typing.>', ledgers['live reader']);
await resident.mirror('state.>');
await resident.presence('members.>');
const archive = await resident.work('archive', 'chat.>', ledgers.group.onMessage, { concurrency: 50, onGap: ledgers.group.onGap });

const begun = performance.now();
const rooms = Math.ceil(rate * seconds);
let open = 0;
for (let first = 0; first < rooms; first += ROOMS_PER_CLIENT) {
  const turn = first / ROOMS_PER_CLIENT;
  const client = await connect(turn);
  const used = [attempt('monitoring', () => monitor(nodesFrom(turn)[0], AbortSignal.timeout(VISIT_MS)))];
  for (let room = first; room < Math.min(first + ROOMS_PER_CLIENT, rooms); ++room) {
    await sleep(Math.max(0, begun + 1000 * room / rate - performance.now()));
    if (open > rate * OPEN_SECONDS_MAX) {
      ++totals.skipped;
    } else {
      ++open;
      used.push(useRoom(client, room % (names ?? rooms)).finally(() => --open));
    }
  }
  track(Promise.all(used).then(() => client.close()));
}
while (unfinished.size > 0) await Promise.all(unfinished);
const positionBytes = JSON.stringify(reader.positions).length;
await archive.stop();
await resident.close();
const readers = Object.fromEntries(Object.entries(ledgers).map(([name, { received, reportedLost }]) =>
  [name, { received, reported_lost: reportedLost }]));
console.log(JSON.stringify({ ...totals, readers, position_bytes: positionBytes, incidents: incidents.list() }));
