// SPDX-License-Identifier: Apache-2.0
//
// Reads and writes protobuf messages whose shape the caller knows. Deliveries and publishes, which are most of the
// traffic, have code of their own (deliveries.ts, publish-writer.ts).

/** Free bytes in front of each encoded frame: for protobuf's and gRPC's lengths. */
export const ROOM = 48;

export class Malformed extends Error {}

/** The fields of one message. What is missing reads as protobuf's default. */
export class Fields {
  readonly #values = new Map<number, (number | bigint | Buffer)[]>();

  constructor(bytes: Buffer, at = 0, end = bytes.length) {
    const varint = (): number => {
      let value = 0;
      // Exact up to 2^53.
      for (let scale = 1; at < end; scale *= 128) {
        const byte = bytes[at++];
        value += (byte & 127) * scale;
        if (byte < 128) return value;
      }
      throw new Malformed('a number is truncated');
    };
    while (at < end) {
      const tag = varint();
      let value: number | bigint | Buffer;
      if ((tag & 7) === 0) {
        const begin = at;
        value = varint();
        if (value > Number.MAX_SAFE_INTEGER) value = exactly(bytes.subarray(begin, at));
      } else {
        const size = (tag & 7) === 1 ? 8 : (tag & 7) === 5 ? 4 : (tag & 7) === 2 ? varint() : Infinity;
        if (at + size > end) throw new Malformed(`field ${tag >>> 3} is truncated`);
        value = bytes.subarray(at, at + size);
        at += size;
      }
      const field = Math.floor(tag / 8);
      const known = this.#values.get(field);
      if (known === undefined) this.#values.set(field, [value]);
      else known.push(value);
    }
  }

  has(field: number): boolean {
    return this.#values.has(field);
  }
  number(field: number): number {
    const value = this.#values.get(field)?.at(-1);
    return typeof value === 'number' || typeof value === 'bigint' ? Number(value) : 0;
  }
  /** A repeated field of varints, packed or not. */
  numbers(field: number): number[] {
    return (this.#values.get(field) ?? []).flatMap(value => (value instanceof Buffer ? unpack(value) : Number(value)));
  }
  /** A sint64, exact up to 2^53. */
  signed(field: number): number {
    const value = this.#values.get(field)?.at(-1);
    if (typeof value === 'bigint') return Number(value & 1n ? -(value >> 1n) - 1n : value >> 1n);
    return typeof value !== 'number' ? 0 : value % 2 === 1 ? -(value + 1) / 2 : value / 2;
  }
  bytes(field: number): Buffer {
    const value = this.#values.get(field)?.at(-1);
    return value instanceof Buffer ? value : Buffer.alloc(0);
  }
  text(field: number): string {
    return this.bytes(field).toString();
  }
  texts(field: number): string[] {
    return this.all(field).map(String);
  }
  /** A fixed64, in hexadecimal digits. */
  id(field: number): string {
    const value = this.bytes(field);
    return value.length === 8 ? value.readBigUInt64LE().toString(16) : '0';
  }
  message(field: number): Fields {
    return new Fields(this.bytes(field));
  }
  messages(field: number): Fields[] {
    return this.all(field).map(bytes => new Fields(bytes));
  }
  /** A repeated field of bytes. */
  all(field: number): Buffer[] {
    return (this.#values.get(field) ?? []).filter((value): value is Buffer => value instanceof Buffer);
  }
}

function unpack(varints: Buffer): number[] {
  const numbers = [];
  for (let begin = 0, at = 0; at < varints.length; at++) {
    if (varints[at] > 127) continue;
    numbers.push(Number(exactly(varints.subarray(begin, at + 1))));
    begin = at + 1;
  }
  return numbers;
}

function exactly(varint: Buffer): bigint {
  return varint.reduceRight((value, byte) => (value << 7n) | BigInt(byte & 127), 0n);
}

/** Numbers are varints, bigints fixed64; a list is a message of its own. */
export type Value = number | bigint | string | Uint8Array | Field[];
export type Field = [number: number, value: Value];

export function idOf(hexadecimal: string): bigint {
  return BigInt(`0x${hexadecimal}`);
}

let scratch = Buffer.allocUnsafeSlow(64 << 10);

export function encode(message: Field[]): Buffer {
  for (;;) {
    const start = putBefore(scratch, scratch.length, message);
    if (start >= 0) return Buffer.from(scratch.subarray(start));
    scratch = Buffer.allocUnsafeSlow(2 * scratch.length);
  }
}

/** A frame, as a call writes it. */
export function withRoom(message: Buffer): { buffer: Buffer; start: number; end: number } {
  const buffer = Buffer.allocUnsafe(ROOM + message.length);
  buffer.set(message, ROOM);
  return { buffer, start: ROOM, end: buffer.length };
}

// From the end to the beginning, so that each length is known when its turn comes. Negative: `into` is too small.
function putBefore(into: Buffer, at: number, message: Field[]): number {
  for (let i = message.length - 1; i >= 0; i--) {
    const [field, value] = message[i];
    if (at < 32) return -1;
    let type = 2;
    if (typeof value === 'number') {
      type = 0;
      at -= varintSize(value);
      putVarint(into, at, value);
    } else if (typeof value === 'bigint') {
      type = 1;
      at -= 8;
      into.writeBigUInt64LE(value, at);
    } else {
      const end = at;
      if (Array.isArray(value)) at = putBefore(into, at, value);
      else at -= typeof value === 'string' ? Buffer.byteLength(value) : value.length;
      if (at < 32) return -1;
      if (typeof value === 'string') into.write(value, at);
      else if (!Array.isArray(value)) into.set(value, at);
      const size = end - at;
      at -= varintSize(size);
      putVarint(into, at, size);
    }
    const tag = field * 8 + type;
    at -= varintSize(tag);
    putVarint(into, at, tag);
  }
  return at;
}

export function putVarint(into: Buffer, at: number, value: number): number {
  while (value > 127) {
    into[at++] = (value % 128) | 128;
    value = Math.floor(value / 128);
  }
  into[at++] = value;
  return at;
}

export function varintSize(value: number): number {
  let size = 1;
  for (; value >= 128; value /= 128) ++size;
  return size;
}
