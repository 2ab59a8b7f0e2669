// SPDX-License-Identifier: Apache-2.0
import { isAnyArrayBuffer } from 'node:util/types';
import { checkFunctions, checkNames, checkSignal, checkWhole, describe, isGiven } from './arguments.js';
import { Claim, type ClaimCall } from './claim.js';
import type { Link } from './client-topics.js';
import type { Connection } from './connection.js';
import { isolated, withIsolated } from './context.js';
import { ensureTopics, type TopicOptions } from './ensure-topics.js';
import { BelfryError, InvalidOption, PublishError, toError, withKeysAdvice } from './errors.js';
import { CheckedFilter, checkOneTopic, nameOf, whyNoTopic, type Filter, type Topic } from './filter.js';
import { Gets, type HistoryOptions } from './gets.js';
import { HeldValues } from './held-values.js';
import { fetchHistory, type FetchContext, type FetchOptions } from './history.js';
import type { AcquireOptions, JoinOptions, Lease, Member } from './holds.js';
import { OVERFLOWS } from './item-queue.js';
import type { Message, Untyped } from './message.js';
import { Mirror, type ChangeHandler, type MirrorOptions } from './mirror.js';
import type { CheckedOptions, State } from './options.js';
import { encodePayload, type Payload } from './payload.js';
import { PositionSaver } from './position-saver.js';
import { idOfPosition, type Position, type Positions, type PositionStore } from './positions.js';
import { memberEvents, type PresenceHandler } from './presence.js';
import { ACKS, type Published, type PublishOptions } from './publishes.js';
import { Requests, type RequestAllOptions, type RequestOptions } from './requests.js';
import { checkServe, Serving, type RequestHandler, type ServeOptions } from './serving.js';
import { millisecondsOf } from './quantity.js';
import { checkStart, type Start } from './start.js';
import { Subscription, type Handler, type SubscribeOptions, type SubscriptionOwner } from './subscription.js';
import { Turn } from './turn.js';
import { changeOf, checkKey, type AddOptions, type PutOptions, type RemoveOptions, type Stored } from './values.js';
import { timeoutOf, within } from './wait-limit.js';
import { checkMembership, type Membership, type WorkOptions } from './work-options.js';
import { Worker, type WorkHandler } from './worker.js';

const PUBLISH_OPTIONS = new Set(['ack', 'headers', 'key', 'timeout', 'counts', 'idempotencyKey']);
const SUBSCRIBE_OPTIONS = new Set(['start', 'keys', 'skipDamaged', 'name', 'overflow', 'queueMessages', 'queueBytes', 'onGap', 'onStarted',
  'onAttached', 'onComplete', 'onCaughtUp', 'onEnd', 'signal']);

const MIRROR_OPTIONS = new Set(['onEnd', 'signal']);
// In ms: what close() has left for positions, publishes and members if workers have used up its timeout.
const AFTER_WORKERS = 500;

/**
 * What an application publishes and subscribes with. One for each process is enough. The type parameter `T` of a method is
 * that of the payloads as JSON; nothing checks it at run time.
 */
export class Client implements AsyncDisposable {
  readonly #connection: Connection;
  readonly #release: () => Promise<void>;
  readonly #stopObserving: () => void;
  readonly #subscriptions = new Set<Subscription>();
  readonly #owner: SubscriptionOwner = {
    backlog: () => this.#connection.backlog,
    stallMax: () => this.#connection.stallMax,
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
  // Aborts when a client that closes has no running handler left. Until then, it publishes and reads values.
  readonly #ended = new AbortController();
  readonly #gets: Gets;
  readonly #calls: FetchContext;
  readonly #serving: Serving;
  readonly #held: HeldValues;
  readonly #link: Link;
  readonly #workers = new Set<Worker>();
  // From the call of close(); and from when its workers have stopped.
  #closing: Promise<void> | undefined;
  #closed: Promise<void> | undefined;

  /** @internal */
  constructor(connection: Connection, options: CheckedOptions, release: () => Promise<void>) {
    this.#connection = connection;
    this.#release = release;
    this.#stopObserving = connection.observers.add(withIsolated(options));
    this.#calls = { connection, connect: options, closed: this.#ending.signal, shared: connection.calls };
    this.#gets = new Gets({ ...this.#calls, closed: this.#ended.signal });
    const link: Link = { connection, subscribe: (filter, handler, events, start) => this.#route(filter, handler, events, start) };
    this.#link = link;
    this.#serving = new Serving(connection);
    this.#held = new HeldValues(link, this.#serving);
    const store = typeof options.positions === 'string' ? this.#positionsIn(options.positions) : options.positions;
    this.#saver = store && new PositionSaver(store, connection.named, error => connection.notices.report(error));
  }
  // Also while the client is being closed.
  #positionsIn(topic: string): PositionStore {
    return {
      load: async name => (await this.#gets.get(topic, name))?.json<Positions>(),
      save: async (name, positions) => {
        await this.#connection.publishes.addBeyondLimit(topic, JSON.stringify(positions), changeOf('put', name, {}));
      },
    };
  }

  get state(): State {
    return this.#closed === undefined ? this.#connection.state : 'closed';
  }

  /** @internal */
  notice(error: BelfryError): void {
    this.#connection.notices.report(error);
  }

  /** The largest payload that the broker takes, in bytes (limits.payload_bytes), as the node said when the client last connected. */
  get payloadBytesMax(): number {
    return this.#connection.publishes.payloadMax;
  }

  /**
   * The promise resolves with what became of the message, and rejects with a PublishError if it was not published. A rejection
   * that nobody awaits does not end the process; a notice says how many publishes failed. While there is no connection, messages
   * wait for it, up to their timeout.
   */
  publish<T extends Payload = Payload>(topic: Topic, payload: T, options: PublishOptions & { idempotencyKey: string }):
    Promise<Stored & { idempotent: boolean; duplicate: boolean }>;
  publish<T extends Payload = Payload>(topic: Topic, payload: T, options: PublishOptions & { ack: 'stored' | 'replicated' }):
    Promise<Published & { position: Position }>;
  publish<T extends Payload = Payload>(topic: Topic, payload: T, options?: PublishOptions): Promise<Published>;
  publish(named: Topic, payload: Payload, options?: PublishOptions): Promise<Published> {
    const topic = nameOf(named);
    const { publishes } = this.#connection;
    if (this.#closed !== undefined && this.#ended.signal.aborted) return publishes.refuse('CLIENT_CLOSED', 'the client was closed');
    if (topic !== this.#lastTopic || topic === '') {
      const wrong = whyNoTopic(topic);
      if (wrong !== undefined) return publishes.refuse('BAD_TOPIC', `the topic ${wrong}`);
      this.#lastTopic = topic;
    }
    try {
      if (options !== undefined && options !== null) checkPublish(options);
      return publishes.add(topic, encodePayload(payload), options ?? undefined);
    } catch (thrown) {
      return publishes.reject(thrown instanceof BelfryError ? thrown : new InvalidOption(`publish: ${toError(thrown).message}`));
    }
  }
  #lastTopic = '';

  /**
   * Resolves when the broker has confirmed the subscription: nothing that is published from then on is missed, or a gap says so.
   * Without a handler, it is an async iterator.
   */
  subscribe<T = Untyped>(filter: Filter, options?: SubscribeOptions): Promise<Subscription<T>>;
  subscribe<T = Untyped>(filter: Filter, handler: Handler<T>, options?: SubscribeOptions): Promise<Subscription<T>>;
  subscribe<T>(filter: Filter, handlerOrOptions?: Handler<T> | SubscribeOptions, more?: SubscribeOptions): Promise<Subscription<T>> {
    try {
      const handler = typeof handlerOrOptions === 'function' ? isolated(handlerOrOptions) : undefined;
      const options = withIsolated(handler === undefined ? (handlerOrOptions as SubscribeOptions) : more) ?? {};
      const checked = new CheckedFilter(filter);
      checkSubscribe(options);
      if (isGiven(options.keys) && !checked.literal) throw new InvalidOption('keys: requires a single topic');
      if (handler === undefined && more !== undefined) {
        throw new InvalidOption(`subscribe: the handler must be a function, not ${describe(handlerOrOptions)}`);
      }
      if (options.name !== undefined) return this.#continue(options.name, checked, handler, options) as Promise<Subscription<T>>;
      const start = options.start ?? (isGiven(options.keys) ? 'now' : undefined);
      if (start === undefined && options.onCaughtUp !== undefined) throw new InvalidOption('onCaughtUp: needs a `start`');
      return this.#consume(checked, handler, options, start).ready as Promise<Subscription<T>>;
    } catch (error) {
      return Promise.reject(toError(error));
    }
  }
  async #continue(name: string, filter: CheckedFilter, handler: Handler | undefined, options: SubscribeOptions): Promise<Subscription> {
    const { start } = options;
    if (start === undefined || start === null) throw new InvalidOption('name: needs a start position to use when no position is saved yet');
    if (this.#saver === undefined) throw new InvalidOption('name: needs the `positions` option of connect()');
    const positions = await this.#saver.begin(name);
    checkSignal(options.signal);
    // The library for C++ does not store this flag.
    if (positions !== undefined && start === 'state') positions.state = true;
    const subscription = this.#consume(filter, handler, options, positions === undefined ? start : { positions });
    this.#saver.add(name, subscription);
    return subscription.ready;
  }
  #consume(filter: CheckedFilter, handler: Handler | undefined, options: SubscribeOptions, start: Start | undefined): Subscription {
    const subscription = this.#subscribe(filter, handler, options, start);
    subscription.turn = new Turn(this.#connection.turn);
    if (handler !== undefined && start === undefined) subscription.order = this.#connection.order;
    return subscription;
  }
  #subscribe(filter: CheckedFilter, handler: Handler | undefined, options: SubscribeOptions, start: Start | undefined): Subscription {
    if (this.#closed !== undefined) throw new BelfryError('CLIENT_CLOSED', 'the client was closed');
    const subscription = this.#route(filter, handler, options, start);
    this.#subscriptions.add(subscription);
    return subscription;
  }
  #route(filter: CheckedFilter, handler: Handler | undefined, options: SubscribeOptions, start: Start | undefined): Subscription {
    const begin = start === undefined ? undefined : checkStart(start, filter.text, filter.literal);
    const subscription = new Subscription(this.#owner, filter, options.overflow ?? 'drop-oldest', begin, handler, options);
    this.#connection.routes.add(subscription);
    return subscription;
  }

  /** What a topic with replay has kept, up to its end as of now. */
  fetch<T = Untyped>(topic: Topic, options: FetchOptions = {}): AsyncGenerator<Message<T>, void> {
    if (this.#closed !== undefined) throw new BelfryError('CLIENT_CLOSED', 'the client was closed');
    return fetchHistory({ ...this.#calls, shared: this.#connection.fetches }, topic, options) as AsyncGenerator<Message<T>, void>;
  }
  /**
   * A page of a topic with replay: its last `count` messages, or the last ones before a message; oldest first. A page with fewer than
   * `count` is the first that the topic still has.
   */
  history<T = Untyped>(topic: Topic, options?: HistoryOptions): Promise<Message<T>[]> {
    return this.#whileOpen(() => this.#gets.page(checkOneTopic('history', topic), options ?? {}) as Promise<Message<T>[]>);
  }

  /**
   * Gives a topic, or the topics of a wildcard, these settings unless they have them. Needs the permission administer. Every server may
   * call it at each start: it never deletes data, and rejects with the code CONDITION_FAILED if the change would.
   */
  ensureTopics(topics: Topic, options: TopicOptions): Promise<void> {
    return this.#whileOpen(() => ensureTopics(this.#calls, topics, options ?? {}));
  }

  /**
   * Sets the value of a key, in a topic with the setting `keys`. Resolves when it is stored. Once only, also if the connection breaks
   * meanwhile.
   */
  put<T extends Payload = Payload>(topic: Topic, key: string | number, payload: T, options: PutOptions = {}): Promise<Stored> {
    return this.#change(topic, payload, () => {
      if (isEmpty(payload)) throw new InvalidOption('put: an empty value would remove the key; use remove()');
      return changeOf('put', key, options);
    }, stored => stored);
  }
  /** Removes the value of a key, if it has one. */
  remove(topic: Topic, key: string | number, options: RemoveOptions = {}): Promise<Stored> {
    return this.#change(topic, '', () => changeOf('remove', key, options), stored => stored);
  }
  /** Adds to the value of a key, a whole number, and resolves to the sum, which is exact up to 2^53. A key without a value counts as 0. */
  add(topic: Topic, key: string | number, number: number, options: AddOptions = {}): Promise<number> {
    return this.#change(topic, '', () => changeOf('add', key, options, number), ({ sum }) => sum!);
  }
  /** As `add`, but resolves to the whole result, which says whether an increment with an `idempotencyKey` was a `duplicate`. */
  increment(topic: Topic, key: string | number, number: number, options: AddOptions = {}): Promise<Stored & { sum: number }> {
    return this.#change(topic, '', () => changeOf('add', key, options, number), stored => ({ ...stored, sum: stored.sum! }));
  }
  #change<T>(topic: Topic, payload: Payload, optionsOf: () => PublishOptions, resultOf: (stored: Stored) => T): Promise<T> {
    let options;
    try {
      options = optionsOf();
    } catch (error) {
      return this.#connection.publishes.reject(error as BelfryError);
    }
    const changed = this.publish(topic, payload, { ...options, ack: 'stored' })
      .then(published => resultOf({ ...published, id: idOfPosition(published.position) }), (error: BelfryError) => {
        throw error.code === 'NO_REPLAY' ? new PublishError((error as PublishError).published, withKeysAdvice(error, nameOf(topic))) : error;
      });
    // As of publish().
    changed.catch(() => {});
    return changed;
  }

  /** The message that is the value of a key now; undefined if there is none. */
  get<T = Untyped>(topic: Topic, key: string | number = ''): Promise<Message<T> | undefined> {
    const value = this.#get(topic, key);
    // A program that does not await it does not end by it.
    value.catch(() => {});
    return value;
  }
  async #get(topic: Topic, key: string | number): Promise<Message | undefined> {
    this.#ended.signal.throwIfAborted();
    return this.#gets.get(checkOneTopic('get', topic), checkKey(key));
  }

  /**
   * A map that follows the values of a topic, or of all that match a filter. Resolves when it has all values there are. `onChange` is
   * called for each value, those at the beginning included.
   */
  mirror<T = Untyped>(filter: Filter, onChange?: ChangeHandler<T>, options: MirrorOptions = {}): Promise<Mirror<T>> {
    try {
      checkNames('mirror', options, MIRROR_OPTIONS);
      checkFunctions({ onChange, ...options }, ['onChange', 'onEnd']);
      checkSignal(options.signal);
      const checked = new CheckedFilter(filter);
      return new Mirror<T>(isolated(onChange), error => this.#owner.notice(error))
        .follow((handler, events) => this.#subscribe(checked, handler, { ...withIsolated(options), ...events }, 'state'));
    } catch (error) {
      return Promise.reject(toError(error));
    }
  }

  /**
   * Makes `member` a member of a topic with the setting `keys`, until it leaves or this process is gone. Resolves when that is stored.
   * Join once for each connection of a user.
   */
  join<T extends Payload = Payload>(topic: Topic, member: string | number, data?: T, options?: JoinOptions): Promise<Member> {
    return this.#claim('join', topic, member, data, options ?? {}) as Promise<Member>;
  }
  /** Waits until no other client has the key, and takes it. The topic needs the setting `keys`. */
  acquire(topic: Topic, key: string | number, options?: AcquireOptions): Promise<Lease> {
    return this.#claim('acquire', topic, key, options?.data ?? this.#connection.name, options ?? {}) as Promise<Lease>;
  }
  /** As `acquire`, but resolves to undefined if the key is taken. */
  tryAcquire(topic: Topic, key: string | number, options?: AcquireOptions): Promise<Lease | undefined> {
    return this.#claim('tryAcquire', topic, key, options?.data ?? this.#connection.name, options ?? {}) as Promise<Lease | undefined>;
  }
  #claim(call: ClaimCall, topic: Topic, key: unknown, data: unknown, options: JoinOptions): Promise<unknown> {
    return this.#whileOpen(() => this.#held.add(new Claim(call, nameOf(topic), key, data, withIsolated(options))));
  }

  /** A mirror of the members of one topic, or of all that match a filter. `handler` gets 'joined' for each of them, and then each event. */
  presence<T = Untyped>(filter: Filter, handler?: PresenceHandler<T>, options?: MirrorOptions): Promise<Mirror<T>> {
    return this.#whileOpen(() => {
      checkFunctions({ handler }, ['handler']);
      return this.mirror<T>(filter, handler && memberEvents(handler), options);
    });
  }
  /** The members of a topic now: a message for each, whose `key` is the member. */
  members<T = Untyped>(topic: Topic): Promise<Message<T>[]> {
    return this.#whileOpen(() => this.#gets.all(checkOneTopic('members', topic)) as Promise<Message<T>[]>);
  }
  /** How many members, or other values, a topic has now. None of them is read. */
  count(topic: Topic): Promise<number> {
    return this.#whileOpen(() => this.#gets.count(checkOneTopic('count', topic)));
  }

  /** Answers the requests that match a filter with what `handler` returns. Resolves when the broker has confirmed the subscription. */
  serve<T = Untyped>(filter: Filter, handler: RequestHandler<T>, options: ServeOptions = {}): Promise<Subscription> {
    return this.#whileOpen(() => {
      const checked = new CheckedFilter(filter);
      checkServe(handler, options);
      // A request that is lost ends with a timeout at its sender.
      const events = { ...withIsolated(options), onGap() {} };
      return this.#serving.serve(checked, isolated(handler), take => this.#consume(checked, take, events, undefined), options).ready;
    });
  }
  /** Resolves to the first reply. Rejects with a RequestError whose code is NOBODY_THERE, REQUEST_FAILED or TIMEOUT. */
  request<Reply = Untyped>(topic: Topic, payload: Payload = '', options?: RequestOptions): Promise<Message<Reply>> {
    return handled(this.#ask('request', topic, payload, options ?? {}).then(([reply]) => reply));
  }
  /** Resolves when each subscriber has replied. Otherwise the RequestError has the `replies` that did come. */
  requestAll<Reply = Untyped>(topic: Topic, payload: Payload = '', options?: RequestAllOptions): Promise<Message<Reply>[]> {
    return handled(this.#ask('requestAll', topic, payload, options ?? {}) as Promise<Message<Reply>[]>);
  }
  #ask(call: 'request' | 'requestAll', topic: Topic, payload: Payload, options: RequestAllOptions): Promise<Message[]> {
    return this.#whileOpen(() => (this.#connection.requests ??= new Requests(this.#link)).ask(call, nameOf(topic), payload, options, this.#ending.signal));
  }

  /**
   * Joins a group of workers, and creates it if there is none. Each message of the topics that match goes to one worker of the group. If
   * its topic has replay, it comes again until a handler has returned, so a handler may get it twice. Resolves when the worker has joined.
   */
  work<T = Untyped>(group: string, filter: string, handler: WorkHandler<T>, options?: WorkOptions): Promise<Worker> {
    return this.#whileOpen(() => {
      if (typeof handler !== 'function') throw new InvalidOption(`work: the handler must be a function, not ${describe(handler)}`);
      return this.#addWorker(checkMembership(group, filter, withIsolated(options ?? {})), isolated(handler));
    });
  }
  /** As `serve`, but each request goes to only one worker of the group. `concurrency` is 100 by default. */
  serveInGroup<T = Untyped>(group: string, filter: string, handler: WorkHandler<T>, options?: WorkOptions): Promise<Worker> {
    return this.#whileOpen(() => {
      checkServe(handler, {});
      // A request that is lost ends with a timeout at its sender.
      const membership = checkMembership(group, filter, { concurrency: 100, onGap() {}, ...withIsolated(options) });
      const { answer, decline } = this.#serving.inGroup(group, isolated(handler));
      return this.#addWorker(membership, answer, decline);
    });
  }
  #addWorker(membership: Membership, handler: WorkHandler, decline?: (request: Message) => void): Promise<Worker> {
    const worker: Worker = new Worker(this.#link, membership, handler, () => this.#workers.delete(worker), decline);
    this.#workers.add(worker);
    return worker.ready;
  }

  // What `call` throws becomes a rejection.
  #whileOpen<T>(call: () => Promise<T>): Promise<T> {
    try {
      this.#ending.signal.throwIfAborted();
      return call();
    } catch (error) {
      return Promise.reject(toError(error));
    }
  }

  /** Resolves when all that was published so far has an outcome. */
  flush(): Promise<void> {
    return this.#connection.publishes.flush();
  }

  /**
   * Ends the subscriptions and workers, and leaves nothing behind. Waits for handlers that are at work, for outcomes of what was published,
   * and until positions are saved, but at most `timeout` (5 s), or 0.5 s more if workers use it up. Then releases its leases. Its members
   * leave at once; with `handOver` they stay for their `leaveAfter`, so that they can join through another server without leaving first.
   */
  close(options: { timeout?: number | string; handOver?: boolean } = {}): Promise<void> {
    const { timeout: given = 5000, handOver = false } = options;
    let timeout;
    try {
      // As a listener of a signal, it gets the signal's name.
      if (Object.getPrototypeOf(options) === Object.prototype) checkNames('close', options, new Set(['timeout', 'handOver']));
      timeout = typeof given === 'string' ? millisecondsOf('timeout', given) : given;
    } catch (error) {
      return Promise.reject(toError(error));
    }
    return (this.#closing ??= this.#workers.size === 0 ? (this.#closed = this.#close(timeout, handOver)) : this.#stopWorkersFirst(timeout, handOver));
  }
  // Their handlers can use the client until they have finished.
  async #stopWorkersFirst(timeout: number, handOver: boolean): Promise<void> {
    const began = performance.now();
    const stopped = Promise.all([...this.#workers].map(worker => worker.stop()));
    await within(timeout, stopped);
    for (const worker of [...this.#workers]) worker.abandon();
    const left = Math.max(timeout - (performance.now() - began), Math.min(timeout, AFTER_WORKERS));
    await (this.#closed = this.#close(left, handOver, stopped));
  }
  async #close(timeout: number, handOver: boolean, workersStopped?: Promise<unknown>): Promise<void> {
    const why = new BelfryError('CLIENT_CLOSED', 'the client was closed');
    this.#ending.abort(why);
    const subscriptions = [...this.#subscriptions];
    for (const subscription of subscriptions) subscription.end(undefined);
    this.#saver?.saveEarly();
    const finish = async (): Promise<void> => {
      if (this.#serving.busy || subscriptions.some(({ busy }) => busy)) {
        await Promise.all([...subscriptions.map(subscription => subscription.rest()), this.#serving.rest()]);
      }
      this.#ended.abort(why);
      await this.flush();
      await this.#saver?.finish();
      // A lease is not released while a handler may rely on it.
      await workersStopped;
    };
    await within(timeout, this.#held.drain(why, handOver, finish()));
    this.#ended.abort(why);
    this.#held.close();
    await this.#serving.close();
    const released = this.#release();
    this.#stopObserving();
    await released;
  }
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function checkPublish(options: PublishOptions): void {
  checkNames('publish', options, PUBLISH_OPTIONS);
  const { ack, timeout } = options;
  if (ack !== undefined && !ACKS.includes(ack)) throw new InvalidOption(`ack: ${describe(ack)} is not one of ${ACKS.join(', ')}`);
  if (timeout !== undefined) timeoutOf(timeout);
}

function checkSubscribe(options: SubscribeOptions): void {
  checkNames('subscribe', options, SUBSCRIBE_OPTIONS);
  const { overflow, queueMessages, queueBytes, signal } = options;
  if (overflow !== undefined && !OVERFLOWS.includes(overflow)) {
    throw new InvalidOption(`overflow: ${describe(overflow)} is not one of ${OVERFLOWS.join(', ')}`);
  }
  if (queueMessages !== undefined) checkWhole('queueMessages', queueMessages, 1);
  if (queueBytes !== undefined) checkWhole('queueBytes', queueBytes, 1);
  checkFunctions(options, ['onGap', 'onStarted', 'onAttached', 'onComplete', 'onCaughtUp', 'onEnd']);
  checkSignal(signal);
}

// As of publish(): a program that does not await the promise does not end by it.
function handled<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => {});
  return promise;
}

function isEmpty(payload: unknown): boolean {
  return payload === '' || ((isAnyArrayBuffer(payload) || ArrayBuffer.isView(payload)) && payload.byteLength === 0);
}
