// SPDX-License-Identifier: Apache-2.0
//
// One run: four Socket.IO servers, and browsers in rooms of five. Prints what it found as one JSON object.
//
//   node run.js SCENARIO belfry|redis|redis-streams --server HOST:PORT --server-pid PID [--seconds S] [--size BYTES] [--sockets N]
import { fork } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { SERVERS, SOCKETS_PER_ROOM } from './layout.js';

const { values, positionals: [scenario, system] } = parseArgs({ allowPositionals: true, options: {
  server: { type: 'string' }, 'server-pid': { type: 'string' }, seconds: { type: 'string', default: '3' },
  size: { type: 'string', default: '128' }, sockets: { type: 'string', default: '1000' } } });
const seconds = Number(values.seconds);
const sockets = Number(values.sockets);
// The warm-up runs at full speed. Until V8 has compiled the code of a server, its compiler takes as much CPU time as the server.
const WARMUP_SECONDS = Math.min(8, 3 * seconds);
// After the warm-up, the servers send at the rate of the scenario for this time.
const SETTLE_SECONDS = Math.min(4, 2 * seconds);
// Packets count as lost after this time without any arrival.
const PATIENCE_SECONDS = 10;
const TICKS_PER_SECOND = 100;
// How often all browsers reconnect in the warm-up of a recovery.
const REHEARSALS = 5;
// How long browsers stay away after their connections drop, before their random wait.
const AWAY_SECONDS = 0.5;
// The servers then send for this time at most, so that an adapter that falls further and further behind still finishes.
const SENDING_SECONDS_MAX = 20;

class Worker {
  #child;
  #answers = [];

  constructor(role, job) {
    this.#child = fork(new URL(`${role}.js`, import.meta.url), [JSON.stringify(job)]);
    this.ended = new Promise(resolve => this.#child.once('exit', resolve));
    this.ended.then(code => {
      if (code !== 0 && !this.killed) process.exit(1);
    });
    this.#child.on('message', message => (message.received === undefined ? this.#answers.shift()(message) : this.onReceived(message.received)));
  }
  answer() {
    return new Promise(resolve => this.#answers.push(resolve));
  }
  tell(message) {
    if (this.#child.connected) this.#child.send(message);
  }
  ask(question) {
    this.tell(question);
    return this.answer();
  }
  kill() {
    this.killed = true;
    this.#child.kill('SIGKILL');
  }
  end() {
    if (this.#child.connected) this.#child.disconnect();
    return this.ended;
  }
}

function brokerCpu() {
  const fields = readFileSync(`/proc/${values['server-pid']}/stat`, 'utf8').split(') ').at(-1).split(' ');
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}
const sum = numbers => numbers.reduce((one, other) => one + other, 0);

async function begin(recovery = false) {
  const servers = Array.from({ length: SERVERS }, (_, at) =>
    new Worker('server', { system, address: values.server, at, size: Number(values.size), sockets, recovery }));
  const ports = (await Promise.all(servers.map(server => server.answer()))).map(({ port }) => port);
  const browsers = new Worker('browsers', { ports, sockets, recovery });
  browsers.onReceived = received => servers.forEach((server, at) => server.tell({ received: received[at] }));
  await browsers.answer();
  for (const server of servers) server.tell({ fill: true });
  await sleep(WARMUP_SECONDS * 1e3);
  return { servers, browsers };
}
const numbersOf = async browsers => (await browsers.ask('numbers')).numbers;

const stopAll = servers => Promise.all(servers.map(server => server.ask({ stop: true })));
const endAll = (servers, browsers) => Promise.all([browsers, ...servers].map(worker => worker.end()));

// Stops the servers, and waits until all emitted packets have arrived, or no more do.
async function drain(servers, browsers) {
  const emitted = (await stopAll(servers)).map(answer => answer.emitted);
  const expected = sum(emitted) * SOCKETS_PER_ROOM;
  browsers.tell('stop reporting');
  let delivered = 0;
  for (let waited = 0; waited < PATIENCE_SECONDS; waited += 0.05) {
    const now = sum((await numbersOf(browsers)).received.slice(0, servers.length));
    if (now > delivered) waited = 0;
    delivered = now;
    if (delivered >= expected) break;
    await sleep(50);
  }
  return { expected, delivered };
}
async function account(servers, browsers) {
  const counts = await drain(servers, browsers);
  const { missing, repeated, late } = await numbersOf(browsers);
  await endAll(servers, browsers);
  return { ...counts, gaps: missing + repeated + late, missing, repeated, late };
}
async function slowDown(servers, browsers, rate) {
  await drain(servers, browsers);
  for (const server of servers) server.tell({ rate: rate / servers.length });
  await sleep(SETTLE_SECONDS * 1e3);
}

const measure = rate => async () => {
  const { servers, browsers } = await begin();
  if (rate !== undefined) await slowDown(servers, browsers, rate);
  const look = () => Promise.all([numbersOf(browsers), brokerCpu(), ...servers.map(server => server.ask({}))]);
  const [earlier, brokerEarlier, ...first] = await look();
  await sleep(seconds * 1e3);
  const [later, brokerLater, ...last] = await look();
  const passed = last[0].at - first[0].at;
  const packets = (sum(later.received) - sum(earlier.received)) / SOCKETS_PER_ROOM;
  return {
    packets_per_s: packets / passed, seconds: passed, p50_us: later.p50, p99_us: later.p99, broker_cpu_s: brokerLater - brokerEarlier,
    socketio_cpu_s: sum(last.map(({ cpu }) => cpu)) - sum(first.map(({ cpu }) => cpu)), ...await account(servers, browsers),
  };
};

const recover = (rate, rehearsals) => async () => {
  // The Redis adapter has no recovery, and the streams adapter saves a session only when its server sees the connection close. With
  // both, browsers only connect again, which takes the least time that any adapter needs.
  const recovers = system === 'belfry';
  const { servers, browsers } = await begin(system !== 'redis');
  const stop = recovers ? () => drain(servers, browsers) : () => stopAll(servers);
  await drain(servers, browsers);
  for (const server of servers) server.tell({ rate: rate / servers.length });
  let failedBefore = 0;
  for (let round = 0; round < rehearsals; round++) {
    await browsers.ask('drop');
    failedBefore += sockets - (await browsers.ask('reconnect')).recovered;
  }
  await stop();
  await browsers.ask('move');
  const victim = servers.pop();
  for (const server of servers) server.tell({ rate: rate / servers.length });
  await sleep(SETTLE_SECONDS * 1e3);
  const back = browsers.ask('come back');
  await sleep(100);
  victim.kill();
  const { ms, recovered } = await back;
  if (recovers) return { ms, recovered, failed: failedBefore + sockets - recovered, ...await account(servers, browsers) };
  await endAll(servers, browsers);
  return { ms, recovered };
};

// All connections drop, and the servers keep running.
const resume = rate => async () => {
  const { servers, browsers } = await begin(true);
  await slowDown(servers, browsers, rate);
  await browsers.ask('drop');
  await sleep(AWAY_SECONDS * 1e3);
  const limit = setTimeout(stopAll, SENDING_SECONDS_MAX * 1e3, servers);
  const { ms, recovered } = await browsers.ask('reconnect');
  clearTimeout(limit);
  const counts = await account(servers, browsers);
  const found = { ms, recovered, missed: counts.expected - counts.delivered, repeated: counts.repeated };
  // A flaw would hide the time of the streams adapter, which repeats packets. Belfry's promises each packet once and in order.
  return system === 'belfry' ? { ...found, ...counts, failed: sockets - recovered } : found;
};

const scenarios = {
  rooms: measure(),
  'rate-1000': measure(1000),
  recovery: recover(1000, REHEARSALS),
  'recovery-200': recover(200, REHEARSALS),
  'first-recovery': recover(1000, 0),
  'drop-200': resume(200),
};

console.log(JSON.stringify(await scenarios[scenario]()));
