// SPDX-License-Identifier: Apache-2.0
//
// One operation of ./dev bench growth against a new broker. Prints JSON: for each size, the CPU time of one operation in
// each round.
import { parseArgs } from 'node:util';
import { Broker, inParallel } from './broker.js';
import { OPERATIONS } from './operations.js';

const AT_ONCE = 500;

const text = { type: 'string' };
const { values: options, positionals: [name, ...sizes] } = parseArgs({
  allowPositionals: true, options: { server: text, http: text, pids: text, seconds: text, rounds: text },
});
const broker = new Broker(options);
const { add, once, grown, atOnce = AT_ONCE } = await OPERATIONS[name](broker, await broker.connect(), await broker.connect());
let calls = 0;

async function round() {
  const [first, end] = [calls, performance.now() + 1000 * Number(options.seconds)];
  const brokerBefore = broker.cpuMicros();
  const clientBefore = process.cpuUsage();
  do await once(calls++);
  while (performance.now() < end);
  const { user, system } = process.cpuUsage(clientBefore);
  const operations = calls - first;
  return { operations, broker_cpu_us: (broker.cpuMicros() - brokerBefore) / operations, client_cpu_us: (user + system) / operations };
}

const found = [];
for (const size of sizes.map(Number)) {
  await inParallel(found.at(-1)?.size ?? 0, size, atOnce, i => add(i, size));
  await grown?.(size);
  await broker.settle();
  // A warm-up.
  await round();
  const rounds = [];
  while (rounds.length < Number(options.rounds)) rounds.push(await round());
  found.push({ size, rounds });
}
// The broker is killed next, so nothing needs to be closed.
process.stdout.write(`${JSON.stringify(found)}\n`, () => process.exit(0));
