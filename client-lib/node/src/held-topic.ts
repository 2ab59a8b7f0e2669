// SPDX-License-Identifier: Apache-2.0
//
// Follows a client's own keys in the log of a topic, and so learns of each that is removed, by whatever cause.
import type { Claim } from './claim.js';
import { watch, type Link, type OwnTopic } from './client-topics.js';
import { BelfryError } from './errors.js';
import { CheckedFilter } from './filter.js';
import { HeldKey, type KeyOwner } from './held-key.js';
import type { Message } from './message.js';
import type { Serving } from './serving.js';
import type { Subscription } from './subscription.js';

// In ms. By then the client's own write has come back in its subscription, unless the log was lost.
const CHECK_EPOCH_AFTER = 1000;

export class HeldTopic implements KeyOwner {
  readonly link: Link;
  readonly serving: Serving;
  readonly keys = new Map<string, HeldKey>();
  readonly #name: string;
  readonly #holder: OwnTopic;
  readonly #onEmpty: () => void;
  #log: Subscription | undefined;
  #confirmed = false;
  // The keys that the broker may not select by the time of their first write.
  readonly #unselected = new Set<HeldKey>();
  // Of the log in which the subscription has a position.
  #epoch: string | undefined;
  #epochCheck: NodeJS.Timeout | undefined;
  // The code of the last notice, until a write has an outcome.
  #noticed: string | undefined;

  constructor(name: string, link: Link, serving: Serving, holder: OwnTopic, onEmpty: () => void) {
    this.#name = name;
    this.link = link;
    this.serving = serving;
    this.#holder = holder;
    this.#onEmpty = onEmpty;
  }

  add(claim: Claim): void {
    const key = this.keys.get(claim.key) ?? new HeldKey(this, claim);
    if (key.kind !== claim.kind) throw new BelfryError('CONDITION_FAILED', `${claim.name} is a ${key.kind} of this client, and cannot be both`, { told: true });
    this.#log ??= this.#follow([claim.key]);
    this.keys.set(claim.key, key);
    if (this.#log.keys?.has(claim.key) === false) this.#select(this.#log, key);
    key.add(claim);
  }

  holder(): string {
    return this.#holder.name;
  }
  isReady(key: HeldKey): boolean {
    return this.#confirmed && this.#holder.isOpen && !this.#unselected.has(key);
  }
  refusal(): BelfryError | undefined {
    return this.#holder.refusal ?? this.#log?.route?.refusal;
  }
  onShortage(why: BelfryError): void {
    if (this.#noticed === why.code) return;
    this.#noticed = why.code;
    const notice = `the broker is temporarily refusing members and leases of ${this.#name}; retrying: ${why.message}`;
    this.link.connection.notices.report(new BelfryError(why.code, notice, { told: true }));
  }
  onOutcome(epoch: string): void {
    this.#noticed = undefined;
    this.link.connection.contact.confirm(this.#name, performance.now());
    if (epoch !== this.#epoch) this.#checkEpochLater();
  }
  forget(key: HeldKey): void {
    if (this.keys.get(key.key) !== key) return;
    this.keys.delete(key.key);
    if (this.keys.size > 0) return this.#log?.keys && this.#log.removeKeys([key.key]);
    clearTimeout(this.#epochCheck);
    this.#log?.end(undefined);
    this.#onEmpty();
  }

  #select(log: Subscription, key: HeldKey): void {
    // A change of keys is sent ahead of the next publish, unless it has to wait for the answer to the subscription itself.
    if (log.route?.state === 'sent') this.#unselected.add(key);
    const onAnswer = () => void (this.#unselected.delete(key) && key.reconcile());
    log.addKeys([key.key]).then(onAnswer, onAnswer);
  }
  // Without `keys`: all of them.
  #follow(keys: string[] | undefined): Subscription {
    const log = this.link.subscribe(new CheckedFilter({ topic: this.#name }), message => this.#onMessage(message), {
      keys,
      onAttached: ({ next }) => this.#setEpoch(next.epoch),
      // If the log is gone and no other has begun, a new session gets this verdict without a gap.
      onStarted: verdict => verdict === 'reset' && this.#doubt(),
      onGap: () => this.#doubt(),
      onEnd() {},
    }, 'now');
    return watch(log, () => {
      this.#confirmed = true;
      this.keys.forEach(key => key.reconcile());
    }, why => {
      this.#log = undefined;
      this.#confirmed = false;
      if (keys !== undefined && (why.code === 'RESUME_TOO_LARGE' || why.code === 'TOO_MANY_SUBSCRIPTIONS')) {
        this.#log = this.#follow(undefined);
        return this.#doubt();
      }
      const error = why.code === 'NO_REPLAY' ? new BelfryError('NO_KEYS', `${this.#name} has no key-value store`) : why;
      for (const key of [...this.keys.values()]) key.fail(error);
    });
  }
  #doubt(): void {
    this.keys.forEach(key => key.doubt());
  }
  #onMessage(message: Message): void {
    const { position } = message;
    if (position === undefined) return;
    this.#setEpoch(position.epoch);
    this.keys.get(message.key)?.onMessage(message, position);
  }
  #setEpoch(epoch: string): void {
    if (epoch !== this.#epoch) this.#checkEpochLater();
    this.#epoch = epoch;
  }
  // A log that ends before the subscription has a position in it causes no gap.
  #checkEpochLater(): void {
    this.#epochCheck ??= setTimeout(() => {
      this.#epochCheck = undefined;
      for (const key of this.keys.values()) if (!key.isWriting && key.epoch !== this.#epoch) key.doubt();
    }, CHECK_EPOCH_AFTER).unref();
  }
}
