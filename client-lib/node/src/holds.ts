// SPDX-License-Identifier: Apache-2.0
//
// What the application has of a held value: a member, or a lease.
import type { Claim } from './claim.js';
import type { BelfryError } from './errors.js';
import type { Payload } from './payload.js';
import type { RequestHandler } from './serving.js';

export interface HoldOptions {
  /** The broker removes the value when this client has had no connection for so long: milliseconds, or for instance '30s'. 1 s to 1 h; 10 s. */
  leaveAfter?: number | string;
  /** Answers requests that have this `key`, for as long as it is held. */
  onRequest?: RequestHandler;
  /** How long the call may wait, in ms or as '2s'. No limit by default, except 10,000 for `tryAcquire`. */
  timeout?: number | string;
}
export interface JoinOptions extends HoldOptions {
  /** The member was lost, and the broker refuses to take it again. */
  onEnd?: (error: BelfryError) => void;
  /** Leaves, or gives up joining. */
  signal?: AbortSignal;
}
export interface AcquireOptions extends HoldOptions {
  /** What others read as the value of the key: at most 16 KiB. By default the client's name. */
  data?: Payload;
  /** Gives up waiting. A lease that has been acquired stays. */
  signal?: AbortSignal;
}

/** One join. The member stays in the topic until all its joins, of all clients, have left. */
export class Member implements AsyncDisposable {
  readonly topic: string;
  readonly key: string;
  readonly #claim: Claim;

  /** @internal */
  constructor(claim: Claim) {
    this.topic = claim.topic;
    this.key = claim.key;
    this.#claim = claim;
  }

  /** This join has ended. */
  get closed(): boolean {
    return this.#claim.state === 'ended';
  }
  /** Replaces the data. Resolves when it is stored, or later data is. */
  update(data: Payload): Promise<void> {
    return this.#claim.update(data);
  }
  /** Resolves when the leave is stored, or the first attempt has failed; the client then goes on trying. Never rejects. */
  leave(): Promise<void> {
    return this.#claim.release();
  }
  [Symbol.asyncDispose](): Promise<void> {
    return this.leave();
  }
}

/** A key that no other client has. A lease that is lost has ended; acquire the key again. */
export class Lease implements AsyncDisposable {
  readonly topic: string;
  readonly key: string;
  /** Greater than that of each earlier lease of the topic. Write it with all that the lease protects, and let storage refuse lower ones. */
  readonly fencingToken: number;
  /** Aborts when the lease ends. The code of its reason is LEASE_LOST, or CLIENT_CLOSED after `release()` and `client.close()`. */
  readonly signal: AbortSignal;
  readonly #claim: Claim;

  /** @internal */
  constructor(claim: Claim, fencingToken: number, signal: AbortSignal) {
    this.topic = claim.topic;
    this.key = claim.key;
    this.fencingToken = fencingToken;
    this.signal = signal;
    this.#claim = claim;
  }

  /** Replaces the data; the fencing token stays. Resolves when it is stored, or later data is. */
  update(data: Payload): Promise<void> {
    return this.#claim.update(data);
  }
  /** Resolves when the release is stored, or the first attempt has failed; the client then goes on trying. Never rejects. */
  release(): Promise<void> {
    return this.#claim.release();
  }
  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}
