// SPDX-License-Identifier: Apache-2.0
import type { Client, Handler, Subscription } from 'belfry';
import type { Room, SocketId } from 'socket.io-adapter';
import { newId } from './cluster.js';
import { isSocketId } from './outbox.js';
import { report } from './report.js';
import type { Topics } from './topics.js';

/** The subscriptions of a server for a namespace: to the topic for all servers, and to the topic of each room that has sockets here. */
export class RoomTopics {
  readonly #client: Client;
  readonly #topics: Topics;
  readonly #namespace: string;
  readonly #receive: Handler;
  readonly #onLoss: (() => void) | undefined;
  readonly #all: Promise<Subscription | undefined>;
  readonly #rooms = new Map<Room, Promise<Subscription | undefined>>();
  // Rooms of sockets that are about to be recovered. They stay subscribed even while they have no socket.
  readonly #reserved = new Set<Room>();

  /** `onLoss`: called when messages of other servers were lost. Without it, the client reports the loss. */
  constructor(client: Client, topics: Topics, namespace: string, receive: Handler, onLoss?: () => void) {
    this.#client = client;
    this.#topics = topics;
    this.#namespace = namespace;
    this.#receive = receive;
    this.#onLoss = onLoss;
    this.#all = this.#subscribe(topics.all(namespace));
  }

  /** Resolves when the rooms are subscribed to: all packets that are sent to them from then on arrive. */
  async join(socket: SocketId, rooms: Iterable<Room>): Promise<void> {
    const subscribed: Promise<unknown>[] = [this.#all];
    for (const room of rooms) {
      if (room === socket && isSocketId(room)) continue;
      let subscription = this.#rooms.get(room);
      if (subscription === undefined) this.#rooms.set(room, (subscription = this.#subscribe(this.#topics.room(this.#namespace, room))));
      subscribed.push(subscription);
    }
    await Promise.all(subscribed);
  }
  /** The last socket has left the room. */
  leave(room: Room): void {
    if (this.#reserved.has(room)) return;
    void this.#rooms.get(room)?.then(subscription => subscription?.close());
    this.#rooms.delete(room);
  }
  /** Resolves when the broker has all subscriptions of this client again. */
  async renewed(): Promise<void> {
    // The client sends subscriptions in their order, so the broker confirms this one last.
    const last = await this.#client.subscribe({ topic: this.#topics.server(newId()) }, () => {});
    await last.close();
  }
  /** Subscribes to the rooms of a socket that is about to be recovered. */
  reserve(socket: SocketId, rooms: Room[]): Promise<void> {
    for (const room of rooms) this.#reserved.add(room);
    return this.join(socket, rooms);
  }
  /** Leaves the reserved rooms that have no socket. `joined`: the rooms that have one. */
  release(joined: ReadonlyMap<Room, unknown>): void {
    const rooms = [...this.#reserved];
    this.#reserved.clear();
    for (const room of rooms) if (!joined.has(room)) this.leave(room);
  }
  async close(): Promise<void> {
    const subscriptions = await Promise.all([this.#all, ...this.#rooms.values()]);
    this.#rooms.clear();
    for (const subscription of subscriptions) void subscription?.close();
  }

  async #subscribe(topic: string): Promise<Subscription | undefined> {
    try {
      return await this.#client.subscribe({ topic }, this.#receive, { onGap: this.#onLoss });
    } catch (error) {
      report('sockets are missing room broadcasts from other servers', error);
      return undefined;
    }
  }
}
