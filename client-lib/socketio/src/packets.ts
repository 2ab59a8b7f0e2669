// SPDX-License-Identifier: Apache-2.0
//
// Packets as browsers get them. The server that emits a packet encodes it once. The other servers pass on the same bytes, and decode
// them only if the application listens to outgoing packets.
import type { Namespace } from 'socket.io';
import type { Frame, Part } from './frames.js';
import { insideNamespace, type Decoder, type Encoder } from './internals.js';
import type { Header } from './outbox.js';

export const EVENT = 2;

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
  readonly #decoder: new (options: object) => Decoder;
  // The encoder is Socket.IO's own: events are JSON, and end with the list of their values.
  readonly #usual: boolean;

  constructor(namespace: Namespace) {
    this.#namespace = namespace;
    const { encoder, _parser } = insideNamespace(namespace).server;
    this.#encoder = encoder;
    this.#decoder = _parser.Decoder;
    const [text] = encoder.encode({ type: EVENT, nsp: '/', data: ['event', 1] });
    this.#usual = text === '2["event",1]';
  }

  /** The adapter has this instead of Socket.IO's encoder. */
  encode(packet: object): Part[] {
    return packet instanceof EncodedPacket ? packet.parts : this.#encoder.encode(packet);
  }
  prepare(packet: Packet): EncodedPacket {
    return new EncodedPacket(this, this.#encoder.encode(Object.assign(packet, { nsp: this.#namespace.name })), packet.data);
  }
  /** `value` must not need escapes in JSON. */
  append(packet: EncodedPacket, value: string): Part[] {
    const [text, ...bytes] = packet.parts;
    if (this.#usual && typeof text === 'string') return [`${text.slice(0, -1)},"${value}"]`, ...bytes];
    return this.#encoder.encode({ type: EVENT, nsp: this.#namespace.name, data: [...packet.data, value] });
  }
  decode(parts: Part[]): unknown[] {
    let data: unknown[] = [];
    // The limits are meant for packets from browsers.
    const decoder = new this.#decoder({ maxAttachments: Infinity, maxPayloadElements: Infinity, maxBinaryDepth: Infinity });
    decoder.on('decoded', packet => (data = packet.data));
    for (const part of parts) decoder.add(part);
    return data;
  }
}
