// SPDX-License-Identifier: Apache-2.0
// A worker's deadlines, extensions and returned messages, against a group that the test plays.
import assert from 'node:assert/strict';
import { afterEach, beforeEach, test } from 'node:test';
import { InvalidOption } from 'belfry';
import { encode, Fields } from '../dist/protobuf.js';
import * as wire from '../dist/wire.js';
import { MockNode } from './mock-node.mjs';
import { eventually, Stage } from './stage.mjs';

const { GroupRequest, GroupReply, GroupDelivery, GroupExtension } = wire;
const HOUR = 3_600_000;
const never = () => new Promise(() => {});

let stage;
let node;
let client;
let notices;
beforeEach(async () => {
  stage = new Stage();
  node = await MockNode.start(stage, { heartbeatMs: 5000 });
  notices = [];
  client = await stage.connect(node, { onNotice: notice => notices.push(notice.code) });
});
afterEach(() => stage.end());

const requests = () => node.publishes.filter(({ topic }) => topic === '$g').map(({ payload }) => new Fields(payload));
const reported = field => requests().flatMap(request => request.numbers(field));
const extensions = () => requests().flatMap(request => request.messages(GroupRequest.extend)).map(each => each.number(GroupExtension.ms));
const reply = fields => node.deliver(requests()[0].text(GroupRequest.mailbox), encode(fields));
const reports = (field, ids) => eventually(`${ids} are reported`, () => reported(field).join() === ids.join());
async function requestsPass(count) {
  const { length } = requests();
  await eventually('requests have passed', () => requests().length >= length + count);
}

async function join(handler, options, call = 'work') {
  const joining = client[call]('g', 'jobs', handler, options);
  await eventually('the worker asks to join', () => requests().length > 0);
  reply([[GroupReply.deadlineMs, HOUR]]);
  const worker = await joining;
  await new Promise(setImmediate);
  return worker;
}
// The payload of each message is its id.
function deliver(ids, { deadline = HOUR, clock = 0, waited = 0, headers = {} } = {}) {
  const headerFields = Object.entries(headers).map(([key, value]) => [wire.Message.headers, [[wire.Header.key, key], [wire.Header.value, value]]]);
  reply([[GroupReply.deadlineMs, deadline], [GroupReply.clockMs, clock], ...ids.map(id => [GroupReply.deliveries, [
    [GroupDelivery.id, id], [GroupDelivery.waitedMs, waited], [GroupDelivery.message, [[wire.Message.topic, 'jobs'], [wire.Message.payload, String(id)], ...headerFields]],
  ]])]);
}

test('a delivery that was held up beyond its deadline is returned', async () => {
  const started = [];
  await join(job => void started.push(job.json()));
  const clock = requests()[0].number(GroupRequest.clockMs);
  assert.ok(clock > 0);
  await eventually('time has passed', () => requests().at(-1).number(GroupRequest.clockMs) > clock + 500);
  deliver([1], { clock, deadline: 500 });
  deliver([2], { clock });
  await reports(GroupRequest.done, [2]);
  assert.deepEqual([started, reported(GroupRequest.returned)], [[2], [1]]);
});

test('a handler past its deadline is aborted and reported once, and keeps its slot', async () => {
  const attempts = [];
  let finish;
  await join((job, attempt) => (attempts.push(attempt) === 1 ? new Promise(resolve => (finish = resolve)) : undefined));
  // A clock that is ahead does not prolong the deadline.
  deliver([1, 2], { deadline: 300, clock: 1000 * HOUR });
  const { signal } = await eventually('it is at work', () => attempts[0]);
  await eventually('the signal aborts', () => signal.aborted);
  assert.equal(signal.reason.code, 'TIMEOUT');
  await reports(GroupRequest.returned, [2]);
  deliver([3]);
  await requestsPass(2);
  assert.deepEqual([attempts.length, requests().at(-1).number(GroupRequest.held)], [1, 2]);
  finish();
  await reports(GroupRequest.done, [1, 3]);
  assert.deepEqual(notices, ['TIMEOUT']);
});

test('a signal that is first read after the deadline has aborted, unless the handler was in time', async () => {
  const attempts = [];
  await join((job, attempt) => (attempts.push(attempt) === 1 ? undefined : never()));
  deliver([1, 2], { deadline: 300 });
  await eventually('the deadline has passed', () => notices.length > 0);
  attempts[1].extendDeadline('1h');
  assert.deepEqual(attempts.map(({ signal }) => signal.aborted), [false, true]);
  await requestsPass(1);
  assert.deepEqual(extensions(), []);
});

test('an extension is sent at once, and repeated with the time that remains', async () => {
  let attempt;
  let finish;
  await join((job, given) => {
    const { signal, extendDeadline } = (attempt = given);
    extendDeadline('1h');
    return new Promise(resolve => (finish = resolve)).then(() => signal.throwIfAborted());
  });
  deliver([1], { deadline: 500 });
  await eventually('it was repeated', () => extensions().length >= 3);
  const [first, , third] = extensions();
  assert.ok(first <= HOUR && first > HOUR - 100 && third < first - 900, String(extensions()));
  attempt.extendDeadline('3d');
  await eventually('it is a day', () => extensions().at(-1) > 23 * HOUR && extensions().at(-1) <= 24 * HOUR);
  assert.throws(() => attempt.extendDeadline('soon'), InvalidOption);
  finish();
  await reports(GroupRequest.done, [1]);
  assert.deepEqual([requests().at(-1).has(GroupRequest.extend), notices], [false, []]);
});

test("an extension is the group's deadline by default, and the signal follows it", async () => {
  let attempt;
  await join((job, given) => ((attempt = given).extendDeadline(), never()));
  deliver([1]);
  await eventually('it is extended', () => extensions()[0] > HOUR - 100);
  const { signal } = attempt;
  attempt.extendDeadline(1);
  await eventually('the signal aborts', () => signal.aborted);
});

test('messages that no handler has started are given back when the group asks', async () => {
  await join(never, { prefetch: 10 });
  deliver([1, 2, 3]);
  reply([[GroupReply.giveBack, 1]]);
  await reports(GroupRequest.returned, [2, 3]);
  assert.equal(requests().at(-1).number(GroupRequest.held), 1);
});

const sendGap = receipt => reply([[GroupReply.gapsReceipt, receipt], [GroupReply.gaps, [[wire.Gap.count, 1]]]]);

test('a gap is acknowledged when the promise of onGap has settled', async () => {
  const calls = [];
  await join(never, { onGap: () => new Promise(resolve => calls.push(resolve)) });
  sendGap(256);
  sendGap(256);
  await requestsPass(2);
  assert.deepEqual([calls.length, reported(GroupRequest.done)], [1, []]);
  calls[0]();
  await reports(GroupRequest.done, [256]);
});

test('a gap is acknowledged if onGap stops the worker', async () => {
  const worker = await join(never, { onGap: () => worker.stop() });
  sendGap(256);
  await reports(GroupRequest.done, [256]);
});

for (const [call, end] of Object.entries({ 'stop()': worker => worker.stop(), 'close()': () => client.close({ timeout: HOUR }) })) {
  test(`${call} waits for a handler only until its deadline`, { timeout: 30_000 }, async () => {
    let attempt;
    const worker = await join((job, given) => ((attempt = given), never()));
    deliver([1, 2], { deadline: 500 });
    await eventually('it is at work', () => attempt);
    await end(worker);
    assert.ok(attempt.signal.aborted);
    assert.deepEqual([requests().at(-1).number(GroupRequest.kind), reported(GroupRequest.returned)], [wire.GroupRequestKind.leave, [2]]);
  });
}

test('the time that a request has waited in the group counts toward its timeout', async () => {
  const started = [];
  await join(request => void started.push(request.json()), {}, 'serveInGroup');
  const headers = { 'belfry-reply-to': '$m1.', 'belfry-request-id': 'r', 'belfry-timeout': String(HOUR) };
  deliver([1], { headers, waited: HOUR });
  deliver([2], { headers, waited: HOUR / 2 });
  await reports(GroupRequest.done, [1, 2]);
  assert.deepEqual(started, [2]);
});
