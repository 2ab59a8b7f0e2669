// SPDX-License-Identifier: Apache-2.0
//
// Stores the text of a resumable stream (stream-records.ts), with one write in flight. Once a write has failed for good, or the claim
// has expired, nothing more is stored.
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Backoff } from './backoff.js';
import type { Client } from './client.js';
import { BelfryError, PublishError, toError } from './errors.js';
import { HEADERS, lastRecord, TEXT, type End, type StreamTopic } from './stream-records.js';
import { Timers } from './timers.js';
import type { Stored } from './values.js';

// In ms, between two writes.
const PAUSE = 50;
const HEARTBEATS_PER_TIMEOUT = 6;
// In characters. The source waits while more text is unwritten.
const UNWRITTEN_MAX = 4 << 20;
const PIECE_MAX = 64 << 10;
// JSON may need six bytes for a character.
const BYTES_PER_CHARACTER = 8;
const ERROR_MAX = 1000;

export class StreamLog {
  readonly #client: Client;
  readonly #topic: StreamTopic;
  readonly #timeout: number;
  readonly #timers = new Timers();
  readonly #writer = randomBytes(8).toString('hex');
  #writes = 0;
  // Of the last write.
  #id: string;
  #length = 0;
  #unwritten = '';
  #ending: { end: End; error: string | undefined } | undefined;
  #isOver = false;
  #wake: (() => void) | undefined;
  #onRoom: (() => void) | undefined;
  /** Resolves when the end is stored, or storing has failed, which is a notice. */
  readonly finished: Promise<void>;

  /** Returns undefined if the stream exists. `timeout`: in ms, how long the claim outlives the writer's last write. */
  static async create(client: Client, topic: StreamTopic, timeout: number): Promise<StreamLog | undefined> {
    let claim: Stored;
    try {
      claim = await client.put(topic, TEXT, { at: 0, text: '' }, { ifAbsent: true, ttl: timeout });
    } catch (error) {
      if (error instanceof PublishError && error.code === 'CONDITION_FAILED') return undefined;
      throw error;
    }
    // A stream that has ended has no entry either. Readers stop at its end, and never see this claim.
    const earlier = claim.position.offset === 0 ? undefined : await lastRecord(client, topic, claim.id);
    if (earlier === undefined) return new StreamLog(client, topic, timeout, claim.id);
    await client.remove(topic, TEXT, { ifId: claim.id });
    return undefined;
  }

  private constructor(client: Client, topic: StreamTopic, timeout: number, claim: string) {
    this.#client = client;
    this.#topic = topic;
    this.#timeout = timeout;
    this.#id = claim;
    this.finished = this.#run();
  }

  /** Resolves when there is room for more. */
  async append(text: string): Promise<void> {
    if (this.#isOver) return;
    this.#unwritten += text;
    this.#wake?.();
    while (this.#unwritten.length > UNWRITTEN_MAX) await new Promise<void>(resolve => (this.#onRoom = resolve));
  }

  end(end: End, error?: Error): void {
    this.#ending = { end, error: error?.message.slice(0, ERROR_MAX) };
    this.#wake?.();
  }

  async #run(): Promise<void> {
    try {
      while (this.#ending === undefined || this.#unwritten !== '') {
        await this.#waitFor(() => this.#unwritten !== '', this.#timeout / HEARTBEATS_PER_TIMEOUT);
        if (this.#ending !== undefined && this.#unwritten === '') break;
        const began = performance.now();
        await this.#writePiece();
        await this.#waitFor(() => this.#unwritten.length >= PIECE_MAX, began + PAUSE - performance.now());
      }
      const { end, error } = this.#ending;
      const ending = { [HEADERS.end]: end, [HEADERS.length]: this.#length, [HEADERS.error]: error };
      await this.#write(options => this.#client.remove(this.#topic, TEXT, { ...options, headers: { ...options.headers, ...ending } }));
    } catch (cause) {
      const why = cause instanceof BelfryError && cause.code === 'CONDITION_FAILED' ? 'its writer was declared dead' : toError(cause).message;
      this.#client.notice(new BelfryError('STREAM_ABANDONED', `the stream ${this.#topic.topic} can no longer be resumed: ${why}`, { cause }));
    }
    this.#isOver = true;
    this.#unwritten = '';
    this.#onRoom?.();
  }

  // The end of the source ends each wait.
  async #waitFor(isReady: () => boolean, milliseconds: number): Promise<void> {
    if (this.#ending !== undefined || isReady() || milliseconds <= 0) return;
    await new Promise<void>(resolve => {
      this.#timers.set('wait', milliseconds, resolve);
      this.#wake = () => {
        if (this.#ending !== undefined || isReady()) resolve();
      };
    });
    this.#wake = undefined;
    this.#timers.clear('wait');
  }

  async #writePiece(): Promise<void> {
    let size = Math.max(2, Math.min(PIECE_MAX, Math.floor(this.#client.payloadBytesMax / BYTES_PER_CHARACTER)));
    if ((this.#unwritten.codePointAt(size - 1) ?? 0) > 0xffff) --size;
    const piece = { at: this.#length, text: this.#unwritten.slice(0, size) };
    this.#unwritten = this.#unwritten.slice(size);
    this.#length += piece.text.length;
    this.#onRoom?.();
    await this.#write(options => this.#client.put(this.#topic, TEXT, piece, { ...options, ttl: this.#timeout }));
  }

  // Retries until the claim must have expired.
  async #write(attempt: (options: { ifId: string; timeout: number; headers: Record<string, string> }) => Promise<Stored>): Promise<void> {
    const name = `${this.#writer}-${++this.#writes}`;
    const deadline = performance.now() + this.#timeout;
    const backoff = new Backoff(20, 1000);
    for (let mayBeStored = false; ; await sleep(backoff.next())) {
      try {
        this.#id = (await attempt({ ifId: this.#id, timeout: this.#timeout, headers: { [HEADERS.write]: name } })).id;
        return;
      } catch (error) {
        if (!(error instanceof PublishError)) throw error;
        if (error.code === 'CONDITION_FAILED' && mayBeStored) {
          const last = await lastRecord(this.#client, this.#topic);
          if (last?.headers[HEADERS.write] !== name) throw error;
          this.#id = last.id;
          return;
        }
        const isUnknown = error.published === 'unknown';
        if (!(isUnknown || error.retryable) || performance.now() > deadline) throw error;
        mayBeStored ||= isUnknown;
      }
    }
  }
}
