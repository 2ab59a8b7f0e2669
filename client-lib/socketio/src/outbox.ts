// SPDX-License-Identifier: Apache-2.0
//
// Sends the packets and orders for sockets of a namespace to the servers that have such sockets.
//
// A packet for several rooms is published to the topic of each. A server that receives the packet more than once recognises it by its
// number. The messages of one sender arrive in the order in which they were sent, whatever their topics.
import type { BroadcastFlags, BroadcastOptions, Room } from 'socket.io-adapter';
import { writeFrame, type Part } from './frames.js';
import { expectJoins, isJoining } from './joining.js';
import { isTooLarge, type Sender } from './sender.js';
import { nameOfRoom } from './topics.js';
import type { Special } from './values.js';

/** What a message asks of the servers, if it is not a packet. */
export type Order =
  // Nothing: the message only announces its number.
  | { order: 'note' }
  // To read the packets after this number from the log, because they may not have arrived.
  | { order: 'repair'; after: number }
  | { order: 'join'; names: Room[] }
  | { order: 'leave'; names: Room[] }
  | { order: 'disconnect'; close: boolean };

/** Of a packet that is encoded by Socket.IO's default parser because its sender does not have the parser of each server. */
export interface Portable {
  portable?: true;
  specials?: Special[];
}

export type Header = Partial<Order> & Portable & {
  /** Rises with each message of this sender. */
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
/** In ms: how long a packet may wait for a broker. After a longer outage, a repair could not recover all that browsers have missed. */
export const REPAIR_PATIENCE = 60_000;
/** In ms: how long after a recorded packet its sender announces its last number to all servers, whatever their rooms. */
export const NOTE_AFTER = 1000;

/**
 * Each socket has a private room, which has the name of its id. Servers do not subscribe to the private rooms of their sockets, because
 * there are too many. Packets to a socket of another server go to all servers.
 */
export function isSocketId(room: Room): boolean {
  return /^[\w-]{20}$/.test(nameOfRoom(room));
}

export class Outbox {
  readonly #sender: Sender;
  readonly #namespace: string;
  readonly #isHere: (socket: Room) => boolean;
  readonly #roomTopics = new Map<Room, string>();
  readonly #logTopic: string;

  /** `isHere`: whether a socket is connected to this server. */
  constructor(sender: Sender, namespace: string, isHere: (socket: Room) => boolean = () => false) {
    this.#sender = sender;
    this.#namespace = namespace;
    this.#isHere = isHere;
    this.#logTopic = sender.topics.packets(namespace);
  }

  /** Returns the header of the message. Throws, and sends nothing, if the packet is over the broker's limit. */
  sendPacket(options: BroadcastOptions, body: Part[], portable?: Portable): Header {
    const header = this.#headerOf(options, portable);
    const recorder = options.flags?.volatile ? undefined : this.#sender.recorder;
    if (recorder !== undefined) header.previous = recorder.last(this.#logTopic);
    const frame = writeFrame(this.#sender.id, header, body);
    recorder?.write(this.#logTopic, frame);
    try {
      if (!options.flags?.local) for (const topic of this.#topicsOf(header)) this.#publish(topic, frame, header);
    } catch (error) {
      // With recovery, socket.emit() comes here, too. Its packet needs no broker to reach the socket.
      const staysHere = recorder !== undefined && header.rooms?.length === 1 && this.#isHere(header.rooms[0]);
      if (!staysHere || !isTooLarge(error)) throw error;
    }
    if (recorder !== undefined) {
      recorder.link(this.#logTopic, header.number);
      this.#planNote();
    }
    return header;
  }
  /** Orders go to all servers: they are rare, and must not miss a server that is just subscribing to a room. */
  sendOrder(options: BroadcastOptions, order: Order): void {
    const { id, topics } = this.#sender;
    void this.#sender.publish(topics.all(this.#namespace), writeFrame(id, this.#headerOf(options, order), ['']));
    if (order.order === 'join') this.expectJoins(order.names);
  }
  /** Sockets on any server were ordered to join these rooms. */
  expectJoins(rooms: Room[]): void {
    expectJoins(rooms.map(room => this.#topicOf(room)));
  }

  #headerOf({ rooms, except, flags }: BroadcastOptions, more: Order | Portable | undefined): Header {
    const header: Header = { number: ++this.#sender.number };
    if (more !== undefined) Object.assign(header, more);
    if (rooms.size > 0) header.rooms = [...rooms];
    if (except !== undefined && except.size > 0) header.except = [...except];
    if (flags !== undefined && Object.keys(flags).length > 0) header.flags = flags;
    return header;
  }
  /** Announces the last number to all servers. */
  #planNote(): void {
    const { client, noting } = this.#sender;
    if (noting.has(this.#namespace)) return;
    noting.add(this.#namespace);
    setTimeout(() => {
      noting.delete(this.#namespace);
      if (client.state !== 'closed') this.sendOrder({ rooms: new Set() }, { order: 'note' });
    }, NOTE_AFTER).unref();
  }

  #publish(topic: string, frame: string | Buffer, { number, previous }: Header): void {
    if (previous === undefined) void this.#sender.publish(topic, frame);
    else this.#sender.publish(topic, frame, { timeout: REPAIR_PATIENCE }).catch(() => this.#repair(number - 1));
  }
  // A connection was lost, and with it messages that were on their way.
  #repair(after: number): void {
    const { client, id, repairing, topics } = this.#sender;
    if (repairing.has(this.#namespace)) return;
    repairing.add(this.#namespace);
    setImmediate(() => {
      repairing.delete(this.#namespace);
      const frame = writeFrame(id, { number: ++this.#sender.number, order: 'repair', after }, ['']);
      void client.publish(topics.all(this.#namespace), frame, { timeout: REPAIR_PATIENCE });
    });
  }

  #topicsOf({ rooms }: Header): string[] {
    if (rooms !== undefined && rooms.length <= ROOMS_MAX && !rooms.some(room => isSocketId(room) && !this.#isHere(room))) {
      const topics = rooms.map(room => this.#topicOf(room));
      if (!topics.some(topic => isJoining(topic, this.#sender.id))) return topics;
    }
    return [this.#sender.topics.all(this.#namespace)];
  }
  #topicOf(room: Room): string {
    let topic = this.#roomTopics.get(room);
    if (topic === undefined) {
      if (this.#roomTopics.size >= TOPICS_KEPT) this.#roomTopics.clear();
      this.#roomTopics.set(room, (topic = this.#sender.topics.room(this.#namespace, room)));
    }
    return topic;
  }
}
