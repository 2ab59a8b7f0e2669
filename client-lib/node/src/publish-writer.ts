// SPDX-License-Identifier: Apache-2.0
//
// Encodes publishes into the frames that carry them. Frames lie one behind the other in a slab, so that what was handed to the
// socket is never written again.
import type { Frame } from './call.js';
import { encode, Fields, putVarint, ROOM, varintSize } from './protobuf.js';

const SLAB = 256 << 10;
// Topics whose encoded form is remembered.
const TOPICS = 4096;

/** The encoded belfry.v1.Publish messages of a frame from `take`. */
export function messagesOf({ buffer, start, end }: Frame): Buffer[] {
  return new Fields(buffer, start, end).message(4).all(3);
}

export interface PublishFrame extends Frame {
  /** As encoded in the frame's last field, which is omitted for 0. */
  abandonedThrough: number;
}

export class PublishWriter {
  readonly #producer: Uint8Array;
  readonly #topics = new Map<string, Uint8Array>();
  #slab = Buffer.allocUnsafeSlow(SLAB);
  #start = ROOM;
  #at = ROOM;
  #topic = '';
  #head: Uint8Array = new Uint8Array(0);
  /** Messages of the frame so far. */
  count = 0;

  constructor(producer: Uint8Array) {
    this.#producer = producer;
  }

  get bytes(): number {
    return this.#at - this.#start;
  }

  /** `tail`: the fields behind the payload. Returns how many bytes the message takes. */
  add(topic: string, payload: string | Uint8Array, tail: Uint8Array): number {
    if (topic !== this.#topic) this.#turnTo(topic);
    const head = this.#head;
    const text = typeof payload === 'string';
    // Of a text: right if it is ASCII, which writing it shows.
    const size = payload.length;
    const most = head.length + (text ? 3 : 1) * size + tail.length + 2 * ROOM;
    if (this.#at + most > this.#slab.length) this.#renew(most);
    const inner = head.length + 1 + varintSize(size) + size + tail.length;
    const begin = this.#at + 1 + varintSize(inner) + head.length + 1 + varintSize(size);
    if (text && this.#slab.write(payload, begin, 3 * size) !== size) return this.add(topic, Buffer.from(payload), tail);
    const slab = this.#slab;
    let at = this.#at;
    slab[at++] = 0x1a; // PublishBatch.messages
    at = putVarint(slab, at, inner);
    for (let i = 0; i < head.length; i++) slab[at++] = head[i];
    slab[at++] = 0x12; // Publish.payload
    at = putVarint(slab, at, size);
    if (!text) slab.set(payload, at);
    at += size;
    for (let i = 0; i < tail.length; i++) slab[at++] = tail[i];
    const bytes = at - this.#at;
    this.#at = at;
    ++this.count;
    return bytes;
  }

  /** The same for a message from `messagesOf`. */
  addEncoded(message: Uint8Array): number {
    const bytes = 1 + varintSize(message.length) + message.length;
    if (this.#at + bytes + 2 * ROOM > this.#slab.length) this.#renew(bytes);
    this.#slab[this.#at] = 0x1a; // PublishBatch.messages
    this.#slab.set(message, putVarint(this.#slab, this.#at + 1, message.length));
    this.#at += bytes;
    ++this.count;
    return bytes;
  }

  /** The ClientFrame so far. */
  take(firstSequence: number, abandonedThrough: number): PublishFrame {
    const buffer = this.#slab;
    let at = this.#at;
    buffer[at++] = 0x0a; // PublishBatch.producer_id
    buffer[at++] = this.#producer.length;
    buffer.set(this.#producer, at);
    at += this.#producer.length;
    buffer[at++] = 0x10; // PublishBatch.first_sequence
    at = putVarint(buffer, at, firstSequence);
    return this.#finish(at, abandonedThrough);
  }

  /** A copy of a frame from `take` with another `abandonedThrough`. The writer must be empty. */
  copy(frame: PublishFrame, abandonedThrough: number): PublishFrame {
    const [batch] = new Fields(frame.buffer, frame.start, frame.end).all(4);
    const bytes = batch.length - (frame.abandonedThrough === 0 ? 0 : 1 + varintSize(frame.abandonedThrough));
    if (this.#at + bytes + 2 * ROOM > this.#slab.length) this.#renew(bytes);
    batch.copy(this.#slab, this.#at, 0, bytes);
    return this.#finish(this.#at + bytes, abandonedThrough);
  }

  #finish(at: number, abandonedThrough: number): PublishFrame {
    const buffer = this.#slab;
    if (abandonedThrough !== 0) {
      buffer[at++] = 0x20; // PublishBatch.abandoned_through
      at = putVarint(buffer, at, abandonedThrough);
    }
    const size = at - this.#start;
    const start = this.#start - 1 - varintSize(size);
    buffer[start] = 0x22; // ClientFrame.publish
    putVarint(buffer, start + 1, size);
    this.#start = this.#at = at + ROOM;
    this.count = 0;
    if (this.#start + 4096 > buffer.length) this.#renew(0);
    return { buffer, start, end: at, abandonedThrough };
  }

  #turnTo(topic: string): void {
    let head = this.#topics.get(topic);
    if (head === undefined) {
      if (this.#topics.size >= TOPICS) this.#topics.clear();
      this.#topics.set(topic, (head = encode([[1, topic]])));
    }
    this.#topic = topic;
    this.#head = head;
  }

  // A new slab, with what has begun.
  #renew(more: number): void {
    const begun = this.#slab.subarray(this.#start, this.#at);
    this.#slab = Buffer.allocUnsafeSlow(Math.max(SLAB, begun.length + more + 2 * ROOM));
    this.#slab.set(begun, ROOM);
    this.#start = ROOM;
    this.#at = ROOM + begun.length;
  }
}
