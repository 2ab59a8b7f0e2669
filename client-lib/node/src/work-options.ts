// SPDX-License-Identifier: Apache-2.0
//
// The options of a worker, and what they are in a GroupRequest.
import { checkFunctions, checkNames, checkSignal, checkWhole, describe, isGiven } from './arguments.js';
import { InvalidOption, type BelfryError } from './errors.js';
import { CheckedFilter } from './filter.js';
import type { Gap } from './gap.js';
import type { Field } from './protobuf.js';
import { millisecondsOf } from './quantity.js';
import { checkStart } from './start.js';
import * as wire from './wire.js';

/**
 * Times are milliseconds, or texts such as '30s'. Settings of the group that are given (deadline to expireAfter) replace its own when the
 * worker starts.
 */
export interface WorkOptions {
  /** A message that is not acknowledged within this time is redelivered: 30 s. */
  deadline?: number | string;
  /** Delivery attempts before a message goes to the dead-letter topic: 5. 0 or Infinity means no limit. */
  maxAttempts?: number;
  /** The pause before the second delivery attempt, which doubles with each further one: 1 s. */
  backoff?: number | string;
  /** A topic with replay: belfry.dead.GROUP. */
  deadLetter?: string;
  /** A message waits until those before it with the same topic and key are done. */
  orderByKey?: boolean;
  /** The group is deleted when it has had no worker for so long: 'never'. */
  expireAfter?: number | string;
  /** Where a new group begins: 'earliest'. */
  start?: 'earliest' | 'now' | { time: Date | string | number } | { age: number | string };
  /** How many messages the handler may work on at a time: 1. At most 1,024. */
  concurrency?: number;
  /** How many more may wait in this process. By default as many as the handler finishes in 50 ms. At most 1,000. */
  prefetch?: number;
  /** The group has lost messages, for instance to retention. Only one of its workers gets this. */
  onGap?: (gap: Gap) => void;
  /** The broker has ended the worker. */
  onEnd?: (error: BelfryError) => void;
  /** Stops the worker. */
  signal?: AbortSignal;
}

export interface Membership extends Pick<WorkOptions, 'prefetch' | 'onGap' | 'onEnd' | 'signal'> {
  group: string;
  concurrency: number;
  /** Those of a GroupRequest that the options decide. */
  fields(): Field[];
}

const OPTIONS = new Set(['deadline', 'maxAttempts', 'backoff', 'deadLetter', 'orderByKey', 'expireAfter', 'start', 'concurrency',
  'prefetch', 'onGap', 'onEnd', 'signal']);
const START_FIELDS = new Map<number, number>([
  [wire.Start.now, wire.GroupStart.now], [wire.Start.timeUnixUs, wire.GroupStart.timeUnixUs], [wire.Start.ageUs, wire.GroupStart.ageUs],
]);

export function checkMembership(group: string, filter: string, options: WorkOptions): Membership {
  if (typeof group !== 'string') throw new InvalidOption(`group: must be a string, not ${describe(group)}`);
  if (typeof filter !== 'string') throw new InvalidOption(`filter: must be a topic or wildcard string, not ${describe(filter)}`);
  const { text } = new CheckedFilter(filter);
  checkNames('work', options, OPTIONS);
  checkFunctions(options, ['onGap', 'onEnd']);
  checkSignal(options.signal);
  const concurrency = checkWhole('concurrency', options.concurrency ?? 1, 1);
  const prefetch = isGiven(options.prefetch) ? checkWhole('prefetch', options.prefetch) : undefined;
  if (concurrency > 1024 || (prefetch ?? 0) > 1000) throw new InvalidOption('concurrency must be at most 1024, and prefetch at most 1000');
  const given = options.start ?? 'earliest';
  if (given !== 'earliest' && given !== 'now' && !(typeof given === 'object' && ('time' in given || 'age' in given))) {
    throw new InvalidOption("start: a consumer group must start at 'earliest', 'now', { time: new Date(…) } or { age: '2h' }");
  }
  const start = checkStart(given, text, true);
  const { GroupRequest } = wire;
  const fixed: Field[] = [
    [GroupRequest.group, group], [GroupRequest.filter, text], [GroupRequest.settings, settingsOf(options)], [GroupRequest.parallel, concurrency],
  ];
  // An age stands behind its time, and replaces it.
  const startFields = (): Field[] => start.fields().flatMap(([field, value]): Field[] => (START_FIELDS.has(field) ? [[START_FIELDS.get(field)!, value]] : []));
  return { ...options, group, concurrency, prefetch, fields: () => [...fixed, [GroupRequest.start, startFields()]] };
}

function settingsOf(options: WorkOptions): Field[] {
  const { GroupSettings } = wire;
  const { maxAttempts, deadLetter, orderByKey } = options;
  const fields: Field[] = [];
  for (const name of ['deadline', 'backoff', 'expireAfter'] as const) {
    const time = name === 'expireAfter' && (options[name] === 'never' || options[name] === Infinity) ? 0 : options[name];
    // The broker names the range.
    if (isGiven(time)) fields.push([GroupSettings[name], Math.min(Math.ceil(millisecondsOf(name, time)), Number.MAX_SAFE_INTEGER)]);
  }
  if (isGiven(maxAttempts)) fields.push([GroupSettings.tries, maxAttempts === Infinity ? 0 : Math.min(checkWhole('maxAttempts', maxAttempts), 2 ** 32 - 1)]);
  if (isGiven(deadLetter)) {
    if (typeof deadLetter !== 'string') throw new InvalidOption(`deadLetter: must be a topic, not ${describe(deadLetter)}`);
    fields.push([GroupSettings.deadLetter, deadLetter]);
  }
  if (isGiven(orderByKey)) {
    if (typeof orderByKey !== 'boolean') throw new InvalidOption(`orderByKey: must be true or false, not ${describe(orderByKey)}`);
    fields.push([GroupSettings.orderByKey, Number(orderByKey)]);
  }
  return fields;
}
