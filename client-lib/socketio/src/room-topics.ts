// SPDX-License-Identifier: Apache-2.0
import type { Filter, Gap, Handler, Subscription } from 'belfry';
import type { Room, SocketId } from 'socket.io-adapter';
import type { Cluster } from './cluster.js';
import { trackJoin } from './joining.js';
import { isSocketId } from './outbox.js';
import { report } from './report.js';
import { newId } from './sender.js';

export type SubscriptionMode = 'dynamic' | 'static';

interface Entry {
  /** Resolves to undefined if the broker has refused. */
  subscription: Promise<Subscription | undefined>;
  /** What a socket that joins has to wait for, if anything. */
  wait: Promise<void> | undefined;
}

/** The subscriptions of a server for a namespace: to the topic for all servers, and to the topic of each room that has sockets here. */
export class RoomTopics {
  readonly #cluster: Cluster;
  readonly #namespace: string;
  readonly #mode: SubscriptionMode;
  readonly #receive: Handler;
  readonly #onLoss: (() => void) | undefined;
  // Those that every socket needs.
  readonly #common: Entry[];
  readonly #rooms = new Map<Room, Entry>();
  // Rooms of sockets that are about to be recovered. They stay subscribed even while they have no socket.
  readonly #reserved = new Set<Room>();

  /** `onLoss`: called when messages of other servers were lost. Without it, the client reports the loss. */
  constructor(cluster: Cluster, namespace: string, mode: SubscriptionMode, receive: Handler, onLoss?: () => void) {
    this.#cluster = cluster;
    this.#namespace = namespace;
    this.#mode = mode;
    this.#receive = receive;
    this.#onLoss = onLoss;
    const { topics } = cluster.sender;
    // This topic also carries the orders, which no log has.
    const onGap = onLoss && (({ cause }: Gap) => {
      report('calls of socketsJoin(), socketsLeave() or disconnectSockets() on other servers may have been lost', `a gap (${cause})`);
      onLoss();
    });
    this.#common = [this.#subscribe({ topic: topics.all(namespace) }, onGap)];
    if (mode === 'static') this.#common.push(this.#subscribe(topics.rooms(namespace)));
  }

  /** Subscribes to the rooms. Resolves when that is confirmed or overdue; undefined: there is nothing to wait for. */
  join(socket: SocketId, rooms: Iterable<Room>): Promise<void> | undefined {
    const waits = this.#entriesOf(socket, rooms).flatMap(({ wait }) => wait ?? []);
    return waits.length <= 1 ? waits[0] : Promise.all(waits).then(() => {});
  }
  /** Resolves when the rooms are subscribed to, however long that takes: all packets that are sent to them from then on arrive. */
  async subscribed(socket: SocketId, rooms: Iterable<Room>): Promise<void> {
    await Promise.all(this.#entriesOf(socket, rooms).map(({ subscription }) => subscription));
  }
  /** The last socket has left the room. */
  leave(room: Room): void {
    const entry = this.#rooms.get(room);
    if (entry === undefined || this.#reserved.has(room)) return;
    unsubscribe(entry);
    this.#rooms.delete(room);
  }
  /** Resolves when the broker has all subscriptions of this client again. */
  async renewed(): Promise<void> {
    const { client, topics } = this.#cluster.sender;
    // The client sends subscriptions in their order, so the broker confirms this one last.
    const last = await client.subscribe({ topic: topics.server(newId()) }, () => {});
    await last.close();
  }
  /** Subscribes to the rooms of a socket that is about to be recovered. */
  reserve(socket: SocketId, rooms: Room[]): Promise<void> {
    for (const room of rooms) this.#reserved.add(room);
    return this.subscribed(socket, rooms);
  }
  /** Leaves the reserved rooms that have no socket. `joined`: the rooms that have one. */
  release(joined: ReadonlyMap<Room, unknown>): void {
    const rooms = [...this.#reserved];
    this.#reserved.clear();
    for (const room of rooms) if (!joined.has(room)) this.leave(room);
  }
  close(): void {
    for (const entry of [...this.#common, ...this.#rooms.values()]) unsubscribe(entry);
    this.#rooms.clear();
  }

  #entriesOf(socket: SocketId, rooms: Iterable<Room>): Entry[] {
    const entries = [...this.#common];
    if (this.#mode === 'static') return entries;
    for (const room of rooms) {
      if (room === socket && isSocketId(room)) continue;
      let entry = this.#rooms.get(room);
      if (entry === undefined) {
        const topic = this.#cluster.sender.topics.room(this.#namespace, room);
        this.#rooms.set(room, (entry = this.#subscribe({ topic })));
        trackJoin(this.#cluster.id, topic, entry.subscription);
      }
      entries.push(entry);
    }
    return entries;
  }
  #subscribe(filter: Filter, onGap: ((gap: Gap) => void) | undefined = this.#onLoss): Entry {
    const subscription = this.#cluster.sender.client.subscribe(filter, this.#receive, { onGap }).catch(error => {
      report('sockets are missing room broadcasts from other servers', error);
      return undefined;
    });
    const entry: Entry = { subscription, wait: this.#cluster.confirmations.wait(subscription).then(() => (entry.wait = undefined)) };
    return entry;
  }
}

function unsubscribe({ subscription }: Entry): void {
  void subscription.then(confirmed => confirmed?.close());
}
