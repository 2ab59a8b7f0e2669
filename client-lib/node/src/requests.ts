// SPDX-License-Identifier: Apache-2.0
//
// The open requests of a connection. Its clients share one mailbox, because the application may drop them without closing them.
//
//     ask -> publish, with the mailbox and an id -> subscribers -> replies, with the id as their key -> mailbox
//               '-- the outcome says how many subscribers there are
import { randomUUID } from 'node:crypto';
import { checkNames, checkSignal, checkWhole, describe, isGiven } from './arguments.js';
import { addressOf, checkTopic, OwnTopic, type Link } from './client-topics.js';
import { InvalidOption, isShortage, PublishError, toError } from './errors.js';
import { RequestError } from './request-error.js';
import type { Message } from './message.js';
import { encodePayload } from './payload.js';
import type { PublishOptions } from './publishes.js';
import { checkKey } from './values.js';
import { limitWait, onAbort, timeoutOf } from './wait-limit.js';

export interface RequestOptions {
  /** How long to wait for replies, in ms or as '2s': 5,000. */
  timeout?: number | string;
  /** Asks the holders of this member or lease (their `onRequest`) instead of the topic's subscribers. */
  key?: string | number;
  headers?: PublishOptions['headers'];
  /** Gives up waiting. A request that has been sent may still be handled. */
  signal?: AbortSignal;
}
export interface RequestAllOptions extends RequestOptions {
  /** So many replies are enough. */
  replies?: number;
}

interface Request {
  /** For error messages. */
  to: string;
  wanted: number;
  /** Infinity: the outcome of the publish has not come. */
  subscribers: number;
  replies: Message[];
  /** What the handlers that failed have said. */
  failures: string[];
  /** The cause of a gap in the mailbox while the request was open. */
  lost?: string;
  send(): void;
  finish(error?: Error): void;
}

const OPTIONS = {
  request: new Set(['timeout', 'key', 'headers', 'signal']),
  requestAll: new Set(['timeout', 'key', 'headers', 'signal', 'replies']),
};

export class Requests {
  readonly #link: Link;
  readonly #mailbox: OwnTopic;
  // By id. Until the mailbox is open, none of them has been sent.
  readonly #open = new Map<string, Request>();

  constructor(link: Link) {
    this.#link = link;
    this.#mailbox = new OwnTopic(link, '$m', {
      onOpen: () => this.#open.forEach(request => request.send()),
      onMessage: reply => this.#onReply(reply),
      onGap: ({ cause }) => this.#open.forEach(request => (request.lost = cause)),
      onFailed: why => this.#open.forEach(request => request.finish(why)),
    });
  }

  /** `closed`: of the client that asks. */
  ask(call: keyof typeof OPTIONS, topic: string, payload: unknown, options: RequestAllOptions, closed: AbortSignal): Promise<Message[]> {
    checkTopic(topic);
    checkNames(call, options, OPTIONS[call]);
    const { signal } = options;
    const timeout = timeoutOf(options.timeout ?? 5000);
    const headers = options.headers ?? {};
    checkSignal(signal);
    if (describe(headers) !== 'Object') throw new InvalidOption(`headers: must be an object, not ${describe(headers)}`);
    const wanted = call === 'request' ? 1 : isGiven(options.replies) ? checkWhole('replies', options.replies, 1) : Infinity;
    // A key that is undefined by mistake must not turn the request into a broadcast.
    const key = 'key' in options ? checkKey(options.key) : undefined;
    const address = key === undefined ? topic : addressOf(topic, key);
    const encoded = encodePayload(payload);
    this.#mailbox.open();
    // The caller may reuse its buffer while the request waits to be sent.
    const bytes = typeof encoded === 'string' ? encoded : Buffer.from(encoded);
    const id = randomUUID();
    const deadline = performance.now() + timeout;
    const timeLeft = (): number => (this.#open.has(id) ? deadline - performance.now() : 0);
    return new Promise((resolve, reject) => {
      const request: Request = {
        to: key === undefined ? topic : `key ${key} of ${topic}`,
        wanted,
        subscribers: Infinity,
        replies: [],
        failures: [],
        send: () => void this.#send(request, address, bytes, {
          key, counts: true, headers: { ...headers, 'belfry-reply-to': this.#mailbox.name, 'belfry-request-id': id, 'belfry-timeout': undefined },
        }, timeLeft),
        finish: error => {
          this.#open.delete(id);
          endWait();
          stopListening();
          if (error === undefined) resolve(request.replies);
          else reject(error);
        },
      };
      const endWait = limitWait(timeout, signal, () => request.finish(failureOf(request) ?? this.#timeoutOf(request, timeout)),
        reason => request.finish(reason));
      const stopListening = onAbort(closed, () => request.finish(closed.reason as Error));
      this.#open.set(id, request);
      if (this.#mailbox.isOpen) request.send();
    });
  }

  async #send(request: Request, address: string, payload: string | Uint8Array, options: PublishOptions, timeLeft: () => number): Promise<void> {
    try {
      request.subscribers = (await this.#link.connection.publishes.addRequest(address, payload, options, timeLeft)).subscribers ?? Infinity;
      finishIfAnswered(request);
    } catch (error) {
      // If the outcome is unknown, replies may still come. The request has a timer of its own.
      const mayWait = error instanceof PublishError && (error.published === 'unknown' || error.code === 'TIMEOUT');
      if (!mayWait) request.finish(toError(error));
    }
  }

  #onReply(reply: Message): void {
    const request = this.#open.get(reply.key);
    if (request === undefined) return;
    const [failure] = reply.headerValues('belfry-error');
    if (failure === undefined) request.replies.push(reply);
    else request.failures.push(failure);
    finishIfAnswered(request);
  }

  #timeoutOf({ to, replies, subscribers, lost }: Request, timeout: number): RequestError {
    const problem = this.#link.connection.problem ?? this.#mailbox.refusal;
    const who = replies.length === 0 ? 'nobody has' : `only ${replies.length}${subscribers === Infinity ? '' : ` of ${subscribers}`} subscribers have`;
    const what = lost === undefined
      ? `${who} replied to ${to} within ${timeout} ms`
      : `a reply from ${to} is missing after ${timeout} ms, and may have been lost on its way to this client (${lost})`;
    const why = problem === undefined ? what : `${what}: ${problem.message}`;
    return new RequestError(isShortage(problem) ? problem!.code : 'TIMEOUT', why, replies, { retryable: true, told: true, cause: problem });
  }
}

function finishIfAnswered(request: Request): void {
  const answers = request.replies.length + request.failures.length;
  if (answers < Math.min(request.wanted, request.subscribers)) return;
  request.finish(answers > 0 ? failureOf(request) : new RequestError('NOBODY_THERE', `no responders for ${request.to}`, [], { retryable: true }));
}

function failureOf({ failures, replies }: Request): RequestError | undefined {
  return failures.length === 0 ? undefined : new RequestError('REQUEST_FAILED', failures[0], replies, { told: true });
}
