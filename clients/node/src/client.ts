// SPDX-License-Identifier: Apache-2.0
import { setMaxListeners } from 'node:events';
import { isAnyArrayBuffer } from 'node:util/types';
import { checkAboveZero, checkFunctions, checkNames, checkSignal, checkWhole, describe, isGiven } from './arguments.js';
import type { Connection, Observer } from './connection.js';
import { BelfryError, InvalidOption, toError } from './errors.js';
import { CheckedFilter, whyNoTopic, type Filter } from './filter.js';
import { Gets } from './gets.js';
import { fetchHistory, type FetchOptions } from './history.js';
import { OVERFLOWS } from './item-queue.js';
import type { Message } from './message.js';
import { Mirror, type ChangeHandler, type MirrorOptions } from './mirror.js';
import type { CheckedOptions, State } from './options.js';
import { PositionSaver } from './position-saver.js';
import { idOfPosition, type Position, type Positions, type PositionStore } from './positions.js';
import { ACKS, type Published, type PublishOptions } from './publishes.js';
import { checkStart, type Start } from './start.js';
import { Subscription, type Handler, type SubscribeOptions, type SubscriptionOwner } from './subscription.js';
import { changeOf, checkKey, type AddOptions, type PutOptions, type RemoveOptions, type Stored } from './values.js';

/** A text, bytes, or anything else as JSON. */
export type Payload = string | Uint8Array | ArrayBuffer | object | number | boolean | null;

const PUBLISH_OPTIONS = new Set(['ack', 'headers', 'key', 'timeout', 'counts']);
const SUBSCRIBE_OPTIONS = new Set(['start', 'keys', 'skipDamaged', 'name', 'overflow', 'queueMessages', 'queueBytes', 'onGap', 'onStarted',
  'onAttached', 'onComplete', 'onEnd', 'signal']);

const MIRROR_OPTIONS = new Set(['onEnd', 'signal']);

/** What an application publishes and subscribes with. One for each process is enough. */
export class Client implements AsyncDisposable {
  readonly #connection: Connection;
  readonly #options: CheckedOptions;
  readonly #release: () => Promise<void>;
  readonly #observer: Observer;
  readonly #subscriptions = new Set<Subscription>();
  readonly #owner: SubscriptionOwner = {
    notice: error => this.#connection.notices.report(error),
    leave: ended => {
      this.#subscriptions.delete(ended);
      this.#connection.routes.remove(ended);
    },
    takeUpLane: paused => this.#connection.routes.takeUp(paused),
    changeKeys: selective => this.#connection.routes.changeKeys(selective),
  };
  readonly #saver: PositionSaver | undefined;
  readonly #ending = new AbortController();
  readonly #gets: Gets;
  #closed: Promise<void> | undefined;

  /** @internal */
  constructor(connection: Connection, options: CheckedOptions, release: () => Promise<void>) {
    this.#connection = connection;
    this.#options = options;
    this.#release = release;
    this.#observer = options;
    connection.observers.add(options);
    setMaxListeners(0, this.#ending.signal);
    this.#gets = new Gets(connection, options, this.#ending.signal);
    const store = typeof options.positions === 'string' ? this.#positionsIn(options.positions) : options.positions;
    this.#saver = store && new PositionSaver(store, connection.named, error => connection.notices.report(error));
  }
  // Also while the client is being closed.
  #positionsIn(topic: string): PositionStore {
    return {
      load: async name => (await this.#gets.get(topic, name))?.json<Positions>(),
      save: async (name, positions) => {
        await this.#connection.publishes.add(topic, JSON.stringify(positions), changeOf('put', name, {}));
      },
    };
  }

  get state(): State {
    return this.#closed === undefined ? this.#connection.state : 'closed';
  }

  /**
   * The promise resolves with what became of the message, and rejects with a PublishError if it was not published. A rejection
   * that nobody awaits does not end the process; a notice says how many publishes failed. While there is no connection, messages
   * wait for it, up to their timeout.
   */
  publish(topic: string, payload: Payload, options: PublishOptions & { ack: 'stored' | 'replicated' }): Promise<Published & { position: Position }>;
  publish(topic: string, payload: Payload, options?: PublishOptions): Promise<Published>;
  publish(topic: string, payload: Payload, options?: PublishOptions): Promise<Published> {
    const { publishes } = this.#connection;
    if (this.#closed !== undefined) return publishes.refuse('CLIENT_CLOSED', 'the client was closed');
    if (topic !== this.#lastTopic || topic === '') {
      const wrong = whyNoTopic(topic);
      if (wrong !== undefined) return publishes.refuse('BAD_TOPIC', `the topic ${wrong}`);
      this.#lastTopic = topic;
    }
    try {
      if (options !== undefined && options !== null) checkPublish(options);
      const bytes = typeof payload === 'string' || payload instanceof Uint8Array ? payload : bytesOf(payload);
      return publishes.add(topic, bytes, options ?? undefined);
    } catch (thrown) {
      return publishes.reject(thrown instanceof BelfryError ? thrown : new InvalidOption(`publish: ${toError(thrown).message}`));
    }
  }
  #lastTopic = '';

  /**
   * Resolves when the broker has confirmed the subscription: nothing that is published from then on is missed, or a gap says so.
   * Without a handler, it is an async iterator.
   */
  subscribe(filter: Filter, options?: SubscribeOptions): Promise<Subscription>;
  subscribe(filter: Filter, handler: Handler, options?: SubscribeOptions): Promise<Subscription>;
  subscribe(filter: Filter, handlerOrOptions?: Handler | SubscribeOptions, more?: SubscribeOptions): Promise<Subscription> {
    try {
      const handler = typeof handlerOrOptions === 'function' ? handlerOrOptions : undefined;
      const options = (handler === undefined ? (handlerOrOptions as SubscribeOptions) : more) ?? {};
      const checked = new CheckedFilter(filter);
      checkSubscribe(options);
      if (isGiven(options.keys) && !checked.literal) throw new InvalidOption('keys: need a single topic');
      if (handler === undefined && more !== undefined) {
        throw new InvalidOption(`subscribe: the handler must be a function, not ${describe(handlerOrOptions)}`);
      }
      if (options.name !== undefined) return this.#continue(options.name, checked, handler, options);
      return this.#subscribe(checked, handler, options, options.start ?? (isGiven(options.keys) ? 'now' : undefined)).ready;
    } catch (error) {
      return Promise.reject(toError(error));
    }
  }
  async #continue(name: string, filter: CheckedFilter, handler: Handler | undefined, options: SubscribeOptions): Promise<Subscription> {
    const { start } = options;
    if (start === undefined || start === null) throw new InvalidOption('name: needs a start, for the first time');
    if (this.#saver === undefined) throw new InvalidOption('name: needs `positions` among the options of connect');
    const positions = await this.#saver.begin(name);
    checkSignal(options.signal);
    // The library for C++ does not store this flag.
    if (positions !== undefined && start === 'state') positions.state = true;
    const subscription = this.#subscribe(filter, handler, options, positions === undefined ? start : { positions });
    this.#saver.add(name, subscription);
    return subscription.ready;
  }
  #subscribe(filter: CheckedFilter, handler: Handler | undefined, options: SubscribeOptions, start: Start | undefined): Subscription {
    if (this.#closed !== undefined) throw new BelfryError('CLIENT_CLOSED', 'the client was closed');
    const begin = start === undefined ? undefined : checkStart(start, filter.text, filter.literal);
    const subscription = new Subscription(this.#owner, filter, options.overflow ?? 'drop-oldest', begin, handler, options);
    this.#subscriptions.add(subscription);
    this.#connection.routes.add(subscription);
    return subscription;
  }

  /** What a topic with replay has kept, up to its end as of now. */
  fetch(topic: string, options: FetchOptions = {}): AsyncGenerator<Message, void> {
    if (this.#closed !== undefined) throw new BelfryError('CLIENT_CLOSED', 'the client was closed');
    return fetchHistory(this.#connection, this.#options, topic, options, this.#ending.signal);
  }

  /**
   * Sets the value of a key, in a topic with the setting `keys`. Resolves when it is stored. Once only, also if the connection breaks
   * meanwhile.
   */
  put(topic: string, key: string | number, payload: Payload, options: PutOptions = {}): Promise<Stored> {
    return this.#change(topic, payload, () => {
      if (isEmpty(payload)) throw new InvalidOption('put: an empty value would remove the key; use remove()');
      return changeOf('put', key, options);
    }, stored => stored);
  }
  /** Removes the value of a key, if it has one. */
  remove(topic: string, key: string | number, options: RemoveOptions = {}): Promise<Stored> {
    return this.#change(topic, '', () => changeOf('remove', key, options), stored => stored);
  }
  /** Adds to the value of a key, a whole number, and resolves to the sum. A key without a value counts as 0. */
  add(topic: string, key: string | number, number: number, options: AddOptions = {}): Promise<number> {
    return this.#change(topic, '', () => changeOf('add', key, options, number), ({ sum }) => sum!);
  }
  #change<T>(topic: string, payload: Payload, optionsOf: () => PublishOptions, resultOf: (stored: Stored) => T): Promise<T> {
    let options;
    try {
      options = optionsOf();
    } catch (error) {
      return this.#connection.publishes.reject(error as BelfryError);
    }
    const changed = this.publish(topic, payload, { ...options, ack: 'stored' })
      .then(published => resultOf({ ...published, id: idOfPosition(published.position) }));
    // As of publish().
    changed.catch(() => {});
    return changed;
  }

  /** The message that is the value of a key now; undefined if there is none. */
  get(topic: string, key: string | number = ''): Promise<Message | undefined> {
    const value = this.#get(topic, key);
    // A program that does not await it does not end by it.
    value.catch(() => {});
    return value;
  }
  async #get(topic: string, key: string | number): Promise<Message | undefined> {
    if (this.#closed !== undefined) throw new BelfryError('CLIENT_CLOSED', 'the client was closed');
    return this.#gets.get(topic, checkKey(key));
  }

  /**
   * A map that follows the values of a topic, or of all that match a filter. Resolves when it has all values there are. `onChange` is
   * called for each value, those at the beginning included.
   */
  mirror(filter: Filter, onChange?: ChangeHandler, options: MirrorOptions = {}): Promise<Mirror> {
    try {
      checkNames('mirror', options, MIRROR_OPTIONS);
      checkFunctions({ onChange, ...options }, ['onChange', 'onEnd']);
      checkSignal(options.signal);
      const checked = new CheckedFilter(filter);
      return new Mirror(onChange, error => this.#owner.notice(error))
        .follow((handler, events) => this.#subscribe(checked, handler, { ...options, ...events }, 'state'));
    } catch (error) {
      return Promise.reject(toError(error));
    }
  }

  /** Resolves when all that was published so far has an outcome. */
  flush(): Promise<void> {
    return this.#connection.publishes.flush();
  }

  /**
   * Ends the subscriptions, and leaves nothing behind. Waits for handlers that are at work, for outcomes of what was published,
   * and until positions are saved, but at most `timeout` ms (5,000) in all.
   */
  close({ timeout = 5000 }: { timeout?: number } = {}): Promise<void> {
    return (this.#closed ??= this.#close(timeout));
  }
  async #close(timeout: number): Promise<void> {
    this.#ending.abort(new BelfryError('CLIENT_CLOSED', 'the client was closed'));
    const subscriptions = [...this.#subscriptions];
    for (const subscription of subscriptions) subscription.end(undefined);
    const finish = async (): Promise<void> => {
      await Promise.all([this.flush(), ...subscriptions.map(subscription => subscription.rest())]);
      await this.#saver?.finish();
    };
    let timer: NodeJS.Timeout | undefined;
    await Promise.race([finish(), new Promise<void>(resolve => (timer = setTimeout(resolve, timeout)))]);
    clearTimeout(timer);
    const released = this.#release();
    this.#connection.observers.delete(this.#observer);
    await released;
  }
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function checkPublish(options: PublishOptions): void {
  checkNames('publish', options, PUBLISH_OPTIONS);
  const { ack, timeout } = options;
  if (ack !== undefined && !ACKS.includes(ack)) throw new InvalidOption(`ack: ${describe(ack)} is none of ${ACKS.join(', ')}`);
  if (timeout !== undefined) checkAboveZero('timeout', timeout);
}

function checkSubscribe(options: SubscribeOptions): void {
  checkNames('subscribe', options, SUBSCRIBE_OPTIONS);
  const { overflow, queueMessages, queueBytes, signal } = options;
  if (overflow !== undefined && !OVERFLOWS.includes(overflow)) {
    throw new InvalidOption(`overflow: ${describe(overflow)} is none of ${OVERFLOWS.join(', ')}`);
  }
  if (queueMessages !== undefined) checkWhole('queueMessages', queueMessages, 1);
  if (queueBytes !== undefined) checkWhole('queueBytes', queueBytes, 1);
  checkFunctions(options, ['onGap', 'onStarted', 'onAttached', 'onComplete', 'onEnd']);
  checkSignal(signal);
}

function isEmpty(payload: unknown): boolean {
  return payload === '' || ((isAnyArrayBuffer(payload) || ArrayBuffer.isView(payload)) && payload.byteLength === 0);
}

function bytesOf(payload: unknown): string | Uint8Array {
  if (isAnyArrayBuffer(payload)) return new Uint8Array(payload);
  if (ArrayBuffer.isView(payload)) return new Uint8Array(payload.buffer, payload.byteOffset, payload.byteLength);
  let text: string | undefined;
  try {
    text = JSON.stringify(payload);
  } catch (error) {
    throw new InvalidOption(`payload: cannot be written as JSON: ${toError(error).message}`);
  }
  const kind = typeof payload === 'object' ? describe(payload) : typeof payload;
  // JSON has nothing to say of a Promise, a Map, a Blob or an Error.
  if (text === undefined || (text === '{}' && kind !== 'Object')) {
    throw new InvalidOption(`payload: must be a string, bytes, or what JSON can hold, not ${kind}${kind === 'Promise' ? '; await it first' : ''}`);
  }
  return text;
}
