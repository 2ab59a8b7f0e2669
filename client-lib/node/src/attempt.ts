// SPDX-License-Identifier: Apache-2.0
//
// One delivery of a message to a worker, and its deadline. It has a timer only while somebody waits for the deadline.
import { isGiven } from './arguments.js';
import { BelfryError } from './errors.js';
import type { Message } from './message.js';
import { millisecondsOf } from './quantity.js';

/** The second argument of a worker's handler. */
export interface Attempt {
  /**
   * Aborts with the code TIMEOUT when the deadline passes or the group voids the attempt, or with CLIENT_CLOSED when `close()` stops
   * waiting for the handler. The group then delivers the message again.
   */
  readonly signal: AbortSignal;
  /**
   * Sets the deadline to `time` from now: milliseconds, or for instance '5m'. By default the group's deadline; at most 1 day. Has no
   * effect once the deadline has passed.
   */
  readonly extendDeadline: (time?: number | string) => void;
}

/** What a task needs of its worker. */
export interface TaskOwner {
  group: string;
  onExtended(): void;
}

// In ms.
const EXTENSION_MAX = 86_400_000;

export class Task implements Attempt {
  /** The receipt. */
  readonly id: number;
  readonly message: Message;
  /** When the group sent the message, as `performance.now()`. */
  readonly sent: number;
  /** As `performance.now()`. After that another worker may have the message. */
  deadline: number;
  extended = false;
  /** No notice is due any more when the handler is past its deadline. */
  reported = false;
  readonly #owner: TaskOwner;
  readonly #groupDeadline: number;
  #finished = false;
  #voided = false;
  #controller: AbortController | undefined;
  #onOver: (() => void) | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(owner: TaskOwner, id: number, message: Message, deadline: number, groupDeadline: number) {
    this.#owner = owner;
    this.id = id;
    this.message = message;
    this.sent = deadline - groupDeadline;
    this.deadline = deadline;
    this.#groupDeadline = groupDeadline;
  }

  // ---- for the handler

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    // A handler that blocks the event loop holds up the timer.
    if (this.#timer === undefined || performance.now() >= this.deadline) this.#watch();
    return this.#controller.signal;
  }
  // A getter, so that handlers can destructure it and those that do not pay for no closure.
  get extendDeadline(): Attempt['extendDeadline'] {
    return time => {
      const extension = Math.min(isGiven(time) ? millisecondsOf('extendDeadline', time) : this.#groupDeadline, EXTENSION_MAX);
      const now = performance.now();
      if (this.#finished || now >= this.deadline) return;
      this.deadline = now + extension;
      this.extended = true;
      if (this.#timer !== undefined) this.#watch();
      this.#owner.onExtended();
    };
  }

  // ---- for the worker

  get lateness(): BelfryError {
    if (this.#voided) {
      return new BelfryError('TIMEOUT', `group ${this.#owner.group} has voided an attempt for a message of ${this.message.topic}, ` +
        'which another worker may have by now', { told: true });
    }
    return new BelfryError('TIMEOUT', `the handler of group ${this.#owner.group} is past its deadline for a message of ${this.message.topic}; ` +
      'raise the deadline, or call extendDeadline()', { told: true });
  }
  /** Resolves when the handler has returned or the deadline has passed. For one caller. */
  over(): Promise<void> {
    return new Promise(resolve => {
      this.#onOver = resolve;
      this.#watch();
    });
  }
  /** The group has ended the attempt before its deadline. */
  void(now: number): void {
    if (now >= this.deadline) return;
    this.#voided = true;
    this.deadline = now;
    this.#watch();
  }

  /** The client closes before the handler has returned. */
  abandon(): void {
    this.reported = true;
    (this.#controller ??= new AbortController()).abort(new BelfryError('CLIENT_CLOSED', 'the client was closed before the handler had finished'));
  }
  /** The handler has returned. The signal of one that was in time never aborts. */
  finish(now: number): void {
    this.#finished = true;
    if (now < this.deadline) this.deadline = Infinity;
    if (this.#timer !== undefined) this.#watch();
  }

  #watch(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const left = this.deadline - performance.now();
    if (left > 0 && !this.#finished) {
      this.#timer = setTimeout(() => this.#watch(), Math.ceil(left)).unref();
      return;
    }
    if (left <= 0 && this.#controller?.signal.aborted === false) this.#controller.abort(this.lateness);
    this.#onOver?.();
  }
}
