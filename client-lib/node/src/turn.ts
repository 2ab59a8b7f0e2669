// SPDX-License-Identifier: Apache-2.0
//
// Handlers that compute, or await only what is ready, would consume a whole backlog in one turn of the event loop. Until then, no position
// would be saved, no heartbeat sent, and no lease reported as lost.
import timers from 'node:timers';

// Fake timers that an application's tests install later must not stop its subscriptions.
const { setImmediate } = timers;
// In ms.
const TURN_MAX = 50;
// In ms: each message extends the turn. A consumer this fast soon runs out of input, and yielding would only make its messages queue.
const PER_MESSAGE = 0.01;
// After so many messages in a turn, the clock is read only for every 16th.
const MANY = 256;
// Loops and async handlers compute only after a whole frame is handed over, when no clock can stop them. So many may start that way in a turn.
const ASYNC_STARTS_MAX = 8;
// Each consumer that a turn may resume costs an immediate, even if the turn is over by then.
const RESUMES_MAX = 256;

// Counts the turns in which a consumer has asked.
let turns = 0;
let isCounting = false;
// When the first consumer asked in this turn.
let began = 0;

// A single immediate can run before the timers.
function afterTimers(then: () => void): void {
  setImmediate(() => setImmediate(then));
}
/** Resolves after timers and I/O have run. */
export function nextTurn(): Promise<void> {
  return new Promise(afterTimers);
}

/** `isGranted`: it has waited for its place in a shared turn, and may handle one message without asking. */
type Resume = (isGranted: boolean) => void;

/** The share that one consumer has of each turn of the event loop. */
export class Turn {
  #number = -1;
  #ends = 0;
  #messages = 0;
  #resume: Resume | undefined;
  readonly #shared: SharedTurn | undefined;

  constructor(shared?: SharedTurn) {
    this.#shared = shared;
  }

  /** The turn of its connection, while that replaces its own. */
  get shared(): SharedTurn | undefined {
    return this.#shared?.applies() ? this.#shared : undefined;
  }

  /** To be called for each message. The time runs from the first call in a turn. */
  isOver(): boolean {
    const { shared } = this;
    if (shared !== undefined) return shared.isOver();
    if (this.#number === turns) {
      const messages = ++this.#messages;
      return (messages < MANY || messages % 16 === 0) && performance.now() >= this.#ends + messages * PER_MESSAGE;
    }
    this.#number = turns;
    this.#messages = 0;
    this.#ends = performance.now() + TURN_MAX;
    if (!isCounting) {
      isCounting = true;
      began = performance.now();
      setImmediate(() => {
        isCounting = false;
        ++turns;
      });
    }
    return false;
  }
  /** Resolves after timers and I/O have run. */
  next(): Promise<unknown> {
    const { shared } = this;
    return shared === undefined ? nextTurn() : new Promise(resolve => shared.wait(resolve));
  }
  /** Calls `resume` after timers and I/O have run, or at `endWait`. */
  wait(resume: Resume): void {
    this.endWait();
    this.#resume = resume;
    const { shared } = this;
    if (shared !== undefined) shared.wait(this.#grant);
    else afterTimers(() => this.#resume === resume && this.endWait());
  }
  endWait(isGranted = false): void {
    const resume = this.#resume;
    if (resume === undefined) return;
    this.#resume = undefined;
    this.#shared?.forget(this.#grant);
    resume(isGranted);
  }
  readonly #grant = (): void => this.endWait(true);
}

/** One share for all consumers of a connection, whose own shares would add up. Those that have to wait go on in their order. */
export class SharedTurn {
  #turn = new Turn();
  // Values of `turns`.
  #overIn = -1;
  #startsIn = -1;
  #asyncStarts = 0;
  readonly #waiting = new Set<Resume>();
  #isPlanned = false;

  constructor(readonly applies: () => boolean) {}

  /** To be called before each message. */
  isOver(): boolean {
    if (this.#overIn !== turns && this.#turn.isOver()) this.#overIn = turns;
    return this.#overIn === turns;
  }
  /** In place of `isOver`: whether a consumer may get a message without `wait`. Only a few loops and async handlers may in each turn. */
  admits(isSync: boolean): boolean {
    return !this.isOver() && (isSync || this.#startsIn !== turns || this.#asyncStarts < ASYNC_STARTS_MAX);
  }
  /** In ms: for how long consumers have kept the event loop in this turn. */
  get length(): number {
    return isCounting ? performance.now() - began : 0;
  }
  onAsyncStart(): void {
    this.#asyncStarts = this.#startsIn === turns ? this.#asyncStarts + 1 : 1;
    this.#startsIn = turns;
  }

  wait(resume: Resume): void {
    this.#waiting.add(resume);
    this.#plan();
  }
  forget(resume: Resume): void {
    this.#waiting.delete(resume);
  }
  // Two immediates deep, so that timers and I/O run first. Each consumer has an immediate of its own, so that its promises run before
  // the clock is read for the next.
  #plan(): void {
    if (this.#isPlanned || this.#waiting.size === 0) return;
    this.#isPlanned = true;
    setImmediate(() => {
      // Messages that have just arrived must not use up the time of those that wait.
      setImmediate(() => {
        this.#turn = new Turn();
        this.#overIn = -1;
      });
      for (let count = Math.min(this.#waiting.size, RESUMES_MAX); count > 0; count--) setImmediate(() => this.#resumeFirst());
      setImmediate(() => {
        this.#isPlanned = false;
        this.#plan();
      });
    });
  }
  #resumeFirst(): void {
    const [resume] = this.#waiting;
    if (resume === undefined || this.isOver()) return;
    this.#waiting.delete(resume);
    resume(true);
  }
}
