// SPDX-License-Identifier: Apache-2.0
//
// What waits for a subscription's handler, in order. It is bounded: when it is full, the overflow policy says which messages
// are lost, and a gap stands in their place.
//
//     before        [m1] [gap A] [m2] [m3]               full
//     drop-oldest   [gap local: m1] [gap A] [m2] [m3] [m4]
//     drop-newest   [m1] [gap A] [m2] [m3] [gap local: m4]
//     conflate      [m1] [gap A] [ - ] [m3] [m4]         if m4 has the topic and key of m2
import { Backlog } from './backlog.js';
import { mergeGaps, type Attached, type Complete, type Gap, type Started } from './gap.js';
import type { Message, Untyped } from './message.js';
import type { StorePosition } from './positions.js';

export type Item<T = Untyped> = Message<T> | Gap | Started | Attached | Complete;

/** Takes effect when all before it has been handled. A checkpoint includes all with lower numbers. @internal */
export type Mark = { kind: 'caught-up' } | Checkpoint;
/** @internal */
export interface Checkpoint {
  kind: 'checkpoint';
  number: number;
  asOf: StorePosition[];
}

/**
 * What happens when a handler is too slow, in this process and in the broker. drop-oldest (the default) and drop-newest lose
 * messages and say so. conflate keeps the latest message of each topic and key. disconnect ends the subscription.
 */
export type Overflow = 'drop-oldest' | 'drop-newest' | 'conflate' | 'disconnect';
export const OVERFLOWS: readonly Overflow[] = ['drop-oldest', 'drop-newest', 'conflate', 'disconnect'];

// Waiting messages may keep frames of so many bytes, and of so many times their own.
const FRAMES_MIN = 1 << 20;
const FRAMES_FACTOR = 4;
// What a waiting message costs beside its bytes.
const OVERHEAD = 128;

function gapOf({ topic }: Message): Gap {
  return { kind: 'gap', cause: 'local-overflow', count: 1, topics: [{ topic, count: 1, epoch: '0', from: 0, to: 0 }] };
}

/** @internal */
export class ItemQueue {
  readonly #policy: Overflow;
  readonly #messagesMax: number;
  readonly #bytesMax: number;
  readonly #backlog: Backlog;
  #items: (Item | Mark | undefined)[] = [];
  // The arrival number of each of them.
  #arrivals: number[] = [];
  #first = 0;
  #messages = 0;
  #bytes = 0;
  // Stands before all others.
  #lostFirst: Gap | undefined;
  #lostFirstArrival = 0;
  // drop-newest: full, and not half free since.
  #shut = false;
  // The last item, which grows by what is lost next.
  #lostLast: Gap | undefined;
  // Of the items behind the last message, those that later ones are merged into.
  readonly #open = new Set<Item | Mark>();
  // conflate: where the message of each topic and key is.
  #places: Map<string, number> | undefined;
  // Of items that were taken out of #items.
  #taken = 0;
  // Of frames that waiting messages have kept since they were last copied out; the last of them.
  #frameBytes = 0;
  #frame: ArrayBufferLike | undefined;

  constructor(policy: Overflow, messagesMax: number, bytesMax: number, backlog = new Backlog()) {
    this.#backlog = backlog;
    this.#policy = policy;
    this.#messagesMax = messagesMax;
    this.#bytesMax = bytesMax;
  }

  get messages(): number {
    return this.#messages;
  }
  get full(): boolean {
    return this.#messages >= this.#messagesMax || this.#bytes >= this.#bytesMax;
  }
  get halfFree(): boolean {
    return this.#messages * 2 <= this.#messagesMax && this.#bytes * 2 <= this.#bytesMax;
  }

  /** The arrival number of the item that `shift` returns next. A gap has that of the first item that it replaces or precedes. */
  get firstArrival(): number | undefined {
    if (this.#lostFirst !== undefined) return this.#lostFirstArrival;
    while (this.#first < this.#items.length && this.#items[this.#first] === undefined) this.#takeAt(this.#first);
    return this.#arrivals[this.#first];
  }

  /** False: the subscription is to end (disconnect). */
  push(message: Message): boolean {
    if (this.#policy === 'conflate') this.#replace(message);
    if (this.#shut && this.halfFree) this.#shut = false;
    if (this.full || this.#shut) {
      if (this.#policy === 'disconnect') return false;
      if (this.#policy === 'drop-newest') {
        this.#shut = true;
        ++this.#backlog.dropped;
        const lost = gapOf(message);
        if (this.#lostLast !== undefined) mergeGaps(this.#lostLast, lost);
        else this.#pushOpen((this.#lostLast = lost));
        return true;
      }
      while (this.full && this.#messages > 0) this.#dropOldest();
    }
    this.#add(message);
    return true;
  }
  /**
   * A message of a log, which is never lost. False: there is no room, and it is to be read again later. `always`: it is a value, and
   * values cannot be continued, so there is room for all of them.
   */
  pushLogged(message: Message, always: boolean): boolean {
    if (this.full && !always) return false;
    this.#add(message);
    return true;
  }
  #add(message: Message): void {
    if (this.#open.size > 0) this.#open.clear();
    this.#lostLast = undefined;
    this.#append(message);
    ++this.#messages;
    ++this.#backlog.queued;
    this.#bytes += message.bytes + OVERHEAD;
    if (message.memory === this.#frame) return;
    this.#frame = message.memory;
    this.#frameBytes += this.#frame.byteLength;
    if (this.#frameBytes > FRAMES_MIN && this.#frameBytes > FRAMES_FACTOR * this.#bytes) this.#leaveFrames();
  }
  // A small message can keep a large frame, whose other messages are for others.
  #leaveFrames(): void {
    for (const item of this.#items) if (item?.kind === 'message' && item.memory.byteLength > 2 * item.bytes) item.leaveFrame();
    this.#frameBytes = 0;
    this.#frame = undefined;
  }
  /** Between two messages there is at most one gap of each cause, so a handler that stands still gathers no heap of them. */
  pushOther(item: Exclude<Item, Message> | Mark): void {
    for (const before of this.#open) {
      if (item.kind === 'gap' && before.kind === 'gap' && before.cause === item.cause) return mergeGaps(before, item);
      if (item.kind === 'started' && before.kind === 'started') return void Object.assign(before, item);
    }
    this.#lostLast = undefined;
    if (item.kind === 'gap' || item.kind === 'started') this.#pushOpen(item);
    else if (item.kind === 'checkpoint' && this.#items.at(-1)?.kind === 'checkpoint') this.#items[this.#items.length - 1] = item;
    else this.#append(item);
  }
  #pushOpen(item: Gap | Started): void {
    this.#open.add(item);
    this.#append(item);
  }
  #append(item: Item | Mark): void {
    this.#items.push(item);
    this.#arrivals.push(++this.#backlog.arrivals);
  }

  shift(): Item | Mark | undefined {
    if (this.#lostFirst !== undefined) {
      const lost = this.#lostFirst;
      this.#lostFirst = undefined;
      return lost;
    }
    while (this.#first < this.#items.length) {
      const item = this.#takeAt(this.#first);
      if (item !== undefined) return item;
    }
    return undefined;
  }
  clear(): void {
    this.#backlog.queued -= this.#messages;
    this.#items = [];
    this.#arrivals = [];
    this.#first = this.#messages = this.#bytes = 0;
    this.#lostFirst = this.#lostLast = undefined;
    this.#shut = false;
    this.#open.clear();
    this.#places = undefined;
  }

  #takeAt(at: number): Item | Mark | undefined {
    const item = this.#items[at];
    this.#items[at] = undefined;
    if (item !== undefined && item.kind === 'message') {
      --this.#messages;
      --this.#backlog.queued;
      this.#bytes -= item.bytes + OVERHEAD;
      if (this.#policy === 'conflate') this.#places?.delete(keyOf(item));
    } else if (item !== undefined) {
      this.#open.delete(item);
    }
    if (item === this.#lostLast) this.#lostLast = undefined;
    if (at === this.#first) ++this.#first;
    if (this.#first === this.#items.length) {
      this.#taken += this.#first;
      this.#items = [];
      this.#arrivals = [];
      this.#first = this.#frameBytes = 0;
      this.#frame = undefined;
    } else if (this.#first > 16_384 && this.#first * 2 > this.#items.length) {
      this.#taken += this.#first;
      this.#items = this.#items.slice(this.#first);
      this.#arrivals = this.#arrivals.slice(this.#first);
      this.#first = 0;
    }
    return item;
  }
  #dropOldest(): void {
    this.#lostFirstArrival = this.firstArrival!;
    let at = this.#first;
    while (this.#items[at]?.kind !== 'message') ++at;
    const lost = gapOf(this.#takeAt(at) as Message);
    ++this.#backlog.dropped;
    if (this.#lostFirst !== undefined) mergeGaps(this.#lostFirst, lost);
    else this.#lostFirst = lost;
  }
  #replace(message: Message): void {
    const key = keyOf(message);
    const places = (this.#places ??= new Map<string, number>());
    const place = places.get(key);
    if (place !== undefined) this.#takeAt(place - this.#taken);
    places.set(key, this.#taken + this.#items.length);
  }
}

function keyOf(message: Message): string {
  return `${message.topic}\n${message.key}`;
}
