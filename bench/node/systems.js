// SPDX-License-Identifier: Apache-2.0
//
// The client libraries that are compared, behind one interface. Each is used as its own guide shows it, and imported only
// where it is measured.
//
//   subscribe(topics, take)   a callback with each payload; resolves when all subscriptions are confirmed
//   iterate(topic, take)      the same through an async iterator; resolves when it is confirmed
//   publish(topic, payload)   the outcome, as the library gives it
//   settled(outcomes)         resolves when all these publishes have reached the server
//   lost                      messages that the library says were lost

// As Promise.all(), which costs more.
const all = outcomes => new Promise((resolve, reject) => {
  let left = outcomes.length;
  const settled = () => {
    if (--left === 0) resolve();
  };
  for (const outcome of outcomes) outcome.then(settled, reject);
});

async function belfry(address) {
  const { connect } = await import('../../client-lib/node/dist/index.js');
  const client = await connect(address);
  const system = {
    lost: 0,
    subscribe: (topics, take) => Promise.all(topics.map(topic => client.subscribe(topic, message => take(message.payload), { onGap }))),
    async iterate(topic, take) {
      const messages = await client.subscribe(topic, { onGap });
      void (async () => {
        for await (const message of messages) take(message.payload);
      })();
    },
    publish: (topic, payload) => client.publish(topic, payload),
    settled: all,
  };
  const onGap = gap => { system.lost += gap.count ?? 1; };
  return system;
}

// Channels and payloads as bytes. `together`: commands of one turn of the event loop go out together. Many publishes are
// faster with it, and a single message is later.
async function ioredis(address, together = false) {
  const { Redis } = await import('ioredis');
  const [host, port] = address.split(':');
  const client = new Redis({ host, port: Number(port), enableAutoPipelining: together });
  return {
    lost: 0,
    subscribe(topics, take) {
      client.on('messageBuffer', (channel, payload) => take(payload));
      return Promise.all(topics.map(topic => client.subscribe(topic)));
    },
    async iterate(topic, take) {
      const { on } = await import('node:events');
      await client.subscribe(topic);
      void (async () => {
        for await (const [, payload] of on(client, 'messageBuffer')) take(payload);
      })();
    },
    publish: (topic, payload) => client.publish(topic, payload),
    settled: all,
  };
}

// A publish has no outcome. A flush waits until the server has read all before it.
async function natsJs(address) {
  const { connect } = await import('@nats-io/transport-node');
  const client = await connect({ servers: address });
  return {
    lost: 0,
    subscribe(topics, take) {
      for (const topic of topics) client.subscribe(topic, { callback: (error, message) => take(message.data) });
      return client.flush();
    },
    iterate(topic, take) {
      const messages = client.subscribe(topic);
      void (async () => {
        for await (const message of messages) take(message.data);
      })();
      return client.flush();
    },
    publish: (topic, payload) => client.publish(topic, payload),
    settled: () => client.flush(),
  };
}

export const systems = { belfry, ioredis, 'nats.js': natsJs };
