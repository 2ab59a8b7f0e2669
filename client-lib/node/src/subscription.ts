// SPDX-License-Identifier: Apache-2.0
import { isGiven } from './arguments.js';
import type { ArrivalOrder } from './arrival-order.js';
import type { Backlog } from './backlog.js';
import { BelfryError, guard, reasonOf, SubscribeError } from './errors.js';
import type { CheckedFilter } from './filter.js';
import type { Attached, Complete, Gap, Verdict } from './gap.js';
import { ItemQueue, type Item, type Mark, type Overflow } from './item-queue.js';
import type { Message, Untyped } from './message.js';
import type { Position, Positions, StorePosition } from './positions.js';
import { ReplayProgress } from './replay-progress.js';
import type { Route } from './routes.js';
import { SelectedKeys } from './selected-keys.js';
import type { CheckedStart, Start } from './start.js';
import type { SharedTurn, Turn } from './turn.js';
import { onAbort } from './wait-limit.js';

/** One at a time and in order: if it returns a promise, the next message waits for it. */
export type Handler<T = Untyped> = (message: Message<T>) => unknown;

export interface SubscribeOptions {
  /** With a start, topics with replay are read from there on, and continue exactly after a break. */
  start?: Start;
  /** Only messages with these keys, of a single topic with replay; '' stands for messages without a key. */
  keys?: Iterable<string>;
  /** Continue behind damaged parts of a log, after a gap. Otherwise the subscription waits before them. */
  skipDamaged?: boolean;
  /** How far the handler has come is kept under this name (`positions` of connect), and continued from there next time. */
  name?: string;
  overflow?: Overflow;
  /** Bounds of what waits in this process: 65,536 messages and 16 MiB. */
  queueMessages?: number;
  queueBytes?: number;
  /** Messages were lost here. */
  onGap?: (gap: Gap) => void;
  /** With a start: whether it continues where it was. With the start 'state': how many topics begin with their values. */
  onStarted?: (verdict: Verdict, topicsWithValues: number) => void;
  /** With a start: the first message of this topic follows. */
  onAttached?: (topic: Attached) => void;
  /** With the start 'state': all values that this topic had have come. */
  onComplete?: (topic: Complete) => void;
  /** With a start: called once, when the handler or the loop has had all messages that were stored when the subscription began. */
  onCaughtUp?: () => void;
  /** The subscription has ended, and this program has not ended it. */
  onEnd?: (error: BelfryError) => void;
  /** Ends the subscription. */
  signal?: AbortSignal;
}

/** What a subscription needs of its client. @internal */
export interface SubscriptionOwner {
  /** Something threw, or was lost and nobody listens. */
  notice(error: Error): void;
  /** It has ended here. */
  leave(subscription: Subscription): void;
  /** A lane that was given up because the handler did not keep up can be taken up again. */
  takeUpLane(subscription: Subscription): void;
  /** Sends changes of the keys to the broker. */
  changeKeys(subscription: Subscription): void;
  /** Counts what waits and what is dropped. */
  backlog(): Backlog;
  /** In ms: how long handlers may keep the event loop, or Infinity if no member or lease depends on it. */
  stallMax(): number;
}

/** Of a subscription that serves requests. @internal */
export interface Server {
  /** As `performance.now()`: when it subscribed. */
  since: number;
  /** Fails a request that the handler will not get. */
  decline: (request: Message) => void;
}

/**
 * A subscription: an async iterator over its messages, unless it has a handler. Leaving a `for await` loop ends it, and so do
 * `close()` and `await using`.
 */
export class Subscription<T = Untyped> implements AsyncIterableIterator<Message<T>>, AsyncDisposable {
  /** @internal */
  readonly replay: ReplayProgress | undefined;
  /** @internal */
  readonly keys: SelectedKeys | undefined;
  /** Since which session the broker has it; 0: not yet. @internal */
  since = 0;
  /** With a start: live topics may match beside those with replay, and have. @internal */
  liveToo = false;
  /** @internal */
  hadLive = false;
  /** @internal */
  readonly ready: Promise<Subscription>;
  /** It ends, whoever has ended it. `asked`: this program has. @internal */
  onClosed: ((why: Error, asked: boolean) => void) | undefined;
  /** The broker's subscription that this one shares. @internal */
  route: Route | undefined;
  /** @internal */
  server: Server | undefined;
  /** Of the application's subscriptions. @internal */
  turn: Turn | undefined;
  /** Of the application's live subscriptions with a handler. @internal */
  order: ArrivalOrder | undefined;

  readonly #owner: SubscriptionOwner;
  readonly #handler: Handler | undefined;
  readonly #options: SubscribeOptions;
  // Made when something has to wait: many subscriptions never need it.
  #waiting: ItemQueue | undefined;
  #state: 'waiting' | 'confirmed' | 'ended' = 'waiting';
  #resolve!: (confirmed: Subscription) => void;
  #reject!: (why: unknown) => void;
  #error: BelfryError | undefined;
  // The handler has not finished with a message.
  #busy = false;
  #atRest: (() => void)[] = [];
  // Of an iterator: who waits for the next item, and what the loop is at.
  #waiter: ((item: Item | undefined) => void) | undefined;
  #current: Item | undefined;
  // Whether the lane of a replay subscription was given up because there was no room.
  #paused = false;
  // The same session goes on where it was: nobody need hear of that.
  #quiet = false;
  // Live messages have passed while there was no lane.
  #liveLost = false;
  #warned = false;
  // Whether the last call of the handler returned no promise; undefined before the first.
  #isSync: boolean | undefined;
  // Its queued items wait for their place in `order`. It counts as busy meanwhile.
  #waitsInOrder = false;
  readonly #stopListening: (() => void) | undefined;

  /** @internal */
  constructor(
    owner: SubscriptionOwner,
    readonly filter: CheckedFilter,
    readonly overflow: Overflow,
    start: CheckedStart | undefined,
    handler: Handler | undefined,
    options: SubscribeOptions,
  ) {
    this.#owner = owner;
    this.#handler = handler;
    this.#options = options;
    this.keys = isGiven(options.keys) ? new SelectedKeys(options.keys) : undefined;
    this.replay = start && new ReplayProgress(start, options.skipDamaged ?? false, this.keys !== undefined);
    if (options.onCaughtUp !== undefined) this.replay!.awaitsCaughtUp = true;
    this.ready = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.#stopListening = options.signal && onAbort(options.signal, () => this.end(undefined));
  }

  get #queue(): ItemQueue {
    if (this.#waiting === undefined) {
      const { queueMessages = 65_536, queueBytes = 16 << 20 } = this.#options;
      // Live messages must not push out those of a log.
      const policy = this.replay === undefined || this.overflow === 'disconnect' ? this.overflow : 'drop-newest';
      this.#waiting = new ItemQueue(policy, Number(queueMessages), Number(queueBytes), this.#owner.backlog());
    }
    return this.#waiting;
  }

  /** There was no room for messages of the log: the broker is not to send more for now. @internal */
  get paused(): boolean {
    return this.#paused;
  }
  get closed(): boolean {
    return this.#state === 'ended';
  }
  /** Messages that wait in this process. */
  get queued(): number {
    return this.#waiting?.messages ?? 0;
  }
  /** How far the handler, or the loop, has come; for `start: { positions }`. Empty without a start. */
  get positions(): Positions {
    return this.replay?.handled() ?? { topics: {} };
  }

  /** For a subscription with `keys`: once the promise has resolved, messages that are published with the new keys arrive, too. */
  async addKeys(keys: Iterable<string>): Promise<void> {
    const added = this.#selected().add(keys);
    this.#owner.changeKeys(this);
    await added;
  }
  removeKeys(keys: Iterable<string>): void {
    this.#selected().remove(keys);
    this.#owner.changeKeys(this);
  }
  #selected(): SelectedKeys {
    if (this.keys === undefined) throw new BelfryError('INVALID_OPTION', 'this subscription has no `keys`: it receives all messages');
    if (this.closed) throw new SubscribeError('CLIENT_CLOSED', `the subscription to ${this.filter.text} was closed`);
    return this.keys;
  }

  close(): Promise<void> {
    this.end(undefined);
    return Promise.resolve();
  }
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
  /** Whether the handler is at work; it may be after the subscription has ended. @internal */
  get busy(): boolean {
    return this.#busy;
  }
  /** Resolves when the handler is not at work. @internal */
  rest(): Promise<void> {
    return this.#busy ? new Promise(resolve => this.#atRest.push(resolve)) : Promise.resolve();
  }

  // ---- the iterator

  [Symbol.asyncIterator](): this {
    return this;
  }
  next(): Promise<IteratorResult<Message<T>, undefined>> {
    return this.#handler === undefined && this.#mustYield() ? this.#yieldLoop().then(() => this.#next()) : this.#next();
  }
  #next(): Promise<IteratorResult<Message, undefined>> {
    const item = this.#nextItem();
    if (item?.kind === 'message') return Promise.resolve({ value: item, done: false });
    return this.#nextMessage(item);
  }
  // The message at which a loop is left counts as not handled: the loop may have thrown.
  return(): Promise<IteratorResult<Message<T>, undefined>> {
    this.#current = undefined;
    this.end(undefined);
    return Promise.resolve({ value: undefined, done: true });
  }

  /** Messages, and between them what else happens: gaps, and with a start its verdicts and topics. Look at `kind`. */
  async *items(): AsyncGenerator<Item<T>, void> {
    try {
      for (;;) {
        if (this.#handler === undefined && this.#mustYield()) await this.#yieldLoop();
        const item = this.#nextItem() ?? (await this.#await());
        if (item === undefined) return this.#throwIfRefused();
        this.#current = item;
        yield item;
      }
    } finally {
      await this.return();
    }
  }

  async #nextMessage(item: Item | undefined): Promise<IteratorResult<Message, undefined>> {
    for (;;) {
      item ??= await this.#await();
      if (item === undefined) {
        this.#throwIfRefused();
        return { value: undefined, done: true };
      }
      this.#current = item;
      if (item.kind === 'message') return { value: item, done: false };
      this.#tell(item);
      item = this.#nextItem();
    }
  }
  #nextItem(): Item | undefined {
    if (this.#handler !== undefined) throw new BelfryError('INVALID_OPTION', 'this subscription has a handler; omit the handler to iterate');
    if (this.#current !== undefined) this.#handled(this.#current);
    return (this.#current = this.#shift());
  }
  #yieldLoop(): Promise<void> {
    if (this.#current !== undefined) this.#handled(this.#current);
    this.#current = undefined;
    return new Promise(resolve => this.turn!.wait(() => resolve()));
  }
  #yieldWaiter(): void {
    const waiter = this.#waiter!;
    this.#waiter = undefined;
    this.turn!.wait(() => {
      const item = this.#shift();
      if (item === undefined && this.#state !== 'ended') this.#waiter = waiter;
      else waiter(item);
    });
  }
  // Only when all before it has been handled.
  #shift(): Item | undefined {
    for (;;) {
      const item = this.#queue.shift();
      if (item === undefined || (item.kind !== 'checkpoint' && item.kind !== 'caught-up')) return item;
      this.#reach(item);
    }
  }
  #await(): Promise<Item | undefined> {
    if (this.#state === 'ended') return Promise.resolve(undefined);
    if (this.#waiter !== undefined) throw new BelfryError('INVALID_OPTION', 'another loop is already waiting for the next message of this subscription');
    return new Promise(resolve => (this.#waiter = resolve));
  }
  #throwIfRefused(): void {
    const error = this.#error;
    this.#error = undefined;
    if (error !== undefined) throw error;
  }

  // ---- what the broker sends

  /** @internal */
  take(message: Message): void {
    if (this.#state !== 'confirmed') return;
    this.hadLive = true;
    if (this.#keepsOrder) {
      if (this.order!.isEmpty && (this.turn!.shared?.admits(this.isSync) ?? true)) return this.#handleInOrder(message);
      this.#queue.push(message);
      this.#waitInOrder();
    } else if (!this.#handOver(message) && !this.#queue.push(message)) {
      this.end(new SubscribeError('SLOW_SUBSCRIBER', `the handler of ${this.filter.text} is too slow`));
    }
    while (this.#waitsInOrder && !this.#canYield) this.order!.step();
    if (!this.#canYield) this.turn?.endWait();
  }
  /** Of its own lane. @internal */
  takeReplay(message: Message): void {
    if (this.#state !== 'confirmed' || this.#paused) return;
    const { position } = message;
    if (position !== undefined) {
      if (this.keys?.has(message.key) === false) return this.pass(message.topic, { epoch: position.epoch, offset: position.offset + 1 });
      const next = this.replay!.receive(message.topic, position);
      if (next === false) return;
      if (next !== true) this.#offer(next);
    }
    if (this.#handOver(message)) return;
    if (this.#queue.pushLogged(message, position !== undefined && this.replay!.isBeginning(message.topic))) {
      if (!this.#canYield) this.turn?.endWait();
      return;
    }
    if (position !== undefined) this.replay!.putBack(message.topic, position);
    this.#paused = this.#quiet = true;
    this.#liveLost = this.liveToo;
  }
  // False: somebody is busy, and it has to wait.
  #handOver(message: Message): boolean {
    const shared = this.turn?.shared;
    if (shared !== undefined) return this.#handOverIn(shared, message);
    if (this.#handler !== undefined && !this.#busy) {
      this.#handle(message);
      if (!this.#busy && this.#mustYield()) this.#yieldHandler();
    } else if (this.#waiter !== undefined) {
      this.#wake(message);
    } else {
      return false;
    }
    return true;
  }
  // Other subscriptions may have used up the turn, so even the first message may have to wait.
  #handOverIn(shared: SharedTurn, message: Message): boolean {
    if (this.#handler === undefined ? this.#waiter === undefined : this.#busy) return false;
    if (!shared.admits(this.isSync) && this.#canYield) {
      if (this.#handler === undefined) this.#yieldWaiter();
      else this.#yieldHandler();
      return false;
    }
    if (this.#handler === undefined) this.#wake(message);
    else this.#handle(message);
    if (!this.#isSync) shared.onAsyncStart();
    return true;
  }
  /** @internal */
  lose(gap: Gap): void {
    if (this.#state !== 'confirmed') return;
    this.replay?.onGap(gap);
    this.#offer(gap);
  }
  /** The messages before `next` have other keys. @internal */
  pass(topic: string, next: Position): void {
    if (this.#state === 'confirmed' && !this.#paused) this.replay!.onPassed(topic, next);
  }
  /** @internal */
  attach(attached: Attached): void {
    if (this.#state !== 'confirmed' || this.#paused) return;
    const isGone = attached.next.epoch === '0';
    if (!isGone) this.replay!.onAttached(attached);
    if (!this.#quiet || attached.verdict !== 'resumed') this.#offer(attached);
    if (isGone) this.checkpoint([attached.topic]);
  }
  /** All values of the topic have come. @internal */
  complete(topic: string, next: Position | undefined): void {
    if (this.#state !== 'confirmed' || this.#paused) return;
    const item: Complete = { kind: 'complete', topic, next };
    this.replay!.onComplete(item);
    this.#offer(item);
    if (next === undefined) this.checkpoint([topic]);
  }
  /** The position need not name these topics any more. @internal */
  checkpoint(forgotten: string[], asOf?: StorePosition[]): void {
    if (this.#state === 'confirmed' && !this.#paused) this.#mark(this.replay!.onCheckpoint(forgotten, asOf));
  }
  /** @internal */
  catchUp(): void {
    if (this.#state !== 'confirmed' || this.#paused || !this.replay!.awaitsCaughtUp) return;
    this.replay!.awaitsCaughtUp = false;
    this.#mark({ kind: 'caught-up' });
  }
  /** @internal */
  confirm(): void {
    if (this.#state !== 'waiting') return;
    this.#state = 'confirmed';
    this.#resolve(this);
  }
  /** @internal */
  start(verdict: Verdict, asOf: StorePosition[], nothingLeftOut: boolean, topicsWithValues: number): void {
    const replay = this.replay!;
    const missed = replay.beginsAgain;
    replay.onResult(asOf, nothingLeftOut);
    this.confirm();
    if (this.#state !== 'confirmed') return;
    if (!this.#quiet || verdict !== 'resumed') this.#offer({ kind: 'started', verdict, topicsWithValues });
    if (missed) this.#offer({ kind: 'gap', cause: 'reconnect', count: undefined, topics: [] });
    if (this.#liveLost) this.#offer({ kind: 'gap', cause: 'local-overflow', count: undefined, topics: [] });
    this.#liveLost = false;
  }
  /** @internal */
  onNewSession(): void {
    this.#quiet = false;
  }
  /** Ends it; with an error, if this program has not asked for that. @internal */
  end(error: BelfryError | undefined): void {
    if (this.#state === 'ended') return;
    const waiting = this.#state === 'waiting';
    this.#state = 'ended';
    this.#stopListening?.();
    if (error === undefined && this.server !== undefined) this.#declineWaiting(this.server);
    this.#owner.leave(this);
    const why = (): Error => {
      const { signal } = this.#options;
      if (error === undefined && signal?.aborted) return signal.reason as Error;
      return error ?? new SubscribeError('CLIENT_CLOSED', `the subscription to ${this.filter.text} was closed`);
    };
    this.onClosed?.(why(), error === undefined);
    if (waiting) {
      // A program that closes what it did not wait for does nothing wrong.
      if (error === undefined) this.ready.catch(() => {});
      this.#reject(why());
    } else if (error !== undefined) {
      // What waits is still handed over.
      this.#error = error;
      if (!this.#busy) this.#tellEnd();
    }
    this.keys?.end(error ?? new SubscribeError('CLIENT_CLOSED', `the subscription to ${this.filter.text} was closed`));
    if (error === undefined) this.#waiting?.clear();
    if (error === undefined && this.#waitsInOrder) this.#rest();
    this.#wake(undefined);
    this.turn?.endWait();
  }
  #declineWaiting({ decline }: Server): void {
    // Servers that share a route give one reply, so those that stay answer what they have received, too.
    const others = this.route?.members.filter(member => member !== this) ?? [];
    const sharedSince = others.reduce((since, { server }) => Math.min(since, server?.since ?? Infinity), Infinity);
    for (let item; (item = this.#waiting?.shift()) !== undefined;) if (item.kind === 'message' && item.arrived < sharedSince) decline(item);
  }
  #tellEnd(): void {
    const error = this.#error!;
    if (this.#options.onEnd !== undefined) this.#guard(() => this.#options.onEnd!(error));
    else if (this.#handler !== undefined) this.#owner.notice(error);
  }

  // ---- the order across subscriptions

  // An async handler is left out, because all others would have to wait for its promises.
  get #keepsOrder(): boolean {
    return this.order !== undefined && !this.#busy && this.#isSync !== false;
  }
  #waitInOrder(): void {
    this.#busy = this.#waitsInOrder = true;
    this.order!.add(this);
  }
  #handleInOrder(message: Message): void {
    this.#handle(message);
    if (!this.#isSync) this.turn!.shared?.onAsyncStart();
  }
  /** @internal */
  get isSync(): boolean {
    return this.#isSync === true;
  }
  /** @internal */
  get firstArrival(): number | undefined {
    return this.#waitsInOrder ? this.#queue.firstArrival : undefined;
  }
  /** @internal */
  handleFirst(): void {
    this.#busy = this.#waitsInOrder = false;
    const item = this.#shift()!;
    if (item.kind === 'message') this.#handleInOrder(item);
    else this.#tell(item);
    if (this.#busy) return;
    if (this.#queue.firstArrival === undefined) this.#rest();
    else this.#busy = this.#waitsInOrder = true;
  }

  // ---- handing over

  #offer(item: Exclude<Item, Message>): void {
    if (this.#keepsOrder && !this.order!.isEmpty) {
      this.#queue.pushOther(item);
      this.#waitInOrder();
    } else if (this.#handler !== undefined && !this.#busy) {
      this.#tell(item);
      this.#handled(item);
    } else if (this.#waiter !== undefined) {
      this.#wake(item);
    } else {
      this.#queue.pushOther(item);
    }
  }
  #mark(mark: Mark): void {
    if (this.#handler === undefined ? this.#waiter !== undefined : !this.#busy) this.#reach(mark);
    else this.#queue.pushOther(mark);
  }
  #reach(mark: Mark): void {
    if (mark.kind === 'checkpoint') this.replay!.checkpointHandled(mark);
    else this.#guard(() => this.#options.onCaughtUp!());
  }
  #wake(item: Item | undefined): void {
    const waiter = this.#waiter;
    this.#waiter = undefined;
    waiter?.(item);
  }

  #handle(message: Message): void {
    try {
      const result = this.#handler!(message);
      if (result !== undefined && result !== null && typeof (result as PromiseLike<unknown>).then === 'function') {
        this.#busy = true;
        this.#isSync = false;
        void this.#finish(message, result as PromiseLike<unknown>);
        return;
      }
    } catch (error) {
      this.#report(error);
    }
    this.#isSync = true;
    if (this.replay !== undefined) this.#handled(message);
  }
  // Waits for the handler's promise, then goes on with what has gathered.
  async #finish(message: Message, result: PromiseLike<unknown>): Promise<void> {
    let interrupted = false;
    try {
      await result;
    } catch (error) {
      // The program has ended the subscription, which may be why the handler failed. The position stays before the message.
      interrupted = this.#state === 'ended' && this.#error === undefined;
      this.#report(error);
    }
    if (!interrupted) this.#handled(message);
    this.#drain();
  }
  #drain(isGranted = false): void {
    this.#busy = false;
    // Until the handler returns a promise again.
    for (; !this.#busy; isGranted = false) {
      if (!isGranted && this.#mustYield()) return this.#yieldHandler();
      const item = this.#shift();
      if (item === undefined) return this.#rest();
      if (item.kind === 'message') {
        this.#handle(item);
      } else {
        this.#tell(item);
        this.#handled(item);
      }
    }
  }
  #rest(): void {
    this.#busy = this.#waitsInOrder = false;
    if (this.#error !== undefined) this.#tellEnd();
    for (const resolve of this.#atRest.splice(0)) resolve();
  }
  #mustYield(): boolean {
    // Live subscriptions yield only for members and leases, because their queues can overflow meanwhile.
    if (this.turn === undefined || (this.replay === undefined && this.#owner.stallMax() === Infinity)) return false;
    return this.turn.isOver() && this.#state === 'confirmed' && this.#canYield;
  }
  // More messages arrive meanwhile. Those of a log are read again if the queue overflows, but live messages would be lost. Only
  // members and leases are worth that gap.
  get #canYield(): boolean {
    if ((this.replay !== undefined && !this.liveToo) || (this.#waiting?.halfFree ?? true)) return true;
    return (this.turn?.shared?.length ?? 0) >= this.#owner.stallMax();
  }
  #yieldHandler(): void {
    this.#busy = true;
    this.turn!.wait(isGranted => this.#drain(isGranted));
  }
  #tell(item: Exclude<Item, Message>): void {
    const { onGap, onStarted, onAttached, onComplete } = this.#options;
    if (item.kind === 'started') this.#guard(() => onStarted?.(item.verdict, item.topicsWithValues));
    else if (item.kind === 'attached') this.#guard(() => onAttached?.(item));
    else if (item.kind === 'complete') this.#guard(() => onComplete?.(item));
    else if (onGap !== undefined) this.#guard(() => onGap(item));
    else if (!this.#warned) {
      this.#warned = true;
      const count = item.count === undefined ? 'messages' : `${item.count} messages`;
      this.#owner.notice(new BelfryError('GAP', `${count} for ${this.filter.text} were lost (${item.cause}); this is reported once; ` +
        'onGap or items() report each loss'));
    }
  }
  #handled(item: Item): void {
    const { replay } = this;
    if (replay === undefined) return;
    if (item.kind === 'message') {
      const { position } = item;
      if (position !== undefined) replay.messageHandled(item.topic, position);
    } else if (item.kind === 'gap') {
      replay.gapHandled(item);
    } else if (item.kind === 'attached') {
      replay.attachedHandled(item);
    } else if (item.kind === 'complete') {
      replay.completeHandled(item);
    }
    if (this.#paused && this.#queue.halfFree && this.#state === 'confirmed') {
      this.#paused = false;
      this.#owner.takeUpLane(this);
    }
  }
  #guard(call: () => unknown): void {
    guard(call, error => this.#report(error));
  }
  #report(error: unknown): void {
    this.#owner.notice(new BelfryError('HANDLER_THREW', `a handler of ${this.filter.text} threw: ${reasonOf(error)}`, { cause: error }));
  }
}
