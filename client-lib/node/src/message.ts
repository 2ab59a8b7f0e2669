// SPDX-License-Identifier: Apache-2.0
import { isUtf8 } from 'node:buffer';
import { inspect } from 'node:util';
import { Fields } from './protobuf.js';
import { shareInstanceof } from './errors.js';
import { idOfPosition, type Position } from './positions.js';
import * as wire from './wire.js';

/** What `json()` returns if the application names no payload type. */
export type Untyped = any; // eslint-disable-line @typescript-eslint/no-explicit-any

/** A message as plain data. Fields that are empty are left out. */
export interface MessageJson {
  topic: string;
  id?: string;
  key?: string;
  headers?: Record<string, string>;
  publisher?: string;
  time: string;
  /** One of these two: the payload as a text if it is valid UTF-8, or else in base64. */
  payload?: string;
  base64?: string;
}

interface Source {
  readonly buffer: Buffer;
  readonly arrived: number;
  positionOf(index: number): Position | undefined;
}

/**
 * A message as it was received: a view of its bytes. Nothing is decoded that nobody asks for. To keep a small message for
 * long, keep a copy of what you need of it: the message itself holds the frame that it came in, of up to 256 KiB.
 */
export class Message<T = Untyped> {
  /** Tells messages from gaps and the other items of a stream. */
  declare readonly kind: 'message';
  /** In a consumer group, the number of this delivery attempt. Otherwise 1. */
  declare readonly attempt: number;
  readonly topic: string;
  // Truly private: the frame has the messages of others, which no logger or serializer must find.
  #delivery: Source;
  readonly #index: number;
  #payloadBegin: number;
  #payloadEnd: number;
  #end: number;

  /** @internal */
  constructor(topic: string, delivery: Source, index: number, payloadBegin: number, payloadEnd: number, end: number) {
    this.topic = topic;
    this.#delivery = delivery;
    this.#index = index;
    this.#payloadBegin = payloadBegin;
    this.#payloadEnd = payloadEnd;
    this.#end = end;
  }

  /** A view, not a copy. */
  get payload(): Buffer {
    return this.#delivery.buffer.subarray(this.#payloadBegin, this.#payloadEnd);
  }
  text(): string {
    return this.#delivery.buffer.toString('utf8', this.#payloadBegin, this.#payloadEnd);
  }
  /** The type is the application's word; nothing checks it. */
  json(): T;
  json<Other>(): Other;
  json(): unknown {
    return JSON.parse(this.text()) as T;
  }
  /** For JSON.stringify(). */
  toJSON(): MessageJson {
    const { topic, id, key, headers, publisher, payload } = this;
    return {
      topic,
      ...(id !== '' && { id }),
      ...(key !== '' && { key }),
      ...(Object.keys(headers).length > 0 && { headers }),
      ...(publisher !== '' && { publisher }),
      time: this.time.toISOString(),
      ...(isUtf8(payload) ? { payload: this.text() } : { base64: payload.toString('base64') }),
    };
  }

  /** When the broker took the message in. */
  get time(): Date {
    return new Date(this.#others().number(wire.Message.timeUnixUs) / 1000);
  }
  /** Who published it, as the broker has authenticated them; empty without users. */
  get publisher(): string {
    return this.#others().text(wire.Message.publisher);
  }
  get key(): string {
    return this.#others().text(wire.Message.key);
  }
  get headers(): Record<string, string> {
    return Object.fromEntries(this.#others().messages(wire.Message.headers).map(header => [header.text(wire.Header.key), header.text(wire.Header.value)]));
  }
  /** Where the message stands in its log; undefined if the topic has no replay. */
  get position(): Position | undefined {
    return this.#delivery.positionOf(this.#index);
  }
  /** The position as a short text, for `start: { after: id }`; empty if the topic has no replay. */
  get id(): string {
    const position = this.position;
    return position === undefined ? '' : idOfPosition(position);
  }
  /** Identifies a stored message for good, also after a restore, so use it as the idempotency key. undefined for a live message. */
  get uid(): string | undefined {
    const { position } = this;
    if (position === undefined) return undefined;
    const [origin = ''] = this.headerValues('belfry-origin');
    return `${this.topic}/${/^\d+-\d+$/.test(origin) ? origin : `${this.#others().number(wire.Message.timeUnixUs)}-${position.offset}`}`;
  }

  /** As `performance.now()`: when it reached this process, less the time that it had waited in a group. @internal */
  get arrived(): number {
    return this.#delivery.arrived;
  }
  /** Of all headers with this name. @internal */
  headerValues(name: string): string[] {
    const headers = this.#others().messages(wire.Message.headers);
    return headers.filter(header => header.text(wire.Header.key) === name).map(header => header.text(wire.Header.value));
  }
  /** @internal */
  withTopic(topic: string): Message {
    return new Message(topic, this.#delivery, this.#index, this.#payloadBegin, this.#payloadEnd, this.#end);
  }
  /** @internal */
  get bytes(): number {
    return this.#end - this.#payloadBegin + this.topic.length;
  }
  /** The memory that the message keeps, together with its neighbours. @internal */
  get memory(): ArrayBufferLike {
    return this.#delivery.buffer.buffer;
  }
  /** Keeps only its own bytes from now on. @internal */
  leaveFrame(): void {
    const { position, arrived } = this;
    const payloadBegin = this.#payloadBegin;
    const buffer = Buffer.allocUnsafeSlow(this.#end - payloadBegin);
    this.#delivery.buffer.copy(buffer, 0, payloadBegin, this.#end);
    this.#delivery = { buffer, positionOf: () => position, arrived };
    this.#payloadBegin = 0;
    this.#payloadEnd -= payloadBegin;
    this.#end -= payloadBegin;
  }
  // The fields behind the payload.
  #others(): Fields {
    return new Fields(this.#delivery.buffer, this.#payloadEnd, this.#end);
  }
  [inspect.custom](): string {
    const text = this.text();
    return `Message ${this.topic}: ${text.length > 200 ? `${text.slice(0, 200)}…` : text}`;
  }
}
Object.defineProperties(Message.prototype, { kind: { value: 'message' }, attempt: { value: 1 } });
shareInstanceof(Message, 'Message');
