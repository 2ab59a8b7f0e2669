// SPDX-License-Identifier: Apache-2.0
//
// Waits between attempts: each twice as long as the one before, shortened by chance, so that clients that lost the same node
// do not all come back at once.
export class Backoff {
  readonly #first: number;
  readonly #longest: number;
  #next: number;

  constructor(first: number, longest: number) {
    this.#first = this.#next = first;
    this.#longest = longest;
  }

  next(): number {
    const wait = this.#next;
    this.#next = Math.min(2 * wait, this.#longest);
    return wait * (0.5 + Math.random() / 2);
  }
  reset(): void {
    this.#next = this.#first;
  }
}
