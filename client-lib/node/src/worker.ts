// SPDX-License-Identifier: Apache-2.0
//
// A worker of a group (groups.proto).
//
//     mailbox -> queue -> handlers -> results -> next request
//                  '-- past the deadline, asked for by the group, or the worker stops --> returned
//
// One request is under way at a time, so results gather while the network is busy. A request goes out at least once a second; that
// is how a node that takes the group over learns of the worker.
import { Task, type Attempt, type TaskOwner } from './attempt.js';
import { OwnTopic, type Link } from './client-topics.js';
import { BelfryError, codeName, guard, isShortage, PublishError, reasonOf, SubscribeError, toError } from './errors.js';
import { gapFrom, type Gap } from './gap.js';
import { Inventory } from './inventory.js';
import { Message, type Untyped } from './message.js';
import { encode, Fields, type Field } from './protobuf.js';
import { Turn } from './turn.js';
import { onAbort } from './wait-limit.js';
import * as wire from './wire.js';
import type { Membership } from './work-options.js';

/** The message is done when the handler returns, or its promise resolves. If it throws or rejects, the message comes again. */
export type WorkHandler<T = Untyped> = (message: Message<T>, attempt: Attempt) => unknown;

// In ms.
const HEARTBEAT_EVERY = 1000;
const JOIN_EVERY = 200;
// A result waits at most so long for others to share its request.
const RESULTS_WAIT = 5;
const PREFETCH_TIME = 50;
const PREFETCH_MAX = 1000;
const FAILURE_LENGTH_MAX = 400;
// Added to performance.now(), because GroupRequest.clock_ms must not be 0.
const CLOCK_ORIGIN = 1;

/** A worker of a group; see `Client.work`. */
export class Worker implements AsyncDisposable {
  /** @internal */
  readonly ready: Promise<Worker>;
  readonly #link: Link;
  readonly #membership: Membership;
  readonly #handler: WorkHandler;
  // Of a worker that serves requests: fails one.
  readonly #decline: ((request: Message) => void) | undefined;
  readonly #taskOwner: TaskOwner;
  readonly #mailbox: OwnTopic;
  readonly #onEnded: () => void;
  readonly #stopListening: () => void;
  #state: 'opening' | 'joining' | 'working' | 'stopping' | 'leaving' | 'ended' = 'opening';
  #settle!: (error?: Error) => void;
  #queue: Task[] = [];
  #loopCount = 0;
  readonly #running = new Set<Task>();
  readonly #turn: Turn;
  #results: Field[] = [];
  #request: Promise<void> | undefined;
  #requestDue = false;
  readonly #inventory = new Inventory();
  #inventoryDue = false;
  #heartbeat: NodeJS.Timeout | undefined;
  #resultsTimer: NodeJS.Timeout | undefined;
  #handled = 0;
  #handlerTime = 0;
  #lastNotice = '';
  // The last gaps that the application got. They are handled once onGap has finished.
  #gaps = { receipt: 0, handled: true };
  #stopped: Promise<void> | undefined;

  /** @internal */
  constructor(link: Link, membership: Membership, handler: WorkHandler, onEnded: () => void, decline?: (request: Message) => void) {
    this.#link = link;
    this.#turn = new Turn(link.connection.turn);
    this.#membership = membership;
    this.#handler = handler;
    this.#decline = decline;
    this.#taskOwner = { group: membership.group, onExtended: () => this.#send() };
    this.#onEnded = onEnded;
    this.ready = new Promise((resolve, reject) => (this.#settle = error => (error === undefined ? resolve(this) : reject(error))));
    this.#mailbox = new OwnTopic(link, '$m', {
      onOpen: () => {
        if (this.#state === 'opening') this.#state = 'joining';
        this.#beat();
      },
      onMessage: reply => this.#onReply(new Fields(reply.payload)),
      onFailed: why => this.#refuse(why),
    });
    this.#mailbox.open();
    this.#stopListening = onAbort(membership.signal, () => void this.stop());
  }

  /**
   * Waits for the handlers that are at work, each until its deadline at most, reports their results, and gives the other messages back.
   * A handler must not await it.
   */
  stop(): Promise<void> {
    return (this.#stopped ??= this.#stop());
  }
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
  async #stop(): Promise<void> {
    const hasAsked = this.#state === 'joining' || this.#state === 'working';
    if (hasAsked) this.#state = 'stopping';
    else this.#end();
    this.#giveBack();
    // onGap may be waiting for this stop.
    if (!this.#gaps.handled) this.#acknowledgeGaps();
    // The group is to send no more while the handlers finish.
    if (this.#running.size > 0) this.#send();
    // This also visits the tasks that are started meanwhile.
    for (const task of this.#running) await task.over();
    this.#reportLate(performance.now());
    if (this.#state === 'stopping') this.#state = 'leaving';
    clearTimeout(this.#heartbeat);
    while (this.#request !== undefined) await this.#request;
    if (this.#state === 'leaving') await this.#publish(wire.GroupRequestKind.leave);
    this.#end();
  }

  /** The client closes, and waits no longer for the handlers. @internal */
  abandon(): void {
    for (const task of this.#running) this.#declines(task);
    // The group must not deliver a request again that has failed.
    if (this.#decline !== undefined && this.#state !== 'ended' && this.#results.length > 0) void this.#publish(wire.GroupRequestKind.work);
    this.#end();
    for (const task of this.#running) task.abandon();
  }

  // At once, without telling the broker.
  #end(why?: Error): void {
    if (this.#state === 'ended') return;
    this.#state = 'ended';
    this.#giveBack();
    clearTimeout(this.#heartbeat);
    clearTimeout(this.#resultsTimer);
    this.#mailbox.close();
    const { signal } = this.#membership;
    this.#stopListening();
    this.#settle(why ?? (signal?.aborted ? toError(signal.reason) : new BelfryError('CLIENT_CLOSED', 'the worker was stopped before it had joined')));
    this.#onEnded();
  }

  #refuse({ code, message }: BelfryError): void {
    const error = new SubscribeError(code, message, { told: true });
    const hadJoined = this.#state === 'working';
    this.#end(error);
    if (hadJoined) this.#call(this.#membership.onEnd, error, error);
  }

  // A refusal that may pass, unless it is the same as the last one.
  #notice(error: BelfryError): void {
    if (this.#lastNotice !== error.message) this.#link.connection.notices.report(error);
    this.#lastNotice = error.message;
  }

  // Without a callback the application gets `notice`.
  #call<T>(callback: ((value: T) => void) | undefined, value: T, notice: Error): void {
    const { notices } = this.#link.connection;
    if (callback === undefined) notices.report(notice);
    else guard(() => callback(value), error => notices.report(toError(error)));
  }

  #onReply(reply: Fields): void {
    if (this.#state !== 'joining' && this.#state !== 'working' && this.#state !== 'stopping') return;
    if (reply.has(wire.GroupReply.errorCode)) {
      if (this.#state === 'stopping') return;
      const code = codeName(reply.number(wire.GroupReply.errorCode));
      const error = new BelfryError(code, reply.text(wire.GroupReply.errorText), { told: true, retryable: code === 'GROUP_UNAVAILABLE' });
      return error.retryable ? this.#notice(error) : this.#refuse(error);
    }
    this.#lastNotice = '';
    if (this.#state === 'joining') {
      this.#state = 'working';
      this.#settle();
      // The application has its worker before the first handler runs.
      this.#loopCount = Infinity;
      setImmediate(() => {
        this.#loopCount = 0;
        this.#startHandlers();
      });
    }
    if (reply.has(wire.GroupReply.voided)) this.#void(new Set(reply.numbers(wire.GroupReply.voided)));
    // First, because onGap may stop the worker.
    this.#enqueue(reply);
    if (reply.has(wire.GroupReply.gaps)) this.#reportGaps(reply);
    this.#startHandlers();
    const givesBack = this.#state === 'stopping' || reply.number(wire.GroupReply.giveBack) !== 0;
    if (!givesBack || this.#queue.length === 0) return;
    this.#giveBack();
    this.#send();
  }

  #void(receipts: Set<number>): void {
    const now = performance.now();
    this.#queue = this.#queue.filter(({ id }) => !receipts.has(id));
    for (const task of this.#running) if (receipts.has(task.id)) task.void(now);
    this.#reportLate(now);
  }

  #reportGaps(reply: Fields): void {
    const receipt = reply.number(wire.GroupReply.gapsReceipt);
    if (receipt !== 0 && receipt === this.#gaps.receipt) {
      if (this.#gaps.handled) this.#acknowledgeGaps();
      return;
    }
    const gaps = (this.#gaps = { receipt, handled: receipt === 0 });
    const { group, onGap } = this.#membership;
    const results: unknown[] = [];
    const call = onGap && ((gap: Gap): unknown => (results[results.length] = Promise.resolve(onGap(gap))));
    for (const gap of reply.messages(wire.GroupReply.gaps).map(gapFrom)) {
      this.#call(call, gap, new Error(`group ${group} has lost ${gap.count ?? 'some'} messages (${gap.cause}); pass onGap to work()`));
    }
    void Promise.allSettled(results).then(() => {
      if (gaps === this.#gaps && !gaps.handled) this.#acknowledgeGaps();
    });
  }
  #acknowledgeGaps(): void {
    this.#gaps.handled = true;
    this.#results.push([wire.GroupRequest.done, this.#gaps.receipt]);
    this.#send();
  }

  #enqueue(reply: Fields): void {
    const now = performance.now();
    const clock = reply.number(wire.GroupReply.clockMs);
    const groupDeadline = reply.number(wire.GroupReply.deadlineMs);
    // The reply may have been held up on its way.
    const deadline = (clock === 0 ? now : Math.min(now, clock - CLOCK_ORIGIN)) + groupDeadline;
    for (const delivery of reply.messages(wire.GroupReply.deliveries)) {
      this.#queue.push(new Task(this.#taskOwner, delivery.number(wire.GroupDelivery.id), messageOf(delivery, now), deadline, groupDeadline));
    }
  }

  // Empties the queue.
  #giveBack(): void {
    for (const task of this.#queue.splice(0)) {
      if (this.#state === 'working' || !this.#declines(task)) this.#return(task);
    }
  }
  #return({ id }: Task): void {
    this.#results.push([wire.GroupRequest.returned, id]);
  }
  // A live request that is given back is lost if the group has no other worker, and its requester would wait in vain.
  #declines({ id, message, deadline }: Task): boolean {
    if (this.#decline === undefined || message.position !== undefined || performance.now() >= deadline) return false;
    this.#decline(message);
    this.#results.push([wire.GroupRequest.done, id]);
    return true;
  }

  // A server that stops still answers the requests that were on their way, if it has room for them.
  get #mayStart(): boolean {
    return this.#state === 'working' || (this.#state === 'stopping' && this.#decline !== undefined);
  }
  #startHandlers(): void {
    while (this.#mayStart && this.#queue.length > 0 && this.#loopCount < this.#membership.concurrency) {
      ++this.#loopCount;
      void this.#runHandlers();
    }
  }

  async #runHandlers(): Promise<void> {
    for (let task; this.#mayStart && (task = this.#queue.shift()) !== undefined;) {
      const began = performance.now();
      if (began >= task.deadline) {
        this.#return(task);
        this.#sendSoon();
        continue;
      }
      this.#running.add(task);
      let reason: string | undefined;
      try {
        const result = this.#handler(task.message, task);
        if (result !== undefined) await Promise.resolve(result);
        this.#results.push([wire.GroupRequest.done, task.id]);
      } catch (thrown) {
        const cause = toError(thrown);
        reason = reasonOf(thrown).slice(0, FAILURE_LENGTH_MAX);
        this.#results.push([wire.GroupRequest.failed, [[wire.GroupFailure.id, task.id], [wire.GroupFailure.reason, reason]]]);
        this.#link.connection.notices.report(
          new BelfryError('HANDLER_THREW', `the handler of group ${this.#membership.group} threw: ${reason}`, { cause, told: true }));
      }
      this.#onResult(task, reason, began);
      if (this.#queue.length > 0 && this.#turn.isOver()) await this.#turn.next();
    }
    --this.#loopCount;
  }

  #onResult(task: Task, failure: string | undefined, began: number): void {
    const now = performance.now();
    const took = now - began;
    if (now >= task.deadline) this.#reportLate(now);
    this.#running.delete(task);
    task.finish(now);
    this.#inventory.addResult(task, failure, now);
    ++this.#handled;
    // The estimate rises faster than it falls.
    this.#handlerTime += (took - this.#handlerTime) / (took > this.#handlerTime ? 2 : 8);
    this.#sendSoon();
  }
  #sendSoon(): void {
    // The next messages are to be here before the queue is empty.
    if (this.#results.length >= this.#queue.length) this.#send();
    else this.#resultsTimer ??= setTimeout(() => this.#send(), RESULTS_WAIT);
  }

  #reportLate(now: number): void {
    for (const task of this.#running) {
      if (now < task.deadline || task.reported) continue;
      task.reported = true;
      this.#link.connection.notices.report(task.lateness);
    }
  }

  #window(): number {
    const { concurrency, prefetch } = this.#membership;
    const inTime = PREFETCH_TIME * concurrency / Math.max(this.#handlerTime, 1e-6);
    return concurrency + (prefetch ?? Math.floor(Math.min(inTime, this.#handled, PREFETCH_MAX)));
  }

  #beat(): void {
    if (this.#state === 'ended') return;
    this.#heartbeat = setTimeout(() => this.#beat(), this.#state === 'joining' ? JOIN_EVERY : HEARTBEAT_EVERY);
    const now = performance.now();
    // No handler may come for them.
    for (const task of this.#queue) if (now >= task.deadline) this.#return(task);
    this.#queue = this.#queue.filter(task => now < task.deadline);
    this.#reportLate(now);
    this.#inventoryDue = true;
    this.#send();
  }

  #send(): void {
    clearTimeout(this.#resultsTimer);
    this.#resultsTimer = undefined;
    this.#requestDue = this.#request !== undefined;
    if (this.#requestDue || this.#state === 'leaving' || this.#state === 'ended') return;
    this.#request = this.#publish(this.#state === 'joining' ? wire.GroupRequestKind.join : wire.GroupRequestKind.work).then(published => {
      this.#request = undefined;
      if (published && this.#requestDue) this.#send();
    });
  }

  async #publish(kind: number): Promise<boolean> {
    const { GroupRequest } = wire;
    const results = this.#results;
    this.#results = [];
    const now = performance.now();
    const inventory: Field[] = this.#inventoryDue || kind !== wire.GroupRequestKind.work
      ? [[GroupRequest.inventory, this.#inventory.fields([...this.#queue, ...this.#running], now)]]
      : [];
    this.#inventoryDue = false;
    const request = encode([
      [GroupRequest.kind, kind],
      [GroupRequest.mailbox, this.#mailbox.name],
      [GroupRequest.worker, this.#link.connection.name],
      [GroupRequest.window, this.#state === 'stopping' || this.#state === 'leaving' ? 0 : this.#window()],
      [GroupRequest.held, this.#queue.length + this.#running.size],
      [GroupRequest.clockMs, Math.floor(now) + CLOCK_ORIGIN],
      [GroupRequest.acknowledgesGaps, 1],
      ...this.#membership.fields(),
      ...results,
      ...this.#extensions(now),
      ...inventory,
    ]);
    try {
      const { publishes } = this.#link.connection;
      await publishes.unreported(publishes.addBeyondLimit('$g', request, kind === wire.GroupRequestKind.leave ? { timeout: 2000 } : undefined));
      return true;
    } catch (error) {
      // They go with the next heartbeat.
      this.#results.push(...results);
      if (error instanceof PublishError && (error.code === 'RATE_LIMITED' || isShortage(error))) this.#notice(error);
      return false;
    }
  }

  // Each request has them, because any request can be lost.
  #extensions(now: number): Field[] {
    const { GroupExtension } = wire;
    return [...this.#running].filter(task => task.extended && now < task.deadline)
      .map(({ id, deadline }) => [wire.GroupRequest.extend, [[GroupExtension.id, id], [GroupExtension.ms, Math.ceil(deadline - now)]]]);
  }
}

function messageOf(delivery: Fields, now: number): Message {
  const { GroupDelivery } = wire;
  const buffer = delivery.bytes(GroupDelivery.message);
  const fields = new Fields(buffer);
  const topic = fields.bytes(wire.Message.topic);
  // The broker writes the topic first, and then the payload unless it is empty.
  const last = fields.has(wire.Message.payload) ? fields.bytes(wire.Message.payload) : topic;
  const end = last.byteOffset - buffer.byteOffset + last.length;
  const positionOf = (): Message['position'] =>
    (delivery.has(GroupDelivery.epoch) ? { epoch: delivery.id(GroupDelivery.epoch), offset: delivery.number(GroupDelivery.offset) } : undefined);
  const arrived = now - delivery.number(GroupDelivery.waitedMs);
  const message = new Message(topic.toString(), { buffer, positionOf, arrived }, 0, last === topic ? end : end - last.length, end, buffer.length);
  return Object.defineProperty(message, 'attempt', { value: delivery.number(GroupDelivery.tries) });
}
