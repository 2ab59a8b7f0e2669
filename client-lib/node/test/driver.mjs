// SPDX-License-Identifier: Apache-2.0
//
// This library in the hands of a transcript (proto/transcripts): carries out the calls that standard input brings, and prints
// what the library reports. One JSON object a line, both ways.
import { createInterface } from 'node:readline';
import { connect } from '../dist/index.js';

const subscriptions = new Map();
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
      onGap: ({ cause, count, topics }) =>
        print('gap', of, { cause: word(cause), count, topics: topics.map(({ topic, count, from, to }) => ({ topic, count, from, to })) }),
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
  async publish({ of, topic, payload, ...options }) {
    try {
      const { position, ...published } = await client.publish(topic, payload, options);
      print('published', of, { ...published, position: positionText(position) });
    } catch ({ published, code }) {
      print(published === 'unknown' ? 'unknown' : 'failed', of, { code });
    }
  },
  release: () => release(),
  close: () => client?.close({ timeout: 1 }),
};

for await (const line of createInterface({ input: process.stdin })) {
  const { app, ...call } = JSON.parse(line);
  const done = calls[app](call);
  if (app === 'connect') await done;
}
