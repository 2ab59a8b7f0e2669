// SPDX-License-Identifier: Apache-2.0
//
// This library in the hands of a transcript (proto/transcripts): carries out the calls that standard input brings, and prints
// what the library reports. One JSON object a line, both ways.
import { createInterface } from 'node:readline';
import { connect } from '../dist/index.js';

const subscriptions = new Map();
// Promises of mirrors, members, leases and workers.
const opened = new Map();
let client;
// Slow handlers wait for it.
let release;
const released = new Promise(resolve => (release = resolve));

const print = (told, of, more) => console.log(JSON.stringify({ told, of, ...more }));
const word = name => name.replaceAll('-', '_');
const positionText = position => position && `${position.epoch}-${position.offset}`;

function startOf(start) {
  if (start?.now) return 'now';
  if (start?.earliest) return 'earliest';
  if (start?.state) return 'state';
  if (!start?.positions) return start;
  const { topics = {}, others_from_earliest, others_after = {} } = start.positions;
  const positionOf = text => ({ epoch: text.split('-')[0], offset: Number(text.split('-')[1]) });
  return {
    positions: {
      topics: Object.fromEntries(Object.entries(topics).map(([topic, text]) => [topic, positionOf(text)])),
      othersFromEarliest: others_from_earliest,
      after: Object.entries(others_after).map(([store, sequence]) => ({ store, sequence: Number(sequence) })),
    },
  };
}
// As startOf reads them.
function printPositions(of, { topics, othersFromEarliest, after }) {
  print('positions', of, {
    topics: Object.fromEntries(Object.entries(topics).map(([topic, next]) => [topic, positionText(next)])),
    others_from_earliest: othersFromEarliest,
    others_after: Object.fromEntries(after.map(({ store, sequence }) => [store, String(sequence)])),
  });
}

function printGap(of, { cause, count, topics }) {
  print('gap', of, { cause: word(cause), count, topics: topics.map(({ topic, count, from, to }) => ({ topic, count, from, to })) });
}
function printFailure(of, { published, code, currentId }) {
  print(published === 'unknown' ? 'unknown' : 'failed', of, { code, current: currentId });
}
function printResult(of, result) {
  return result.then(({ ack, position, subscribers, nodes }) => print('published', of, { ack, position: positionText(position), subscribers, nodes }),
    error => printFailure(of, error));
}

// What the handlers of requests and of workers do.
async function answer(message, slow) {
  if (slow) await released;
  if (message.text() === 'fail') throw new Error('as asked');
  return `re: ${message.text()}`;
}

function open(of, promise, then = () => {}) {
  opened.set(of, promise);
  promise.then(then, ({ code }) => code === 'CLIENT_CLOSED' || print('refused', of, { code }));
}

const calls = {
  async connect({ servers, user, password, tokens }) {
    client = await connect({
      servers,
      name: 'transcript',
      user,
      password,
      token: tokens && (() => (tokens.length > 1 ? tokens.shift() : tokens[0])),
      onState: (state, why) => print('state', undefined, { state, code: why?.code }),
      // For programs that do not await publishes. In C++ a callback reports each outcome.
      onNotice: ({ code, message }) => / publish(es)? failed: /.test(message) || print('notice', undefined, { code }),
    }).catch(() => {}); // onState has told why.
  },
  async subscribe({ of, topic, wildcard, glob, overflow = 'drop_oldest', queue, start, key, slow }) {
    const filter = topic !== undefined ? { topic } : glob !== undefined ? { glob } : wildcard;
    const handler = message => {
      const { topic, key, publisher, headers } = message;
      print('message', of, {
        topic, payload: message.text(), key, publisher, headers, time: message.time.getTime(), position: positionText(message.position),
      });
      return slow && released;
    };
    const subscription = await client.subscribe(filter, handler, {
      overflow: overflow.replaceAll('_', '-'),
      queueMessages: queue,
      start: startOf(start),
      keys: key && [key],
      onGap: gap => printGap(of, gap),
      onStarted: verdict => print('started', of, { verdict }),
      onAttached: ({ topic, verdict, next, floor, head }) =>
        print('attached', of, { topic, verdict, next: positionText(next), floor, head }),
      onEnd: ({ code }) => print('refused', of, { code }),
    }).catch(({ code }) => print('refused', of, { code }));
    if (subscription === undefined) return;
    subscriptions.set(of, subscription);
    print('confirmed', of);
  },
  async unsubscribe({ of }) {
    const subscription = subscriptions.get(of);
    await subscription.close();
    if (subscription.positions.after !== undefined) printPositions(of, subscription.positions);
  },
  publish: ({ of, topic, payload, ...options }) => printResult(of, client.publish(topic, payload, options)),

  put: ({ of, topic, key, payload, if_absent, if_id, ttl }) =>
    printResult(of, client.put(topic, key, payload, { ifAbsent: if_absent, ttl, ...(if_id && { ifId: if_id }) })),
  remove: ({ of, topic, key, if_id }) => printResult(of, client.remove(topic, key, if_id && { ifId: if_id })),
  add: ({ of, topic, key, number }) =>
    client.add(topic, key, number).then(sum => print('added', of, { sum: String(sum) }), error => printFailure(of, error)),
  mirror: ({ of, wildcard }) => open(of, client.mirror(wildcard, ({ topic, key, message }) =>
    print(message ? 'changed' : 'removed', of, { topic, key, payload: message?.text() }))),
  presence: ({ of, wildcard }) => open(of, client.presence(wildcard, ({ type, topic, member, message, cause }) =>
    print(cause ?? type, of, { topic, key: member, payload: cause ? undefined : message.text() }))),
  loaded: async ({ of }) => print('loaded', of, { size: (await opened.get(of)).size }),

  join: ({ of, topic, key, payload, leave_after, serves }) =>
    open(of, client.join(topic, key, payload, { leaveAfter: leave_after, onRequest: serves && answer })),
  joined: ({ of }) => opened.get(of).then(() => print('joined', of)),
  acquire: ({ of, topic, key, leave_after }) => open(of, client.acquire(topic, key, { leaveAfter: leave_after }), ({ fencingToken: number, signal }) => {
    print('held', of, { number });
    signal.addEventListener('abort', () => signal.reason.code === 'LEASE_LOST' && print('lost', of));
  }),
  update: async ({ of, payload }) => void (await opened.get(of)).update(payload),
  leave: async ({ of }) => (await opened.get(of))[Symbol.asyncDispose](),

  async request({ of, topic, payload, all, ...options }) {
    const { code, replies } = await client[all ? 'requestAll' : 'request'](topic, payload, options).then(got => ({ replies: [got].flat() }), error => error);
    print('replies', of, { code, payloads: replies?.map(reply => reply.text()) });
  },
  async serve({ of, topic, slow }) {
    subscriptions.set(of, await client.serve(topic, request => answer(request, slow), { concurrency: 1 }));
    print('confirmed', of);
  },

  work: ({ of, group, filter, tries, deadline, slow }) => open(of, client.work(group, filter, message => {
    print('job', of, { topic: message.topic, payload: message.text(), tries: message.attempt, position: positionText(message.position) });
    return answer(message, slow);
  }, { maxAttempts: tries, deadline, onGap: gap => printGap(of, gap) }), () => print('confirmed', of)),
  stop: ({ of }) => opened.get(of).then(worker => worker.stop()).then(() => print('stopped', of)),

  release: () => release(),
  close: () => client?.close({ timeout: 1 }),
};

for await (const line of createInterface({ input: process.stdin })) {
  const { app, ...call } = JSON.parse(line);
  const done = calls[app](call);
  if (app === 'connect') await done;
}
