// SPDX-License-Identifier: Apache-2.0
//
// One run: sockets that subscribe, and one publisher. Prints what it found as one JSON object.
//
//   node run.js belfry|ws|socketio|nats --port PORT --publish-port PORT --server-pid PID... --subscribers N --topics N
//               [--rate EVENTS] [--seconds S] [--size BYTES]
//   node run.js SYSTEM --port PORT --subscribers N --topics N --idle     only subscribes, and stays until it is stopped
import { readdirSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Subscriber } from './subscriber.js';
import { SYSTEMS } from './systems.js';

const { values, positionals: [name] } = parseArgs({ allowPositionals: true, options: {
  port: { type: 'string' }, 'publish-port': { type: 'string' }, 'server-pid': { type: 'string', multiple: true },
  subscribers: { type: 'string' }, topics: { type: 'string' }, rate: { type: 'string', default: '0' },
  seconds: { type: 'string', default: '2' }, size: { type: 'string', default: '128' }, idle: { type: 'boolean' } } });
const system = SYSTEMS[name];
const [port, subscribers, channels, rate, seconds, size] =
  ['port', 'subscribers', 'topics', 'rate', 'seconds', 'size'].map(option => Number(values[option]));
const socketsPerChannel = subscribers / channels;

const WARMUP_SECONDS = Math.min(1, seconds / 2);
// Events count as lost after this time without any arrival.
const PATIENCE_SECONDS = 10;
const CONNECTING_AT_ONCE = 100;
// At full speed, a request has this many events, and two requests are on their way to the sockets.
const BATCH = channels === 1 ? 50 : 500;
// A payload begins with the time at which it was sent: "@MICROSECONDS;".
const STAMP = /@(\d+);/g;

const micros = () => Math.round(performance.now() * 1000);
// Processes that run side by side have different channels.
const channelOf = number => `bench-${process.pid}-${number % channels}`;

// Of all threads. Unlike /proc/PID/stat, schedstat has a resolution of nanoseconds.
function cpuSeconds(pids) {
  const threads = pids.flatMap(pid => readdirSync(`/proc/${pid}/task`).map(thread => `/proc/${pid}/task/${thread}`));
  return threads.reduce((sum, thread) => sum + parseInt(readFileSync(`${thread}/schedstat`, 'latin1')), 0) / 1e9;
}

async function subscribeAll(load) {
  let next = 0;
  await Promise.all(Array.from({ length: CONNECTING_AT_ONCE }, async () => {
    while (next < subscribers) await new Subscriber({ system, port, size, ...load }, channelOf(next++)).subscribed;
  }));
}

// Publishes to each channel in turn over one connection, without waiting for responses.
class Publisher {
  #socket = connect({ host: '127.0.0.1', port: Number(values['publish-port']), noDelay: true });
  published = 0;
  failed = 0;

  constructor() {
    this.#socket.on('data', bytes => (this.failed += system.failures(bytes.toString('latin1'))));
    this.#socket.write(system.greeting);
  }
  publish(count) {
    const data = `@${micros()};`.padEnd(size, 'x');
    this.#socket.write(system.request(Array.from({ length: count }, () => ({ channel: channelOf(this.published++), data }))));
  }
}

async function measure() {
  let delivered = 0;
  let latencies = [];
  let filling = false;
  const expected = () => publisher.published * socketsPerChannel;
  function fill() {
    while (filling && expected() - delivered <= BATCH * socketsPerChannel) publisher.publish(BATCH);
  }
  function onEvents(count) {
    delivered += count;
    fill();
  }
  function onFrame(text) {
    const now = micros();
    for (const [, sent] of text.matchAll(STAMP)) latencies.push(now - sent);
  }
  function sample() {
    const { user, system: kernel } = process.cpuUsage();
    return { at: micros() / 1e6, delivered, server: cpuSeconds(values['server-pid']), client: (user + kernel) / 1e6 };
  }

  await subscribeAll({ onEvents, onFrame: rate ? onFrame : undefined });
  const publisher = new Publisher();
  const began = micros();
  const pace = rate && setInterval(() => {
    while (publisher.published < ((micros() - began) * rate) / 1e6) publisher.publish(1);
  }, 1);
  filling = !rate;
  fill();

  await sleep(WARMUP_SECONDS * 1000);
  const first = sample();
  latencies = [];
  await sleep(seconds * 1000);
  const last = sample();
  filling = false;
  clearInterval(pace);

  for (let before = -1, since; delivered < expected(); await sleep(10)) {
    if (delivered > before) [before, since] = [delivered, micros()];
    if (micros() - since > PATIENCE_SECONDS * 1e6) break;
  }
  const sorted = Float64Array.from(latencies).sort();
  const percentile = share => sorted[Math.floor(share * sorted.length)];
  return {
    seconds: last.at - first.at, deliveries_per_s: (last.delivered - first.delivered) / (last.at - first.at),
    broker_cpu_s: last.server - first.server, client_cpu_s: last.client - first.client,
    p50_us: percentile(0.5), p99_us: percentile(0.99), expected: expected(), delivered, failed: publisher.failed,
  };
}

// The driver shows the last line of the output.
process.on('uncaughtException', error => {
  console.error(error.message);
  process.exit(1);
});

if (values.idle) {
  const before = process.memoryUsage.rss();
  await subscribeAll({});
  console.log(JSON.stringify({ bytes_before: before }));
} else {
  console.log(JSON.stringify(await measure()));
  process.exit();
}
