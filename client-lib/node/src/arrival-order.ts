// SPDX-License-Identifier: Apache-2.0
//
// Keeps the order of live messages and gaps across the subscriptions of a connection. Once one item has to wait for the next turn,
// all later ones wait behind it. Each stays in its subscription's queue, whose limits apply, and this merges the queues by arrival:
//
//     rooms.a   [1] [4] [5]
//     rooms.b   [2] [3]          handled as 1 2 3 4 5
import type { SharedTurn } from './turn.js';

/** A subscription whose handler waits only for its place in the order. */
export interface Waiter {
  /** The arrival number of its first item, which rises when its queue overflows. undefined: it no longer waits. */
  readonly firstArrival: number | undefined;
  /** Its handler is known to return no promise. */
  readonly isSync: boolean;
  handleFirst(): void;
}

interface Entry {
  arrival: number;
  waiter: Waiter;
}

export class ArrivalOrder {
  readonly #turn: SharedTurn;
  // A binary heap, the earliest first. An outdated entry is corrected when it reaches the top.
  readonly #heap: Entry[] = [];

  constructor(turn: SharedTurn) {
    this.#turn = turn;
  }

  get isEmpty(): boolean {
    return this.#heap.length === 0;
  }
  /** The waiter's only item must be the latest of the connection. */
  add(waiter: Waiter): void {
    this.#heap.push({ arrival: waiter.firstArrival!, waiter });
    this.#turn.wait(this.#resume);
  }
  /** Handles the earliest item now, whether or not the turn is over. */
  step(): void {
    // The call starts the turn's clock.
    this.#turn.isOver();
    this.#first()?.handleFirst();
    // A waiter that has finished leaves the heap before it can be added again.
    this.#first();
  }

  readonly #resume = (): void => {
    this.step();
    for (let waiter; (waiter = this.#first()) !== undefined; waiter.handleFirst()) {
      if (!this.#turn.admits(waiter.isSync)) return this.#turn.wait(this.#resume);
    }
  };

  #first(): Waiter | undefined {
    const heap = this.#heap;
    while (heap.length > 0) {
      const top = heap[0];
      const arrival = top.waiter.firstArrival;
      if (arrival === top.arrival) return top.waiter;
      if (arrival !== undefined) top.arrival = arrival;
      const moved = arrival === undefined ? heap.pop()! : top;
      if (heap.length > 0) this.#siftDown(moved);
    }
    return undefined;
  }
  #siftDown(entry: Entry): void {
    const heap = this.#heap;
    let at = 0;
    for (let child = 1; child < heap.length; at = child, child = 2 * at + 1) {
      if (child + 1 < heap.length && heap[child + 1].arrival < heap[child].arrival) ++child;
      if (entry.arrival <= heap[child].arrival) break;
      heap[at] = heap[child];
    }
    heap[at] = entry;
  }
}
