// SPDX-License-Identifier: Apache-2.0
//
// One run: a scenario with one library. Starts the processes that do it, and prints what it found as one JSON object.
//
//   node run.js SCENARIO belfry|ioredis|nats.js --server HOST:PORT --server-pid PID [--seconds S] [--messages N]
import { fork } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';

const { values, positionals: [scenario, system] } = parseArgs({ allowPositionals: true, options: {
  server: { type: 'string' }, 'server-pid': { type: 'string' }, seconds: { type: 'string', default: '3' },
  messages: { type: 'string', default: '10000000' }, size: { type: 'string', default: '128' } } });
const seconds = Number(values.seconds);
// Code is slow until Node has compiled it.
const WARMUP_SECONDS = Math.min(1, seconds / 2);
// Messages that do not come for so long are lost.
const PATIENCE_SECONDS = 10;
const ROOMS = 10_000;
const TICKS_PER_SECOND = 100;

class Worker {
  #child;

  constructor(role, more = {}) {
    const job = { system, address: values.server, size: Number(values.size), ...more };
    this.#child = fork(new URL(`${role}.js`, import.meta.url), [JSON.stringify(job)]);
    this.ended = new Promise(resolve => this.#child.once('exit', resolve));
    this.ended.then(code => {
      if (code !== 0) process.exit(1);
    });
  }
  answer() {
    return new Promise(resolve => this.#child.once('message', resolve));
  }
  ask(question = 'numbers') {
    this.#child.send(question);
    return this.answer();
  }
  end() {
    if (this.#child.connected) this.#child.disconnect();
    return this.ended;
  }
}

async function begin(role, more) {
  const worker = new Worker(role, more);
  await worker.answer();
  return worker;
}

function serverCpu() {
  const fields = readFileSync(`/proc/${values['server-pid']}/stat`, 'utf8').split(') ').at(-1).split(' ');
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}

// What `worker` does in `seconds`, under load at both ends.
async function measure(worker) {
  await sleep(WARMUP_SECONDS * 1e3);
  const [first, cpu] = [await worker.ask(), serverCpu()];
  await sleep(seconds * 1e3);
  const [last, cpuLater] = [await worker.ask(), serverCpu()];
  const passed = last.at - first.at;
  return {
    last,
    result: { seconds: passed, rate: (last.count - first.count) / passed, client_cpu_s: last.cpu - first.cpu, broker_cpu_s: cpuLater - cpu },
  };
}

// Ends both, when all that was published has arrived or does not come.
async function account(publisher, subscriber) {
  const { count: expected } = await publisher.ask('stop');
  let now = await subscriber.ask();
  for (let moved = now; now.count < expected && now.at - moved.at < PATIENCE_SECONDS; now = await subscriber.ask()) {
    if (now.count > moved.count) moved = now;
    await sleep(10);
  }
  await Promise.all([publisher.end(), subscriber.end()]);
  return { expected, delivered: now.count, gaps: now.lost };
}

async function feedSubscriber(how) {
  const subscriber = await begin('subscriber', { how });
  const { port, step } = await subscriber.ask();
  return [subscriber, await begin('feeder', { port, step })];
}

const fullSpeed = how => async () => {
  const [subscriber, feeder] = await feedSubscriber(how);
  const { result: { rate, ...result } } = await measure(subscriber);
  return { deliveries_per_s: rate, ...result, ...await account(feeder, subscriber) };
};

const atRate = rate => async () => {
  const subscriber = await begin('subscriber', { rate });
  const pacer = await begin('pacer', { rate });
  const { result: { rate: reached, ...result }, last } = await measure(subscriber);
  return { deliveries_per_s: reached, p50_us: last.p50, p99_us: last.p99, ...result, ...await account(pacer, subscriber) };
};

// The median of as many processes, one after the other, as fit into the time.
const oneByOne = (role, more) => async () => {
  const all = [];
  for (const begun = performance.now(); all.length === 0 || performance.now() - begun < seconds * 1e3;) {
    const worker = new Worker(role, more);
    all.push((await worker.answer()).ms);
    await worker.end();
  }
  return { ms: all.sort((a, b) => a - b)[all.length >> 1], processes: all.length };
};

const scenarios = {
  callback: fullSpeed('callback'),
  iterator: fullSpeed('iterator'),
  'rate-1000': atRate(1000),
  'rate-10000': atRate(10_000),
  start: oneByOne('newcomer'),
  subscriptions: oneByOne('rooms', { rooms: ROOMS }),

  async publish() {
    const publisher = await begin('publisher');
    // Outcomes are counted in large groups, and on a busy machine a short measurement may see none of them.
    let measured;
    do measured = await measure(publisher); while (measured.result.rate === 0);
    const { rate, ...result } = measured.result;
    await publisher.end();
    return { publishes_per_s: rate, ...result };
  },

  async memory() {
    const [subscriber, feeder] = await feedSubscriber('callback');
    const memory = [];
    // Until then the heap may grow.
    for (const part of [0.5, 1]) {
      let now = await subscriber.ask();
      for (; now.count < part * values.messages; now = await subscriber.ask()) await sleep(10);
      memory.push(now.memory);
    }
    return { memory, ...await account(feeder, subscriber) };
  },
};

console.log(JSON.stringify(await scenarios[scenario]()));
