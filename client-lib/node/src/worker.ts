// SPDX-License-Identifier: Apache-2.0
//
// A worker of a group (groups.proto).
//
//     mailbox -> queue -> handlers -> results -> next request
//
// One request is under way at a time, so results gather while the network is busy. A request goes out at least once a second; that
// is how a node that takes the group over learns of the worker.
import { OwnTopic, type Link } from './client-topics.js';
import { BelfryError, codeName, PublishError, SubscribeError, toError } from './errors.js';
import { gapFrom } from './gap.js';
import { Message } from './message.js';
import { encode, Fields, type Field } from './protobuf.js';
import * as wire from './wire.js';
import type { Membership } from './work-options.js';

/** The message is done when the handler returns, or its promise resolves. If it throws or rejects, the message comes again. */
export type WorkHandler = (message: Message) => unknown;

interface Task {
  id: number;
  message: Message;
  /** After that another worker has the message. */
  beginBy: number;
}

// In ms.
const HEARTBEAT_EVERY = 1000;
const JOIN_EVERY = 200;
// A result waits at most so long for others to share its request.
const RESULTS_WAIT = 5;
const PREFETCH_TIME = 50;
const PREFETCH_MAX = 1000;
const FAILURE_LENGTH_MAX = 400;

/** A worker of a group; see `Client.work`. */
export class Worker implements AsyncDisposable {
  /** @internal */
  readonly ready: Promise<Worker>;
  readonly #link: Link;
  readonly #membership: Membership;
  readonly #handler: WorkHandler;
  readonly #mailbox: OwnTopic;
  readonly #onEnded: () => void;
  readonly #abort = (): void => void this.stop();
  #state: 'opening' | 'joining' | 'working' | 'stopping' | 'ended' = 'opening';
  #settle!: (error?: Error) => void;
  #queue: Task[] = [];
  readonly #loops = new Set<Promise<void>>();
  #loopCount = 0;
  #running = 0;
  #results: Field[] = [];
  #request: Promise<void> | undefined;
  #requestDue = false;
  #heartbeat: NodeJS.Timeout | undefined;
  #resultsTimer: NodeJS.Timeout | undefined;
  #handled = 0;
  #handlerTime = 0;
  #lastNotice = '';
  #stopped: Promise<void> | undefined;

  /** @internal */
  constructor(link: Link, membership: Membership, handler: WorkHandler, onEnded: () => void) {
    this.#link = link;
    this.#membership = membership;
    this.#handler = handler;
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
    membership.signal?.addEventListener('abort', this.#abort);
  }

  /** Waits for the handlers that are at work, reports their results, and gives the other messages back. A handler must not await it. */
  stop(): Promise<void> {
    return (this.#stopped ??= this.#stop());
  }
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
  async #stop(): Promise<void> {
    const hasAsked = this.#state === 'joining' || this.#state === 'working';
    if (hasAsked) this.#state = 'stopping';
    else this.end();
    // A handler that calls this is among the loops only after it has returned its promise.
    await Promise.resolve();
    await Promise.all(this.#loops);
    clearTimeout(this.#heartbeat);
    while (this.#request !== undefined) await this.#request;
    if (this.#state === 'stopping') await this.#publish(wire.GroupRequestKind.leave);
    this.end();
  }

  /** At once, without telling the broker. @internal */
  end(why?: Error): void {
    if (this.#state === 'ended') return;
    this.#state = 'ended';
    this.#queue = [];
    clearTimeout(this.#heartbeat);
    clearTimeout(this.#resultsTimer);
    this.#mailbox.close();
    const { signal } = this.#membership;
    signal?.removeEventListener('abort', this.#abort);
    this.#settle(why ?? (signal?.aborted ? toError(signal.reason) : new BelfryError('CLIENT_CLOSED', 'the worker was stopped before it had joined')));
    this.#onEnded();
  }

  #refuse({ code, message }: BelfryError): void {
    const error = new SubscribeError(code, message, { told: true });
    const hadJoined = this.#state === 'working';
    this.end(error);
    if (hadJoined) this.#call(this.#membership.onEnd, error, error);
  }

  // A refusal that may pass, unless it is the same as the last one.
  #notice(error: BelfryError): void {
    if (this.#lastNotice !== error.message) this.#link.connection.notices.report(error);
    this.#lastNotice = error.message;
  }

  // Without a callback the application gets `notice`.
  #call<T>(callback: ((value: T) => void) | undefined, value: T, notice: Error): void {
    try {
      if (callback === undefined) this.#link.connection.notices.report(notice);
      else callback(value);
    } catch (error) {
      this.#link.connection.notices.report(toError(error));
    }
  }

  #onReply(reply: Fields): void {
    if (this.#state !== 'joining' && this.#state !== 'working') return;
    if (reply.has(wire.GroupReply.errorCode)) {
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
    for (const gap of reply.messages(wire.GroupReply.gaps).map(gapFrom)) {
      const what = `group ${this.#membership.group} has lost ${gap.count ?? 'some'} messages (${gap.cause}); pass onGap to work()`;
      this.#call(this.#membership.onGap, gap, new Error(what));
    }
    const beginBy = performance.now() + reply.number(wire.GroupReply.deadlineMs);
    for (const delivery of reply.messages(wire.GroupReply.deliveries)) {
      this.#queue.push({ id: delivery.number(wire.GroupDelivery.id), message: messageOf(delivery), beginBy });
    }
    this.#startHandlers();
  }

  #startHandlers(): void {
    while (this.#state === 'working' && this.#queue.length > 0 && this.#loopCount < this.#membership.concurrency) {
      ++this.#loopCount;
      const loop: Promise<void> = this.#runHandlers().then(() => void this.#loops.delete(loop));
      this.#loops.add(loop);
    }
  }

  async #runHandlers(): Promise<void> {
    for (let task; this.#state === 'working' && (task = this.#queue.shift()) !== undefined;) {
      const began = performance.now();
      if (began >= task.beginBy) continue;
      ++this.#running;
      try {
        const result = this.#handler(task.message);
        if (result !== undefined) await Promise.resolve(result);
        this.#results.push([wire.GroupRequest.done, task.id]);
      } catch (thrown) {
        const cause = toError(thrown);
        const reason = cause.message.slice(0, FAILURE_LENGTH_MAX);
        this.#results.push([wire.GroupRequest.failed, [[wire.GroupFailure.id, task.id], [wire.GroupFailure.reason, reason]]]);
        this.#link.connection.notices.report(
          new BelfryError('HANDLER_THREW', `the handler of group ${this.#membership.group} threw: ${reason}`, { cause, told: true }));
      }
      this.#onResult(performance.now() - began);
    }
    --this.#loopCount;
  }

  #onResult(took: number): void {
    --this.#running;
    ++this.#handled;
    // The estimate rises faster than it falls.
    this.#handlerTime += (took - this.#handlerTime) / (took > this.#handlerTime ? 2 : 8);
    // The next messages are to be here before the queue is empty.
    if (this.#results.length >= this.#queue.length) this.#send();
    else this.#resultsTimer ??= setTimeout(() => this.#send(), RESULTS_WAIT);
  }

  #window(): number {
    const { concurrency, prefetch } = this.#membership;
    const inTime = PREFETCH_TIME * concurrency / Math.max(this.#handlerTime, 1e-6);
    return concurrency + (prefetch ?? Math.floor(Math.min(inTime, this.#handled, PREFETCH_MAX)));
  }

  #beat(): void {
    if (this.#state === 'ended') return;
    this.#heartbeat = setTimeout(() => this.#beat(), this.#state === 'joining' ? JOIN_EVERY : HEARTBEAT_EVERY);
    this.#send();
  }

  #send(): void {
    clearTimeout(this.#resultsTimer);
    this.#resultsTimer = undefined;
    this.#requestDue = this.#request !== undefined;
    if (this.#requestDue || this.#state === 'ended') return;
    this.#request = this.#publish(this.#state === 'joining' ? wire.GroupRequestKind.join : wire.GroupRequestKind.work).then(published => {
      this.#request = undefined;
      if (published && this.#requestDue) this.#send();
    });
  }

  async #publish(kind: number): Promise<boolean> {
    const { GroupRequest } = wire;
    const results = this.#results;
    this.#results = [];
    const request = encode([
      [GroupRequest.kind, kind],
      [GroupRequest.mailbox, this.#mailbox.name],
      [GroupRequest.worker, this.#link.connection.name],
      [GroupRequest.window, this.#state === 'stopping' ? 0 : this.#window()],
      [GroupRequest.held, this.#queue.length + this.#running],
      ...this.#membership.fields(),
      ...results,
    ]);
    try {
      const { publishes } = this.#link.connection;
      await publishes.unreported(publishes.add('$g', request, kind === wire.GroupRequestKind.leave ? { timeout: 2000 } : undefined));
      return true;
    } catch (error) {
      // They go with the next heartbeat.
      this.#results.push(...results);
      if (error instanceof PublishError && error.code === 'BAD_TOPIC') this.#refuse(new BelfryError('UNSUPPORTED', 'the broker is too old for consumer groups'));
      if (error instanceof PublishError && error.code === 'RATE_LIMITED') this.#notice(error);
      return false;
    }
  }
}

function messageOf(delivery: Fields): Message {
  const { GroupDelivery } = wire;
  const buffer = delivery.bytes(GroupDelivery.message);
  const fields = new Fields(buffer);
  const topic = fields.bytes(wire.Message.topic);
  // The broker writes the topic first, and then the payload unless it is empty.
  const last = fields.has(wire.Message.payload) ? fields.bytes(wire.Message.payload) : topic;
  const end = last.byteOffset - buffer.byteOffset + last.length;
  const positionOf = (): Message['position'] =>
    (delivery.has(GroupDelivery.epoch) ? { epoch: delivery.id(GroupDelivery.epoch), offset: delivery.number(GroupDelivery.offset) } : undefined);
  const message = new Message(topic.toString(), { buffer, positionOf }, 0, last === topic ? end : end - last.length, end, buffer.length);
  return Object.defineProperty(message, 'tries', { value: delivery.number(GroupDelivery.tries) });
}
