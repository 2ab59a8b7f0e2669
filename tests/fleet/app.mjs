// SPDX-License-Identifier: Apache-2.0
// The protocol between the fleet and an application (README.md).
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';

export const [name, ...addresses] = process.argv.slice(2);
/** Loads both of Belfry's packages, Socket.IO and the Redis client. */
export const require = createRequire(`${process.env.FLEET_LIBRARIES}/socketio/`);

// Longer than the turn after which the Node.js library yields to the event loop.
const SLOW_MS = 60;
const numbers = new Map();

export function report(event, text = '') {
  process.stdout.write(`${process.hrtime.bigint() / 1000n} ${event} ${String(text).replaceAll('\n', ' ')}\n`);
}
export const failed = error => report('failed', error);

/** The next payload of a stream, which the caller must send. */
export function next(stream) {
  const number = numbers.get(stream) ?? 0;
  numbers.set(stream, number + 1);
  const payload = `${stream} ${name} ${number}`;
  report('sent', payload);
  return payload;
}

/** Blocks the event loop for some payloads, as a handler does that computes. */
export function compute(payload) {
  if (Number(payload.split(' ')[2]) % 250 === 1) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, SLOW_MS);
}

export const times = (count, call) => Array.from({ length: count }, (_, at) => call(at));

export async function holdLease(client) {
  const { signal } = await client.acquire('state.leases', name);
  signal.addEventListener('abort', () => failed(signal.reason));
}

/** Runs commands until the input ends. Each returns a list of promises, or nothing. */
export async function serve(commands) {
  process.on('warning', failed);
  report('done');
  for await (const line of createInterface(process.stdin)) {
    const [command, count] = line.split(' ');
    await Promise.all((commands[command]?.(Number(count)) ?? []).map(call => call.catch(failed)));
    report('done');
  }
  process.exit();
}
