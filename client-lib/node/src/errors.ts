// SPDX-License-Identifier: Apache-2.0
//
// The errors of this package, except RequestError, which holds messages.
// The codes are those of docs/reference/errors.md.
import { Fields } from './protobuf.js';
import * as wire from './wire.js';

// code: [name, what to do]. What a broker says comes with its text; the fix stands here.
const CODES: Record<number, [name: string, fix: string]> = {
  1: ['BAD_TOPIC', 'use a non-empty name that does not start with "$" and has no control characters'],
  2: ['BAD_FILTER', 'correct the filter: "*" must be a whole segment, and ">" the last one'],
  3: ['PAYLOAD_TOO_LARGE', 'send a smaller payload, or raise limits.payload_bytes on the broker'],
  4: ['BAD_HEADER', 'use header names without control characters, and at most 32 KiB for headers and key together; a request to a key-value topic needs a key'],
  5: ['TOO_MANY_SUBSCRIPTIONS', 'use wildcards, or raise limits.subscriptions on the broker'],
  6: ['SUBSCRIPTION_ID_IN_USE', 'report this as a bug in the client'],
  7: ['NO_REPLAY', 'omit `start` or `ack`, or enable replay for the topic (belfry topic set)'],
  8: ['UNSUPPORTED_POLICY', 'upgrade the broker, or choose another overflow policy'],
  9: ['UNSUPPORTED', 'upgrade the broker'],
  10: ['NODE_MEMORY', 'retry later or on another node, or raise limits.memory on the broker'],
  11: ['STORE_FULL', "free space on the broker's disk, or reduce retention"],
  12: ['STORE_OFFLINE', 'check /readyz on the broker'],
  13: ['STORE_BUSY', 'publish more slowly'],
  14: ['STORE_DAMAGED', 'skip the corrupt messages with `skipDamaged`, or restore the broker from a backup'],
  15: ['SEQUENCE_TOO_OLD', 'read the topic to check whether the message was stored'],
  16: ['BAD_START', 'use another start position, or subscribe to a single topic'],
  17: ['BAD_POSITION', 'start over: the position belongs to another log'],
  18: ['OWNER_AWAY', 'retry later; belfry topic show names the node that stores the topic'],
  19: ['OWNER_LOST', 'read the topic to check whether the message was stored'],
  20: ['SHUTTING_DOWN', 'connect to another node, or try again'],
  21: ['HEARTBEAT_TIMEOUT', 'check the network; the client reconnects automatically'],
  22: ['PROTOCOL_ERROR', 'check that belfryd listens at this address (listen.grpc)'],
  23: ['VERSION_MISMATCH', 'upgrade the client or the broker, whichever is older'],
  24: ['HELLO_TIMEOUT', 'try again'],
  25: ['SLOW_SUBSCRIBER', 'do less in the handler, or choose another overflow policy'],
  26: ['TAKEN_OVER', 'give each process a unique name'],
  27: ['STALE_INCARNATION', 'give each process a unique name'],
  28: ['KICKED', 'connect again'],
  29: ['SESSION_MOVED', 'connect again'],
  30: ['NODE_JOINING', 'connect to another node, or try again'],
  31: ['NODE_DRAINED', 'connect to another node'],
  32: ['UNAUTHENTICATED', 'correct the user, password or token'],
  33: ['LOGIN_ENDED', 'log in again; the client does so automatically if `token` is a function'],
  34: ['PERMISSION_DENIED', 'ask for the permission; belfry can shows which rule decides'],
  35: ['RATE_LIMITED', 'publish more slowly; belfry whoami shows the limits'],
  36: ['NO_KEYS', 'give the topic the settings `replay` and `keys` (ensureTopics, or belfry topic set TOPIC --replay disk --keys N)'],
  37: ['CONDITION_FAILED', 'read the current value, then retry'],
  38: ['TOO_MANY_KEYS', 'remove some keys, or raise the `keys` setting of the topic'],
  39: ['NOT_A_NUMBER', 'put an integer first'],
  40: ['LANE_HALF_FULL', 'do less in the handlers, or messages will be lost'],
  41: ['BAD_GROUP', 'correct the name, the filter or the setting'],
  42: ['NO_GROUP', 'create the consumer group first'],
  43: ['GROUP_UNAVAILABLE', 'try again, and check the status of the broker'],
  44: ['IDEMPOTENCY_KEY_REUSED', 'use one idempotency key per message'],
  45: ['NO_IDEMPOTENCY', 'omit `idempotencyKey`, or make the topic persistent (belfry topic set TOPIC --replay disk)'],
  46: ['BAD_IDEMPOTENCY_KEY', 'use a key of 1 to 256 bytes'],
  47: ['LOG_NOT_SERVED', 'restore the [[topics]] table of the topic, or delete its log (belfry topic delete TOPIC)'],
  100: ['CLIENT_CLOSED', 'use a client that is open'],
  101: ['TIMEOUT', 'check the connection to the broker, or allow more time'],
  102: ['IN_FLIGHT_FULL', 'await earlier publishes, or raise `publishBytes`'],
  103: ['CONNECTION_LOST', 'check that the broker is running and reachable'],
  104: ['INVALID_OPTION', 'correct the option'],
  105: ['HANDLER_THREW', 'catch the error in the handler'],
  106: ['POSITION_STORE', 'check the position store'],
  107: ['RESUME_TOO_LARGE', 'split the filter, or raise limits.frame_bytes on the broker'],
  108: ['NOBODY_THERE', 'start a client that serves the topic, or holds the key'],
  109: ['REQUEST_FAILED', 'check the request handler'],
  110: ['LEASE_LOST', 'stop the work that the lease protects, and acquire it again'],
  111: ['CANCELLED', 'repeat the operation if it is still needed'],
};
const NUMBERS = new Map(Object.entries(CODES).map(([number, [name]]) => [name, Number(number)]));

function fixOf(code: string): string {
  return CODES[NUMBERS.get(code) ?? 0]?.[1] ?? '';
}

export interface ErrorDetails {
  retryable?: boolean;
  cause?: unknown;
  /** The text comes from the broker, which has said what to do. */
  told?: boolean;
  /** In place of the code's usual one. */
  fix?: string;
}

/**
 * A process may load this package twice, by import and by require(), or again after a change. The copies share connections, so
 * `instanceof` holds for the errors and messages of each. `name` is given because minifiers rename classes.
 */
export function shareInstanceof(type: { readonly prototype: object }, name: string): void {
  const mark = Symbol.for(`belfry ${name}`);
  Object.defineProperty(type.prototype, mark, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      // A class that the application derives is its own.
      if (this !== type) return Function.prototype[Symbol.hasInstance].call(this as () => void, value);
      return typeof value === 'object' && value !== null && mark in value;
    },
  });
}

/** `code` says what happened, the message why, and `fix` what to do about it. */
export class BelfryError extends Error {
  override name = 'BelfryError';
  readonly code: string;
  /** What to do about it. */
  readonly fix: string;
  /** The same may work later. */
  readonly retryable: boolean;

  constructor(code: string, why: string, { retryable = false, cause, told = false, fix = fixOf(code) }: ErrorDetails = {}) {
    super(told || fix === '' || why.includes(fix) ? why : `${why}; ${fix}`, cause === undefined ? undefined : { cause });
    this.code = code;
    this.fix = fix;
    this.retryable = retryable;
  }
}

/** There is no connection: the broker cannot be reached, or does not let this client in. */
export class ConnectError extends BelfryError {
  override name = 'ConnectError';
}

/** A message was not published; or, if `published` is 'unknown', nobody can say whether it was. */
export class PublishError extends BelfryError {
  override name = 'PublishError';
  readonly published: false | 'unknown';
  /** CONDITION_FAILED: the `id` of the value that is there; undefined if the key has none. */
  declare readonly currentId?: string;

  constructor(published: false | 'unknown', why: BelfryError, currentId?: string) {
    super(why.code, why.message, { ...why, told: true });
    this.published = published;
    if (currentId !== undefined) this.currentId = currentId;
  }
}

/** The broker does not accept a subscription, or has ended it. */
export class SubscribeError extends BelfryError {
  override name = 'SubscribeError';
}

/** An argument is wrong. */
export class InvalidOption extends BelfryError {
  override name = 'InvalidOption';
  constructor(why: string) {
    super('INVALID_OPTION', why, { told: true });
  }
}

for (const [name, type] of Object.entries({ BelfryError, ConnectError, PublishError, SubscribeError, InvalidOption })) {
  shareInstanceof(type, name);
}

export function codeName(number: number): string {
  return CODES[number]?.[0] ?? `CODE_${number}`;
}

/** A belfry.v1.Error. */
export function errorFrom(error: Fields): BelfryError {
  return told(codeName(error.number(wire.Error.code)), error.text(wire.Error.text), error.number(wire.Error.retryable) !== 0);
}

function told(code: string, text: string, retryable: boolean): BelfryError {
  // The broker's advice is for all kinds of clients.
  if (code === 'NO_REPLAY') return new BelfryError(code, text.split(';')[0], { retryable });
  return new BelfryError(code, text || code, { retryable, told: text !== '' });
}

/** For a call that needs a key-value store. The broker says NO_REPLAY first, but replay alone would not be enough. */
export function withKeysAdvice(error: BelfryError, topic: string): BelfryError {
  return error.code === 'NO_REPLAY' ? new BelfryError(error.code, `${topic} has no key-value store`, { fix: fixOf('NO_KEYS') }) : error;
}

/** The broker lacks memory or disk space. A call that waits for that to pass says so instead of TIMEOUT. */
export function isShortage(error: BelfryError | undefined): boolean {
  return error?.code === 'NODE_MEMORY' || error?.code === 'STORE_FULL';
}

// Statuses of gRPC that come without a code of Belfry.
const STATUSES: Record<number, string> = {
  3: 'PROTOCOL_ERROR', 5: 'NOT_FOUND', 7: 'PERMISSION_DENIED', 9: 'NO_REPLAY', 11: 'BAD_POSITION', 12: 'UNSUPPORTED', 16: 'UNAUTHENTICATED',
};

/** How a call ended. Its message begins with the name of a code, if there is one. */
export function errorOfStatus(status: number, message: string): BelfryError {
  const [, name, text] = /^([A-Z_]+): (.*)$/s.exec(message) ?? [];
  const known = name !== undefined && NUMBERS.has(name);
  const code = known ? name : (STATUSES[status] ?? 'CONNECTION_LOST');
  // UNAVAILABLE, RESOURCE_EXHAUSTED, DEADLINE_EXCEEDED
  const retryable = status === 14 || status === 8 || status === 4;
  if (message === '') return new BelfryError(code, `the call ended with status ${status}`, { retryable });
  return told(code, known ? text : message, retryable);
}

/** An error whose message is a string, whatever was thrown. */
export function toError(thrown: unknown): Error {
  return thrown instanceof Error && typeof thrown.message === 'string' ? thrown : new Error(reasonOf(thrown), { cause: thrown });
}

/** Never throws. Shows no other field of an object than its message, because a requester may get the text. */
export function reasonOf(thrown: unknown): string {
  try {
    const message = (thrown as { message?: unknown } | null | undefined)?.message;
    return typeof message === 'string' && message !== '' ? message : String(thrown);
  } catch {
    return 'a value that cannot be converted to a string';
  }
}

/** Calls a callback of the application. `onFailed` gets what it throws, or what an async one rejects with. */
export function guard(call: () => unknown, onFailed: (thrown: unknown) => void): void {
  try {
    watchResult(call(), onFailed);
  } catch (thrown) {
    onFailed(thrown);
  }
}

/** For the result of a callback that nobody awaits: an unhandled rejection would end the process. */
export function watchResult(result: unknown, onRejected: (thrown: unknown) => void): void {
  const promise = result as PromiseLike<unknown> | null | undefined;
  if (typeof promise?.then === 'function') promise.then(undefined, onRejected);
}
