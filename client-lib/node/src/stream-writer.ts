// SPDX-License-Identifier: Apache-2.0
//
// Reads the source of a resumable stream to its end, whether or not anybody reads along. The text goes to the log, and directly to
// the request that created the stream, which therefore survives an outage of the broker.
import { describe } from './arguments.js';
import type { Client } from './client.js';
import { BelfryError, InvalidOption, toError } from './errors.js';
import type { StreamLog } from './stream-log.js';
import { isEnd, STOP, streamOf, type End, type ResumableStream, type StreamTopic } from './stream-records.js';
import { Timers } from './timers.js';
import { within } from './wait-limit.js';

/** `signal` aborts when any server calls `stopStream`. */
export type MakeStream = (signal: AbortSignal) => ReadableStream<string> | Promise<ReadableStream<string>>;

// In ms: how long a stopped source may take to write its last words.
const STOP_GRACE = 500;
// In ms: how long the request's stream waits for the end to be stored, after which all servers say that the stream is done.
const END_PATIENCE = 1000;

export class StreamWriter {
  readonly #log: StreamLog;
  readonly #stop = new AbortController();
  readonly #ended = new AbortController();
  readonly #timers = new Timers();
  readonly #graceIsOver: Promise<void>;
  // What the request has not read yet; undefined once it has cancelled its stream.
  #unread: string[] | undefined = [];
  #result: { end: End; error?: unknown } | undefined;
  #wake: (() => void) | undefined;
  #finish!: () => void;
  /** Resolves when the source has ended and all is stored. */
  readonly finished = new Promise<void>(resolve => (this.#finish = resolve));

  constructor(client: Client, topic: StreamTopic, log: StreamLog) {
    this.#log = log;
    this.#graceIsOver = new Promise(resolve => {
      this.#stop.signal.addEventListener('abort', () => this.#timers.set('stop', STOP_GRACE, resolve, /*keepsProcess=*/ true));
    });
    // With the current entry, because a stop can come before the stream.
    client.subscribe(topic, message => {
      if (!isEnd(message)) this.#stop.abort();
    }, { start: 'state', keys: [STOP], signal: this.#ended.signal, onGap() {} }).catch((cause: unknown) => {
      if (this.#ended.signal.aborted) return;
      client.notice(new BelfryError('STREAM_FAILED', `the stream ${topic.topic} cannot be stopped: ${toError(cause).message}`, { cause }));
    });
  }

  async start(makeStream: MakeStream, skip: number): Promise<ResumableStream> {
    try {
      const made = Promise.resolve(makeStream(this.#stop.signal));
      const source = await Promise.race([made, this.#graceIsOver.then(() => new ReadableStream<string>())]);
      if (typeof source?.getReader !== 'function') throw new InvalidOption(`makeStream: must return a ReadableStream, not ${describe(source)}`);
      made.then(late => (late === source ? undefined : late.cancel())).catch(() => {});
      void this.#pump(source.getReader());
    } catch (error) {
      await this.#end(error, /*hasThrown=*/ true);
      throw error;
    }
    return streamOf(this.#texts(), skip, () => (this.#unread = undefined));
  }

  async #pump(source: ReadableStreamDefaultReader<string>): Promise<void> {
    const cancel = (): void => void source.cancel().catch(() => {});
    void this.#graceIsOver.then(cancel);
    try {
      for (let next = await source.read(); !next.done; next = await source.read()) {
        if (typeof next.value !== 'string') {
          throw new InvalidOption(`makeStream: must yield strings, not ${describe(next.value)}; pipe bytes through a TextDecoderStream`);
        }
        this.#unread?.push(next.value);
        this.#wake?.();
        await this.#log.append(next.value);
      }
      await this.#end(undefined, /*hasThrown=*/ false);
    } catch (error) {
      cancel();
      await this.#end(error, /*hasThrown=*/ true);
    }
  }

  async #end(error: unknown, hasThrown: boolean): Promise<void> {
    const end = this.#stop.signal.aborted ? 'stopped' : hasThrown ? 'failed' : 'done';
    this.#ended.abort();
    this.#timers.clearAll();
    this.#log.end(end, end === 'failed' ? toError(error) : undefined);
    void this.#log.finished.then(this.#finish);
    await within(END_PATIENCE, this.#log.finished);
    this.#result = { end, error };
    this.#wake?.();
  }

  async *#texts(): AsyncGenerator<string, boolean> {
    while (this.#unread !== undefined) {
      if (this.#unread.length > 0) yield* this.#unread.splice(0);
      else if (this.#result === undefined) await new Promise<void>(resolve => (this.#wake = resolve));
      else if (this.#result.end === 'failed') throw this.#result.error;
      else break;
    }
    return this.#result?.end === 'stopped';
  }
}
