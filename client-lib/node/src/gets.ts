// SPDX-License-Identifier: Apache-2.0
//
// Reads values: single ones, all of a topic, or their number. Single ones that are asked for in one turn of the event loop go into
// one request for each topic.
import { setTimeout as sleep } from 'node:timers/promises';
import { Backoff } from './backoff.js';
import { SharedConnections } from './call.js';
import type { Connection } from './connection.js';
import { BelfryError, toError } from './errors.js';
import { fetchHistory, type FetchContext } from './history.js';
import type { Message } from './message.js';
import type { CheckedOptions } from './options.js';

interface Waiting {
  resolve: (value: Message | undefined) => void;
  reject: (why: Error) => void;
}

// A request stays within what any broker reads.
const KEYS_MAX = 1000;
// In ms: while the nodes that have the topic cannot be reached. As long as a publish waits.
const PATIENCE = 10_000;

export class Gets {
  readonly #context: FetchContext;
  // By topic and key.
  readonly #asked = new Map<string, Map<string, Waiting[]>>();

  constructor(connection: Connection, options: CheckedOptions, closed: AbortSignal) {
    this.#context = { connection, connect: options, closed, shared: new SharedConnections(closed) };
  }

  get(topic: string, key: string): Promise<Message | undefined> {
    let keys = this.#asked.get(topic);
    if (keys === undefined || keys.size >= KEYS_MAX) {
      const asked = (keys = new Map<string, Waiting[]>());
      this.#asked.set(topic, asked);
      setImmediate(() => {
        if (this.#asked.get(topic) === asked) this.#asked.delete(topic);
        void this.#read(topic, asked);
      });
    }
    const waiting = keys.get(key) ?? [];
    keys.set(key, waiting);
    return new Promise((resolve, reject) => waiting.push({ resolve, reject }));
  }

  all(topic: string): Promise<Message[]> {
    return this.#patiently(async () => {
      const values = new Map<string, Message>();
      for await (const message of this.#values(topic)) values.set(message.key, message);
      return [...values.values()];
    });
  }

  count(topic: string): Promise<number> {
    return this.#patiently(async () => {
      let count = 0;
      const values = this.#values(topic, undefined, counted => (count = counted));
      // An older broker sends the values instead.
      while (!(await values.next()).done) ++count;
      return count;
    });
  }

  async #read(topic: string, asked: Map<string, Waiting[]>): Promise<void> {
    try {
      await this.#patiently(async () => {
        for await (const message of this.#values(topic, asked.keys())) {
          // The application may keep it for long.
          message.leaveFrame();
          for (const { resolve } of asked.get(message.key) ?? []) resolve(message);
          asked.delete(message.key);
        }
      });
      for (const { resolve } of [...asked.values()].flat()) resolve(undefined);
    } catch (error) {
      for (const { reject } of [...asked.values()].flat()) reject(toError(error));
    }
  }

  #values(topic: string, keys?: Iterable<string>, onCount?: (values: number) => void): AsyncGenerator<Message, void> {
    return fetchHistory(this.#context, topic, { start: 'state', keys }, onCount);
  }

  async #patiently<T>(read: () => Promise<T>): Promise<T> {
    const deadline = performance.now() + PATIENCE;
    const backoff = new Backoff(20, 1000);
    for (;;) {
      try {
        return await read();
      } catch (error) {
        this.#context.closed.throwIfAborted();
        if (!(error instanceof BelfryError) || !error.retryable || performance.now() > deadline) throw error;
        await sleep(backoff.next(), undefined, { signal: this.#context.closed }).catch(() => {});
      }
    }
  }
}
