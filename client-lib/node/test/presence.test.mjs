// SPDX-License-Identifier: Apache-2.0
// Members: who is in a room, with several tabs, clients and processes.
import assert from 'node:assert/strict';
import { after, before, beforeEach, test } from 'node:test';
import { connect, InvalidOption } from 'belfry';
import { belfry, eventually, Stage, watchMembers } from './stage.mjs';

const stage = new Stage();
let broker;
let watcher;
let topic;
let tests = 0;

before(async () => {
  broker = await stage.broker({ config: '[[topics]]\nmatch = "small.>"\nreplay = "memory"\nkeys = 1\n' });
  watcher = await stage.connect(broker);
});
beforeEach(() => (topic = `state.${++tests}`));
after(() => stage.end());

test('a holder receives only the changes of its own members', async () => {
  const client = await stage.connect(broker, { name: 'holder' });
  await Promise.all(['ann', 'bob'].map(member => client.join(topic, member, 'x')));
  await Promise.all(Array.from({ length: 100 }, (_, i) => watcher.join(topic, `${i}`, 'x')));
  await watcher.remove(topic, 'bob');
  await eventually('bob has returned', async () => (await watcher.count(topic)) === 102);
  const sessions = (await belfry(broker, 'sessions', '--json')).trim().split('\n').map(line => JSON.parse(line));
  assert.ok(sessions.find(session => session.client_id === 'holder').delivered < 10);
});

test('a holder with more members than it may select follows the whole room', async () => {
  const client = await stage.connect(await stage.broker({ name: 'small', data: 'small', sets: ['limits.subscriptions=10'] }));
  for (let i = 0; i < 30; ++i) await client.join(topic, `${i}`, 'x');
  await client.remove(topic, '29');
  await eventually('it has returned', async () => (await client.count(topic)) === 30);
});

test('a member joins, changes its data and leaves', async () => {
  const client = await stage.connect(broker);
  assert.deepEqual([await watcher.count(topic), await watcher.members(topic)], [0, []]);
  const ann = await client.join(topic, 'ann', { name: 'Ann' });
  const events = await watchMembers(watcher, topic);
  await client.join(topic, 7);
  await ann.update('away');
  assert.deepEqual((await watcher.members(topic)).map(member => `${member.key} ${member.text()}`), ['7 {}', 'ann away']);
  assert.equal(await watcher.count(topic), 2);
  await ann.leave();
  await ann.leave();
  assert.deepEqual([ann.closed, await watcher.count(topic), await watcher.get(topic, 'ann')], [true, 1, undefined]);
  await assert.rejects(ann.update('back'), { code: 'CLIENT_CLOSED' });
  await client.close();
  assert.equal(await watcher.count(topic), 0);
  await events.are(['joined ann {"name":"Ann"}', 'joined 7 {}', 'updated ann away', 'left ann away (left)', 'left 7 {} (left)']);
});

test('two tabs and two clients: the first in, and the last out', async () => {
  const events = await watchMembers(watcher, topic);
  const [one, other] = await Promise.all([stage.connect(broker), stage.connect(broker)]);
  const tabs = await Promise.all([one, one, other].map(client => client.join(topic, 'ann', 'a')));
  await tabs[0].leave();
  await tabs[2].leave();
  assert.equal(await watcher.count(topic), 1);
  const latest = await other.join(topic, 'ann', 'b');
  await tabs[1].leave();
  await latest.leave();
  await events.are(['joined ann a', 'updated ann b', 'left ann b (left)']);
});

test('a page that is loaded again leaves and joins in one turn, and nobody sees it', async () => {
  const events = await watchMembers(watcher, topic);
  const first = await watcher.join(topic, 'ann');
  const [, second] = await Promise.all([first.leave(), watcher.join(topic, 'ann')]);
  await second.update('done');
  await events.are(['joined ann {}', 'updated ann done']);
});

test('clients that share a connection have members of their own', async () => {
  const [one, other, third] = await Promise.all([broker, broker, broker].map(({ address }) => connect(address)));
  const events = await watchMembers(watcher, topic);
  try {
    for (const [client, member] of [[one, 'ann'], [other, 'ann'], [one, 'bob'], [other, 'cy']]) await client.join(topic, member, 'x', { leaveAfter: '1s' });
    await one.close();
    await third.join(topic, 'dan', 'x', { leaveAfter: '1s' });
    await third.close({ handOver: true });
    await events.are(['joined ann x', 'joined bob x', 'joined cy x', 'left bob x (left)', 'joined dan x', 'left dan x (gone)']);
    assert.equal(await other.count(topic), 2);
  } finally {
    await Promise.all([one.close(), other.close(), third.close()]);
  }
});

test('the members of a killed process are gone, unless another client has them', async () => {
  const events = await watchMembers(watcher, topic);
  const program = stage.program(`
    import { connect } from 'belfry';
    const client = await connect('${broker.address}');
    for (const member of ['ann', 'bob']) await client.join('${topic}', member, 'x', { leaveAfter: 1000 });
  `);
  await events.are(['joined ann x', 'joined bob x']);
  await watcher.join(topic, 'ann', 'x');
  program.child.kill('SIGKILL');
  await events.are(['joined ann x', 'joined bob x', 'left bob x (gone)']);
  assert.deepEqual((await watcher.members(topic)).map(({ key }) => key), ['ann']);
});

test('hand-over: members that join through another server never leave', async () => {
  const events = await watchMembers(watcher, topic);
  const [old, successor] = await Promise.all([stage.connect(broker), stage.connect(broker)]);
  await old.join(topic, 'ann', 'x', { leaveAfter: '1h' });
  await old.join(topic, 'bob', 'x', { leaveAfter: '1s' });
  await old.close({ handOver: true });
  await successor.join(topic, 'ann', 'x');
  await events.are(['joined ann x', 'joined bob x', 'left bob x (gone)']);
});

for (const handOver of [false, true]) {
  test(`a program with members, leases and requests ends by itself after close({ handOver: ${handOver} })`, async () => {
    const program = stage.program(`
      import { connect } from 'belfry';
      const before = process.getActiveResourcesInfo();
      const client = await connect('${broker.address}');
      await client.join('${topic}', 'ann', {}, { onRequest: () => 'here', timeout: 600_000 });
      await client.acquire('${topic}', 'job');
      await client.presence('${topic}', () => {});
      await client.count('${topic}');
      await client.request('${topic}', '', { key: 'ann', timeout: 600_000 });
      await client.subscribe('silent', () => {});
      client.request('silent', '', { timeout: 600_000 });
      client.acquire('${topic}', 'job', { timeout: 600_000 });
      client.join('${topic}', 'bob');
      await client.close({ handOver: ${handOver} });
      await new Promise(setImmediate);
      console.log(process.getActiveResourcesInfo().filter(resource => resource === 'Timeout' && !before.includes(resource)).length);
    `);
    assert.deepEqual([await program.exited, program.output, program.errors], [0, '0\n', '']);
  });
}

test('a client that was away for too long joins again', async () => {
  const proxy = await stage.proxy(broker);
  const events = await watchMembers(watcher, topic);
  await (await stage.connect(proxy)).join(topic, 'ann', 'x', { leaveAfter: '1s' });
  proxy.refuse(true);
  proxy.cut();
  await events.are(['joined ann x', 'left ann x (gone)']);
  proxy.refuse(false);
  await events.are(['joined ann x', 'left ann x (gone)', 'joined ann x']);
});

test('a member returns when its value is removed, or its topic gets a new log', async () => {
  const events = await watchMembers(watcher, topic);
  await (await stage.connect(broker)).join(topic, 'ann', 'x');
  await watcher.remove(topic, 'ann');
  await events.are(['joined ann x', 'left ann x (left)', 'joined ann x']);
  await belfry(broker, 'topic', 'delete', topic, '--yes');
  await watcher.join(topic, 'bob');
  await eventually('ann is in the new log', () => watcher.get(topic, 'ann'));
});

test('a signal leaves, or gives up joining', async () => {
  const controller = new AbortController();
  const { signal } = controller;
  const ann = await watcher.join(topic, 'ann', {}, { signal });
  const bob = watcher.join(topic, 'bob', {}, { signal });
  controller.abort(new Error('the socket has closed'));
  await assert.rejects(bob, /the socket has closed/);
  assert.ok(ann.closed);
  await eventually('both have left', async () => (await watcher.count(topic)) === 0);
});

test('many members, and updates that never pause', async () => {
  const client = await stage.connect(broker);
  const members = await Promise.all(Array.from({ length: 3000 }, (_, at) => client.join(topic, at, 'x'.repeat(200))));
  const room = await watcher.presence(topic);
  assert.deepEqual([room.size, await watcher.count(topic), (await watcher.members(topic)).length], [3000, 3000, 3000]);
  let stored = false;
  void members[0].update('first').then(() => (stored = true));
  for (let number = 0; !stored; number++) await (members[0].update(number), new Promise(setImmediate));
  await client.close({ timeout: 60_000 });
  assert.equal(await watcher.count(topic), 0);
});

test('what the broker refuses', async () => {
  for (const name of ['town.square', 'log.square']) await assert.rejects(watcher.join(name, 'ann'), { code: 'NO_KEYS' });
  await watcher.join('small.room', 'ann');
  await assert.rejects(watcher.join('small.room', 'bob'), { code: 'TOO_MANY_KEYS' });
  await watcher.acquire(topic, 'job');
  for (const client of [watcher, await stage.connect(broker)]) await assert.rejects(client.join(topic, 'job'), { code: 'CONDITION_FAILED' });
});

test('onEnd reports a member that cannot join again', async () => {
  const proxy = await stage.proxy(broker);
  const ends = [];
  const ann = await (await stage.connect(proxy)).join('small.hall', 'ann', {}, { leaveAfter: '1s', onEnd: error => ends.push(error.code) });
  proxy.refuse(true);
  proxy.cut();
  await eventually('bob has got the only place', () => watcher.join('small.hall', 'bob').catch(() => false));
  proxy.refuse(false);
  await eventually('ann has ended', () => ann.closed);
  assert.deepEqual(ends, ['TOO_MANY_KEYS']);
});

test('wrong arguments', async () => {
  for (const options of [{ leaveAfter: 999 }, { leaveAfter: '2h' }, { leaveAfter: 'soon' }, { onRequest: 1 }, { timeout: 0 }, { signal: 1 }, { ttl: 1 }]) {
    const names = error => error instanceof InvalidOption && error.message.includes(Object.keys(options)[0]);
    await assert.rejects(watcher.join(topic, 'ann', {}, options), names);
    await assert.rejects(watcher.acquire(topic, 'job', options), names);
  }
  await assert.rejects(watcher.join(topic), InvalidOption);
  await assert.rejects(watcher.join(topic, 'ann', new Map()), InvalidOption);
  await assert.rejects(watcher.join(topic, 'a'.repeat(3000), {}, { onRequest() {} }), InvalidOption);
  await assert.rejects(watcher.join('$h1.', 'ann'), { code: 'BAD_TOPIC' });
  await assert.rejects(watcher.presence(topic, {}), InvalidOption);
  await assert.rejects(watcher.count('state.>'), InvalidOption);
  const ann = await watcher.join(topic, 'ann', 'x'.repeat(16_384));
  await assert.rejects(ann.update('x'.repeat(16_385)), { code: 'PAYLOAD_TOO_LARGE' });
  await ann.update('still here');
});
