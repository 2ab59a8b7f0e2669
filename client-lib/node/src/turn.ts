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

/** In ms: for how long consumers have kept the event loop in this turn. */
export function turnLength(): number {
  return isCounting ? performance.now() - began : 0;
}

/** The share that one consumer has of each turn of the event loop. */
export class Turn {
  #number = -1;
  #ends = 0;
  #messages = 0;
  #resume: (() => void) | undefined;

  /** To be called for each message. The time runs from the first call in a turn. */
  isOver(): boolean {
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
  /** Calls `resume` after timers and I/O have run, or at `endWait`. */
  wait(resume: () => void): void {
    this.endWait();
    this.#resume = resume;
    afterTimers(() => this.#resume === resume && this.endWait());
  }
  endWait(): void {
    const resume = this.#resume;
    this.#resume = undefined;
    resume?.();
  }
}
