// SPDX-License-Identifier: Apache-2.0
//
// Asks the application for a new token before the login of a session ends.
import { BelfryError, toError } from './errors.js';
import { authorizationOf, type CheckedOptions } from './options.js';
import type { Timers } from './timers.js';

interface RenewalEvents {
  onToken(token: string): void;
  onFailed(why: BelfryError): void;
}

export class LoginRenewal {
  readonly #options: CheckedOptions;
  readonly #timers: Timers;
  readonly #events: RenewalEvents;
  #ends = Infinity;

  /** `timers`: of the connection, which clears them when it ends. */
  constructor(options: CheckedOptions, timers: Timers, events: RenewalEvents) {
    this.#options = options;
    this.#timers = timers;
    this.#events = events;
  }

  /** The broker has said when the login ends; 0: never. */
  endsIn(milliseconds: number): void {
    this.#ends = milliseconds === 0 ? Infinity : performance.now() + milliseconds;
    this.#plan();
  }

  #plan(): void {
    this.#timers.clear('login');
    const left = this.#ends - performance.now();
    if (left === Infinity || left <= 0 || typeof this.#options.token !== 'function') return;
    this.#timers.set('login', Math.max(left * 0.75, 1000), () => void this.#renew());
  }
  async #renew(): Promise<void> {
    try {
      this.#events.onToken((await authorizationOf(this.#options))!.slice('Bearer '.length));
    } catch (error) {
      this.#events.onFailed(new BelfryError('UNAUTHENTICATED', `cannot renew the login, retrying: ${toError(error).message}`, { cause: error }));
    }
    // The answer says when the new one ends. If it is the same token again, it is asked for more and more often.
    this.#plan();
  }
}
