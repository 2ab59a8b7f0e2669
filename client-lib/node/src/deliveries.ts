// SPDX-License-Identifier: Apache-2.0
//
// The hot path: reads the messages of a Deliver, and finds who wants them, without an object for each field.
//
//     Deliver       1: lane   2: messages   3: runs        MessageBatch  1: messages   2: runs   3: gap
//     Message       1: topic  2: payload    others behind them
//     Run           1: topic  2: epoch      3: offset of its first message   4: count   5: index of its first message
import { Malformed, Fields } from './protobuf.js';
import { Message } from './message.js';
import type { Position } from './positions.js';
import * as wire from './wire.js';

export interface Listener {
  take(message: Message): void;
}

interface Run {
  epoch: string;
  offset: number;
  first: number;
  end: number;
}

/** The bytes of one frame, which its messages share. */
export class Delivery {
  readonly arrived = performance.now();
  #runs: Run[] | undefined;
  // Where the last one was found: messages are mostly asked in their order.
  #at = 0;

  /** `runs`: the number of that field. */
  constructor(
    readonly buffer: Buffer,
    private readonly begin: number,
    private readonly end: number,
    private readonly runs: number,
  ) {}

  positionOf(index: number): Position | undefined {
    const runs = (this.#runs ??= this.#readRuns());
    const holds = (at: number): boolean => runs[at] !== undefined && index >= runs[at].first && index < runs[at].end;
    if (!holds(this.#at)) this.#at = holds(this.#at + 1) ? this.#at + 1 : runs.findIndex((_, at) => holds(at));
    const run = runs[this.#at];
    return run && { epoch: run.epoch, offset: run.offset + index - run.first };
  }

  #readRuns(): Run[] {
    return new Fields(this.buffer, this.begin, this.end).messages(this.runs).map(run => ({
      epoch: run.id(wire.Run.epoch),
      offset: run.number(wire.Run.baseOffset),
      first: run.number(wire.Run.firstIndex),
      end: run.number(wire.Run.firstIndex) + run.number(wire.Run.count),
    }));
  }
}

/** A topic, and who wants its messages: those with a position, and those without. */
export interface Target {
  bytes: Uint8Array;
  name: string;
  logged: Listener[];
  live: Listener[];
  /** The listeners have changed. */
  stale: boolean;
}

const NONE: Target = { bytes: new Uint8Array(0), name: '', logged: [], live: [], stale: false };

/** Topics seen lately, by their bytes: a message costs neither a string nor a Map. */
export class TopicCache {
  readonly #slots: (Target | undefined)[];
  readonly #mask: number;
  readonly #find: (name: string) => Pick<Target, 'logged' | 'live'>;
  // The slots in use.
  readonly #used: number[] = [];
  #last = NONE;

  /** `size`: a power of two. */
  constructor(size: number, find: (name: string) => Pick<Target, 'logged' | 'live'>) {
    this.#slots = new Array<Target | undefined>(size + 4);
    this.#mask = size - 1;
    this.#find = find;
  }

  clear(): void {
    for (const slot of this.#used.splice(0)) this.#slots[slot] = undefined;
    this.#last = NONE;
  }
  /** For a literal filter: only one topic has changed. */
  forget(name: string): void {
    if (this.#used.length === 0) return;
    const bytes = Buffer.from(name);
    const slot = this.#slotOf(hashOf(bytes, 0, bytes.length));
    for (const target of this.#slots.slice(slot, slot + 4)) {
      if (target?.name === name) Object.assign(target, { logged: [], live: [], stale: true });
    }
    this.#last = NONE;
  }

  find(buffer: Buffer, begin: number, end: number): Target {
    if (same(this.#last.bytes, buffer, begin, end)) return this.#last;
    const hash = hashOf(buffer, begin, end);
    const slot = this.#slotOf(hash);
    for (let i = slot; i < slot + 4; i++) {
      const target = this.#slots[i];
      if (target === undefined) this.#used.push(i);
      else if (!same(target.bytes, buffer, begin, end)) continue;
      else if (!target.stale) return (this.#last = target);
      return (this.#last = this.#slots[i] = this.#make(buffer, begin, end));
    }
    return (this.#last = this.#slots[slot + (hash >>> 30)] = this.#make(buffer, begin, end));
  }
  #slotOf(hash: number): number {
    return (hash ^ (hash >>> 15)) & this.#mask;
  }
  #make(buffer: Buffer, begin: number, end: number): Target {
    const name = buffer.toString('utf8', begin, end);
    return { bytes: Uint8Array.prototype.slice.call(buffer, begin, end), name, ...this.#find(name), stale: false };
  }
}

function hashOf(buffer: Buffer, begin: number, end: number): number {
  let hash = end - begin;
  for (let i = begin; i < end; i++) hash = Math.imul(hash ^ buffer[i], 0x01000193);
  return hash;
}

function same(bytes: Uint8Array, buffer: Buffer, begin: number, end: number): boolean {
  if (bytes.length !== end - begin) return false;
  for (let i = 0; i < bytes.length; i++) if (bytes[i] !== buffer[begin + i]) return false;
  return true;
}

/** The lane of a Deliver, which stands first. */
export function laneOf(buffer: Buffer, at: number, end: number): number {
  if (at >= end || buffer[at] !== 0x08) return 0;
  let lane = 0;
  for (let shift = 0; ; shift += 7) {
    const byte = buffer[++at];
    lane += (byte & 127) * 2 ** shift;
    if (!(byte > 127)) return lane;
  }
}

/**
 * Hands each message to those who want it. `messages`: the number of that field. `positions`: someone wants only messages
 * without a position.
 */
export function readMessages(
  buffer: Buffer, at: number, end: number, messages: number, topics: TopicCache, positions: boolean,
): void {
  const delivery = new Delivery(buffer, at, end, messages + 1);
  const tagOfMessages = messages * 8 + 2;
  let index = 0;
  while (at < end) {
    const tag = buffer[at++];
    let size = buffer[at++];
    if (size > 127) {
      size &= 127;
      for (let shift = 7, byte = 128; byte > 127; shift += 7) {
        byte = buffer[at++];
        size |= (byte & 127) << shift;
      }
    }
    // A number, which is in `size` now: the lane.
    if ((tag & 7) === 0) continue;
    const next = at + size;
    if (next > end || size < 0) throw new Malformed('a message is truncated');
    if (tag !== tagOfMessages) {
      at = next;
      continue;
    }
    let target = NONE;
    let begin = 0;
    let rest = 0;
    while (at < next) {
      const field = buffer[at];
      if (field !== 0x0a && field !== 0x12) break;
      ++at;
      size = buffer[at++];
      if (size > 127) {
        size &= 127;
        for (let shift = 7, byte = 128; byte > 127; shift += 7) {
          byte = buffer[at++];
          size |= (byte & 127) << shift;
        }
      }
      if (at + size > next) throw new Malformed('a message is truncated');
      if (field === 0x0a) {
        target = topics.find(buffer, at, at + size);
      } else {
        begin = at;
      }
      at += size;
      rest = at;
    }
    if (begin === 0) begin = rest;
    const listeners = positions && delivery.positionOf(index) !== undefined ? target.logged : target.live;
    if (listeners.length !== 0) {
      const message = new Message(target.name, delivery, index, begin, rest, next);
      for (let i = 0; i < listeners.length; i++) listeners[i].take(message);
    }
    ++index;
    at = next;
  }
}
