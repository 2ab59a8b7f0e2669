// SPDX-License-Identifier: Apache-2.0
//
// The pings of a connection. While its node is partitioned, they ask which topics' leaders the node can still reach.
import { Backlog } from './backlog.js';
import type { Field, Fields } from './protobuf.js';
import * as wire from './wire.js';

// Of one ping: the protocol's limit, and a size that any broker reads.
const TOPICS_MAX = 1000;
const BYTES_MAX = 32 << 10;

export class Pings {
  readonly backlog = new Backlog();
  #nonce = 0;
  // By nonce.
  readonly #asked = new Map<number, string[]>();

  /** Of the last ping. */
  get nonce(): number {
    return this.#nonce;
  }

  /** One belfry.v1.Ping, or as many as the topics need. */
  next(framesThrough: number, topics: string[]): Field[][] {
    const groups: string[][] = [[]];
    let bytes = 0;
    for (const topic of topics) {
      if (groups.at(-1)!.length === TOPICS_MAX || bytes >= BYTES_MAX) {
        groups.push([]);
        bytes = 0;
      }
      groups.at(-1)!.push(topic);
      bytes += Buffer.byteLength(topic);
    }
    return groups.map(group => {
      const nonce = ++this.#nonce;
      if (group.length > 0) this.#asked.set(nonce, group);
      const { queued, dropped } = this.backlog.report();
      return [[wire.Ping.nonce, nonce], [wire.Ping.framesThrough, framesThrough], [wire.Ping.queued, queued], [wire.Ping.dropped, dropped],
        ...group.map((topic): Field => [wire.Ping.topics, topic])];
    });
  }

  /** The topics that a belfry.v1.Heartbeat confirms. */
  reached(heartbeat: Fields): string[] {
    const nonce = heartbeat.number(wire.Heartbeat.nonce);
    const topics = this.#asked.get(nonce) ?? [];
    this.#asked.delete(nonce);
    const unreachable = new Set(heartbeat.numbers(wire.Heartbeat.unreachable));
    return topics.filter((_, index) => !unreachable.has(index));
  }

  /** The connection has ended, so no answers will come. */
  clear(): void {
    this.#asked.clear();
  }
}
