// SPDX-License-Identifier: Apache-2.0
//
// The hidden topics by which clients find each other (belfry.v1.Message.topic): a client's mailbox, its holder, and the address of
// a key.
import { randomBytes } from 'node:crypto';
import type { Connection } from './connection.js';
import { BelfryError, InvalidOption } from './errors.js';
import { CheckedFilter, TOPIC_BYTES_MAX, whyNoTopic } from './filter.js';
import type { Gap } from './gap.js';
import type { Start } from './start.js';
import type { Handler, SubscribeOptions, Subscription } from './subscription.js';

/** What requests and held values need of their client. */
export interface Link {
  connection: Connection;
  /** Closing the client does not end this subscription. */
  subscribe(filter: CheckedFilter, handler: Handler, options: SubscribeOptions, start?: Start): Subscription;
}

export function checkTopic(topic: string): void {
  const wrong = whyNoTopic(topic);
  if (wrong !== undefined) throw new BelfryError('BAD_TOPIC', `the topic ${wrong}`);
}

/** Where requests to the holders of a key go. */
export function addressOf(topic: string, key: string): string {
  const address = `$k${Buffer.from(key).toString('hex')}.${topic}`;
  if (Buffer.byteLength(address) <= TOPIC_BYTES_MAX) return address;
  throw new InvalidOption(`key: too long for requests; the topic length plus twice the key length must be at most ${TOPIC_BYTES_MAX - 3} bytes`);
}

export function isMailbox(topic: string): boolean {
  return /^\$m[0-9a-f]*\./.test(topic);
}

export function hiddenFilter(topic: string): CheckedFilter {
  return new CheckedFilter({ topic }, /*hidden=*/ true);
}

/** Calls `onConfirmed` once, and `onEnd` if the broker refuses or ends the subscription. */
export function watch(subscription: Subscription, onConfirmed: () => void, onEnd: (why: BelfryError) => void): Subscription {
  subscription.onClosed = (why, asked) => {
    if (!asked) onEnd(why as BelfryError);
  };
  subscription.ready.then(() => subscription.closed || onConfirmed(), () => {});
  return subscription;
}

/** For subscriptions whose gaps do not concern the application, and whose end `watch` reports. */
export const SILENT: SubscribeOptions = { onGap() {}, onEnd() {} };

interface OwnTopicEvents {
  onOpen(): void;
  onMessage: Handler;
  onGap?: (gap: Gap) => void;
  /** The next call of `open` tries again. */
  onFailed(why: BelfryError): void;
}

/** A client's mailbox or holder. The client subscribes to the topic when it is first needed. */
export class OwnTopic {
  name = '';
  readonly #link: Link;
  readonly #prefix: string;
  readonly #events: OwnTopicEvents;
  #id: string | undefined;
  #state: 'unused' | 'opening' | 'open' = 'unused';
  #subscription: Subscription | undefined;

  constructor(link: Link, prefix: '$m' | '$h', events: OwnTopicEvents) {
    this.#link = link;
    this.#prefix = prefix;
    this.#events = events;
  }

  get isOpen(): boolean {
    return this.#state === 'open';
  }

  /** Why the broker refuses the subscription for now. */
  get refusal(): BelfryError | undefined {
    return this.#subscription?.route?.refusal;
  }

  open(): void {
    if (this.#state !== 'unused') return;
    const { user } = this.#link.connection;
    this.#state = 'opening';
    this.name = `${this.#prefix}${(this.#id ??= randomBytes(12).toString('hex'))}.${user}`;
    const options = { ...SILENT, onGap: this.#events.onGap ?? SILENT.onGap };
    this.#subscription = watch(this.#link.subscribe(hiddenFilter(this.name), this.#events.onMessage, options), () => {
      this.#state = 'open';
      this.#events.onOpen();
    }, why => {
      this.#state = 'unused';
      this.#id = undefined;
      this.#events.onFailed(why);
    });
  }

  /** If it is opened again, it has the same name. */
  close(): void {
    this.#state = 'unused';
    this.#subscription?.end(undefined);
  }
}
