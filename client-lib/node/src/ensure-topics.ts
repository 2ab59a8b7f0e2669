// SPDX-License-Identifier: Apache-2.0
//
// Client.ensureTopics: a call of Admin.EnsureTopics, repeated while the cluster cannot take it.
import { setTimeout as sleep } from 'node:timers/promises';
import { checkNames, checkSignal, checkWhole, describe, isGiven } from './arguments.js';
import { Backoff } from './backoff.js';
import { Call } from './call.js';
import { BelfryError, InvalidOption } from './errors.js';
import { CheckedFilter, type Topic } from './filter.js';
import type { FetchContext } from './history.js';
import { targetOf } from './options.js';
import { encode, withRoom, type Field } from './protobuf.js';
import { bytesOf, millisecondsOf } from './quantity.js';
import { limitWait, onAbort, timeoutOf } from './wait-limit.js';
import * as wire from './wire.js';

/** Settings that are left out stay as they are. */
export interface TopicOptions {
  replay?: 'memory' | 'disk';
  durability?: 'sync' | 'async';
  /** Retention limits; 0 or 'none' means no limit. The age is in ms or as '30d', the size in bytes or as '1GB'. */
  retainAge?: number | string;
  retainBytes?: number | string;
  retainMessages?: number | 'none';
  /** 1, 3 or 5. */
  replicas?: number;
  /** So many keys may have a value. */
  keys?: number;
  /** How long to try while the cluster cannot take the change: 30 s. */
  timeout?: number | string;
  signal?: AbortSignal;
}

const { TopicSettings, SetTopicRequest } = wire;
const OPTIONS = new Set([...Object.keys(TopicSettings), 'timeout', 'signal']);
const WORDS = { replay: ['memory', 'disk'], durability: ['sync', 'async'] };
const NUMBERS_MAX = { retainBytes: Infinity, retainMessages: Infinity, replicas: 2 ** 32 - 1, keys: 2 ** 32 - 1 };
// In ms: then another node is asked.
const PATIENCE = 10_000;

export async function ensureTopics(context: FetchContext, topics: Topic, options: TopicOptions): Promise<void> {
  const filter = new CheckedFilter(topics);
  checkNames('ensureTopics', options, OPTIONS);
  const which: Field[] = filter.kind === 2 ? [[SetTopicRequest.glob, filter.text]] : [[SetTopicRequest.topic, filter.text], [SetTopicRequest.wildcard, filter.kind]];
  const request = encode([...which, [SetTopicRequest.settings, settingsOf(options)]]);
  const deadline = performance.now() + timeoutOf(options.timeout ?? 30_000);
  const { signal } = options;
  checkSignal(signal);
  const backoff = new Backoff(50, 1000);
  let refusal: BelfryError | undefined;
  for (let attempt = 0; ; attempt++) {
    const { addresses } = context.connection;
    const error = await ask(context, addresses[attempt % addresses.length], request, Math.min(PATIENCE, deadline - performance.now()), signal);
    if (error === undefined) return;
    const wait = backoff.next();
    if (!error.retryable) throw error;
    // The deadline usually cuts the last attempt short, and an earlier one has the reason.
    if (error.code !== 'TIMEOUT') refusal = error;
    if (performance.now() + wait >= deadline) throw refusal ?? error;
    await sleep(wait, undefined, { signal: context.closed }).catch(() => {});
  }
}

function settingsOf(options: TopicOptions): Field[] {
  const fields: Field[] = [];
  for (const name of ['replay', 'durability'] as const) {
    const word = options[name];
    if (!isGiven(word)) continue;
    if (!WORDS[name].includes(word)) throw new InvalidOption(`${name}: ${describe(word)} is not one of ${WORDS[name].join(', ')}`);
    fields.push([TopicSettings[name], word]);
  }
  if (isGiven(options.retainAge)) {
    const age = options.retainAge === 'none' ? 0 : Math.ceil(millisecondsOf('retainAge', options.retainAge));
    fields.push([TopicSettings.retainAge, age === Infinity ? 0 : checkWhole('retainAge', age)]);
  }
  for (const name of ['retainBytes', 'retainMessages', 'replicas', 'keys'] as const) {
    const given = options[name] === 'none' && name !== 'replicas' ? 0 : options[name];
    if (!isGiven(given)) continue;
    const number = name === 'retainBytes' ? bytesOf(name, given) : checkWhole(name, given);
    if (number > NUMBERS_MAX[name]) throw new InvalidOption(`${name}: ${number} is too large`);
    fields.push([TopicSettings[name], number]);
  }
  if (fields.length === 0) throw new InvalidOption("ensureTopics: needs at least one setting, such as { replay: 'disk' }");
  return fields;
}

// Resolves to what has gone wrong. Rejects if the application has aborted the call, or closed the client.
async function ask({ connect, closed, shared }: FetchContext, address: string, request: Buffer, patience: number, signal: AbortSignal | undefined):
  Promise<BelfryError | undefined> {
  const target = await targetOf(address, connect);
  closed.throwIfAborted();
  signal?.throwIfAborted();
  let onEnd!: (error: BelfryError | undefined) => void;
  const ended = new Promise<BelfryError | undefined>(resolve => (onEnd = resolve));
  const call = new Call('Admin/EnsureTopics', target, { onFrame() {}, onEnd, errorOf }, shared);
  const cancel = (): void => call.end(new BelfryError('CLIENT_CLOSED', 'the call was aborted'));
  const late = (): void => call.end(new BelfryError('TIMEOUT', `${address} did not respond in time`, { retryable: true }));
  const waits = [limitWait(patience, signal, late, cancel), onAbort(closed, cancel)];
  call.write(withRoom(request));
  call.finish();
  const error = await ended;
  for (const endWait of waits) endWait();
  closed.throwIfAborted();
  signal?.throwIfAborted();
  return error;
}

// The Admin service fails with plain statuses of gRPC.
function errorOf(status: number, message: string): BelfryError | undefined {
  const { Status } = wire;
  if (status === Status.invalidArgument) return new InvalidOption(message);
  if (status === Status.failedPrecondition) return new BelfryError('UNSUPPORTED', message, { told: true, fix: "correct the broker's configuration" });
  if (status !== Status.aborted) return undefined;
  const fix = 'ensureTopics() never deletes data; make this change with belfry topic set';
  return new BelfryError('CONDITION_FAILED', message.split(';')[0], { fix });
}
