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
  readonly #bySender = new Map<string, Entry[]>();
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
    else for (const room of header.rooms) addTo(this.#byRoom, room, entry);
    addTo(this.#bySender, from, entry);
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
    // Most of the log is older than the place.
    let first = this.entries.length;
    for (const [from, entries] of this.#bySender) {
      const last = place.of(from);
      first = Math.min(first, entries.at(search(entries, ({ header }) => header.number > last))?.index ?? first);
    }
    if (first === this.entries.length) return [];
    const later = (entries: Entry[] = []): Entry[] => entries.slice(search(entries, ({ index }) => index >= first));

    const joined = new Map<Room, Place>();
    const parsed = new Map<string, Place>();
    for (const [room, text] of session.rooms) {
      const since = parsed.get(text) ?? Place.parse(text) ?? new Place();
      parsed.set(text, since);
      joined.set(room, since);
    }
    const isFor = ({ from, header: { number, except = [], flags } }: Entry): boolean =>
      number > place.of(from) && isDue(from, number) && !except.some(room => joined.has(room)) && (!flags?.local || from === session.server);
    const entries = new Set(later(this.#forAll).filter(isFor));
    for (const [room, since] of joined) {
      for (const entry of later(this.#byRoom.get(room))) if (entry.header.number > since.of(entry.from) && isFor(entry)) entries.add(entry);
    }
    const reached = place.copy();
    return [...entries].sort((one, other) => one.index - other.index).map(({ from, header, packet }) => {
      reached.advance(from, header.number);
      return packet.with(reached.toString());
    });
  }
}

function addTo<Key>(lists: Map<Key, Entry[]>, key: Key, entry: Entry): void {
  const entries = lists.get(key);
  if (entries === undefined) lists.set(key, [entry]);
  else entries.push(entry);
}

/** The position of the first entry that is late enough, or the length. */
function search(entries: Entry[], isLateEnough: (entry: Entry) => boolean): number {
  let low = 0;
  for (let high = entries.length; low < high; ) {
    const middle = (low + high) >>> 1;
    if (isLateEnough(entries[middle])) high = middle;
    else low = middle + 1;
  }
  return low;
}
