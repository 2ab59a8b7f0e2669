// SPDX-License-Identifier: Apache-2.0
//
// One call of join, acquire or tryAcquire: its arguments, and its promises. Its HeldKey decides, and reports here.
//
//     waiting -> held -> ended          waiting -> ended
import { checkFunctions, checkNames, checkSignal } from './arguments.js';
import { addressOf, checkTopic } from './client-topics.js';
import { BelfryError, guard, InvalidOption, isShortage, toError } from './errors.js';
import { Lease, Member, type AcquireOptions, type JoinOptions } from './holds.js';
import { encodePayload } from './payload.js';
import type { RequestHandler } from './serving.js';
import { millisecondsOf } from './quantity.js';
import { checkKey } from './values.js';
import { limitWait, timeoutOf } from './wait-limit.js';

/** What a claim needs of its key. */
export interface ClaimOwner {
  /** Returns the version of the key that has the claim's new data. */
  update(claim: Claim): number;
  remove(claim: Claim): Promise<void>;
  /** What keeps the broker from taking the claim for now. */
  obstacle(claim: Claim): BelfryError | undefined;
  notice(error: Error): void;
}

const LEASE_OPTIONS = new Set(['leaveAfter', 'onRequest', 'timeout', 'data', 'signal']);
const OPTIONS = { join: new Set(['leaveAfter', 'onRequest', 'timeout', 'onEnd', 'signal']), acquire: LEASE_OPTIONS, tryAcquire: LEASE_OPTIONS };
const DATA_BYTES_MAX = 16 << 10;

export type ClaimCall = keyof typeof OPTIONS;

export class Claim {
  readonly call: ClaimCall;
  readonly kind: 'member' | 'lease';
  readonly topic: string;
  readonly key: string;
  readonly leaveAfter: number;
  readonly onRequest: RequestHandler | undefined;
  /** undefined: tryAcquire has found the key taken. */
  readonly result: Promise<Member | Lease | undefined>;
  data: Buffer;
  state: 'waiting' | 'held' | 'ended' = 'waiting';
  /** The first version of the key that includes this claim. */
  since = 0;

  readonly #options: JoinOptions;
  readonly #timeout: number;
  #owner!: ClaimOwner;
  #resolve!: (result: Member | Lease | undefined) => void;
  #reject!: (why: Error) => void;
  #endWait: (() => void) | undefined;
  #leaseEnding: AbortController | undefined;
  #updates: { version: number; resolve: () => void; reject: (why: Error) => void }[] = [];
  #endReason: Error | undefined;
  #removed = Promise.resolve();

  /** Throws if an argument is wrong. */
  constructor(call: ClaimCall, topic: string, key: unknown, data: unknown, options: JoinOptions & AcquireOptions) {
    checkTopic(topic);
    checkNames(call, options, OPTIONS[call]);
    checkFunctions(options, ['onRequest', 'onEnd']);
    checkSignal(options.signal);
    this.call = call;
    this.kind = call === 'join' ? 'member' : 'lease';
    this.topic = topic;
    // As it comes back from the broker, which differs for half a character.
    this.key = Buffer.from(checkKey(key)).toString();
    this.data = checkData(data);
    this.leaveAfter = Math.ceil(millisecondsOf('leaveAfter', options.leaveAfter ?? 10_000));
    if (this.leaveAfter < 1000 || this.leaveAfter > 3_600_000) throw new InvalidOption(`leaveAfter: must be 1 s to 1 h, not ${this.leaveAfter} ms`);
    this.onRequest = options.onRequest;
    if (this.onRequest !== undefined) addressOf(topic, this.key);
    this.#timeout = timeoutOf(options.timeout ?? (call === 'tryAcquire' ? 10_000 : Infinity));
    this.#options = options;
    this.result = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  /** For error messages. */
  get name(): string {
    return `the ${this.kind} ${this.key} of ${this.topic}`;
  }

  // ---- for the application

  update(data: unknown): Promise<void> {
    const stored = new Promise<void>((resolve, reject) => {
      if (this.#endReason !== undefined) throw this.#endReason;
      this.data = checkData(data);
      this.#updates.push({ version: this.#owner.update(this), resolve, reject });
    });
    // As of publish(): a program that does not await it does not end by it.
    stored.catch(() => {});
    return stored;
  }
  release(): Promise<void> {
    this.cancel(new BelfryError('CLIENT_CLOSED', `${this.name} ${this.kind === 'lease' ? 'was released' : 'has left'}`, { told: true }));
    return this.#removed;
  }

  // ---- for the key

  begin(owner: ClaimOwner): void {
    this.#owner = owner;
    this.#endWait = limitWait(this.#timeout, this.#options.signal, () => this.#timeOut(), reason => this.cancel(reason));
  }
  #timeOut(): void {
    const cause = this.#owner.obstacle(this);
    const why = `${this.name} was not ${this.kind === 'lease' ? 'acquired' : 'stored'} within ${this.#timeout} ms${cause ? `: ${cause.message}` : ''}`;
    this.fail(new BelfryError(isShortage(cause) ? cause!.code : 'TIMEOUT', why, { retryable: true, told: true, cause }));
  }
  /** `number`: of a lease. */
  onHeld(number: number): void {
    if (this.state !== 'waiting') return;
    this.state = 'held';
    this.#endWait!();
    if (this.kind === 'member') {
      this.#endWait = limitWait(Infinity, this.#options.signal, () => {}, reason => this.cancel(reason));
      return this.#resolve(new Member(this));
    }
    this.#leaseEnding = new AbortController();
    const lease = new Lease(this, number, this.#leaseEnding.signal);
    // A loss that the same read of the connection brings rejects the call instead.
    queueMicrotask(() => this.#resolve(lease));
  }
  onStored(version: number): void {
    const later = this.#updates.findIndex(update => update.version > version);
    for (const { resolve } of this.#updates.splice(0, later === -1 ? Infinity : later)) resolve();
  }
  /** Somebody else has the lease. */
  onTaken(): void {
    if (this.call !== 'tryAcquire' || this.state !== 'waiting') return;
    this.#resolve(undefined);
    void this.release();
  }

  /** Ends the claim, as the application has asked. */
  cancel(why: Error): void {
    // A program that closes what it did not wait for does nothing wrong.
    this.result.catch(() => {});
    this.#end(why);
  }
  /** Ends the claim against the application's will. */
  fail(why: BelfryError): void {
    if (this.state !== 'held') return this.#end(why);
    if (this.kind === 'lease') return this.lose(why.message, why);
    this.#end(why);
    const { onEnd } = this.#options;
    if (onEnd === undefined) return this.#owner.notice(new BelfryError(why.code, `${this.name} has ended: ${why.message}`, { told: true, cause: why }));
    guard(() => onEnd(why), error => {
      this.#owner.notice(new BelfryError('HANDLER_THREW', `onEnd of ${this.name} threw: ${toError(error).message}`, { cause: error }));
    });
  }
  lose(why: string, cause?: Error): void {
    this.#end(new BelfryError('LEASE_LOST', `${this.name} was lost: ${why}`, { retryable: true, cause }));
  }

  #end(why: Error): void {
    if (this.state === 'ended') return;
    this.state = 'ended';
    this.#endReason = why;
    this.#endWait!();
    this.#reject(why);
    for (const { reject } of this.#updates.splice(0)) reject(why);
    // The release is sent in a later tick, so the signal of a lease aborts first.
    this.#removed = this.#owner.remove(this);
    this.#leaseEnding?.abort(why);
  }
}

// A copy: the data is written again whenever the value is lost.
function checkData(data: unknown): Buffer {
  const bytes = Buffer.from(data === undefined ? '' : encodePayload(data));
  if (bytes.length > DATA_BYTES_MAX) {
    throw new BelfryError('PAYLOAD_TOO_LARGE', `the data of a member or lease must be at most 16 KiB, not ${bytes.length} bytes`, { told: true });
  }
  // An empty message would be a release.
  return bytes.length === 0 ? Buffer.from('{}') : bytes;
}
