// SPDX-License-Identifier: Apache-2.0
//
// The broker under load: its clients, its Admin service, its pages and its CPU time.
import { once } from 'node:events';
import fs from 'node:fs';
import http2 from 'node:http2';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../../client-lib/node/dist/index.js';
import { encode } from '../../client-lib/node/dist/protobuf.js';

export const PATIENCE_MS = 120_000;
const GRPC_PREFIX_BYTES = 5;

/** Calls `step` with each number from `from` to before `to`, at most `atOnce` at a time. */
export async function inParallel(from, to, atOnce, step) {
  let next = from;
  await Promise.all(Array.from({ length: Math.min(atOnce, to - from) }, async () => {
    while (next < to) await step(next++);
  }));
}

export async function until(what, holds) {
  const deadline = performance.now() + PATIENCE_MS;
  while (!(await holds())) {
    if (performance.now() > deadline) throw new Error(`not within ${PATIENCE_MS / 1000} s: ${what}`);
    await sleep(20);
  }
}

export class Broker {
  #admin;

  constructor({ server, http, pids = '' }) {
    Object.assign(this, { server, http, pids: pids.split(',') });
  }

  /** A client with a connection of its own. */
  connect() {
    return connect({ servers: this.server, shared: false, timeout: PATIENCE_MS });
  }

  /** One call of the service in admin.proto. `fields`: pairs of a field number and a value. */
  async admin(method, fields) {
    this.#admin ??= http2.connect(`http://${this.server}`);
    const request = Buffer.concat([Buffer.alloc(GRPC_PREFIX_BYTES), encode(fields)]);
    request.writeUInt32BE(request.length - GRPC_PREFIX_BYTES, 1);
    const call = this.#admin.request({
      ':method': 'POST', ':path': `/belfry.v1.Admin/${method}`, 'content-type': 'application/grpc', te: 'trailers',
    });
    let last = {};
    for (const event of ['response', 'trailers']) call.on(event, headers => (last = headers));
    await once(call.end(request).resume(), 'close');
    if (last['grpc-status'] !== '0') throw new Error(`${method}: ${decodeURIComponent(last['grpc-message'] ?? 'no status')}`);
  }

  async page(path) {
    const response = await fetch(`http://${this.http}${path}`);
    if (!response.ok) throw new Error(`${path}: status ${response.status}`);
    await response.arrayBuffer();
  }

  /** Of all threads of all its nodes. The ticks of /proc/PID/stat are too coarse for operations that run once a second. */
  cpuMicros() {
    let nanos = 0;
    for (const thread of this.pids.flatMap(pid => fs.readdirSync(`/proc/${pid}/task`).map(id => `/proc/${pid}/task/${id}`))) {
      try {
        nanos += parseInt(fs.readFileSync(`${thread}/schedstat`, 'latin1'));
      } catch (error) {
        if (error.code !== 'ENOENT' && error.code !== 'ESRCH') throw error;
      }
    }
    return nanos / 1000;
  }

  /** Waits for the background work that growing has caused, such as merges, but not for work that never ends. */
  async settle() {
    const [LOOKS, LOOK_MS, QUIET_SHARE] = [40, 250, 0.04];
    for (let look = 0; look < LOOKS; ++look) {
      const before = this.cpuMicros();
      await sleep(LOOK_MS);
      if (this.cpuMicros() - before < QUIET_SHARE * LOOK_MS * 1000) return;
    }
  }
}
