// SPDX-License-Identifier: Apache-2.0
// Positions and mirrors forget topics that are gone, but not before the handler has had their messages.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import * as wire from '../dist/wire.js';
import { MockNode } from './mock-node.mjs';
import { belfry, eventually, Stage } from './stage.mjs';

const stage = new Stage();
let broker;
let client;

before(async () => (client = await stage.connect((broker = await stage.broker()))));
after(() => stage.end());

const named = ({ positions }) => Object.keys(positions.topics).sort().join();
const remove = topic => belfry(broker, 'topic', 'delete', topic, '--yes');

test('a running subscription forgets a deleted topic, and reads its next log', async () => {
  const received = [];
  const jobs = await client.subscribe('log.jobs.>', message => received.push(message.text()), { start: 'earliest', onGap() {} });
  for (const job of ['a', 'b']) await client.publish(`log.jobs.${job}`, job, { ack: 'stored' });
  await eventually('both have come', () => received.length === 2);
  await remove('log.jobs.a');
  await eventually('it is forgotten', () => named(jobs) === 'log.jobs.b');
  await jobs.close();
  await client.publish('log.jobs.a', 'again', { ack: 'stored' });
  await new Promise(onCaughtUp => client.subscribe('log.jobs.>', message => received.push(message.text()), { start: { positions: jobs.positions }, onCaughtUp }));
  assert.deepEqual(received, ['a', 'b', 'again']);
});

test('a resume reports a topic that was deleted meanwhile, and forgets it', async () => {
  await client.publish('log.tasks.a', 'a', { ack: 'stored' });
  const first = await client.subscribe('log.tasks.>', () => {}, { start: 'earliest' });
  await eventually('it is read', () => first.positions.topics['log.tasks.a']?.offset === 1);
  await first.close();
  await remove('log.tasks.a');
  const gaps = [];
  const second = await client.subscribe('log.tasks.>', () => {}, { start: { positions: first.positions }, onGap: ({ cause }) => gaps.push(cause) });
  await eventually('it is forgotten', () => named(second) === '');
  assert.deepEqual(gaps, ['topic-reset']);
});

test('a mirror drops the values of a deleted topic', async () => {
  for (const room of ['a', 'b']) await client.put(`state.rooms.${room}`, 'subject', room);
  const mirror = await client.mirror('state.rooms.>');
  await remove('state.rooms.a');
  await eventually('its value is gone', () => mirror.size === 1);
  assert.equal(mirror.get('state.rooms.b', 'subject').text(), 'b');
});

test('a checkpoint counts for a new session at once, and for the positions when the handler reaches it', async () => {
  const starts = [];
  const node = await MockNode.start(stage, { heartbeatMs: 5000, onStart: start => (starts.push(start), []) });
  const reader = await stage.connect(node);
  let finish;
  const finished = new Promise(resolve => (finish = resolve));
  const jobs = await reader.subscribe('jobs.>', () => finished, { start: { last: 1 } });
  assert.equal(starts[0].number(wire.Start.checkpoints), 1);
  for (const topic of ['jobs.a', 'jobs.b', 'jobs.c']) node.append(topic, '', 'x');
  node.checkpoint(5, 'jobs.a');
  node.checkpoint(6, 'jobs.b');
  node.append('jobs.b', '', 'it is back');
  await eventually('all have come', () => jobs.queued === 3);
  node.cut();
  await eventually('it resumes', () => starts.length === 2);
  const resume = starts[1].message(wire.Start.resume);
  assert.deepEqual(resume.messages(wire.Resume.topics).map(each => each.text(wire.TopicPosition.topic)), ['jobs.b', 'jobs.c']);
  assert.equal(resume.message(wire.Resume.othersAfter).number(wire.StorePosition.sequence), 6);
  assert.deepEqual([named(jobs), jobs.positions.after], ['jobs.a,jobs.b,jobs.c', []]);
  finish();
  await eventually('the handler has reached it', () => named(jobs) === 'jobs.b,jobs.c');
  assert.deepEqual(jobs.positions.after, [{ store: '1', sequence: 6 }]);
});
