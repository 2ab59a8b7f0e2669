// SPDX-License-Identifier: Apache-2.0
//
// Reads what a topic's log has, over another connection than the session's: a session can only be resumed if it is alone on its connection.
import { checkNames, checkSignal, checkWhole, isGiven } from './arguments.js';
import { Call, type CallTarget, type SharedConnections } from './call.js';
import type { Connection } from './connection.js';
import { readMessages, TopicCache } from './deliveries.js';
import { BelfryError, InvalidOption, toError, watchResult, withKeysAdvice } from './errors.js';
import { checkOneTopic, type Topic } from './filter.js';
import { gapFrom, type Gap } from './gap.js';
import type { Message } from './message.js';
import { targetOf, type CheckedOptions } from './options.js';
import type { Position } from './positions.js';
import { encode, Fields, idOf, withRoom, type Field } from './protobuf.js';
import { checkKeys } from './selected-keys.js';
import { checkStart, type Start } from './start.js';
import { Turn } from './turn.js';
import { onAbort } from './wait-limit.js';
import * as wire from './wire.js';

export interface FetchOptions {
  /** 'earliest' if left out. */
  start?: Exclude<Start, { positions: unknown }>;
  /** Only messages with these keys; '' stands for messages without a key. */
  keys?: Iterable<string>;
  /** Up to, but without, this offset; without it, or with 0, to the end as of now. Not with the start 'state'. */
  to?: number;
  /** So many messages at most; 0 means no limit. */
  limit?: number;
  skipDamaged?: boolean;
  /** Messages that the log no longer has stood here. */
  onGap?: (gap: Gap) => void;
  signal?: AbortSignal;
}

const { FetchRequest } = wire;
const OPTIONS = new Set(['start', 'keys', 'to', 'limit', 'skipDamaged', 'onGap', 'signal']);

// So long a node may take for the next messages.
const PATIENCE = 10_000;
const NODE_FAILED = ['CONNECTION_LOST', 'TIMEOUT', 'SHUTTING_DOWN', 'NODE_DRAINED', 'NODE_JOINING'];

/** What all fetches of a client, or all its reads of values, have in common. */
export interface FetchContext {
  connection: Connection;
  connect: CheckedOptions;
  closed: AbortSignal;
  shared: SharedConnections;
}
/** What only the library asks for. */
export interface FetchExtras {
  /** Asks for the number of values instead of messages. */
  onCount?: (values: number) => void;
  /** With the start `lastMatching`. */
  before?: Position;
}

// Keep this generator small. V8 optimizes the generator that runs for each message, and takes 0.2 s for one as large as fetchBatches().
export async function* fetchHistory(context: FetchContext, topic: Topic, options: FetchOptions, extras: FetchExtras = {}): AsyncGenerator<Message, void> {
  const turn = new Turn(context.connection.turn);
  for await (const messages of fetchBatches(context, topic, options, extras)) {
    for (let at = 0; at < messages.length; at++) {
      if (turn.isOver()) await turn.next();
      context.closed.throwIfAborted();
      yield messages[at];
    }
  }
}

async function* fetchBatches(context: FetchContext, named: Topic, options: FetchOptions, { onCount, before }: FetchExtras): AsyncGenerator<Message[], void> {
  const { connection, connect, closed, shared } = context;
  const topic = checkOneTopic('fetch', named);
  checkNames('fetch', options, OPTIONS);
  const { start = 'earliest', skipDamaged = false, signal } = options;
  const to = checkWhole('to', options.to ?? 0);
  const limit = checkWhole('limit', options.limit ?? 0);
  const keys = isGiven(options.keys) ? new Set(checkKeys(options.keys)) : undefined;
  checkSignal(signal);
  if (typeof start === 'object' && 'positions' in start) throw new InvalidOption('start: a fetch reads one topic; use { offset } or { after }');
  const checked = checkStart(start, topic, true);
  if (checked.kind === 'state' && to > 0) throw new InvalidOption("to: start: 'state' always reads the current entries; omit `to`");
  // Without keys the broker would send all messages.
  if (keys?.size === 0) return;
  // Behind a message, of this program or of this fetch: its log may have been replaced since.
  let next = checked.kind === 'resume' ? checked.positions.topics[topic] : undefined;
  let left = limit;
  const request = (): Buffer => {
    const from: Field[] = next === undefined ? checked.fields() : [[wire.Start.offset, next.offset]];
    return encode([
      [FetchRequest.topic, topic], [FetchRequest.from, skipDamaged ? [...from, [wire.Start.skipDamaged, 1]] : from],
      [FetchRequest.toOffset, to], [FetchRequest.maxMessages, left], ...[...keys ?? []].map((key): Field => [FetchRequest.keys, key]),
      [FetchRequest.countValues, onCount === undefined ? 0 : 1],
      ...(before === undefined ? [] : [[FetchRequest.before, [[wire.Position.epoch, idOf(before.epoch)], [wire.Position.offset, before.offset]]] as Field]),
    ]);
  };
  const onGap = (gap: Gap): void => watchResult(options.onGap?.(gap), error => {
    connection.notices.report(new BelfryError('HANDLER_THREW', `onGap of a fetch threw: ${toError(error).message}`, { cause: error }));
  });
  const replaced = (): AsyncGenerator<Message[], void> => {
    onGap({ kind: 'gap', cause: 'topic-reset', count: undefined,
      topics: [{ topic, count: 0, epoch: next!.epoch, from: next!.offset, to: 0 }] });
    return fetchBatches(context, { topic }, { ...options, limit: left, start: 'earliest' }, {});
  };

  const addresses = connection.addresses;
  let lost: BelfryError | undefined;
  let reconnected = false;
  for (let at = 0, failures = 0; failures < addresses.length; at = (at + 1) % addresses.length) {
    signal?.throwIfAborted();
    const target = await targetOf(addresses[at], connect);
    closed.throwIfAborted();
    const reader = new Reader(target, request(), shared);
    const abort = (): void => reader.end(new BelfryError('CLIENT_CLOSED', 'the fetch was aborted', { cause: signal?.reason }));
    const listeners = [onAbort(signal, abort), onAbort(closed, () => reader.end(closed.reason as BelfryError))];
    let any = false;
    const begin = next?.offset;
    try {
      for (;;) {
        const batch = await reader.next();
        if (batch === undefined) return;
        const epoch = batch.messages[0]?.position?.epoch ?? batch.gap?.topics[0]?.epoch;
        if (!any && next !== undefined && epoch !== undefined && epoch !== next.epoch) {
          reader.end();
          yield* replaced();
          return;
        }
        any = true;
        if (batch.gap !== undefined) onGap(batch.gap);
        if (batch.values !== undefined) onCount?.(batch.values);
        const last = batch.messages.at(-1)?.position;
        if (last !== undefined) next = { epoch: last.epoch, offset: last.offset + 1 };
        const { messages } = batch;
        yield limit > 0 ? messages.slice(0, left) : messages;
        if (limit > 0 && (left -= messages.length) <= 0) return;
        if (to > 0 && next !== undefined && next.offset >= to) return;
      }
    } catch (error) {
      signal?.throwIfAborted();
      // The position is beyond the end, so it is of a longer log than this one.
      if (next !== undefined && !any && error instanceof BelfryError && error.code === 'BAD_POSITION') {
        yield* replaced();
        return;
      }
      if (error instanceof BelfryError && error.code === 'NO_REPLAY' && checked.kind === 'state') throw withKeysAdvice(error, topic);
      // Another node may go on; of what this one says, no other would say otherwise.
      if (!(error instanceof BelfryError) || !NODE_FAILED.includes(error.code)) throw error;
      // A state cannot be continued: what follows in the log is not the rest of it. A page is read again as a whole.
      if ((checked.kind === 'state' || before !== undefined) && any) throw error;
      lost = error;
      if (next?.offset !== begin) failures = 0;
      // The node may be well, and only the old connection dead.
      else if (reader.reused && !reconnected) reconnected = true;
      else ++failures;
    } finally {
      for (const stopListening of listeners) stopListening();
      reader.end();
    }
  }
  throw lost!;
}

interface Batch {
  messages: Message[];
  gap: Gap | undefined;
  values: number | undefined;
}

class Reader {
  readonly #call: Call;
  readonly #batches: Batch[] = [];
  #ended: { error: BelfryError | undefined } | undefined;
  #wake: (() => void) | undefined;

  constructor(target: CallTarget, request: Buffer, shared: SharedConnections) {
    this.#call = new Call('Broker/Fetch', target, {
      onFrame: (buffer, start, end) => {
        try {
          this.#batches.push(read(buffer, start, end));
        } catch (error) {
          return this.end(new BelfryError('PROTOCOL_ERROR', `${target.address} sent messages that this client cannot read: ${toError(error).message}`));
        }
        this.#call.pause();
        this.#wake?.();
      },
      onEnd: error => {
        // The topic has no message yet.
        this.#ended = { error: error?.code === 'NOT_FOUND' ? undefined : error };
        this.#wake?.();
      },
    }, shared);
    this.#call.write(withRoom(request));
    this.#call.finish();
  }

  get reused(): boolean {
    return this.#call.reused;
  }
  /** undefined: that was all. */
  async next(): Promise<Batch | undefined> {
    for (;;) {
      const batch = this.#batches.shift();
      if (batch !== undefined) return batch;
      if (this.#ended?.error !== undefined) throw this.#ended.error;
      if (this.#ended !== undefined) return undefined;
      this.#call.resume();
      await new Promise<void>(resolve => {
        const timer = setTimeout(() => this.end(new BelfryError('TIMEOUT', 'the broker did not respond in time', { retryable: true })), PATIENCE);
        this.#wake = () => {
          clearTimeout(timer);
          resolve();
        };
      });
    }
  }
  end(error?: BelfryError): void {
    this.#call.end(error);
  }
}

function read(buffer: Buffer, start: number, end: number): Batch {
  const messages: Message[] = [];
  const listeners = [{ take: (message: Message) => void messages.push(message) }];
  readMessages(buffer, start, end, 1, new TopicCache(1, () => ({ live: listeners, logged: listeners })), false);
  const rest = messages.length < 2 ? new Fields(buffer, start, end) : undefined;
  return {
    messages,
    gap: rest?.has(wire.MessageBatch.gap) ? gapFrom(rest.message(wire.MessageBatch.gap)) : undefined,
    values: rest?.has(wire.MessageBatch.values) ? rest.number(wire.MessageBatch.values) : undefined,
  };
}
