// SPDX-License-Identifier: Apache-2.0
//
// GroupRequest.Inventory (groups.proto): the stored messages that a worker holds, and its recent results, which a crash of the group's
// node may have lost.
import type { Task } from './attempt.js';
import type { Field } from './protobuf.js';
import { GroupFailure, GroupInventory } from './wire.js';

// In ms. The group does not store attempts that end sooner than SLOW.
const SLOW = 50;
const REPEAT_FOR = 10_000;
// These keep a request below its limit of 1 MiB.
const RESULTS_MAX = 2048;
const REASON_LENGTH_MAX = 100;

export class Inventory {
  #results: { at: number; field: Field }[] = [];

  /** `failure` is undefined if the handler has succeeded. */
  addResult({ id, sent, message }: Task, failure: string | undefined, now: number): void {
    if (now - sent < SLOW || message.position === undefined) return;
    const field: Field = failure === undefined
      ? [GroupInventory.done, id]
      : [GroupInventory.failed, [[GroupFailure.id, id], [GroupFailure.reason, failure.slice(0, REASON_LENGTH_MAX)]]];
    if (this.#results.push({ at: now, field }) > RESULTS_MAX) this.#results.shift();
  }

  fields(held: Task[], now: number): Field[] {
    this.#results = this.#results.filter(({ at }) => now - at < REPEAT_FOR);
    const stored = held.filter(({ message }) => message.position !== undefined);
    return [...stored.map(({ id }): Field => [GroupInventory.held, id]), ...this.#results.map(({ field }) => field)];
  }
}
