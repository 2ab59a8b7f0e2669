// SPDX-License-Identifier: Apache-2.0
//
// Problems that belong to no single call, on their way to the application.
import { BelfryError, guard, toError } from './errors.js';
import type { Observer } from './observers.js';

// In ms: how often there is a process warning of one kind, or a notice of failed publishes.
const WARNINGS_EVERY = 10_000;

export class Notices {
  readonly #listeners: Iterable<Observer>;
  // How many followed the first warning of each kind.
  readonly #warnings = new Map<string, number>();
  // Since the last notice.
  #failedPublishes = 0;
  #lastFailure: BelfryError | undefined;
  #failureTimer: NodeJS.Timeout | undefined;

  constructor(listeners: Iterable<Observer>) {
    this.#listeners = listeners;
  }

  /** Something that belongs to no call. If nobody listens, it becomes a warning of the process. */
  report(notice: Error): void {
    if (!this.#deliver(notice)) this.#warn(notice);
  }
  /** Returns whether the application listens to notices. */
  #deliver(notice: Error): boolean {
    let heard = false;
    for (const { onNotice } of [...this.#listeners]) {
      if (onNotice === undefined) continue;
      heard = true;
      guard(() => onNotice(notice), error => this.#warn(toError(error)));
    }
    return heard;
  }

  // Of each kind the first, and then how many followed: a handler may fail at every message.
  #warn(notice: Error): void {
    const { message, name } = notice;
    const kind = notice instanceof BelfryError ? notice.code : name;
    const more = this.#warnings.get(kind);
    this.#warnings.set(kind, (more ?? -1) + 1);
    if (more !== undefined) return;
    emitWarning(notice);
    setTimeout(() => {
      const followed = this.#warnings.get(kind) ?? 0;
      this.#warnings.delete(kind);
      const warnings = followed === 1 ? 'warning' : 'warnings';
      if (followed > 0) process.emitWarning(`${followed} more ${warnings} like this one: ${message}`, { type: name });
    }, WARNINGS_EVERY).unref();
  }

  /** Many programs do not await publishes. Their failures must be reported, but must not flood the log. */
  publishFailed(error: BelfryError): void {
    ++this.#failedPublishes;
    if (this.#failureTimer !== undefined) {
      this.#lastFailure = error;
      return;
    }
    this.#failureTimer = setTimeout(() => {
      this.#failureTimer = undefined;
      if (this.#failedPublishes > 0) this.#reportFailures(this.#lastFailure!);
    }, WARNINGS_EVERY).unref();
    this.#reportFailures(error);
  }
  #reportFailures(error: BelfryError): void {
    const count = this.#failedPublishes === 1 ? 'a publish' : `${this.#failedPublishes} publishes`;
    this.#failedPublishes = 0;
    const notice = new BelfryError(error.code, `${count} failed: ${error.message}`, { told: true, cause: error });
    // Not through `#warn`, which would leave out the count.
    if (!this.#deliver(notice)) emitWarning(notice);
  }

  /** Reports the publishes that have failed since the last notice. */
  close(): void {
    clearTimeout(this.#failureTimer);
    if (this.#failedPublishes > 0) this.#reportFailures(this.#lastFailure!);
  }
}

// With the stack of the error in the application's code, if there is one.
function emitWarning({ message, name, cause }: Error): void {
  process.emitWarning(message, { type: name, detail: cause instanceof Error && !(cause instanceof BelfryError) ? cause.stack : undefined });
}
