// SPDX-License-Identifier: Apache-2.0
//
// Sends the packets and orders for sockets of a namespace to the servers that have such sockets.
//
// A packet for several rooms is published to the topic of each. A server that receives the packet more than once recognises it by its
// number. The messages of one sender arrive in the order in which they were sent, whatever their topics.
import type { Client } from 'belfry';
import type { BroadcastFlags, BroadcastOptions, Room } from 'socket.io-adapter';
import { writeFrame, type Part } from './frames.js';
import type { Recorder } from './recorder.js';
import type { Topics } from './topics.js';

/** What a message asks of the servers, if it is not a packet. */
export type Order =
  // Nothing: the message only announces its number.
  | { order: 'note' }
  // To read the packets after this number from the log, because they may not have arrived.
  | { order: 'repair'; after: number }
  | { order: 'join'; names: Room[] }
  | { order: 'leave'; names: Room[] }
  | { order: 'disconnect'; close: boolean };

export type Header = Partial<Order> & {
  /** Counts the messages of this sender to the namespace. */
  number: number;
  /** Of a recorded packet: the number of the recorded packet before it, or 0 if that is too old for any browser to have missed it. */
  previous?: number;
  rooms?: Room[];
  except?: Room[];
  flags?: BroadcastFlags;
};

// With more rooms, one message to all servers is cheaper.
const ROOMS_MAX = 8;
// Of how many rooms the topics are remembered.
const TOPICS_KEPT = 4096;
// In ms: how long servers may take to subscribe to a room after an order to join it.
const JOINING = 5000;
/** In ms: how long a packet may wait for a broker. After a longer outage, a repair could not recover all that browsers have missed. */
export const REPAIR_PATIENCE = 60_000;
/** In ms: how long after a recorded packet its sender announces its last number to all servers, whatever their rooms. */
export const NOTE_AFTER = 1000;

/**
 * Each socket has a private room, which has the name of its id. Servers do not subscribe to the private rooms of their sockets, because
 * there are too many. Packets to a socket of another server go to all servers.
 */
export function isSocketId(room: Room): boolean {
  return /^[\w-]{20}$/.test(room);
}

export class Outbox {
  readonly #client: Client;
  readonly #topics: Topics;
  readonly #from: string;
  readonly #namespace: string;
  readonly #isHere: (socket: Room) => boolean;
  readonly #recorder: Recorder | undefined;
  // Rooms that sockets were ordered to join, and until when servers may still be subscribing to them; the oldest order first.
  readonly #joining = new Map<Room, number>();
  readonly #roomTopics = new Map<Room, string>();
  readonly #logTopic: string;
  #number = 0;
  #noting = false;
  #repairing = false;

  /** `isHere`: whether a socket is connected to this server. With a recorder, browsers can recover the packets that they have missed. */
  constructor(client: Client, topics: Topics, from: string, namespace: string, isHere: (socket: Room) => boolean, recorder?: Recorder) {
    this.#client = client;
    this.#topics = topics;
    this.#from = from;
    this.#namespace = namespace;
    this.#isHere = isHere;
    this.#recorder = recorder;
    this.#logTopic = topics.packets(namespace);
  }

  /** The number of the last message. */
  get number(): number {
    return this.#number;
  }
  /** Sends an order, or without one the packet in `body`. Returns the header of the message. */
  send({ rooms, except, flags }: BroadcastOptions, order?: Order, body: Part[] = ['']): Header {
    const header: Header = { number: ++this.#number };
    if (order !== undefined) Object.assign(header, order);
    if (rooms.size > 0) header.rooms = [...rooms];
    if (except !== undefined && except.size > 0) header.except = [...except];
    if (flags !== undefined && Object.keys(flags).length > 0) header.flags = flags;
    const recorder = order === undefined && !flags?.volatile ? this.#recorder : undefined;
    if (recorder !== undefined) header.previous = recorder.link(this.#number);
    const frame = writeFrame(this.#from, header, body);
    if (recorder !== undefined) {
      recorder.write(this.#logTopic, frame);
      if (!this.#noting) setTimeout(() => this.#sendNote(), NOTE_AFTER).unref();
      this.#noting = true;
    }
    // A rejection needs no handler here: the client reports what was not published.
    if (!flags?.local) for (const topic of this.#topicsOf(header)) this.#publish(topic, frame, recorder !== undefined, header.number);
    if (order?.order === 'join') this.#expectJoins(order.names);
    return header;
  }
  /** Announces the last number to all servers. */
  #sendNote(): void {
    this.#noting = false;
    if (this.#client.state === 'closed') return;
    this.send({ rooms: new Set() }, { order: 'note' });
  }

  #publish(topic: string, frame: string | Buffer, recorded: boolean, number: number): void {
    if (!recorded) void this.#client.publish(topic, frame);
    else this.#client.publish(topic, frame, { timeout: REPAIR_PATIENCE }).catch(() => this.#repair(number - 1));
  }
  // A connection was lost, and with it messages that were on their way.
  #repair(after: number): void {
    if (this.#repairing) return;
    this.#repairing = true;
    setImmediate(() => {
      this.#repairing = false;
      const frame = writeFrame(this.#from, { number: ++this.#number, order: 'repair', after }, ['']);
      this.#client.publish(this.#topics.all(this.#namespace), frame, { timeout: REPAIR_PATIENCE }).catch(() => {});
    });
  }

  #topicsOf({ rooms, order }: Header): string[] {
    // Orders are rare, and must not miss a server that is just subscribing to a room.
    const toAll = order !== undefined || rooms === undefined || rooms.length > ROOMS_MAX ||
      rooms.some(room => (isSocketId(room) && !this.#isHere(room)) || this.#isJoining(room));
    return toAll ? [this.#topics.all(this.#namespace)] : rooms.map(room => this.#topicOf(room));
  }
  #topicOf(room: Room): string {
    let topic = this.#roomTopics.get(room);
    if (topic === undefined) {
      if (this.#roomTopics.size >= TOPICS_KEPT) this.#roomTopics.clear();
      this.#roomTopics.set(room, (topic = this.#topics.room(this.#namespace, room)));
    }
    return topic;
  }
  #expectJoins(rooms: Room[]): void {
    const now = performance.now();
    for (const room of rooms) {
      this.#joining.delete(room);
      this.#joining.set(room, now + JOINING);
    }
    for (const [room, until] of this.#joining) {
      if (until > now) break;
      this.#joining.delete(room);
    }
  }
  #isJoining(room: Room): boolean {
    const until = this.#joining.get(room);
    return until !== undefined && until > performance.now();
  }
}
