// SPDX-License-Identifier: Apache-2.0
//
// Short reads, which are repeated while the topic is unavailable: single values, all of a topic, their number, and pages of history.
// Single values that are asked for in one turn of the event loop go into one request for each topic.
import { setTimeout as sleep } from 'node:timers/promises';
import { checkNames, checkSignal, checkWhole, isGiven } from './arguments.js';
import { Backoff } from './backoff.js';
import { BelfryError, toError } from './errors.js';
import { fetchHistory, type FetchContext } from './history.js';
import type { Message } from './message.js';
import { checkId } from './positions.js';
import { checkKeys } from './selected-keys.js';

export interface HistoryOptions {
  /** The `id` of a message, usually the first of the last page. Without it, the page has the latest messages. */
  before?: string;
  /** How many messages a page has: 50. */
  count?: number;
  /** Only messages with these keys; '' stands for messages without a key. */
  keys?: Iterable<string>;
  skipDamaged?: boolean;
  signal?: AbortSignal;
}

interface Waiting {
  resolve: (value: Message | undefined) => void;
  reject: (why: Error) => void;
}

const HISTORY_OPTIONS = new Set(['before', 'count', 'keys', 'skipDamaged', 'signal']);
// Of any log: behind its end.
const LATEST = { epoch: '0', offset: Number.MAX_SAFE_INTEGER };
// A request stays within what any broker reads.
const KEYS_MAX = 1000;
// In ms: while the nodes that have the topic cannot be reached. As long as a publish waits.
const PATIENCE = 10_000;

export class Gets {
  readonly #context: FetchContext;
  // By topic and key.
  readonly #asked = new Map<string, Map<string, Waiting[]>>();

  constructor(context: FetchContext) {
    this.#context = context;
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
      // The one batch has no messages.
      await this.#values(topic, undefined, counted => (count = counted)).next();
      return count;
    });
  }

  page(topic: string, options: HistoryOptions): Promise<Message[]> {
    checkNames('history', options, HISTORY_OPTIONS);
    const { skipDamaged, signal } = options;
    const before = isGiven(options.before) ? checkId('before', options.before) : LATEST;
    const count = checkWhole('count', options.count ?? 50, 1);
    const keys = isGiven(options.keys) ? checkKeys(options.keys) : undefined;
    checkSignal(signal);
    return this.#patiently(async () => {
      const page = [];
      for await (const message of fetchHistory(this.#context, { topic }, { start: { lastMatching: count }, keys, skipDamaged, signal }, { before })) page.push(message);
      return page;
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
    return fetchHistory(this.#context, { topic }, { start: 'state', keys }, { onCount });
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
