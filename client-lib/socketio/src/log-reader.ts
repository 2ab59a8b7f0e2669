// SPDX-License-Identifier: Apache-2.0
import { setTimeout as sleep } from 'node:timers/promises';
import { BelfryError, type Client, type Message } from 'belfry';

// In ms: how long the messages stay in memory for the next read. The browsers of a killed server come back one after the other.
const KEPT = 10_000;
// In ms: how long they stay at most. On a busy server, some browser comes back all the time.
const KEPT_MAX = 60_000;
/** In ms: how long to try again while the log cannot be reached. A browser waits 20 s for its connection. */
export const LOG_PATIENCE = 15_000;
// In ms: how often.
const RETRY = 200;

/** Reads the log of a topic. A read within ten seconds of the previous one fetches only the new messages. */
export class LogReader<Content> {
  readonly #client: Client;
  readonly #topic: string;
  readonly #begin: () => Content;
  readonly #add: (content: Content, payload: Buffer) => void;
  #content: Content | undefined;
  #since = 0;
  #begunAt = 0;
  #last = '';
  #timer: NodeJS.Timeout | undefined;

  /** `begin` creates an empty content, to which `add` adds a message. */
  constructor(client: Client, topic: string, begin: () => Content, add: (content: Content, payload: Buffer) => void) {
    this.#client = client;
    this.#topic = topic;
    this.#begin = begin;
    this.#add = add;
  }

  /** Returns all messages since a time in ms, and maybe older ones. One call at a time. */
  async read(since: number): Promise<Content> {
    clearTimeout(this.#timer);
    const now = Date.now();
    if (since < this.#since || now - this.#begunAt > KEPT_MAX) this.#forget();
    if (this.#last === '') [this.#since, this.#begunAt] = [since, now];
    const content = (this.#content ??= this.#begin());
    try {
      while (!await this.#fetch(content, now + LOG_PATIENCE)) await sleep(RETRY);
    } finally {
      this.#timer = setTimeout(() => this.#forget(), KEPT).unref();
    }
    return content;
  }
  /** Returns false if it is worth trying again. */
  async #fetch(content: Content, deadline: number): Promise<boolean> {
    const start = this.#last === '' ? { age: Math.max(0, Date.now() - this.#since) } : { after: this.#last };
    let last: Message | undefined;
    try {
      for await (last of this.#client.fetch(this.#topic, { start, onGap: () => {} })) this.#add(content, last.payload);
      return true;
    } catch (error) {
      if (error instanceof BelfryError && error.retryable && Date.now() < deadline) return false;
      throw error;
    } finally {
      this.#last = last?.id ?? this.#last;
    }
  }
  #forget(): void {
    this.#content = undefined;
    this.#last = '';
  }
}
