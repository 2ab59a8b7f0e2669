// SPDX-License-Identifier: Apache-2.0
//
// How far a subscription with a start has come in each topic: what was received, from where the broker is asked after a
// break, and what was handled, from where another process may go on. A topic that the broker has dropped leaves the first at once, and
// the second when the handler reaches that checkpoint.
import { isDeepStrictEqual } from 'node:util';
import { withKeysAdvice, type BelfryError } from './errors.js';
import type { Attached, Complete, Gap } from './gap.js';
import type { Checkpoint } from './item-queue.js';
import type { Position, Positions, StorePosition } from './positions.js';
import { type Field } from './protobuf.js';
import { resumeFields, type CheckedStart } from './start.js';
import * as wire from './wire.js';

interface Progress {
  /** The next that is wanted. */
  received: Position;
  handled: Position;
  /** The topic's values are still coming. They have the offsets of their messages, of which many are missing, so no place between them
   *  is one to continue from: the topic begins with its values again. */
  values: { received: boolean; handled: boolean };
}

function progressAt(received: Position, handled: Position): Progress {
  return { received: { ...received }, handled: { ...handled }, values: { received: false, handled: false } };
}

/** @internal */
export class ReplayProgress {
  readonly #start: CheckedStart;
  readonly #skipDamaged: boolean;
  // The broker leaves out messages with other keys.
  readonly #selective: boolean;
  // It begins with values.
  readonly #state: boolean;
  readonly #topics = new Map<string, Progress>();
  readonly #othersFromEarliest: boolean;
  #after: { received: StorePosition[]; handled: StorePosition[] };
  // Topics that wait for the handler to reach a checkpoint, with its number; in that order.
  readonly #forgotten = new Map<string, number>();
  #checkpoints = 0;
  // The broker has moved `after`, so the start is behind.
  #checkpointed = false;
  #accepted = false;
  #tookAll = false;
  #news = false;
  /** While this is set, a new session begins with all values again. A resume may leave out the topics of a silent shard. */
  needsSnapshot = false;
  /** The application waits for the end of the stored messages. */
  awaitsCaughtUp = false;

  constructor(start: CheckedStart, skipDamaged: boolean, selective: boolean) {
    this.#start = start;
    this.#skipDamaged = skipDamaged;
    this.#state = start.kind === 'state' || start.positions.state === true;
    this.#selective = selective;
    this.#othersFromEarliest = start.kind === 'resume' ? (start.positions.othersFromEarliest ?? false) : start.kind !== 'now';
    const after = start.positions.after ?? [];
    this.#after = { received: after, handled: after };
    for (const [topic, next] of Object.entries(start.positions.topics)) {
      this.#topics.set(topic, progressAt(next, next));
    }
  }

  /** A belfry.v1.Start. */
  nextStart(): Field[] {
    const { kind } = this.#start;
    if (this.needsSnapshot) {
      this.#topics.clear();
      this.#forgotten.clear();
      this.#after = { received: [], handled: [] };
      this.#accepted = this.#checkpointed = false;
    }
    // An offset without a log yet is still that offset. 'now' and 'earliest' are what they were when they were accepted, and
    // so are the last ones if they were all there were.
    const resumes = kind === 'resume' || this.#topics.size > 0 || (this.#checkpointed && kind !== 'offset') ||
      (this.#accepted && (kind === 'now' || kind === 'earliest' || kind === 'state')) || (this.#tookAll && this.#countsBack);
    const fields = resumes ? resumeFields(this.#positions('received')) : this.#start.fields();
    if (this.#skipDamaged) fields.push([wire.Start.skipDamaged, 1]);
    if (this.awaitsCaughtUp) fields.push([wire.Start.caughtUp, 1]);
    return [...fields, [wire.Start.checkpoints, 1]];
  }
  get #countsBack(): boolean {
    return this.#start.kind === 'last' || this.#start.kind === 'lastMatching';
  }
  /** The error to report if the broker rejects the start position. */
  explain(refusal: BelfryError, topic: string): BelfryError {
    return this.#state ? withKeysAdvice(refusal, topic) : refusal;
  }
  handled(): Positions {
    return this.#positions('handled');
  }
  /** Whether `handled` says more than when this was last asked. */
  takeNews(): boolean {
    const news = this.#news;
    this.#news = false;
    return news;
  }
  /** They could not be saved. */
  keepNews(): void {
    this.#news = true;
  }
  /** The start was accepted before, and will be asked for again as if it had not been: what came in between may be lost. */
  get beginsAgain(): boolean {
    return this.#accepted && !this.#tookAll && this.#topics.size === 0 && !this.#checkpointed && this.#countsBack;
  }

  onResult(asOf: StorePosition[], nothingLeftOut: boolean): void {
    this.#accepted = this.#news = true;
    this.#tookAll ||= nothingLeftOut;
    if (asOf.length > 0) this.#after.received = asOf;
    if (!this.#checkpointed) this.#after.handled = this.#after.received;
  }
  /** Without `asOf`: the logs of these topics are gone. */
  onCheckpoint(forgotten: string[], asOf?: StorePosition[]): Checkpoint {
    const number = ++this.#checkpoints;
    for (const topic of forgotten) if (this.#topics.has(topic) && !this.#forgotten.has(topic)) this.#forgotten.set(topic, number);
    this.#checkpointed ||= asOf !== undefined;
    this.#after.received = asOf ?? this.#after.received;
    return { kind: 'checkpoint', number, asOf: this.#after.received };
  }
  onAttached({ topic, next, verdict, head }: Attached): void {
    this.#news = true;
    this.#forgotten.delete(topic);
    const begins = this.#state && verdict !== 'resumed' && head > 0;
    let known = this.#topics.get(topic);
    if (known === undefined) {
      this.#topics.set(topic, (known = progressAt(next, next)));
      known.values.handled = begins;
    }
    known.received = { ...next };
    known.values.received = begins;
  }
  onComplete({ topic, next }: Complete): void {
    const known = this.#topics.get(topic);
    if (known === undefined || next === undefined) return;
    known.received = { ...next };
    known.values.received = false;
  }
  /** The topic's values are still coming. */
  isBeginning(topic: string): boolean {
    return this.#topics.get(topic)?.values.received ?? false;
  }

  /** The messages before `next` have other keys. */
  onPassed(topic: string, next: Position): void {
    const known = this.#topics.get(topic);
    if (known?.handled.offset === known?.received.offset) this.#raise('handled', topic, next);
    this.#raise('received', topic, next);
  }

  /** Whether the message is to be handed over; a Gap if messages before it are missing and nobody has said so. */
  receive(topic: string, position: Position): boolean | Gap {
    const known = this.#topics.get(topic);
    const next = { epoch: position.epoch, offset: position.offset + 1 };
    if (known === undefined) {
      this.#topics.set(topic, progressAt(next, position));
      return true;
    }
    if (this.#forgotten.size > 0 && this.#forgotten.delete(topic)) known.received = position;
    const wanted = known.received;
    if (wanted.epoch === position.epoch) {
      if (position.offset < wanted.offset) return false;
      known.received = next;
      if (position.offset === wanted.offset || this.#selective || known.values.received) return true;
    }
    known.received = next;
    const sameLog = wanted.epoch === position.epoch;
    const count = sameLog ? position.offset - wanted.offset : 0;
    return {
      kind: 'gap',
      cause: sameLog ? 'overflow' : 'topic-reset',
      count: sameLog ? count : undefined,
      topics: [{ topic, count, epoch: wanted.epoch, from: wanted.offset, to: sameLog ? position.offset : 0 }],
    };
  }
  /** It was not taken after all. */
  putBack(topic: string, position: Position): void {
    this.#topics.get(topic)!.received = { ...position };
  }
  onGap({ topics }: Gap): void {
    for (const lost of topics) this.#raise('received', lost.topic, { epoch: lost.epoch, offset: lost.to });
  }

  messageHandled(topic: string, { epoch, offset }: Position): void {
    this.#news = true;
    const known = this.#topics.get(topic);
    if (known !== undefined) known.handled = { epoch, offset: offset + 1 };
  }
  gapHandled({ topics }: Gap): void {
    for (const lost of topics) this.#raise('handled', lost.topic, { epoch: lost.epoch, offset: lost.to });
  }
  attachedHandled({ topic, next, verdict, head }: Attached): void {
    const known = this.#topics.get(topic);
    if (known === undefined || next.epoch === '0') return;
    known.values.handled = this.#state && verdict !== 'resumed' && head > 0;
    if (known.handled.epoch === next.epoch) return;
    this.#news = true;
    known.handled = { ...next };
  }
  completeHandled({ topic, next }: Complete): void {
    this.#news = true;
    const known = this.#topics.get(topic);
    if (known === undefined || next === undefined) return;
    known.handled = { ...next };
    known.values.handled = false;
  }
  checkpointHandled({ number, asOf }: Checkpoint): void {
    this.#news ||= !isDeepStrictEqual(asOf, this.#after.handled);
    if (this.#checkpointed) this.#after.handled = asOf;
    for (const [topic, checkpoint] of this.#forgotten) {
      if (checkpoint > number) break;
      this.#forgotten.delete(topic);
      this.#topics.delete(topic);
      this.#news = true;
    }
  }

  #raise(which: 'received' | 'handled', topic: string, to: Position): void {
    const known = this.#topics.get(topic)?.[which];
    if (known === undefined || known.epoch !== to.epoch || known.offset >= to.offset) return;
    this.#news = true;
    known.offset = to.offset;
  }
  #positions(which: 'received' | 'handled'): Positions {
    const known = [...this.#topics].filter(([topic, { values }]) => !values[which] && (which === 'handled' || !this.#forgotten.has(topic)));
    return {
      topics: Object.fromEntries(known.map(([topic, progress]) => [topic, { ...progress[which] }])),
      othersFromEarliest: this.#othersFromEarliest,
      after: this.#after[which],
      ...(this.#state && { state: true }),
    };
  }
}
