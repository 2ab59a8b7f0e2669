// SPDX-License-Identifier: Apache-2.0
import type { Client } from 'belfry';

// In ms: how long the messages stay in memory for the next read. The browsers of a killed server come back one after the other.
const KEPT = 10_000;
// In ms: how long they stay at most. On a busy server, some browser comes back all the time.
const KEPT_MAX = 60_000;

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
    const start = this.#last === '' ? { age: Math.max(0, now - since) } : { after: this.#last };
    if (this.#last === '') [this.#since, this.#begunAt] = [since, now];
    const content = (this.#content ??= this.#begin());
    try {
      for await (const { payload, id } of this.#client.fetch(this.#topic, { start, onGap: () => {} })) {
        this.#add(content, payload);
        this.#last = id;
      }
    } finally {
      this.#timer = setTimeout(() => this.#forget(), KEPT).unref();
    }
    return content;
  }
  #forget(): void {
    this.#content = undefined;
    this.#last = '';
  }
}
