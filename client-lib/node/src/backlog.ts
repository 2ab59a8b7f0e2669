// SPDX-License-Identifier: Apache-2.0
//
// What waits for the handlers of a connection. Its pings report the counts to operators.

export class Backlog {
  /** Messages that wait for handlers. */
  queued = 0;
  /** By full queues, since the last ping. */
  dropped = 0;
  /** Numbers the items of all queues in their order of arrival. */
  arrivals = 0;

  /** `queued` and `dropped`, as a ping can hold them. */
  report(): { queued: number; dropped: number } {
    const report = { queued: Math.min(this.queued, 2 ** 32 - 1), dropped: Math.min(this.dropped, 2 ** 32 - 1) };
    this.dropped = 0;
    return report;
  }
}
