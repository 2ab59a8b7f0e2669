// SPDX-License-Identifier: Apache-2.0
//
// The Socket.IO adapter. Each namespace of a server has one. The base class serves the sockets of this server; this class sends
// each call to the other servers, too, and carries out the calls that they send.
import type { Client, Message } from 'belfry';
import type { Namespace } from 'socket.io';
import { Adapter, type BroadcastOptions, type Room, type SocketId } from 'socket.io-adapter';
import type { Cluster, Reply, Respondent } from './cluster.js';
import { isFrom, readFrame, type Frame } from './frames.js';
import { insideAdapter, type WriteOptions } from './internals.js';
import { frameOf, joinWrites } from './joined-writes.js';
import { Outbox, type Header, type Order } from './outbox.js';
import { EncodedPacket, EVENT, PacketCodec, type Packet } from './packets.js';
import { Place } from './place.js';
import type { Recorder } from './recorder.js';
import { RoomTopics } from './room-topics.js';
import type { Topics } from './topics.js';

const ANSWER_TIMEOUT = 5000;
const NO_ROOMS = new Set<Room>();

type Acknowledge = (...values: unknown[]) => void;
type WrittenOptions = Pick<Header, 'rooms' | 'except' | 'flags'>;

export class BelfryAdapter extends Adapter implements Respondent {
  protected readonly cluster: Cluster;
  protected readonly codec: PacketCodec;
  protected readonly outbox: Outbox;
  protected readonly roomTopics: RoomTopics;
  // The last message of each sender that has arrived. Only an arrival moves it: what the log or another server knows of a sender says
  // nothing about the messages that are still on their way here.
  readonly #arrived = new Place();
  readonly #forgetting: NodeJS.Timeout;

  /** `memory`: how long, in ms, the last number of a sender is kept after the sender has gone. */
  constructor(namespace: Namespace, client: Client, topics: Topics, cluster: Cluster, recorder?: Recorder, memory = 60_000) {
    super(namespace);
    this.#forgetting = setInterval(() => this.forget(Date.now() - memory), memory).unref();
    this.cluster = cluster;
    this.codec = new PacketCodec(namespace);
    // The base class encodes each packet with these two.
    Object.assign(this, { encoder: this.codec, _encode: (packet: object, options: WriteOptions) => {
      const parts = this.codec.encode(packet);
      options.wsPreEncodedFrame = frameOf(parts);
      return parts;
    } });
    selectQuickly(this);
    this.outbox = new Outbox(client, topics, cluster.id, namespace.name, socket => this.sids.has(socket), recorder);
    this.roomTopics = new RoomTopics(client, topics, namespace.name, message => this.#read(message), this.onLoss && (() => this.onLoss!()));
    this.on('delete-room', (room: Room) => this.roomTopics.leave(room));
    cluster.add(namespace.name, this);
    joinWrites(namespace);
  }

  override async close(): Promise<void> {
    clearInterval(this.#forgetting);
    await Promise.all([this.roomTopics.close(), this.cluster.remove(this.#name)]);
  }
  override async serverCount(): Promise<number> {
    await this.cluster.ready;
    return 1 + this.cluster.others.size;
  }
  override addAll(socket: SocketId, rooms: Set<Room>): Promise<void> {
    void super.addAll(socket, rooms);
    return this.roomTopics.join(socket, rooms);
  }
  /** Forgets the senders that have gone, and whose last message came before a time in ms. */
  protected forget(before: number): void {
    this.#arrived.forget(before, id => this.cluster.includes(id));
  }
  get #name(): string {
    return (this.nsp as Namespace).name;
  }

  // ---- to sockets

  override broadcast(packet: Packet, options: BroadcastOptions): void {
    const encoded = this.codec.prepare(packet);
    // A packet with an id asks a socket of this server for an acknowledgement. No other server needs it.
    if (packet.id === undefined) {
      encoded.origin = { from: this.cluster.id, header: this.outbox.send(options, undefined, encoded.parts) };
    }
    this.pass(encoded, options);
  }
  /** Sends a packet to the sockets of this server. */
  protected pass(packet: EncodedPacket, options: BroadcastOptions): void {
    super.broadcast(packet, options);
  }
  override addSockets(options: BroadcastOptions, rooms: Room[]): void {
    this.#order(options, { order: 'join', names: rooms });
  }
  override delSockets(options: BroadcastOptions, rooms: Room[]): void {
    this.#order(options, { order: 'leave', names: rooms });
  }
  override disconnectSockets(options: BroadcastOptions, close: boolean): void {
    this.#order(options, { order: 'disconnect', close });
  }
  #order(options: BroadcastOptions, order: Order): void {
    if (!options.flags?.local) this.outbox.send(options, order);
    this.#obey(options, order);
  }
  #obey(options: BroadcastOptions, order: Order): void {
    if (order.order === 'join') super.addSockets(options, order.names);
    else if (order.order === 'leave') super.delSockets(options, order.names);
    else if (order.order === 'disconnect') super.disconnectSockets(options, order.close);
  }

  /** Messages of other servers were lost; with a sender, only its messages after the number `after`. */
  protected onLoss?(sender?: string, after?: number): void;

  #read({ payload }: Message): void {
    if (!isFrom(this.cluster.id, payload)) this.receive(readFrame<Header>(payload));
  }
  receive(frame: Frame<Header>): void {
    const { from, header } = frame;
    if (!this.#arrived.advance(from, header.number)) return;
    if (header.order === undefined) this.passOn(frame);
    else if (header.order === 'repair') this.onLoss?.(from, header.after);
    else this.#obey(readOptions(header), header as Order);
  }
  /** Passes a packet of another server to the sockets of this one. */
  passOn({ from, header, body }: Frame<Header>): void {
    const packet = new EncodedPacket(this.codec, body);
    packet.origin = { from, header };
    this.pass(packet, readOptions(header));
  }

  // ---- questions

  /**
   * Socket.IO waits for a count of clients from each server, and for as many acknowledgements as there are clients in all. The counts
   * are reported after the last acknowledgement, so that Socket.IO does not wait for a server that has gone.
   */
  override broadcastWithAck(packet: Packet, options: BroadcastOptions, countClients: (count: number) => void, acknowledge: Acknowledge): void {
    const servers = 1 + this.cluster.others.size;
    let acknowledged = 0;
    const count = (value: unknown): void => {
      ++acknowledged;
      acknowledge(value);
    };
    const content = { data: packet.data, ...writeOptions(options) };
    const others = options.flags?.local
      ? Promise.resolve(0)
      : this.cluster.ask(this.#name, 'broadcast', content, options.flags?.timeout ?? ANSWER_TIMEOUT, count);
    const here = new Promise<void>(resolve => this.#broadcastHere(packet, options, (values, last) => {
      values.forEach(count);
      if (last) resolve();
    }));
    void Promise.all([others, here]).then(([missing]) => {
      if (missing > 0) return;
      countClients(acknowledged);
      for (let server = 1; server < servers; server++) countClients(0);
    });
  }
  #broadcastHere(packet: Packet, options: BroadcastOptions, reply: (values: unknown[], last: boolean) => void): void {
    let left = 0;
    super.broadcastWithAck(packet, options, clients => {
      left = clients;
      if (clients === 0) reply([], true);
    }, (value: unknown) => reply([value], --left === 0));
  }

  override async fetchSockets(options: BroadcastOptions): Promise<unknown[]> {
    const sockets: unknown[] = await super.fetchSockets(options);
    if (options.flags?.local) return sockets;
    await this.cluster.ready;
    const timeout = options.flags?.timeout ?? ANSWER_TIMEOUT;
    const missing = await this.cluster.ask(this.#name, 'sockets', writeOptions(options), timeout, socket => sockets.push(socket));
    if (missing > 0) throw new Error(`timeout reached: missing ${missing} responses`);
    return sockets;
  }

  override serverSideEmit(packet: unknown[]): void {
    const acknowledge = packet.at(-1);
    if (typeof acknowledge === 'function') void this.#askServers(packet.slice(0, -1), acknowledge as Acknowledge);
    else this.cluster.emit(this.#name, packet);
  }
  async #askServers(event: unknown[], acknowledge: Acknowledge): Promise<void> {
    await this.cluster.ready;
    const answers: unknown[] = [];
    const missing = await this.cluster.ask(this.#name, 'event', event, ANSWER_TIMEOUT, answer => answers.push(answer));
    acknowledge(missing > 0 ? new Error(`timeout reached: missing ${missing} responses`) : null, answers);
  }

  respond(question: string, content: unknown, reply: Reply | undefined): void {
    if (question === 'event') {
      this.#emitHere(content as [string, ...unknown[]], reply);
    } else if (reply === undefined) {
      // A server with a newer version has asked something that needs no answer.
    } else if (question === 'broadcast') {
      const { data, ...options } = content as WrittenOptions & { data: unknown[] };
      this.#broadcastHere({ type: EVENT, data }, readOptions(options), reply);
    } else if (question === 'sockets') {
      void super.fetchSockets(readOptions(content as WrittenOptions)).then(sockets => reply(sockets.map(describeSocket)));
    } else {
      reply([]);
    }
  }
  #emitHere(event: [string, ...unknown[]], reply: Reply | undefined): void {
    let answered = false;
    const acknowledge = (value: unknown): void => {
      if (!answered) reply?.([value]);
      answered = true;
    };
    (this.nsp as Namespace)._onServerSideEmit(reply === undefined ? event : [...event, acknowledge]);
  }
}

/** Most packets are for one room. The base class builds two sets to find its sockets. */
function selectQuickly(adapter: Adapter): void {
  const { sockets } = adapter.nsp as Namespace;
  const inside = insideAdapter(adapter);
  const apply = inside.apply.bind(adapter);
  inside.apply = (options, callback) => {
    if (options.rooms.size !== 1 || options.except?.size) return apply(options, callback);
    const [room] = options.rooms;
    for (const id of [...(adapter.rooms.get(room) ?? [])]) {
      const socket = sockets.get(id);
      if (socket !== undefined) callback(socket);
    }
  };
}

function writeOptions({ rooms, except, flags }: BroadcastOptions): WrittenOptions {
  return { rooms: [...rooms], except: [...(except ?? [])], flags };
}
function readOptions({ rooms, except, flags }: WrittenOptions): BroadcastOptions {
  return { rooms: new Set(rooms), except: except === undefined ? NO_ROOMS : new Set(except), flags: flags ?? {} };
}

function describeSocket({ id, handshake, rooms, data }: { id: SocketId; handshake: object; rooms: Set<Room>; data: unknown }): object {
  // express-session adds its store, which refers to itself and so cannot be written as JSON.
  return { id, handshake: { ...handshake, sessionStore: undefined }, rooms: [...rooms], data };
}
