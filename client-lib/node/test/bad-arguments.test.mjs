// SPDX-License-Identifier: Apache-2.0
// Arguments that are wrong in ways that JavaScript does not notice. Each is refused by name, and harms nothing else.
import assert from 'node:assert/strict';
import { after, afterEach, before, beforeEach, test } from 'node:test';
import { InvalidOption } from 'belfry';
import { Stage } from './stage.mjs';

const stage = new Stage();
let broker;
let client;

before(async () => {
  broker = await stage.broker();
});
beforeEach(async () => (client = await stage.connect(broker)));
afterEach(async () => {
  await client.publish('town.square', 'the connection works as before');
  assert.equal(client.state, 'connected');
  await client.close();
});
after(() => stage.end());

const position = (epoch, offset) => ({ positions: { topics: { 'log.square': { epoch, offset } } } });

for (const start of [
  'latest', 5, {}, { last: -1 }, { last: 1e30 }, { last: null }, { last: true }, { offset: 2 ** 60 }, { time: 'yesterday' },
  { age: -1 }, { age: null }, { after: 'x' }, { after: '' }, { after: undefined },
  { after: 'ffffffffffffffff-99999999999999999999999' }, position('zz', 0), position('1', -1), position('1', 1e30), position('1', 'x'), position(),
  { positions: null }, { positions: { topics: null } }, { positions: { topics: { 'log.square': null } } }, { positions: { topics: {}, after: 5 } },
  { positions: { topics: {}, after: [{ store: 'zz', sequence: 1 }] } },
]) {
  test(`subscribe: start ${JSON.stringify(start)}`, () => assert.rejects(client.subscribe('log.square', () => {}, { start }), InvalidOption));
}

for (const options of [
  { overflow: 'drop' }, { queueMessages: -1 }, { queueMessages: NaN }, { queueBytes: '5MB' }, { onGap: 'x' }, { signal: 5 }, { handler() {} },
]) {
  test(`subscribe: ${Object.keys(options)}`, () => assert.rejects(client.subscribe('town.square', () => {}, options), error => {
    assert.ok(error instanceof InvalidOption);
    assert.ok(error.message.includes(Object.keys(options)[0]));
    return true;
  }));
}
