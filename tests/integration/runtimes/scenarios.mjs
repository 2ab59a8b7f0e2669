// SPDX-License-Identifier: Apache-2.0
// An application for any runtime: scenarios.mjs SCENARIO, with the broker in BELFRY_URL. It prints "closed" at its end.
import assert from 'node:assert/strict';
import { BelfryError, connect } from 'belfry';

const numbers = length => Array.from({ length }, (_, number) => number);
const decoded = messages => messages.map(message => message.json().number);
const publishAll = (client, topic, count, options) => Promise.all(numbers(count).map(number => client.publish(topic, { number }, options)));

async function take(messages, count = Infinity) {
  const taken = [];
  for await (const message of messages) if (taken.push(message) === count) break;
  return taken;
}

const scenarios = {
  async 'publish-subscribe'(client, other) {
    const messages = await other.subscribe('town.>');
    const [received] = await Promise.all([take(messages, 1000), publishAll(client, 'town.square', 1000)]);
    assert.deepEqual(decoded(received), numbers(1000));
  },

  // More than the flow-control windows of HTTP/2, which each runtime implements itself.
  async 'large-payloads'(client, other) {
    const payload = Buffer.alloc(client.payloadBytesMax, 'belfry');
    for (const number of numbers(12)) {
      const messages = await other.subscribe(`large.${number}`);
      await client.publish(`large.${number}`, payload);
      const [message] = await take(messages, 1);
      assert.ok(payload.equals(message.payload));
    }
  },

  async replay(client, other) {
    await publishAll(client, 'log.orders', 100, { ack: 'stored' });
    assert.deepEqual(decoded(await take(other.fetch('log.orders'))), numbers(100));
    const messages = await other.subscribe('log.orders', { start: { last: 2 } });
    await client.publish('log.orders', { number: 100 });
    assert.deepEqual(decoded(await take(messages, 3)), [98, 99, 100]);
  },

  async 'key-value'(client, other) {
    await client.put('state.rooms', 'kitchen', 'tea');
    assert.equal((await other.get('state.rooms', 'kitchen')).text(), 'tea');
    await assert.rejects(other.put('state.rooms', 'kitchen', 'coffee', { ifAbsent: true }),
      error => error instanceof BelfryError && error.code === 'CONDITION_FAILED');
    await client.remove('state.rooms', 'kitchen');
    assert.equal(await other.get('state.rooms', 'kitchen'), undefined);
  },

  async request(client, other) {
    await other.serve('shout', request => request.text().toUpperCase());
    assert.equal((await client.request('shout', 'hello')).text(), 'HELLO');
  },

  async worker(client, other) {
    const jobs = [];
    const { promise: allDone, resolve } = Promise.withResolvers();
    const worker = await other.work('shipping', 'log.jobs', job => {
      if (jobs.push(job) === 50) resolve();
    }, { start: 'earliest' });
    await publishAll(client, 'log.jobs', 50, { ack: 'stored' });
    await allDone;
    await worker.stop();
    assert.deepEqual(decoded(jobs).sort((a, b) => a - b), numbers(50));
  },
};

// A reconnect would hide a connection that the runtime broke.
const onState = (state, why) => state === 'reconnecting' && console.error(state, why);
const clients = [await connect({ onState }), await connect({ onState, shared: false })];
await scenarios[process.argv[2]](...clients);
for (const client of clients) await client.close();
console.log('closed');
