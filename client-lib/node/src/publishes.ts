// SPDX-License-Identifier: Apache-2.0
//
// Publishes that have no outcome yet, as the frames that carry them.
//
//     add -> gathering -> waiting -> in flight -> settled
//                            ^-- a session was lost: what asked for 'stored' is sent again under its old sequences, by
//                                which the log recognizes it; of all else nobody can say whether it was published
//
// A message whose result was reported is never sent again: a batch that goes back to waiting is split around such messages.
// Messages of one frame have the same ack and the same time limit, and all or none have an idempotency key. Requests have frames of
// their own, which are encoded when they are sent: each says how much time it has left, and one that has ended is left out.
import { randomBytes } from 'node:crypto';
import type { Frame } from './call.js';
import { describe, isGiven } from './arguments.js';
import { BelfryError, errorFrom, InvalidOption, isShortage, PublishError } from './errors.js';
import { idOfPosition, type Position } from './positions.js';
import { encode, type Field, Fields } from './protobuf.js';
import { PublishRetries, type Retry } from './publish-retries.js';
import { messagesOf, type PublishFrame, PublishWriter } from './publish-writer.js';
import { timeoutOf } from './wait-limit.js';
import * as wire from './wire.js';

/**
 * What a publish waits for. none: it was written to the connection. accepted: the broker has handed it to all queues concerned.
 * stored: as durable as the topic promises. replicated: on a majority of the nodes that keep copies.
 */
export type Ack = 'none' | 'accepted' | 'stored' | 'replicated';
const { PublishOutcome } = wire;
export const ACKS: readonly Ack[] = ['none', 'accepted', 'stored', 'replicated'];

export interface PublishOptions {
  ack?: Ack;
  /** One that is undefined is left out. */
  headers?: Record<string, string | Uint8Array | number | boolean | undefined>;
  /** For subscriptions that keep the latest message of each topic and key. */
  key?: string | Uint8Array | number;
  /** How long to wait for the outcome, in ms or as '2s': 10,000. */
  timeout?: number | string;
  /** Ask for the numbers of subscribers and nodes. */
  counts?: boolean;
  /**
   * Makes the publish safe to repeat for an hour, from any process: a repeat stores nothing, and its result is a `duplicate`. 1 to 256
   * bytes. Requires a persistent topic, and implies at least the ack 'stored'.
   */
  idempotencyKey?: string;
}

export interface Published {
  /** What is known to be true, which can be more than was asked for. */
  ack: Ack;
  /** Of topics with replay. */
  position?: Position;
  /** With `counts`: subscriptions that matched, and nodes that have one. */
  subscribers?: number;
  nodes?: number;
  /** Of a message that adds to a value: what the value is now. Exact up to 2^53. */
  sum?: number;
  /** With `idempotencyKey`: as `message.id`. */
  id?: string;
  /** With `idempotencyKey`: the broker has honoured the key. */
  idempotent?: boolean;
  /** With `idempotencyKey`: an earlier publish has stored the message. The position and the sum are those of that publish. */
  duplicate?: boolean;
}

type Resolve = (outcome: Published | PromiseLike<never>) => void;

interface Request {
  topic: string;
  payload: string | Uint8Array;
  tail: Uint8Array;
  bytes: number;
  timeLeft: () => number;
}

interface Batch {
  /** Of requests: undefined until they are sent. */
  frame: PublishFrame | undefined;
  requests: Request[] | undefined;
  first: number;
  ack: Ack;
  deadline: number;
  bytes: number;
  resolves: (Resolve | undefined)[];
  promises: Promise<Published>[];
  /** All before it have an outcome. */
  settled: number;
  state: 'waiting' | 'in flight';
  /** An earlier session may have taken it in. */
  again: boolean;
  /** Its messages have idempotency keys. */
  keyed: boolean;
}

interface Retried extends Retry {
  /** A belfry.v1.Publish. */
  message: Uint8Array;
  ack: Ack;
  keyed: boolean;
  resolve: Resolve;
  promise: Promise<Published>;
}

// With one more message, its key and its headers, a frame stays within what any broker reads. 11 bytes are for abandoned_through.
const FRAME_BYTES = (32 << 10) - 11;
// The log remembers 256 batches of a producer.
const BATCHES_UNSETTLED = 200;
// How long, in ms, messages may gather for one frame while none can be sent: they share a time limit.
const GATHERING = 50;
// What a publish costs beside its bytes.
const OVERHEAD = 64;
// Only the log decides these, after it has looked for an earlier attempt. It also refuses an earlier attempt that arrives later.
const FINAL_ERRORS = ['CONDITION_FAILED', 'TOO_MANY_KEYS', 'NOT_A_NUMBER', 'IDEMPOTENCY_KEY_REUSED'];
const IDEMPOTENCY_KEY_BYTES = 256;
// Fields of a belfry.v1.Publish.
const [TOPIC, PAYLOAD] = [1, 2];
const OUTCOMES = ACKS.map((ack): Published => Object.freeze({ ack }));
const TAILS = ACKS.map((_, ack) => encode([[wire.Publish.ack, ack]]));

export class Publishes {
  readonly #bytesMax: number;
  readonly #wake: () => void;
  readonly #onFailure: (error: BelfryError) => void;
  readonly #producer = randomBytes(16);
  readonly #writer = new PublishWriter(this.#producer);
  // For frames that are encoded while another one gathers: requests, parts of batches, and copies.
  #spare: PublishWriter | undefined;
  // Of the frame that gathers.
  #ack: Ack = 'accepted';
  #timeout = 0;
  #keyed = false;
  #resolves: (Resolve | undefined)[] = [];
  #promises: Promise<Published>[] = [];
  #gathered = 0;
  #gatherEnd = Infinity;
  // No batch has an earlier one.
  #soonest = Infinity;
  readonly #keep = (resolve: Resolve): void => void this.#resolves.push(resolve);

  readonly #unreported = new WeakSet<Promise<Published>>();

  #sequence = 0;
  // The highest sequence whose result is unknown. Later frames carry it, so that no log stores that message after theirs.
  #abandoned = 0;
  #waiting: Batch[] = [];
  #inFlight: Batch[] = [];
  #bytes = 0;
  #flushes: { through: number; resolve: () => void }[] = [];
  #full: Promise<never> | undefined;
  readonly #retries: PublishRetries<Retried>;
  // Of the publishes that were given to #retries, until their results.
  readonly #retried = new Set<Promise<Published>>();
  readonly #decoded = new WeakMap<Batch, Buffer[]>();
  /** As the broker has said. */
  payloadMax = 64 << 20;

  /** `wake`: there is something to send. `onFailure`: for programs that do not look at each promise. */
  constructor(bytesMax: number, wake: () => void, onFailure: (error: BelfryError) => void) {
    this.#bytesMax = bytesMax;
    this.#wake = wake;
    this.#onFailure = onFailure;
    this.#retries = new PublishRetries({
      last: () => this.#sequence + this.#resolves.length,
      isSettledThrough: sequence => this.#unsettled > sequence,
      send: retry => this.#resend(retry),
      fail: ({ ack, resolve, promise }, error) => this.#report(ack, resolve, promise, error),
    }, bytesMax / 2);
  }

  get bytes(): number {
    return this.#bytes + this.#gathered + this.#retries.bytes;
  }
  /** Further publishes are refused. */
  get isFull(): boolean {
    return this.bytes > this.#bytesMax;
  }
  // The first message without an outcome.
  get #unsettled(): number {
    return Math.min(this.#inFlight[0]?.first ?? Infinity, this.#waiting[0]?.first ?? Infinity, this.#sequence + 1);
  }
  get hasUnsent(): boolean {
    return this.#waiting.length > 0 || this.#resolves.length > 0;
  }
  get inFlight(): boolean {
    return this.#inFlight.length > 0;
  }

  add(topic: string, payload: string | Uint8Array, options: PublishOptions | undefined): Promise<Published> {
    return this.#refusalOf(payload, this.isFull) ?? this.#gather(topic, payload, options);
  }
  /** Also if the buffer is full. For the library's own messages, whose sender waits for each result before it adds the next. */
  addBeyondLimit(topic: string, payload: string | Uint8Array, options: PublishOptions | undefined): Promise<Published> {
    return this.#refusalOf(payload, /*isFull=*/ false) ?? this.#gather(topic, payload, options);
  }
  #gather(topic: string, payload: string | Uint8Array, options: PublishOptions | undefined): Promise<Published> {
    const keyed = isGiven(options?.idempotencyKey);
    const ack = keyed && options.ack !== 'replicated' ? 'stored' : options?.ack ?? 'accepted';
    const timeout = options?.timeout === undefined ? 10_000 : timeoutOf(options.timeout);
    if (this.#retries.has(topic)) return this.#queueBehindRetries(topic, payload, options ?? {}, ack, timeout);
    if (this.#resolves.length > 0 && (ack !== this.#ack || timeout !== this.#timeout || keyed !== this.#keyed)) this.#cut();
    this.#keyed = keyed;
    this.#ack = ack;
    this.#timeout = timeout;
    this.#gathered += this.#writer.add(topic, payload, options === undefined ? TAILS[1] : tailOf(options, ack)) + OVERHEAD;
    const promise = new Promise(this.#keep);
    this.#promises.push(promise);
    if (this.#writer.bytes >= FRAME_BYTES) this.#cut();
    if (this.#resolves.length === 1) this.#gatherEnd = performance.now() + GATHERING;
    if (this.#resolves.length <= 1) this.#wake();
    return promise;
  }

  /** `timeLeft`: in ms; 0 or less when the request has ended. `payload` must not change any more. */
  addRequest(topic: string, payload: string | Uint8Array, options: PublishOptions, timeLeft: () => number): Promise<Published> {
    const refusal = this.#refusalOf(payload, this.isFull);
    if (refusal !== undefined) return refusal;
    const tail = tailOf(options, 'accepted');
    const bytes = Buffer.byteLength(topic) + Buffer.byteLength(payload) + tail.length + OVERHEAD;
    const batch = this.#batchForRequest();
    ++this.#sequence;
    batch.requests!.push({ topic, payload, tail, bytes, timeLeft });
    batch.deadline = Math.max(batch.deadline, performance.now() + timeLeft());
    this.#soonest = Math.min(this.#soonest, batch.deadline);
    batch.bytes += bytes;
    this.#bytes += bytes;
    const promise = new Promise<Published>(resolve => batch.resolves.push(resolve));
    batch.promises.push(promise);
    this.#wake();
    return promise;
  }
  #batchForRequest(): Batch {
    this.#cut();
    const first = this.#sequence + 1;
    const last = this.#waiting.at(-1);
    if (last !== undefined && last.frame === undefined && last.bytes < FRAME_BYTES && last.first + last.resolves.length === first) return last;
    const batch: Batch = {
      frame: undefined, requests: [], first, ack: 'accepted', deadline: 0, bytes: 0, resolves: [], promises: [], settled: 0, state: 'waiting', again: false,
      keyed: false,
    };
    this.#waiting.push(batch);
    return batch;
  }

  #refusalOf(payload: string | Uint8Array, isFull: boolean): Promise<never> | undefined {
    if (payload.length > this.payloadMax || (payload.length * 3 > this.payloadMax && Buffer.byteLength(payload) > this.payloadMax)) {
      return this.refuse('PAYLOAD_TOO_LARGE', `the payload is over the broker's limit of ${this.payloadMax} bytes`);
    }
    return isFull ? this.#refuseAsFull() : undefined;
  }
  // One error for all that are refused in the same turn: there may be very many.
  #refuseAsFull(): Promise<never> {
    if (this.#full === undefined) {
      this.#full = this.refuse('IN_FLIGHT_FULL', `${Math.round(this.bytes / 1024)} KiB of publishes are already in flight`, true);
      setImmediate(() => (this.#full = undefined));
    }
    return this.#full;
  }
  /** For a publish of the library itself, which looks at the outcome: its failure is no notice. */
  unreported(publish: Promise<Published>): Promise<Published> {
    this.#unreported.add(publish);
    return publish;
  }
  /** A promise that fails. If nobody awaits it, that does no harm. */
  refuse(code: string, why: string, retryable = false): Promise<never> {
    return this.reject(new PublishError(false, new BelfryError(code, why, { retryable })));
  }
  reject(error: BelfryError): Promise<never> {
    const promise = Promise.reject(error);
    promise.catch(() => {});
    this.#onFailure(error);
    return promise;
  }

  // What has gathered becomes a frame.
  #cut(): void {
    if (this.#resolves.length === 0) return;
    const first = this.#sequence + 1;
    this.#sequence += this.#resolves.length;
    const deadline = performance.now() + this.#timeout;
    this.#soonest = Math.min(this.#soonest, deadline);
    this.#gatherEnd = Infinity;
    this.#waiting.push({
      frame: this.#writer.take(first, this.#abandonedBefore(first)),
      requests: undefined,
      first,
      ack: this.#ack,
      deadline,
      bytes: this.#gathered,
      resolves: this.#resolves,
      promises: this.#promises,
      settled: 0,
      state: 'waiting',
      again: false,
      keyed: this.#keyed,
    });
    this.#bytes += this.#gathered;
    this.#gathered = 0;
    this.#resolves = [];
    this.#promises = [];
  }

  /** The next frame to write. `busy`: others are being written, so what gathers can wait. */
  nextFrame(busy: boolean): { frame: Frame; written: () => void } | undefined {
    for (;;) {
      if (this.#waiting.length === 0 && this.#resolves.length > 0 && !busy) this.#cut();
      if (this.#waiting.length === 0 || this.#inFlight.length >= BATCHES_UNSETTLED) return undefined;
      const batch = this.#waiting.shift()!;
      if (batch.requests !== undefined && !this.#encodeRequests(batch, batch.requests)) continue;
      const abandoned = this.#abandonedBefore(batch.first);
      if (batch.frame!.abandonedThrough !== abandoned) batch.frame = (this.#spare ??= new PublishWriter(this.#producer)).copy(batch.frame!, abandoned);
      batch.state = 'in flight';
      this.#inFlight.push(batch);
      return { frame: batch.frame!, written: () => this.#onWritten(batch) };
    }
  }
  #abandonedBefore(first: number): number {
    return Math.min(this.#abandoned, first - 1);
  }
  // False: they have ended, and were given up. The sequences of a frame are contiguous, so open and ended requests are split first.
  #encodeRequests(batch: Batch, requests: Request[]): boolean {
    const timesLeft = requests.map(request => Math.ceil(request.timeLeft()));
    const areOpen = timesLeft[0] > 0;
    const firstOther = timesLeft.findIndex(left => left > 0 !== areOpen);
    if (firstOther !== -1) this.#waiting.unshift(splitOff(batch, firstOther));
    if (!areOpen) {
      for (const promise of batch.promises) this.#unreported.add(promise);
      this.#dropUnsent(batch, new PublishError(false, new BelfryError('TIMEOUT', 'the request ended before it was sent')));
      return false;
    }
    const writer = (this.#spare ??= new PublishWriter(this.#producer));
    requests.forEach(({ topic, payload, tail }, at) => writer.add(topic, payload, withTimeout(tail, timesLeft[at])));
    batch.frame = writer.take(batch.first, this.#abandonedBefore(batch.first));
    return true;
  }
  #dropUnsent(batch: Batch, error: PublishError): void {
    this.#giveUp(batch, error);
    this.#bytes -= batch.bytes;
    this.#finishFlushes();
  }
  #onWritten(batch: Batch): void {
    if (batch.ack === 'none' && batch.state === 'in flight') this.#settleThrough(batch, batch.resolves.length, OUTCOMES[0]);
    this.#sweep();
  }

  /** A belfry.v1.PublishResults. */
  onResults(results: Fields): void {
    for (const outcome of results.messages(wire.PublishResults.outcomes)) this.#onOutcome(outcome);
    const through = results.number(wire.PublishResults.okThrough);
    for (const batch of this.#inFlight) {
      if (batch.first > through) break;
      this.#settleThrough(batch, Math.min(batch.resolves.length, through - batch.first + 1), OUTCOMES[ACKS.indexOf(batch.ack)]);
    }
    this.#sweep();
  }
  #onOutcome(outcome: Fields): void {
    const first = outcome.number(PublishOutcome.sequence);
    const end = first + Math.max(1, outcome.number(PublishOutcome.count));
    const kind = outcome.number(PublishOutcome.outcome);
    const error = kind === 0 ? undefined : errorFrom(outcome.message(PublishOutcome.error));
    const position = outcome.has(PublishOutcome.position) ? outcome.message(PublishOutcome.position) : undefined;
    for (const batch of this.#inFlight) {
      const from = Math.max(first, batch.first);
      const to = Math.min(end, batch.first + batch.resolves.length);
      for (let sequence = from; sequence < to; sequence++) {
        const index = sequence - batch.first;
        if (error !== undefined) {
          // This attempt was not published, but an earlier attempt may have been.
          const unknown = kind === 2 || (batch.again && !FINAL_ERRORS.includes(error.code));
          if (!unknown && error.code === 'OWNER_AWAY' && error.retryable) this.#retry(batch, index, new PublishError(false, error));
          this.#fail(batch, index, new PublishError(unknown ? 'unknown' : false, error, position && idOfPosition(positionFrom(position, sequence - first))));
          continue;
        }
        const published: Published = {
          ack: ACKS[outcome.number(PublishOutcome.achieved)] ?? 'accepted',
          subscribers: outcome.number(PublishOutcome.subscribers),
          nodes: outcome.number(PublishOutcome.nodes),
        };
        if (position !== undefined) {
          published.position = positionFrom(position, sequence - first);
        }
        if (outcome.has(PublishOutcome.sum)) published.sum = outcome.signed(PublishOutcome.sum);
        if (batch.keyed) {
          published.id = published.position && idOfPosition(published.position);
          published.idempotent = outcome.number(PublishOutcome.idempotent) !== 0;
          published.duplicate = outcome.number(PublishOutcome.duplicate) !== 0;
        }
        this.#notePassed(batch, index);
        batch.resolves[index]?.(published);
        batch.resolves[index] = undefined;
      }
    }
  }
  #settleThrough(batch: Batch, end: number, outcome: Published): void {
    const { resolves } = batch;
    for (let at = batch.settled; at < end; at++) {
      const resolve = resolves[at];
      if (resolve === undefined) continue;
      this.#notePassed(batch, at);
      resolves[at] = undefined;
      resolve(outcome);
    }
    batch.settled = Math.max(batch.settled, end);
  }
  // Forgets batches whose messages all have outcomes.
  #sweep(): void {
    let done = 0;
    for (const batch of this.#inFlight) {
      while (batch.settled < batch.resolves.length && batch.resolves[batch.settled] === undefined) ++batch.settled;
      if (batch.settled < batch.resolves.length) break;
      this.#bytes -= batch.bytes;
      ++done;
    }
    if (done === 0) return;
    this.#inFlight.splice(0, done);
    this.#finishFlushes();
    this.#wake();
  }

  // ---- retries

  #retry(batch: Batch, index: number, error: PublishError): void {
    const resolve = batch.resolves[index];
    if (resolve === undefined || batch.requests !== undefined) return;
    batch.resolves[index] = undefined;
    // A copy, which does not keep the frame's slab.
    const message = Buffer.from(this.#messageOf(batch, index));
    const retry = this.#track({ message, ack: batch.ack, keyed: batch.keyed, deadline: batch.deadline, resolve, promise: batch.promises[index] });
    this.#retries.onRejected(topicOf(message), batch.first + index, retry, error);
    this.#wake();
  }
  #queueBehindRetries(topic: string, payload: string | Uint8Array, options: PublishOptions, ack: Ack, timeout: number): Promise<Published> {
    const message = Buffer.concat([encode([[TOPIC, topic], [PAYLOAD, payload]]), tailOf(options, ack)]);
    let resolve!: Resolve;
    const promise = new Promise<Published>(settle => (resolve = settle));
    const keyed = isGiven(options.idempotencyKey);
    this.#retries.queue(topic, this.#track({ message, ack, keyed, deadline: performance.now() + timeout, resolve, promise }));
    return promise;
  }
  #track(retry: Omit<Retried, 'bytes'>): Retried {
    const { promise } = retry;
    const forget = (): void => void this.#retried.delete(promise);
    if (!this.#retried.has(promise)) promise.then(forget, forget);
    this.#retried.add(promise);
    return { ...retry, bytes: retry.message.length + OVERHEAD };
  }
  #resend({ message, ack, keyed, deadline, bytes, resolve, promise }: Retried): void {
    this.#cut();
    const first = ++this.#sequence;
    this.#writer.addEncoded(message);
    const frame = this.#writer.take(first, this.#abandonedBefore(first));
    this.#waiting.push({
      frame, requests: undefined, first, ack, keyed, deadline, bytes, resolves: [resolve], promises: [promise], settled: 0, state: 'waiting', again: false,
    });
    this.#bytes += bytes;
    this.#wake();
  }
  #notePassed(batch: Batch, index: number): void {
    if (!this.#retries.isEmpty && batch.requests === undefined) this.#retries.onPassed(topicOf(this.#messageOf(batch, index)), batch.first + index);
  }
  #messageOf(batch: Batch, index: number): Buffer {
    if (!this.#decoded.has(batch)) this.#decoded.set(batch, messagesOf(batch.frame!));
    return this.#decoded.get(batch)![index];
  }

  // ---- sessions and time

  /** A session continues: the broker has taken in all up to this sequence. */
  onResumed(through: number): void {
    const parts = this.#inFlight.flatMap(batch => this.#openParts(batch, through + 1));
    this.#inFlight = parts.filter(part => part.first <= through);
    this.#takeBack(parts.filter(part => part.first > through));
  }
  /** A session has begun that knows nothing of what was in flight. */
  onNewSession(): void {
    const error = new BelfryError('CONNECTION_LOST', 'the connection was lost before the publish result arrived', { retryable: true });
    const batches = this.#inFlight.splice(0);
    for (const batch of batches) {
      batch.again = true;
      if (batch.ack === 'none' || batch.ack === 'accepted') this.#giveUp(batch, new PublishError('unknown', error));
    }
    this.#takeBack(batches.flatMap(batch => this.#openParts(batch)));
  }
  #takeBack(batches: Batch[]): void {
    for (const batch of batches) batch.state = 'waiting';
    this.#waiting = [...batches, ...this.#waiting];
    this.#finishFlushes();
  }
  // Replaces a batch with its runs of messages that have no result. A run also ends before the sequence `border`.
  #openParts(batch: Batch, border = 0): Batch[] {
    const runs: { from: number; to: number }[] = [];
    batch.resolves.forEach((resolve, at) => {
      if (resolve === undefined) return;
      const last = runs.at(-1);
      if (last?.to === at && batch.first + at !== border) ++last.to;
      else runs.push({ from: at, to: at + 1 });
    });
    if (runs.length === 1 && runs[0].to - runs[0].from === batch.resolves.length) return [batch];
    // A write that ends late must not settle it.
    batch.state = 'waiting';
    this.#bytes -= batch.bytes;
    const messages = runs.length === 0 || batch.requests !== undefined ? [] : messagesOf(batch.frame!);
    return runs.map(({ from, to }) => {
      const first = batch.first + from;
      const requests = batch.requests?.slice(from, to);
      const writer = (this.#spare ??= new PublishWriter(this.#producer));
      const sizes = requests?.map(request => request.bytes) ?? messages.slice(from, to).map(message => writer.addEncoded(message) + OVERHEAD);
      const bytes = sizes.reduce((sum, size) => sum + size);
      this.#bytes += bytes;
      return {
        ...batch, first, requests, bytes, frame: requests ? batch.frame : writer.take(first, this.#abandonedBefore(first)), state: 'in flight',
        resolves: batch.resolves.slice(from, to), promises: batch.promises.slice(from, to), settled: 0,
      };
    });
  }

  /** When to call expire() next; Infinity: nothing waits. */
  get nextDeadline(): number {
    return Math.min(this.#soonest, this.#gatherEnd, this.#retries.due);
  }
  /** `why`: the broker cannot be reached, for this reason. */
  expire(now: number, why: BelfryError | undefined): void {
    if (this.#gatherEnd <= now) this.#cut();
    const late = (batch: Batch): boolean => {
      if (batch.deadline > now) return false;
      const unknown = batch.state !== 'waiting' || batch.again;
      const error = new BelfryError(isShortage(why) ? why!.code : 'TIMEOUT', `no publish result arrived in time${why ? `: ${why.message}` : ''}`, {
        retryable: true,
        cause: why,
      });
      this.#giveUp(batch, new PublishError(unknown ? 'unknown' : false, error));
      return true;
    };
    this.#waiting = this.#waiting.filter(batch => {
      if (!late(batch)) return true;
      this.#bytes -= batch.bytes;
      return false;
    });
    // The broker still answers for those: they leave in their order.
    this.#inFlight.forEach(late);
    this.#sweep();
    this.#finishFlushes();
    this.#retries.advance(now);
    this.#soonest = Infinity;
    for (const { deadline } of this.#waiting) this.#soonest = Math.min(this.#soonest, deadline);
    for (const { deadline } of this.#inFlight) if (deadline > now) this.#soonest = Math.min(this.#soonest, deadline);
  }
  close(error: BelfryError): void {
    this.#retries.close();
    this.#cut();
    for (const batch of this.#inFlight) this.#giveUp(batch, new PublishError('unknown', error));
    for (const batch of this.#waiting) this.#giveUp(batch, new PublishError(batch.again ? 'unknown' : false, error));
    this.#inFlight = [];
    this.#waiting = [];
    this.#bytes = 0;
    this.#finishFlushes();
  }

  /** Resolves when all that was published so far has an outcome. */
  async flush(): Promise<void> {
    const through = this.#sequence + this.#resolves.length;
    if (this.#unsettled <= through) await new Promise<void>(resolve => this.#flushes.push({ through, resolve }));
    if (this.#retried.size > 0) await Promise.allSettled(this.#retried);
  }
  #finishFlushes(): void {
    if (this.#flushes.length === 0) return;
    const unsettled = this.#unsettled;
    this.#flushes = this.#flushes.filter(({ through, resolve }) => {
      if (unsettled <= through) return true;
      resolve();
      return false;
    });
  }

  #giveUp(batch: Batch, error: PublishError): void {
    for (let at = batch.settled; at < batch.resolves.length; at++) this.#fail(batch, at, error);
  }
  #fail(batch: Batch, index: number, error: PublishError): void {
    const resolve = batch.resolves[index];
    if (resolve === undefined) return;
    batch.resolves[index] = undefined;
    if (error.published === 'unknown') {
      this.#abandoned = Math.max(this.#abandoned, batch.first + index);
      this.#notePassed(batch, index);
    }
    this.#report(batch.ack, resolve, batch.promises[index], error);
  }
  // A promise that nobody awaits must not end the process when it fails.
  #report(ack: Ack, resolve: Resolve, promise: Promise<Published>, error: PublishError): void {
    promise.catch(() => {});
    resolve(Promise.reject(error));
    // A program that asks for more than the usual outcome looks at it.
    if ((ack === 'none' || ack === 'accepted') && !this.#unreported.has(promise)) this.#onFailure(error);
  }
}

// Leaves the first `count` requests in the batch, and returns the others as a batch of their own.
function splitOff(batch: Batch, count: number): Batch {
  const requests = batch.requests!.splice(count);
  const bytes = requests.reduce((sum, request) => sum + request.bytes, 0);
  batch.bytes -= bytes;
  return { ...batch, requests, bytes, first: batch.first + count, resolves: batch.resolves.splice(count), promises: batch.promises.splice(count), settled: 0 };
}

function topicOf(publish: Buffer): string {
  return new Fields(publish, 0, publish.length).text(TOPIC);
}

function withTimeout(tail: Uint8Array, milliseconds: number): Uint8Array {
  if (!Number.isSafeInteger(milliseconds)) return tail;
  return Buffer.concat([encode([[wire.Publish.headers, [[wire.Header.key, 'belfry-timeout'], [wire.Header.value, String(milliseconds)]]]]), tail]);
}

function positionFrom(position: Fields, behind: number): Position {
  return { epoch: position.id(wire.Position.epoch), offset: position.number(wire.Position.offset) + behind };
}

function tailOf({ headers, key, counts, idempotencyKey }: PublishOptions, ack: Ack): Uint8Array {
  const fields: Field[] = [];
  if (headers !== undefined && headers !== null) {
    if (describe(headers) !== 'Object') throw new InvalidOption(`headers: must be an object, not ${describe(headers)}`);
    for (const [name, value] of Object.entries(headers)) {
      if (value !== undefined && value !== null) {
        fields.push([wire.Publish.headers, [[wire.Header.key, name], [wire.Header.value, textOrBytes(`header ${name}`, value)]]]);
      }
    }
  }
  if (key !== undefined && key !== null) fields.push([wire.Publish.key, textOrBytes('key', key)]);
  fields.push([wire.Publish.ack, ACKS.indexOf(ack)]);
  // A message of a log has a position, which comes with an outcome of its own.
  if (counts || ack === 'stored' || ack === 'replicated') fields.push([wire.Publish.wantOutcome, 1]);
  if (isGiven(idempotencyKey)) fields.push([wire.Publish.idempotencyKey, checkIdempotencyKey(idempotencyKey)]);
  return encode(fields);
}

function checkIdempotencyKey(key: unknown): string {
  if (typeof key !== 'string' || key === '') throw new InvalidOption(`idempotencyKey: must be a non-empty string, not ${describe(key)}`);
  if (Buffer.byteLength(key) <= IDEMPOTENCY_KEY_BYTES) return key;
  throw new PublishError(false, new BelfryError('BAD_IDEMPOTENCY_KEY', `the idempotency key has ${Buffer.byteLength(key)} bytes`));
}

function textOrBytes(name: string, value: unknown): string | Uint8Array {
  if (typeof value === 'string') return value;
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  if (typeof value === 'number' || typeof value === 'boolean' || typeof value === 'bigint') return String(value);
  throw new InvalidOption(`${name}: must be a string or bytes, not ${describe(value)}`);
}
