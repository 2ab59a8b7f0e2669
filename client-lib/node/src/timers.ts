// SPDX-License-Identifier: Apache-2.0

// Of a timer: 24 days.
const LONGEST = 2 ** 31 - 1;

/** At most one timer for each name. */
export class Timers {
  readonly #timers = new Map<string, NodeJS.Timeout>();

  set(name: string, milliseconds: number, then: () => void, keepsProcess = false): void {
    this.clear(name);
    const timer = setTimeout(() => {
      this.#timers.delete(name);
      then();
    }, Math.min(milliseconds, LONGEST));
    if (!keepsProcess) timer.unref();
    this.#timers.set(name, timer);
  }
  clear(name: string): void {
    clearTimeout(this.#timers.get(name));
    this.#timers.delete(name);
  }
  clearAll(): void {
    for (const name of this.#timers.keys()) this.clear(name);
  }
}
