// SPDX-License-Identifier: Apache-2.0
// library_app.mjs NAME NODE SERVICE CALLS: the fleet's application with the Node.js library. It sends its requests to the application
// SERVICE. Unless CALLS is empty, it also sends requests to a consumer group on that live topic, and serves in that group.
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { addresses, compute, failed, holdLease, name, next, report, require, serve, times } from './app.mjs';

const [node, service, calls] = addresses;
const client = await require('belfry').connect(node, { name, positions: 'state.positions', onNotice: failed });
const watched = { onGap: gap => report('gap', gap.cause), onEnd: failed };
const longJobs = new EventEmitter();
let rounds = 0;

function receive(message) {
  report('got', message.text());
  compute(message.text());
}

await holdLease(client);
// This library promises the order across subscriptions.
for (const topic of ['live.0', 'live.1']) await client.subscribe(topic, receive, watched);
await client.subscribe('log.events', receive, { ...watched, name, start: 'earliest' });
await client.serve(`echo.${name}`, request => (receive(request), request.payload), { onEnd: failed });
await client.work('workers', 'log.jobs', async job => {
  receive(job);
  if (job.text().startsWith('long')) await once(longJobs, 'release');
}, { ...watched, concurrency: 4, orderByKey: true, deadline: '1h' });
if (calls !== '') await client.serveInGroup('callers', calls, request => (receive(request), request.payload), watched);

async function useValues() {
  const round = ++rounds;
  await client.put('state.values', name, round);
  assert.equal((await client.get('state.values', name))?.json(), round);
  assert.equal(await client.add('state.counters', name, 1), round);
}
// The repeat must reach no subscriber.
async function publishTwice() {
  const payload = next('keyed');
  for (const duplicate of [false, true]) {
    assert.equal((await client.publish('log.events', payload, { idempotencyKey: payload })).duplicate, duplicate);
  }
}
async function request(stream, topic) {
  if (topic === '') return;
  const payload = next(stream);
  assert.equal((await client.request(topic, payload, { timeout: '30s' })).text(), payload);
}

await serve({
  round: count => [
    ...times(count, at => client.publish(`live.${at % 2}`, next('live'))),
    ...times(count / 10, () => client.publish('log.events', next('stored'), { ack: 'stored' })),
    ...times(count / 10, () => client.publish('log.jobs', next('job'), { ack: 'stored', key: name })),
    useValues(),
    publishTwice(),
    request('request', `echo.${service}`),
    ...times(3, () => request('call', calls)),
  ],
  hold: () => [client.publish('log.jobs', next('long'), { ack: 'stored', key: `long ${name}` })],
  release: () => void longJobs.emit('release'),
});
