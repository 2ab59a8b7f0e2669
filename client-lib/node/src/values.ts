// SPDX-License-Identifier: Apache-2.0
//
// Changes of values: messages with a key, whose headers say more (belfry.v1.Message).
import { checkNames, describe, isGiven } from './arguments.js';
import { InvalidOption } from './errors.js';
import type { Position } from './positions.js';
import type { Published, PublishOptions } from './publishes.js';
import { millisecondsOf } from './quantity.js';

export interface ChangeOptions {
  headers?: PublishOptions['headers'];
  /** How long to wait for the outcome, in ms or as '2s': 10,000. */
  timeout?: number | string;
  /** As that of `publish`. */
  idempotencyKey?: string;
}
export interface RemoveOptions extends ChangeOptions {
  /** Only if the message with this `id` is still the value. Otherwise the promise rejects with the code CONDITION_FAILED. */
  ifId?: string;
}
export interface AddOptions extends ChangeOptions {
  /** The value is removed after this time: milliseconds, or for instance '30s'. */
  ttl?: number | string;
}
export interface PutOptions extends RemoveOptions, AddOptions {
  /** Only if the key has no value. Otherwise the promise rejects with the code CONDITION_FAILED. */
  ifAbsent?: boolean;
}

/** A change that is in the log. */
export interface Stored extends Published {
  position: Position;
  /** Of the message, as `message.id`: for `ifId`. */
  id: string;
}

const OPTIONS = {
  put: new Set(['headers', 'timeout', 'idempotencyKey', 'ifId', 'ifAbsent', 'ttl']),
  remove: new Set(['headers', 'timeout', 'idempotencyKey', 'ifId']),
  add: new Set(['headers', 'timeout', 'idempotencyKey', 'ttl']),
};

/** How the message is published. `add`: the number. */
export function changeOf(call: keyof typeof OPTIONS, key: unknown, options: PutOptions | null, add?: unknown): PublishOptions {
  const given = options ?? {};
  checkNames(call, given, OPTIONS[call]);
  const headers = { ...given.headers };
  if (call !== 'add') {
    headers['belfry-if'] = conditionOf(given);
  } else {
    if (!Number.isSafeInteger(add)) throw new InvalidOption(`add: must be an integer, not ${describe(add)}`);
    headers['belfry-add'] = String(add);
  }
  if (isGiven(given.ttl)) headers['belfry-ttl'] = `${lifetimeOf(given.ttl)}ms`;
  const { idempotencyKey } = given;
  return { ack: 'stored', key: checkKey(key), headers, idempotencyKey, ...(isGiven(given.timeout) && { timeout: given.timeout }) };
}

export function checkKey(key: unknown): string {
  if (typeof key === 'string' || typeof key === 'number') return String(key);
  throw new InvalidOption(`key: must be a string, not ${describe(key)}`);
}

function conditionOf(options: PutOptions): string {
  // 'any': only if the topic keeps values. Otherwise it would be an ordinary message there.
  if (!('ifId' in options)) return options.ifAbsent ? 'absent' : 'any';
  const { ifId, ifAbsent } = options;
  if (ifAbsent) throw new InvalidOption('ifId: cannot be combined with ifAbsent');
  // Of a value that is not there: to write in any case would be the opposite of what is meant.
  if (typeof ifId !== 'string' || ifId === '') {
    throw new InvalidOption(`ifId: must be the id of a message, not ${describe(ifId)}; if the key did not exist, use ifAbsent`);
  }
  return ifId;
}

function lifetimeOf(ttl: number | string): number {
  const milliseconds = Math.ceil(millisecondsOf('ttl', ttl));
  if (milliseconds > 0) return milliseconds;
  throw new InvalidOption('ttl: must be above 0');
}
