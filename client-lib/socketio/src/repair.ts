// SPDX-License-Identifier: Apache-2.0
//
// Messages of other servers are lost when a broker fails, or when a connection is down for too long. Later messages then wait until the
// missing packets have been read from the log.
import type { Frame } from './frames.js';
import type { Header } from './outbox.js';
import type { PacketLog } from './packet-log.js';
import { Place } from './place.js';

// The adapter remembers at least this number of packets.
const REMEMBERED = 20_000;

/** What a repair needs of its adapter. */
interface Receiver {
  carryOut(frame: Frame<Header>): void;
  passOn(frame: Frame<Header>): void;
}

export class Repair {
  readonly #server: string;
  readonly #place: Place;
  readonly #receiver: Receiver;
  #held: Frame<Header>[] = [];
  // The packets that were passed on last. A repair may start before them, because a sender does not know which packets arrived.
  #passed = new Set<string>();
  #passedBefore = new Set<string>();
  // Where the server was when each of those two sets was started.
  #passedSince = new Place();
  #passedBeforeSince = new Place();
  // The last packets that were passed on from the log. Their own messages may still arrive.
  readonly #repaired = new Place();
  /** Messages after this place are missing. undefined: there is nothing to repair. */
  begin: Place | undefined;

  constructor(server: string, place: Place, receiver: Receiver) {
    this.#server = server;
    this.#place = place;
    this.#receiver = receiver;
  }

  /** `after`: the last number of this sender that has certainly arrived. */
  need(sender?: string, after = 0): void {
    this.begin ??= this.#place.copy();
    if (sender !== undefined) this.begin.lower(sender, after);
  }
  hold(frame: Frame<Header>): void {
    this.#held.push(frame);
  }
  remember(from: string, number: number): void {
    if (this.#passed.size >= REMEMBERED) {
      [this.#passedBefore, this.#passed] = [this.#passed, new Set()];
      [this.#passedBeforeSince, this.#passedSince] = [this.#passedSince, this.#place.copy()];
    }
    this.#passed.add(from + number);
  }
  remembers(from: string, number: number): boolean {
    return this.#passed.has(from + number) || this.#passedBefore.has(from + number);
  }
  /** Whether a repair can start at this packet without repeating later ones. */
  reaches(from: string, number: number): boolean {
    return number > this.#passedBeforeSince.of(from);
  }
  /** Whether a repair has passed this message on. Orders and volatile packets are not in the log. */
  hasPassed({ from, header }: Frame<Header>): boolean {
    return header.previous !== undefined && header.number <= this.#repaired.of(from);
  }
  forget(before: number): void {
    this.#repaired.forget(before, () => false);
  }

  finish(log: PacketLog): void {
    const reached = this.begin!;
    this.begin = undefined;
    const held = new Set(this.#held.splice(0));
    // The messages of each sender that waited, the earliest last.
    const stacks = new Map<string, Frame<Header>[]>([...held].map(({ from }) => [from, []]));
    for (const frame of [...held].reverse()) stacks.get(frame.from)!.push(frame);
    for (const { from, header, packet } of log.entries) {
      if (from === this.#server || !reached.advance(from, header.number)) continue;
      // An order to join a room takes effect before the packets that were sent after it.
      const stack = stacks.get(from) ?? [];
      while (stack.length > 0 && stack.at(-1)!.header.number < header.number) {
        held.delete(stack.at(-1)!);
        this.#receiver.carryOut(stack.pop()!);
      }
      this.#place.advance(from, header.number);
      this.#repaired.advance(from, header.number);
      if (header.flags?.local || this.remembers(from, header.number)) continue;
      this.#receiver.passOn({ from, header, body: packet.parts });
    }
    for (const frame of held) this.#receiver.carryOut(frame);
  }
  /** Passes on the messages that waited, although the missing packets were not found. */
  release(): void {
    this.begin = undefined;
    for (const frame of this.#held.splice(0)) this.#receiver.carryOut(frame);
  }
}
