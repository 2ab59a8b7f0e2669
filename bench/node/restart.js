// SPDX-License-Identifier: Apache-2.0
//
// restart.js SYSTEM SUBSCRIBERS RATE ADDRESS...: one publisher and some subscribers of one live topic, each with a connection of its own
// and its library's default settings, spread over the nodes. Prints `ready`, runs until SIGTERM, and prints what the subscribers got.
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';

const TOPIC = 'bench.restart';
const [system, subscribers, rate, ...addresses] = process.argv.slice(2);

// Each takes the addresses with its own node first.
const libraries = {
  async belfry([first]) {
    const { connect } = await import('../../client-lib/node/dist/index.js');
    const client = await connect(first, { shared: false, onNotice() {} });
    return {
      subscribe: (take, onGap) => client.subscribe(TOPIC, message => take(message.text()), { onGap }),
      publish: payload => client.publish(TOPIC, payload),
    };
  },
  async ioredis(nodes) {
    const { Cluster } = await import('ioredis');
    const client = new Cluster(nodes.map(node => `redis://${node}`)).on('error', () => {});
    return {
      subscribe: take => client.on('message', (channel, payload) => take(payload)).subscribe(TOPIC),
      publish: payload => client.publish(TOPIC, payload),
    };
  },
  async 'nats.js'(servers) {
    const { connect } = await import('@nats-io/transport-node');
    const client = await connect({ servers, noRandomize: true });
    return {
      subscribe(take) {
        client.subscribe(TOPIC, { callback: (error, message) => take(message.string()) });
        return client.flush();
      },
      publish: async payload => client.publish(TOPIC, payload),
    };
  },
};
const connect = at => libraries[system](addresses.map((_, i) => addresses[(at + i) % addresses.length]));

const result = { published: 0, failed: 0, lost: 0, gaps: 0, repeats: 0, pause_ms: 0 };
const received = [];
for (let at = 0; at < Number(subscribers); at++) {
  const numbers = (received[at] = new Set());
  await (await connect(at)).subscribe(payload => {
    const [number, sentAt] = payload.split(' ').map(Number);
    if (numbers.has(number)) result.repeats++;
    numbers.add(number);
    result.pause_ms = Math.max(result.pause_ms, Math.round(performance.now() - sentAt));
  }, () => result.gaps++);
}
const publisher = await connect(0);
// NATS confirms a subscription before its other nodes know it.
await sleep(500);

const accepted = [];
const began = performance.now();
const timer = setInterval(() => {
  while (result.published < (performance.now() - began) * Number(rate) / 1000) {
    const number = result.published++;
    publisher.publish(`${number} ${performance.now()}`).then(() => accepted.push(number), () => result.failed++);
  }
}, 1);
console.log('ready');
await once(process, 'SIGTERM');
clearInterval(timer);
await sleep(1000);
for (const numbers of received) result.lost += accepted.filter(number => !numbers.has(number)).length;
console.log(JSON.stringify({ ...result, expected: accepted.length * received.length }));
process.exit();
