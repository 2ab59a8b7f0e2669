// SPDX-License-Identifier: Apache-2.0
//
// Recorded packets, in the order of the log.
import type { Room } from 'socket.io-adapter';
import type { Frame } from './frames.js';
import type { Header } from './outbox.js';
import { EncodedPacket, type PacketCodec } from './packets.js';
import { Place } from './place.js';
import type { SessionRecord } from './session-log.js';

interface Entry {
  index: number;
  from: string;
  header: Header;
  packet: EncodedPacket;
}

export class PacketLog {
  readonly #codec: PacketCodec;
  readonly entries: Entry[] = [];
  readonly #forAll: Entry[] = [];
  readonly #byRoom = new Map<Room, Entry[]>();
  // For each sender: the first entry after which no packet is missing, and the last number.
  readonly #whole = new Map<string, Entry>();
  readonly #last = new Map<string, number>();

  constructor(codec: PacketCodec) {
    this.#codec = codec;
  }

  add({ from, header, body }: Frame<Header>): void {
    // Not a packet, but the mark of a server that waited until everything before it was stored.
    if (header.order !== undefined) return;
    const last = this.#last.get(from);
    if (last !== undefined && header.number <= last) return;
    this.#last.set(from, header.number);
    const entry = { index: this.entries.length, from, header, packet: new EncodedPacket(this.#codec, body) };
    this.entries.push(entry);
    if (last === undefined || (header.previous ?? 0) > last) this.#whole.set(from, entry);
    if (header.rooms === undefined) this.#forAll.push(entry);
    for (const room of header.rooms ?? []) {
      const entries = this.#byRoom.get(room);
      if (entries === undefined) this.#byRoom.set(room, [entry]);
      else entries.push(entry);
    }
  }

  get last(): ReadonlyMap<string, number> {
    return this.#last;
  }
  /** Whether the log has all packets after this place. `recorded`: the last packet of each sender that could be asked. */
  continues(place: Place, recorded: ReadonlyMap<string, number>): boolean {
    for (const [from, { header }] of this.#whole) if (Math.min(header.previous ?? 0, header.number) > place.of(from)) return false;
    for (const [from, number] of recorded) if (number > Math.max(place.of(from), this.#last.get(from) ?? 0)) return false;
    return true;
  }

  /**
   * The packets that a browser at `place` has missed, each with its offset. `isDue`: whether the browser is to get a packet now.
   */
  missed(session: SessionRecord, place: Place, isDue: (from: string, number: number) => boolean): EncodedPacket[] {
    if (this.entries.length === 0) return [];
    const joined = new Map<Room, Place>();
    const parsed = new Map<string, Place>();
    for (const [room, text] of session.rooms) {
      const since = parsed.get(text) ?? Place.parse(text) ?? new Place();
      parsed.set(text, since);
      joined.set(room, since);
    }
    const isFor = ({ from, header: { number, except = [], flags } }: Entry): boolean =>
      number > place.of(from) && isDue(from, number) && !except.some(room => joined.has(room)) && (!flags?.local || from === session.server);
    const entries = new Set(this.#forAll.filter(isFor));
    for (const [room, since] of joined) {
      for (const entry of this.#byRoom.get(room) ?? []) if (entry.header.number > since.of(entry.from) && isFor(entry)) entries.add(entry);
    }
    const reached = place.copy();
    return [...entries].sort((one, other) => one.index - other.index).map(({ from, header, packet }) => {
      reached.advance(from, header.number);
      return packet.with(reached.toString());
    });
  }
}
