// SPDX-License-Identifier: Apache-2.0
//
// The operations of ./dev bench growth, by the names in bench/bench_growth.py. Each gets the broker, the client that is
// measured and another client, and returns
//
//   add(i, n) makes the i-th of the n things
//   once(i)   the operation; it leaves their number as it is
//   grown(n)  optional: resolves when all n things are as the operation needs them
//   atOnce    optional: how many calls of add() may be under way
import { setTimeout as sleep } from 'node:timers/promises';
import { PATIENCE_MS, until } from './broker.js';

const PAYLOAD = Buffer.alloc(64, 'x');
const STORED = { ack: 'stored', timeout: PATIENCE_MS };
const PATIENT = { timeout: PATIENCE_MS };
// Longer than the broker caches the lists of its status page.
const LOOK_EVERY_MS = 1100;
const ADMIN_CALLS = 8;
const MEMBERS_PER_SERVER = 100;
// The field of SetTopicRequest.
const WILDCARD = 3;
// More than the changes of values that a store keeps in memory.
const BEYOND_RECENT_MIB = 264;

const ignore = () => {};

/** Lets an operation wait for the next call of a handler. */
class Arrivals {
  #arrived = ignore;
  handler = () => this.#arrived();

  after(cause) {
    return Promise.all([new Promise(resolve => (this.#arrived = resolve)), cause()]);
  }
}

async function drain(messages) {
  for await (const message of messages) void message;
}

/** Subscribes, waits for a stored message and unsubscribes. */
async function visit(client, filter, options) {
  const arrivals = new Arrivals();
  const [, subscription] = await arrivals.after(() => client.subscribe(filter, arrivals.handler, options));
  await subscription.close();
}

const roomOf = i => `disk.rooms.${i}.chat`;
const addRoom = client => i => client.publish(roomOf(i), PAYLOAD, STORED);
const addKey = client => i => client.put('disk.values', `key ${i}`, PAYLOAD, PATIENT);
const addMember = (client, topicOf) => i => client.join(topicOf(i), `member ${i}`, PAYLOAD, PATIENT);
const addKeyReader = client => i => client.subscribe('memory.rooms', ignore, { keys: [`room ${i}`] });
const addGroup = broker => i => broker.admin('ChangeGroup', [[1, `idle-${i}`], [3, 'disk.backlog']]);
const setRetention = (broker, topic, messages, more = []) => broker.admin('SetTopic', [[1, topic], [2, [[5, messages]]], ...more]);

const addWatchedRoom = client => async i => {
  await addRoom(client)(i);
  await client.subscribe(roomOf(i), ignore, { start: 'now' });
};
const addDeletedTopic = (broker, client) => async i => {
  await client.publish(`disk.deleted.${i}`, PAYLOAD, STORED);
  await broker.admin('DeleteTopic', [[1, `disk.deleted.${i}`]]);
};
const joinAndLeave = (client, topic) => async i => (await client.join(topic, `guest ${i}`, PAYLOAD)).leave();

/** Publishes a message and waits until `listen` has passed it to its handler. */
async function delivery(client, topic, listen, options) {
  const arrivals = new Arrivals();
  await listen(arrivals.handler);
  return () => arrivals.after(() => client.publish(topic, PAYLOAD, options));
}

async function leaseHandOver(broker, client) {
  let holder = { client, lease: await client.acquire('memory.leases', 'report') };
  let granted = ignore;
  const wait = waiter => void waiter.acquire('memory.leases', 'report').then(lease => granted({ client: waiter, lease }));
  return {
    atOnce: ADMIN_CALLS,
    add: async () => wait(await broker.connect()),
    async once() {
      const next = new Promise(resolve => (granted = resolve));
      const former = holder;
      await former.lease.release();
      holder = await next;
      wait(former.client);
    },
  };
}

async function blockedKey(_, client, other) {
  const work = handler => client.work('billing', 'disk.orders', message => {
    if (message.key === 'blocked') throw new Error('expected: this key stays blocked');
    handler();
  }, { orderByKey: true, maxAttempts: 0, backoff: '1h' });
  const order = await delivery(client, 'disk.orders', work, { ...STORED, key: 'free' });
  return {
    add: () => Promise.all(['blocked', 'free'].map(key => other.publish('disk.orders', PAYLOAD, { ...STORED, key }))),
    once: order,
  };
}

/** Puts a value and waits until it expires. */
async function briefValue(client) {
  const removals = new Arrivals();
  await client.subscribe('disk.values', message => void (message.payload.length === 0 && removals.handler()), { keys: ['one more'] });
  return () => removals.after(() => client.put('disk.values', 'one more', PAYLOAD, { ttl: 1 }));
}

async function expiry(_, client, other) {
  return {
    // The brief ones expire after they have all left the store's recent values.
    add: (i, n) => Promise.all([['brief', 2000 + Math.ceil(n / 4)], ['long', '1h']].map(
      ([name, ttl]) => other.put('disk.values', `${name} ${i}`, PAYLOAD, { ...PATIENT, ttl }))),
    async grown(n) {
      for (let mib = 0; mib < BEYOND_RECENT_MIB; ++mib) await other.put('disk.filler', 'filler', Buffer.alloc(1 << 20), PATIENT);
      await sleep(n / 4);
      await until('the values expire', async () => (await other.count('disk.values')) === n);
    },
    once: await briefValue(client),
  };
}

const lookAt = path => (broker, _, other) => ({
  add: addWatchedRoom(other),
  once: () => Promise.all([broker.page(path), sleep(LOOK_EVERY_MS)]),
});

export const OPERATIONS = {
  connect: broker => ({
    atOnce: ADMIN_CALLS,
    add: () => broker.connect(),
    once: async () => (await broker.connect()).close(),
  }),
  subscribe: (_, client) => ({
    add: i => client.subscribe(`live.${i}`, ignore),
    once: async () => (await client.subscribe('live.guest', ignore)).close(),
  }),
  'subscribe-replay': async (_, client) => {
    await addRoom(client)('guest');
    return { add: addWatchedRoom(client), once: () => visit(client, roomOf('guest'), { start: 'earliest' }) };
  },
  'subscribe-wildcard': (_, client, other) => ({
    add: addRoom(other),
    once: () => visit(client, 'disk.rooms.0.>', { start: 'earliest' }),
  }),
  'subscribe-inner': (_, client, other) => ({
    add: addRoom(other),
    once: () => visit(client, 'disk.*.0.chat', { start: 'earliest' }),
  }),
  'subscribe-key': (_, client) => ({
    add: addKeyReader(client),
    once: async () => (await addKeyReader(client)('guest')).close(),
  }),
  'add-key': async (_, client) => {
    const subscription = await addKeyReader(client)('first');
    return {
      add: i => subscription.addKeys([`room ${i}`]),
      once: async () => {
        await subscription.addKeys(['guest']);
        subscription.removeKeys(['guest']);
      },
    };
  },
  publish: async (_, client, other) => ({
    add: i => other.subscribe(`live.${i}.*`, ignore),
    once: await delivery(client, 'live.guest.chat', handler => client.subscribe('live.guest.*', handler)),
  }),
  'publish-stored': async (_, client, other) => ({
    add: addWatchedRoom(other),
    once: await delivery(client, roomOf('guest'), handler => client.subscribe(roomOf('guest'), handler, { start: 'now' }), STORED),
  }),
  'publish-key': async (_, client, other) => ({
    add: addKeyReader(other),
    once: await delivery(client, 'memory.rooms', handler => client.subscribe('memory.rooms', handler, { keys: ['guest'] }), { key: 'guest' }),
  }),
  fetch: (_, client, other) => ({
    add: () => addRoom(other)(0),
    once: () => drain(client.fetch(roomOf(0), { start: { last: 1 } })),
  }),
  'fetch-deleted': async (broker, client, other) => {
    await addRoom(other)(0);
    return {
      atOnce: ADMIN_CALLS,
      add: addDeletedTopic(broker, other),
      once: async () => {
        await addDeletedTopic(broker, client)('guest');
        await drain(client.fetch(roomOf(0)));
      },
    };
  },
  put: (_, client, other) => ({ add: addKey(other), once: () => addKey(client)(0) }),
  get: (_, client, other) => ({ add: addKey(other), once: () => client.get('disk.values', 'key 0') }),
  count: (_, client, other) => ({ add: addKey(other), once: () => client.count('disk.values') }),
  mirror: (_, client, other) => ({
    add: i => other.put(roomOf(i), 'subject', PAYLOAD, PATIENT),
    once: async () => (await client.mirror('disk.rooms.0.>')).close(),
  }),
  expiry,
  'expiry-rooms': async (_, client, other) => ({
    add: i => other.put(roomOf(i), 'subject', PAYLOAD, { ...PATIENT, ttl: '1h' }),
    once: await briefValue(client),
  }),
  join: (_, client) => ({ add: addMember(client, () => 'memory.hall'), once: joinAndLeave(client, 'memory.hall') }),
  'join-servers': (broker, client) => ({
    atOnce: ADMIN_CALLS,
    async add(i) {
      const join = addMember(await broker.connect(), () => 'memory.hall');
      await Promise.all(Array.from({ length: MEMBERS_PER_SERVER }, (_, n) => join(`${i}.${n}`)));
    },
    grown: () => client.join('memory.hall', 'host', PAYLOAD, PATIENT),
    once: joinAndLeave(client, 'memory.hall'),
  }),
  'join-rooms': (_, client) => ({ add: addMember(client, i => `memory.${i}`), once: joinAndLeave(client, 'memory.hall') }),
  members: (_, client, other) => ({ add: addMember(other, i => `memory.${i}`), once: () => client.members('memory.0') }),
  lease: leaseHandOver,
  request: (_, client, other) => ({
    add: i => other.serve(`live.${i}`, () => PAYLOAD),
    once: () => client.request('live.0', PAYLOAD),
  }),
  work: async (_, client, other) => ({
    add: addRoom(other),
    once: await delivery(client, roomOf('guest'), handler => client.work('archive', 'disk.rooms.>', handler), STORED),
  }),
  'work-blocked': blockedKey,
  'work-groups': async (broker, client) => {
    await client.publish('disk.backlog', PAYLOAD, STORED);
    return {
      atOnce: ADMIN_CALLS,
      add: addGroup(broker),
      once: await delivery(client, 'disk.orders', handler => client.work('billing', 'disk.orders', handler), STORED),
    };
  },
  'topic-show': (broker, _, other) => ({ add: addWatchedRoom(other), once: () => broker.admin('GetTopic', [[1, roomOf(0)]]) }),
  'topic-set': broker => ({
    atOnce: 1,
    add: i => setRetention(broker, roomOf(i), 100),
    once: i => setRetention(broker, roomOf(0), 101 + i),
  }),
  'topic-set-logs': (broker, _, other) => ({ add: addWatchedRoom(other), once: i => setRetention(broker, roomOf(0), 101 + i) }),
  'topic-set-filter': (broker, _, other) => ({
    add: addWatchedRoom(other),
    once: i => setRetention(broker, 'disk.rooms.0.>', 101 + i, [[WILDCARD, 1]]),
  }),
  'topic-delete': (broker, client, other) => ({ add: addRoom(other), once: addDeletedTopic(broker, client) }),
  topics: (broker, _, other) => ({ add: addWatchedRoom(other), once: () => broker.admin('ListTopics', [[1, 'disk.rooms.0.>']]) }),
  status: lookAt('/status.json'),
  metrics: lookAt('/metrics'),
  idle: (_broker, _client, other) => ({ add: addWatchedRoom(other), once: () => sleep(1000) }),
};
