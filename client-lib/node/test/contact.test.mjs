// SPDX-License-Identifier: Apache-2.0
// The rule for when a topic's leader may count a client as absent, and when the client changes nodes.
import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { Contact } from '../dist/contact.js';
import { Pings } from '../dist/pings.js';
import { encode, Fields } from '../dist/protobuf.js';
import { Heartbeat, Ping } from '../dist/wire.js';

const HEARTBEAT = 100;
let contact;

beforeEach(() => {
  contact = new Contact();
  contact.add('a');
  contact.add('b');
  contact.onWelcome(0, HEARTBEAT, false);
});

const dangers = () => ['a', 'b'].map(topic => contact.dangerFrom(topic));

test('each frame confirms all topics for two heartbeats', () => {
  assert.deepEqual(dangers(), [200, 200]);
  contact.onFrame(50);
  assert.deepEqual(dangers(), [250, 250]);
  assert.deepEqual([contact.inDanger(249), contact.inDanger(250)], [[], ['a', 'b']]);
});

test('a partitioned node confirms topics one by one', () => {
  contact.onHeartbeat(50, true);
  contact.onFrame(60);
  contact.confirm('a', 70);
  assert.deepEqual(dangers(), [270, 200]);
  assert.deepEqual(contact.topics(), ['b', 'a']);
  contact.onHeartbeat(80, false);
  assert.deepEqual(dangers(), [280, 280]);
  assert.deepEqual(contact.topics(), ['a', 'b']);
});

test('the end of the connection ends all confirmations, and a partitioned node does not renew them', () => {
  contact.onHeartbeat(10, true);
  contact.confirm('a', 190);
  contact.onEnd(300);
  contact.confirm('b', 310);
  contact.onWelcome(400, HEARTBEAT, true);
  assert.deepEqual(dangers(), [300, 200]);
  contact.onEnd(500);
  contact.onWelcome(600, HEARTBEAT, false);
  assert.deepEqual(dangers(), [800, 800]);
});

test('a topic is forgotten with its last user', () => {
  contact.onHeartbeat(10, true);
  contact.add('a');
  contact.confirm('a', 100);
  contact.remove('a');
  assert.deepEqual(dangers(), [300, 200]);
  contact.remove('a');
  assert.deepEqual([dangers(), contact.topics()], [[200, 200], ['b']]);
});

test('a process that stood still reads its socket before it moves', () => {
  assert.equal(contact.checkMove(60_000), undefined);
  contact.onFrame(60_001);
  assert.equal(contact.checkMove(60_100), undefined);
  assert.deepEqual([60_500, 60_999, 61_000].map(now => contact.checkMove(now)), [undefined, undefined, 'a']);
});

test('the wait doubles with each move up to 5 minutes, until all topics are confirmed', () => {
  let now = 1000;
  const waitForMove = () => {
    contact.onWelcome(now, HEARTBEAT, true);
    const began = now;
    while (contact.checkMove(now) === undefined) now += 100;
    contact.onMove();
    contact.onEnd(now);
    return now - began;
  };
  assert.deepEqual(Array.from({ length: 12 }, waitForMove), [500, 1000, 2000, 4000, 8000, 16_000, 32_000, 64_000, 128_000, 256_000, 300_000, 300_000]);
  contact.onWelcome(now, HEARTBEAT, true);
  for (const topic of ['a', 'b']) contact.confirm(topic, now);
  contact.checkMove(now);
  contact.onEnd(now);
  assert.equal(waitForMove(), 500);
});

test('a ping has at most 1,000 topics, and only its own answer confirms them', () => {
  const pings = new Pings();
  const topics = Array.from({ length: 1002 }, (_, at) => `t.${at}`);
  const [first, second] = pings.next(0, topics).map(ping => new Fields(encode(ping)));
  assert.deepEqual([first.texts(Ping.topics), second.texts(Ping.topics)], [topics.slice(0, 1000), topics.slice(1000)]);
  const reached = (nonce, unreachable) => pings.reached(new Fields(encode([[Heartbeat.nonce, nonce], [Heartbeat.unreachable, unreachable]])));
  assert.deepEqual(reached(0, ''), []);
  assert.deepEqual(reached(second.number(Ping.nonce), 0), ['t.1001']);
  assert.deepEqual(reached(first.number(Ping.nonce), Buffer.from([1, 0xac, 0x02])), topics.filter((_, at) => at !== 1 && at !== 300 && at < 1000));
});
