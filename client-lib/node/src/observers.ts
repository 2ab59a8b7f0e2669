// SPDX-License-Identifier: Apache-2.0
//
// The callbacks of the clients that share a connection. A web server may call connect() in each request and never close those clients,
// so beyond a fixed number, callbacks last only as long as the application keeps their client.
import type { BelfryError } from './errors.js';
import type { State } from './options.js';

export interface Observer {
  onNotice?: ((notice: Error) => void) | undefined;
  onState?: ((state: State, why: BelfryError | undefined) => void) | undefined;
}

const KEPT_MAX = 100;

export class Observers implements Iterable<Observer> {
  readonly #kept = new Set<Observer>();
  readonly #weak = new Set<WeakRef<Observer>>();
  readonly #collected = new FinalizationRegistry<WeakRef<Observer>>(reference => this.#weak.delete(reference));

  /** Returns a function that removes the observer. Keeping that function keeps the observer. */
  add(observer: Observer): () => void {
    if (observer.onNotice === undefined && observer.onState === undefined) return () => {};
    if (this.#kept.size < KEPT_MAX) {
      this.#kept.add(observer);
      return () => void this.#kept.delete(observer);
    }
    const reference = new WeakRef(observer);
    this.#weak.add(reference);
    this.#collected.register(observer, reference, observer);
    return () => {
      this.#weak.delete(reference);
      this.#collected.unregister(observer);
    };
  }

  *[Symbol.iterator](): Iterator<Observer> {
    yield* this.#kept;
    for (const reference of this.#weak) {
      const observer = reference.deref();
      if (observer !== undefined) yield observer;
    }
  }
}
