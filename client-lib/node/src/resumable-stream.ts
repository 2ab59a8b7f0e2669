// SPDX-License-Identifier: Apache-2.0
//
// belfry/resumable-stream: streams of text, such as a model's answers, that any server can resume, stop and replay. It has the
// methods of the npm package resumable-stream.
import { checkFunctions, checkNames, checkWhole, describe, isGiven } from './arguments.js';
import type { Client } from './client.js';
import { connect } from './connect.js';
import { BelfryError, InvalidOption } from './errors.js';
import { whyNoTopic } from './filter.js';
import { millisecondsOf } from './quantity.js';
import { StreamLog } from './stream-log.js';
import { readStream } from './stream-reader.js';
import { HEADERS, isEnd, lastRecord, STOP, topicOf, type ResumableStream, type StreamTopic } from './stream-records.js';
import { StreamWriter, type MakeStream } from './stream-writer.js';

export type { MakeStream, ResumableStream };

export interface CreateResumableStreamContextOptions {
  /** Without it, the first call connects to BELFRY_URL. */
  client?: Client | Promise<Client>;
  /** Keeps a serverless function alive until the promise resolves, as `after` of Next.js does. */
  waitUntil?: ((promise: Promise<unknown>) => void) | null;
  /** The topic of a stream is PREFIX.ID: 'streams'. */
  keyPrefix?: string;
  /** A stream fails if its writer cannot reach the broker for this long, in ms or as '1m': 30,000. */
  writerTimeout?: number | string;
}

const OPTIONS = new Set(['client', 'waitUntil', 'keyPrefix', 'writerTimeout']);
// In ms.
const [WRITER_TIMEOUT_MIN, WRITER_TIMEOUT_MAX] = [100, 86_400_000];
// A stop that comes before its stream waits for so long.
const STOP_TTL = '1m';

export function createResumableStreamContext(options: CreateResumableStreamContextOptions = {}): ResumableStreamContext {
  return new ResumableStreamContext(options);
}

/**
 * A stream that these methods return closes only when its source has ended or was stopped. Otherwise it fails after the text that was
 * stored, with the code STREAM_ABANDONED, STREAM_FAILED or STREAM_INCOMPLETE. The methods are bound, so you can destructure them.
 */
export class ResumableStreamContext {
  #client: Client | Promise<Client> | undefined;
  readonly #waitUntil: ((promise: Promise<unknown>) => void) | undefined;
  readonly #prefix: string;
  readonly #timeout: number;

  /** @internal */
  constructor(options: CreateResumableStreamContextOptions) {
    checkNames('createResumableStreamContext', options, OPTIONS);
    this.#client = options.client ?? undefined;
    if (isGiven(this.#client) && !(typeof this.#client === 'object' && ('then' in this.#client || 'history' in this.#client))) {
      throw new InvalidOption(`client: must be a Belfry client, not ${describe(this.#client)}`);
    }
    this.#waitUntil = options.waitUntil ?? undefined;
    checkFunctions({ waitUntil: this.#waitUntil }, ['waitUntil']);
    this.#prefix = options.keyPrefix ?? 'streams';
    const wrong = whyNoTopic(this.#prefix);
    if (wrong !== undefined) throw new InvalidOption(`keyPrefix: ${wrong}`);
    this.#timeout = Math.ceil(millisecondsOf('writerTimeout', options.writerTimeout ?? 30_000));
    if (this.#timeout < WRITER_TIMEOUT_MIN || this.#timeout > WRITER_TIMEOUT_MAX) {
      throw new InvalidOption(`writerTimeout: must be between 100 ms and one day, not ${this.#timeout} ms`);
    }
  }

  /** Stores the stream that `makeStream` returns, and returns its text. Rejects with the code CONDITION_FAILED if the ID is in use. */
  readonly createNewResumableStream = (streamId: string, makeStream: MakeStream, skipCharacters?: number): Promise<ResumableStream> =>
    this.#call(streamId, async (client, topic) => {
      const created = await this.#create(client, topic, makeStream, checkSkip(skipCharacters));
      if (created !== undefined) return created;
      throw new BelfryError('CONDITION_FAILED', `the stream ${streamId} exists`, { fix: 'use a new ID for each stream' });
    });

  /** Creates the stream, or resumes it if it exists. Of several callers, only one calls `makeStream`. Null: the stream has ended. */
  readonly resumableStream = (streamId: string, makeStream: MakeStream, skipCharacters?: number): Promise<ResumableStream | null> =>
    this.#call(streamId, async (client, topic) => {
      const skip = checkSkip(skipCharacters);
      return await this.#create(client, topic, makeStream, skip) ?? await this.#resume(client, topic, skip) ?? null;
    });

  /** Null: the stream has ended. Undefined: there is no such stream. */
  readonly resumeExistingStream = (streamId: string, skipCharacters?: number): Promise<ResumableStream | null | undefined> =>
    this.#call(streamId, (client, topic) => this.#resume(client, topic, checkSkip(skipCharacters)));

  /** True while the stream runs, 'DONE' once it has ended in any way, and null if there is no such stream. */
  readonly hasExistingStream = (streamId: string): Promise<true | 'DONE' | null> => this.#call(streamId, stateOf);

  /** As `resumeExistingStream`, but also replays a stream that has ended. */
  readonly readStream = (streamId: string, skipCharacters?: number): Promise<ResumableStream | undefined> =>
    this.#call(streamId, async (client, topic) => {
      const skip = checkSkip(skipCharacters);
      return await stateOf(client, topic) === null ? undefined : readStream(client, topic, skip, this.#timeout);
    });

  /** Aborts the signal that `makeStream` has received, on any server, even if the stream is still to be created. */
  readonly stopStream = (streamId: string): Promise<void> =>
    this.#call(streamId, async (client, topic) => {
      // A writer that was declared dead may still be reading its source.
      const hasEnded = (await lastRecord(client, topic))?.headers[HEADERS.end] !== undefined;
      if (!hasEnded) await client.put(topic, STOP, 'stop', { ttl: STOP_TTL });
    });

  // Returns undefined if the stream exists.
  async #create(client: Client, topic: StreamTopic, makeStream: MakeStream, skip: number): Promise<ResumableStream | undefined> {
    if (typeof makeStream !== 'function') throw new InvalidOption(`makeStream: must be a function, not ${describe(makeStream)}`);
    const log = await stateOf(client, topic) === null ? await StreamLog.create(client, topic, this.#timeout) : undefined;
    if (log === undefined) return undefined;
    const writer = new StreamWriter(client, topic, log);
    return writer.start(signal => {
      this.#waitUntil?.(writer.finished);
      return makeStream(signal);
    }, skip);
  }

  async #resume(client: Client, topic: StreamTopic, skip: number): Promise<ResumableStream | null | undefined> {
    const state = await stateOf(client, topic);
    if (state === true) return readStream(client, topic, skip, this.#timeout);
    return state === 'DONE' ? null : undefined;
  }

  async #call<T>(streamId: string, call: (client: Client, topic: StreamTopic) => Promise<T>): Promise<T> {
    const topic = topicOf(this.#prefix, streamId);
    this.#client ??= connect().catch((error: unknown) => {
      this.#client = undefined;
      throw error;
    });
    try {
      return await call(await this.#client, topic);
    } catch (error) {
      if (!(error instanceof BelfryError) || !['NO_REPLAY', 'NO_KEYS', 'TOO_MANY_KEYS'].includes(error.code)) throw error;
      const fix = `run belfry topic set --wildcard '${this.#prefix}.>' --replay disk --keys 2 --retain-age 1h`;
      throw new BelfryError('NO_KEYS', `${topic.topic} is not set up for resumable streams`, { fix, cause: error });
    }
  }
}

async function stateOf(client: Client, topic: StreamTopic): Promise<true | 'DONE' | null> {
  const last = await lastRecord(client, topic);
  if (last === undefined) return null;
  return isEnd(last) ? 'DONE' : true;
}

function checkSkip(skipCharacters: number | undefined): number {
  return checkWhole('skipCharacters', skipCharacters ?? 0);
}
