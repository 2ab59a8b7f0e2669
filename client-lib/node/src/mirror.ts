// SPDX-License-Identifier: Apache-2.0
//
// A map that follows the values of topics.
//
//     attached   the topic's values come, for the first time or again      all that it has may be gone
//     message    a value, or a change                                      is there; an empty one removes its key
//     complete   all values have come                                      what has not come again is gone
//
// Until the first snapshot of all topics is complete, a new session begins it again.
import { BelfryError, guard, toError } from './errors.js';
import type { Message, Untyped } from './message.js';
import type { SubscribeOptions, Subscription } from './subscription.js';

/** A value that is new, or has changed or gone. */
export interface Change<T = Untyped> {
  topic: string;
  key: string;
  /** The new value; undefined: the key was removed. */
  message: Message<T> | undefined;
  /** The value before; undefined: the key had none. */
  previous: Message<T> | undefined;
  /** The empty message that has removed the key, unless the mirror has missed it. @internal */
  removal?: Message;
}

/** If it returns a promise, the next change does not wait for it. */
export type ChangeHandler<T = Untyped> = (change: Change<T>) => unknown;

export interface MirrorOptions {
  /** The broker has ended the subscription, so the mirror does not change any more. */
  onEnd?: (error: BelfryError) => void;
  /** Closes the mirror. */
  signal?: AbortSignal;
}

/** The values of one topic, or of all that match a filter, as they are now. After `close()` they stay as they were then. */
export class Mirror<T = Untyped> implements Iterable<Message<T>>, AsyncDisposable {
  readonly #onChange: ChangeHandler | undefined;
  readonly #notice: (error: Error) => void;
  readonly #topics = new Map<string, Map<string, Message>>();
  // Topics whose values are coming, with the keys that have not come again.
  readonly #missing = new Map<string, Set<string>>();
  // Topics of a snapshot that was broken off, which the current one has not named yet.
  #earlier = new Set<string>();
  #size = 0;
  // The first snapshot, until it is complete: how many topics it has, and those whose values have come.
  #loading: { topics: number; loaded: Set<string> } | undefined = { topics: Infinity, loaded: new Set() };
  #subscription!: Subscription;
  #completed!: () => void;

  /** @internal */
  constructor(onChange: ChangeHandler | undefined, notice: (error: Error) => void) {
    this.#onChange = onChange;
    this.#notice = notice;
  }

  /** Resolves when all values are there. `subscribe`: with the start 'state'. @internal */
  follow(subscribe: (handler: (message: Message) => void, options: SubscribeOptions) => Subscription): Promise<this> {
    const complete = new Promise<this>((resolve, reject) => {
      this.#completed = () => resolve(this);
      this.#subscription = subscribe(message => this.#take(message), {
        // The values come again.
        onGap: () => {},
        onStarted: (verdict, topicsWithValues) => {
          this.#missing.clear();
          if (this.#loading !== undefined) {
            this.#loading = { topics: topicsWithValues, loaded: new Set() };
            this.#earlier = new Set(this.#topics.keys());
          }
          const { filter } = this.#subscription;
          // The topic was deleted.
          if (verdict === 'reset' && topicsWithValues === 0 && filter.literal) this.#removeAll(filter.text, this.#keysOf(filter.text));
          this.#checkComplete();
        },
        onAttached: ({ topic, verdict, head }) => {
          this.#earlier.delete(topic);
          // Of a new log without messages no values come.
          if (head === 0) this.#removeAll(topic, this.#keysOf(topic));
          else if (verdict !== 'resumed') this.#missing.set(topic, new Set(this.#keysOf(topic)));
        },
        onComplete: ({ topic, next }) => {
          const gone = next === undefined ? this.#keysOf(topic) : (this.#missing.get(topic) ?? []);
          if (next !== undefined || this.#missing.has(topic)) this.#loading?.loaded.add(topic);
          this.#missing.delete(topic);
          this.#removeAll(topic, gone);
          this.#checkComplete();
        },
      });
      this.#subscription.replay!.needsSnapshot = true;
      this.#subscription.ready.catch(() => {});
      this.#subscription.onClosed = (why, asked) => {
        // A program that closes what it did not wait for does nothing wrong.
        if (asked) complete.catch(() => {});
        reject(why);
      };
    });
    return complete;
  }

  /** How many values there are, in all topics. */
  get size(): number {
    return this.#size;
  }
  get closed(): boolean {
    return this.#subscription.closed;
  }
  /** The message that is the value; undefined if there is none. Without a key: the value of messages without one. */
  get(topic: string, key: string | number = ''): Message<T> | undefined {
    return this.#topics.get(topic)?.get(String(key));
  }
  has(topic: string, key: string | number = ''): boolean {
    return this.get(topic, key) !== undefined;
  }
  /** Of this topic, or of all. */
  *values(topic?: string): IterableIterator<Message<T>> {
    const topics = topic === undefined ? this.#topics.values() : [this.#topics.get(topic) ?? new Map<string, Message>()];
    for (const messages of topics) yield* messages.values();
  }
  [Symbol.iterator](): IterableIterator<Message<T>> {
    return this.values();
  }

  close(): Promise<void> {
    return this.#subscription.close();
  }
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #checkComplete(): void {
    const loading = this.#loading;
    // Topics that are new since the beginning are complete, too, and may be so before others.
    if (loading === undefined || loading.loaded.size < loading.topics || this.#missing.size > 0) return;
    this.#loading = undefined;
    this.#subscription.replay!.needsSnapshot = false;
    for (const topic of this.#earlier) this.#removeAll(topic, this.#keysOf(topic));
    this.#earlier.clear();
    this.#completed();
  }
  #keysOf(topic: string): Iterable<string> {
    return this.#topics.get(topic)?.keys() ?? [];
  }

  #take(message: Message): void {
    const { topic, key, position } = message;
    // A topic without replay has no values.
    if (position === undefined) return;
    const missing = this.#missing.get(topic);
    missing?.delete(key);
    if (message.payload.length === 0) return this.#remove(topic, key, message);
    let messages = this.#topics.get(topic);
    if (messages === undefined) this.#topics.set(topic, (messages = new Map<string, Message>()));
    const previous = messages.get(key);
    if (previous?.id === message.id) return;
    // Where values come together they may share their memory. One that comes alone would keep that of its neighbours.
    if (missing === undefined && message.memory.byteLength > 2 * message.bytes) message.leaveFrame();
    messages.set(key, message);
    if (previous === undefined) ++this.#size;
    this.#tell({ topic, key, message, previous });
  }
  #removeAll(topic: string, keys: Iterable<string>): void {
    for (const key of [...keys]) this.#remove(topic, key);
  }
  #remove(topic: string, key: string, removal?: Message): void {
    const messages = this.#topics.get(topic);
    const previous = messages?.get(key);
    if (messages === undefined || previous === undefined) return;
    messages.delete(key);
    if (messages.size === 0) this.#topics.delete(topic);
    --this.#size;
    this.#tell({ topic, key, message: undefined, previous, removal });
  }

  #tell(change: Change): void {
    if (this.#onChange === undefined) return;
    const report = (thrown: unknown): void => {
      const error = toError(thrown);
      this.#notice(new BelfryError('HANDLER_THREW', `onChange of a mirror threw: ${error.message}`, { cause: error }));
    };
    guard(() => this.#onChange!(change), report);
  }
}
