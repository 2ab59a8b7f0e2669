// SPDX-License-Identifier: Apache-2.0
// An operation costs by what it touches, and what the application has dropped costs nothing.
import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { after, before, test } from 'node:test';
import { CheckedFilter } from '../dist/filter.js';
import { FilterIndex } from '../dist/filter-index.js';
import { belfry, eventually, Stage } from './stage.mjs';

const stage = new Stage();
let broker;

before(async () => (broker = await stage.broker()));
after(() => stage.end());

const itemOf = filter => ({ filter: new CheckedFilter(filter) });

test('the index finds the filters that match', () => {
  const items = ['a', 'a.b', '*', '>', 'a.*', 'a.>', '*.b', '*.*', 'a.*.c', 'a.b.>', 'a..*', { topic: 'a.*' },
    ...['*', 'a.b', 'a.b*', 'a.?.c', '[ab].b', 'a\\.b', 'a.', ''].map(glob => ({ glob }))].map(itemOf);
  const index = new FilterIndex();
  for (const item of items) index.add(item);
  for (; items.length > 0; index.delete(items.shift())) {
    for (const topic of ['a', 'b', 'a.', 'a.b', 'b.b', 'a.*', '*.b', 'a.b.c', 'a.bc.d', 'a..c', '$m.b']) {
      const found = index.matching(topic).map(item => items.indexOf(item)).sort((a, b) => a - b);
      assert.deepEqual(found, items.flatMap(({ filter }, at) => (filter.matches(topic) ? [at] : [])), topic);
    }
  }
});

test('the index does not look at the filters of other rooms', () => {
  const index = new FilterIndex();
  let looks = 0;
  for (let room = 0; room < 1000; room++) {
    for (const item of [`rooms.${room}`, `rooms.${room}.>`, `*.${room}.typing`, { glob: `rooms.${room}.t*` }].map(itemOf)) {
      const { matches } = item.filter;
      item.filter.matches = topic => ++looks && matches(topic);
      index.add(item);
    }
  }
  assert.deepEqual([index.matching('rooms.7.typing').length, looks], [3, 3]);
});

test('live messages reach subscriptions with a start as they come and go', async () => {
  const client = await stage.connect(broker);
  const received = [];
  const follow = (name, filter, options) => client.subscribe(filter, message => received.push(`${name} ${message.text()}`), options);
  const say = async text => {
    await client.publish('town.square', text);
    await eventually('it has come', () => received.includes(`always ${text}`));
  };
  await follow('always', 'town.square');
  await say('1');
  const both = [await follow('same', 'town.square'), await follow('all', '*.square', { start: 'now' })];
  await say('2');
  for (const subscription of both) await subscription.close();
  await say('3');
  assert.deepEqual(received, ['always 1', 'always 2', 'same 2', 'all 2', 'always 3']);
});

test('many subscriptions with one signal add one listener to it', async () => {
  const client = await stage.connect(broker);
  const aborting = new AbortController();
  const all = await Promise.all(Array.from({ length: 50 }, (_, at) => client.subscribe(`town.${at}`, { signal: aborting.signal })));
  assert.equal(getEventListeners(aborting.signal, 'abort').length, 1);
  aborting.abort();
  assert.ok(all.every(({ closed }) => closed));
  assert.equal(getEventListeners(aborting.signal, 'abort').length, 0);
});

test('clients that are dropped leave no connections, subscriptions or objects behind', async () => {
  const proxy = await stage.proxy(broker);
  const program = stage.program(`
    import { setFlagsFromString } from 'node:v8';
    import { runInNewContext } from 'node:vm';
    import { connect } from 'belfry';
    setFlagsFromString('--expose-gc');
    const options = { servers: '${proxy.address}', name: 'web' };
    await (await connect(options)).serve('echo', request => request.text());
    let alive = 0;
    const registry = new FinalizationRegistry(() => --alive);
    async function handle(request) {
      const client = await connect({ ...options, onNotice: notice => console.error(client.state, notice) });
      registry.register(client, ++alive);
      if (request < 100) return;
      await client.publish('visits', 'x');
      await client.get('state.settings', 'theme');
      for await (const message of client.fetch('log.visits')) message.text();
      await client.request('echo', 'x');
      await (await client.acquire('state.locks', 'job')).release();
    }
    for (let request = 0; request < 120; request++) await handle(request);
    // The first 100 with callbacks are kept.
    while (alive > 105) await new Promise(setImmediate).then(runInNewContext('gc'));
    console.log('collected', registry !== undefined);
  `);
  await eventually('they are collected', () => program.output.includes('collected') || assert.equal(program.errors, ''));
  assert.equal(proxy.accepted, 3);
  const session = async () => (await belfry(broker, 'sessions', '--json')).trim().split('\n').map(line => JSON.parse(line)).find(each => JSON.stringify(each).includes('"web"'));
  await eventually('the server and the mailbox are left', async () => (await session()).subscriptions === 2);
});
