// SPDX-License-Identifier: Apache-2.0
//
// Packets as browsers get them. The server that emits a packet encodes it once. The other servers pass on the same bytes, and decode
// them only if the application listens to outgoing packets.
//
// A sender that does not have the parser of all servers sends a portable packet instead. Servers with another parser encode it again.
import { createHash } from 'node:crypto';
import type { Namespace } from 'socket.io';
import * as defaultParser from 'socket.io-parser';
import { readFrame, writeFrame, type Frame, type Part } from './frames.js';
import { insideNamespace, type Decoder, type Encoder } from './internals.js';
import type { Header, Portable } from './outbox.js';
import { restoreSpecials, specialsOf } from './values.js';

export const EVENT = 2;
const SAMPLE = { type: EVENT, nsp: '/', data: ['event', 1] };
const defaultEncoder = new defaultParser.Encoder();

type DecoderClass = new (options: object) => Decoder;

export function encodePortable(namespace: string, data: unknown[]): [Part[], Portable] {
  const parts = defaultEncoder.encode({ type: EVENT, nsp: namespace, data }) as Part[];
  const specials = specialsOf(data);
  return [parts, specials === undefined ? { portable: true } : { portable: true, specials }];
}

/** A short text that is the same for servers whose parsers encode alike. */
export function nameOfParser(namespace: Namespace): string {
  const parts = partsOf(insideNamespace(namespace).server.encoder, { ...SAMPLE });
  return createHash('sha256').update(writeFrame('', {}, parts)).digest('base64url').slice(0, 8);
}

/** What Socket.IO hands to an adapter. */
export interface Packet {
  type: number;
  data: unknown[];
  /** Of a packet that asks for an acknowledgement. */
  id?: number;
}

export class EncodedPacket {
  readonly type = EVENT;
  nsp = '';
  /** The sender and the header of the message, unless the packet stays on this server. */
  origin: Omit<Frame<Header>, 'body'> | undefined;
  readonly #codec: PacketCodec;
  #data: unknown[] | undefined;
  #shorter: EncodedPacket | undefined;

  constructor(codec: PacketCodec, readonly parts: Part[], data?: unknown[]) {
    this.#codec = codec;
    this.#data = data;
  }
  /** The event as the application has sent it. */
  get data(): unknown[] {
    return this.#shorter?.data ?? (this.#data ??= this.#codec.decode(this.parts));
  }
  /** The same event with one more value at its end: the offset, which Socket.IO needs for recovery. */
  with(value: string): EncodedPacket {
    const longer = new EncodedPacket(this.#codec, this.#codec.append(this, value));
    longer.#shorter = this;
    return longer;
  }
}

export class PacketCodec {
  readonly #namespace: Namespace;
  readonly #encoder: Encoder;
  readonly #decoder: DecoderClass;
  // The encoder is Socket.IO's own: events are JSON, and end with the list of their values.
  readonly #usual: boolean;

  constructor(namespace: Namespace) {
    this.#namespace = namespace;
    const { encoder, _parser } = insideNamespace(namespace).server;
    this.#encoder = encoder;
    this.#decoder = _parser.Decoder;
    const [text] = partsOf(encoder, { ...SAMPLE });
    this.#usual = text === '2["event",1]';
  }

  /** The adapter has this instead of Socket.IO's encoder. */
  encode(packet: object): Part[] {
    return packet instanceof EncodedPacket ? packet.parts : partsOf(this.#encoder, packet);
  }
  prepare(packet: Packet): EncodedPacket {
    return new EncodedPacket(this, this.encode(Object.assign(packet, { nsp: this.#namespace.name })), packet.data);
  }
  /** A message of another sender. If it is a packet, its body is what the browsers of this server understand. */
  read(payload: Buffer): Frame<Header> {
    const frame = readFrame<Header>(payload);
    const { portable, specials = [] } = frame.header;
    if (!portable || (this.#usual && this.#encoder.replacer === undefined)) return frame;
    const data = decodeWith(defaultParser.Decoder as DecoderClass, frame.body);
    restoreSpecials(data, specials);
    return { ...frame, body: this.prepare({ type: EVENT, data }).parts };
  }
  /** `value` must not need escapes in JSON. */
  append(packet: EncodedPacket, value: string): Part[] {
    const [text, ...bytes] = packet.parts;
    if (this.#usual && typeof text === 'string') return [`${text.slice(0, -1)},"${value}"]`, ...bytes];
    return this.encode({ type: EVENT, nsp: this.#namespace.name, data: [...packet.data, value] });
  }
  decode(parts: Part[]): unknown[] {
    return decodeWith(this.#decoder, parts);
  }
}

// Socket.IO lets a parser return a single part.
function partsOf(encoder: Encoder, packet: object): Part[] {
  const parts = encoder.encode(packet);
  return Array.isArray(parts) ? parts : [parts];
}

function decodeWith(Kind: DecoderClass, parts: Part[]): unknown[] {
  let data: unknown[] = [];
  // The limits are meant for packets from browsers.
  const decoder = new Kind({ maxAttachments: Infinity, maxPayloadElements: Infinity, maxBinaryDepth: Infinity });
  decoder.on('decoded', packet => (data = packet.data));
  for (const part of parts) decoder.add(part);
  return data;
}
