// SPDX-License-Identifier: Apache-2.0
//
// All members and leases of one client. Each client has a holder of its own, also if it shares its connection.
//
//     HeldValues -> a HeldTopic for each topic -> a HeldKey for each key -> a Claim for each call
import type { Claim } from './claim.js';
import { OwnTopic, type Link } from './client-topics.js';
import type { BelfryError } from './errors.js';
import type { HeldKey } from './held-key.js';
import { HeldTopic } from './held-topic.js';
import type { Serving } from './serving.js';

// In ms.
const WATCH_CONNECTION_EVERY = 100;

export class HeldValues {
  readonly #link: Link;
  readonly #serving: Serving;
  readonly #holder: OwnTopic;
  readonly #topics = new Map<string, HeldTopic>();
  // From the first claim until nothing is held.
  #connectionWatch: NodeJS.Timeout | undefined;
  #draining = false;
  #onEmpty: (() => void) | undefined;

  constructor(link: Link, serving: Serving) {
    this.#link = link;
    this.#serving = serving;
    this.#holder = new OwnTopic(link, '$h', {
      onOpen: () => this.#keys().forEach(key => key.reconcile()),
      onMessage() {},
      onFailed: why => {
        // Without the holder's subscription the broker removes the values by itself.
        const keys = this.#keys();
        for (const key of keys) key.abandon();
        for (const key of keys) key.fail(why);
      },
    });
  }

  add(claim: Claim): Claim['result'] {
    this.#holder.open();
    (this.#topics.get(claim.topic) ?? this.#addTopic(claim.topic)).add(claim);
    return claim.result;
  }

  /**
   * Ends all claims, and resolves when their releases are stored. Leases are released when the client's `work` is finished, so that
   * their next holders find all of it stored.
   */
  async drain(why: BelfryError, handOver: boolean, work: Promise<void>): Promise<void> {
    this.#draining = true;
    // The listeners of a lease's signal find the client closed.
    await Promise.resolve();
    for (const key of this.#keys()) key.drain(why, handOver, work);
    await work;
    if (this.#topics.size > 0) await new Promise<void>(resolve => (this.#onEmpty = resolve));
  }
  /** After `drain`. The broker removes what is left after its `leaveAfter`. */
  close(): void {
    for (const key of this.#keys()) key.abandon();
    this.#holder.close();
  }

  #keys(): HeldKey[] {
    return [...this.#topics.values()].flatMap(topic => [...topic.keys.values()]);
  }
  #addTopic(name: string): HeldTopic {
    const topic = new HeldTopic(name, this.#link, this.#serving, this.#holder, () => this.#forget(name));
    this.#topics.set(name, topic);
    this.#link.connection.watchTopic(name);
    this.#connectionWatch ??= setInterval(() => this.#checkConnection(), WATCH_CONNECTION_EVERY).unref();
    return topic;
  }
  #forget(name: string): void {
    this.#topics.delete(name);
    this.#link.connection.contact.remove(name);
    if (this.#topics.size > 0) return;
    clearInterval(this.#connectionWatch);
    this.#connectionWatch = undefined;
    // The application may drop the client without closing it.
    if (!this.#draining) this.#holder.close();
    this.#onEmpty?.();
  }
  #checkConnection(): void {
    const { connection } = this.#link;
    const now = performance.now();
    for (const topic of connection.contact.inDanger(now)) {
      const away = now - connection.contact.dangerFrom(topic);
      for (const key of [...(this.#topics.get(topic)?.keys.values() ?? [])]) if (key.kind === 'lease') key.onAway(away);
    }
    connection.checkContact();
  }
}
