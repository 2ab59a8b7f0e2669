// SPDX-License-Identifier: Apache-2.0
//
// Calls the handlers of requests, and publishes their replies.
import { checkFunctions, checkNames, checkSignal, checkWhole, describe } from './arguments.js';
import { isMailbox } from './client-topics.js';
import type { Connection } from './connection.js';
import { InvalidOption, toError, type BelfryError } from './errors.js';
import type { CheckedFilter } from './filter.js';
import type { Message } from './message.js';
import { encodePayload } from './payload.js';
import type { Handler } from './subscription.js';

/** Returns the payload of the reply, or a promise of it; undefined is an empty reply. The text of an error goes to the requester. */
export type RequestHandler = (request: Message) => unknown;

export interface ServeOptions {
  /** How many requests the handler may work on at a time: 1,000. Further ones wait in the subscription's queue. */
  concurrency?: number;
  /** The broker has ended the subscription. */
  onEnd?: (error: BelfryError) => void;
  /** Ends the subscription. */
  signal?: AbortSignal;
}

const OPTIONS = new Set(['concurrency', 'onEnd', 'signal']);
const ERROR_LENGTH_MAX = 1024;

export function checkServe(handler: RequestHandler, options: ServeOptions): void {
  if (typeof handler !== 'function') throw new InvalidOption(`serve: the handler must be a function, not ${describe(handler)}`);
  checkNames('serve', options, OPTIONS);
  if (options.concurrency !== undefined) checkWhole('concurrency', options.concurrency, 1);
  checkFunctions(options, ['onEnd']);
  checkSignal(options.signal);
}

export class Serving {
  readonly #connection: Connection;
  readonly #atWork = new Set<Promise<void>>();

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** The handler for a subscription to `filter`. Messages that are not requests are ignored. */
  handlerFor(filter: CheckedFilter, handler: RequestHandler, concurrency = 1000): Handler {
    const subscriber = `${filter.kind} ${filter.text}`;
    let running = 0;
    let resume: (() => void) | undefined;
    return request => {
      const { 'belfry-reply-to': mailbox = '', 'belfry-request-id': id = '' } = request.headers;
      // Otherwise a requester could publish to any topic with the rights of this client.
      if (!isMailbox(mailbox)) return undefined;
      const work = this.#answer(handler, request, subscriber, mailbox, id).then(() => {
        this.#atWork.delete(work);
        --running;
        resume?.();
      });
      this.#atWork.add(work);
      return ++running < concurrency ? undefined : new Promise<void>(resolve => (resume = resolve));
    };
  }

  /** The handler for a worker of `group`, which counts as a subscriber of its own. */
  workHandlerFor(group: string, handler: RequestHandler): (request: Message) => Promise<void> | undefined {
    return request => {
      const { 'belfry-reply-to': mailbox = '', 'belfry-request-id': id = '' } = request.headers;
      return isMailbox(mailbox) ? this.#answer(handler, request, `group ${group}`, mailbox, id) : undefined;
    };
  }

  /** Resolves when the requests that handlers are working on have their replies. */
  async rest(): Promise<void> {
    await Promise.all(this.#atWork);
  }

  async #answer(handler: RequestHandler, request: Message, subscriber: string, mailbox: string, id: string): Promise<void> {
    const { publishes } = this.#connection;
    let payload: string | Uint8Array = '';
    let headers;
    try {
      const result = await handler(request);
      const reply = result === undefined ? '' : encodePayload(result);
      if (Buffer.byteLength(reply) > publishes.payloadMax) throw new Error(`the reply is over the broker's limit of ${publishes.payloadMax} bytes`);
      payload = reply;
    } catch (error) {
      headers = { 'belfry-error': toError(error).message.slice(0, ERROR_LENGTH_MAX) };
    }
    if (this.#isFirst(request, subscriber)) void publishes.add(mailbox, payload, { ack: 'none', key: id, headers });
  }

  // The broker counts all handlers of a connection that have the same filter as one subscriber. A second reply from them would end
  // the request before another server has replied.
  #isFirst(request: Message, subscriber: string): boolean {
    const { replied } = this.#connection;
    const subscribers = replied.get(request) ?? [];
    if (subscribers.includes(subscriber)) return false;
    replied.set(request, [...subscribers, subscriber]);
    return true;
  }
}
