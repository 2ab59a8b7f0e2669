// SPDX-License-Identifier: Apache-2.0
//
// The Socket.IO adapter. Each namespace of a server has one. The base class serves the sockets of this server; this class sends
// each call to the other servers, too, and carries out the calls that they send.
import type { Message } from 'belfry';
import type { Namespace, Socket } from 'socket.io';
import { Adapter, type BroadcastOptions, type Room, type SocketId } from 'socket.io-adapter';
import type { Reply } from './answer.js';
import type { Cluster, Respondent } from './cluster.js';
import { isFrom, type Frame } from './frames.js';
import { Gate } from './gate.js';
import { insideAdapter, insideSocket, type WriteOptions } from './internals.js';
import { frameOf } from './joined-writes.js';
import { Outbox, type Header, type Order } from './outbox.js';
import { EncodedPacket, encodePortable, EVENT, PacketCodec, type Packet } from './packets.js';
import { timerDelay } from './patience.js';
import { Place } from './place.js';
import { report } from './report.js';
import { RoomTopics, type SubscriptionMode } from './room-topics.js';

export interface Settings {
  requestsTimeout: number;
  subscriptionMode: SubscriptionMode;
  unresponsiveTimeout?: number;
}

const JOINED = Promise.resolve();
const NO_ROOMS = new Set<Room>();

type Acknowledge = (...values: unknown[]) => void;
type WrittenOptions = Pick<Header, 'rooms' | 'except' | 'flags'>;
type SocketsQuestion = WrittenOptions & { onlyRooms?: true };

export class BelfryAdapter extends Adapter implements Respondent {
  protected readonly cluster: Cluster;
  protected readonly codec: PacketCodec;
  protected readonly roomTopics: RoomTopics;
  readonly #outbox: Outbox;
  readonly #requestsTimeout: number;
  // The last message of each sender that has arrived. Only an arrival moves it: what the log or another server knows of a sender says
  // nothing about the messages that are still on their way here.
  readonly #arrived = new Place();
  readonly #forgetting: NodeJS.Timeout;

  /** `memory`: how long, in ms, the last number of a sender is kept after the sender has gone. */
  constructor(namespace: Namespace, cluster: Cluster, settings: Settings, memory = 60_000) {
    super(namespace);
    this.#forgetting = setInterval(() => this.forget(Date.now() - memory), timerDelay(memory)).unref();
    this.cluster = cluster;
    this.#requestsTimeout = settings.requestsTimeout;
    this.codec = new PacketCodec(namespace);
    // The base class encodes each packet with these two.
    Object.assign(this, { encoder: this.codec, _encode: (packet: object, options: WriteOptions) => {
      const parts = this.codec.encode(packet);
      options.wsPreEncodedFrame = frameOf(parts);
      return parts;
    } });
    selectQuickly(this);
    this.#outbox = new Outbox(cluster.sender, namespace.name, socket => this.sids.has(socket));
    const onLoss = this.onLoss && (() => this.onLoss!());
    this.roomTopics = new RoomTopics(cluster, namespace.name, settings.subscriptionMode, message => this.#read(message), onLoss);
    this.on('delete-room', (room: Room) => this.roomTopics.leave(room));
    cluster.add(namespace.name, this);
    Gate.install(namespace);
  }

  override async close(): Promise<void> {
    clearInterval(this.#forgetting);
    this.roomTopics.close();
    await this.cluster.remove(this.#name, this);
  }
  override serverCount(): Promise<number> {
    return this.cluster.count();
  }
  /** Until this server has subscribed to the rooms, the socket's packets wait in both directions, whether the result is awaited or not. */
  override addAll(id: SocketId, rooms: Set<Room>): Promise<void> {
    // Socket.IO joins the private room just before it tells the browser that it is connected. Middlewares may have joined rooms before,
    // and the connection handlers are about to.
    const connecting = rooms.has(id);
    const joined = this.roomTopics.join(id, connecting ? [...rooms, ...(this.sids.get(id) ?? [])] : rooms);
    const socket = (this.nsp as Namespace).sockets.get(id);
    if (socket !== undefined && (connecting || joined !== undefined)) Gate.of(socket)?.shut(joined);
    void super.addAll(id, rooms);
    return joined ?? JOINED;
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
      const [parts, portable] = this.cluster.hasOtherParsers ? encodePortable(this.#name, packet.data) : [encoded.parts];
      encoded.origin = { from: this.cluster.id, header: this.#outbox.sendPacket(options, parts, portable) };
    }
    this.pass(encoded, options);
  }
  /** Sends a packet to the sockets of this server. */
  protected pass(packet: EncodedPacket, options: BroadcastOptions): void {
    if (!Gate.anyShut) return super.broadcast(packet, options);
    // With uWebSockets.js, the base class writes past the gates.
    const how = { volatile: options.flags?.volatile, compress: options.flags?.compress };
    const parts = insideAdapter(this)._encode(packet, how);
    insideAdapter(this).apply(options, socket => {
      insideSocket(socket).notifyOutgoingListeners?.(packet);
      insideSocket(socket).client.writeToEngine(parts, how);
    });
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
    if (!options.flags?.local) this.#outbox.sendOrder(options, order);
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
    if (!isFrom(this.cluster.id, payload)) this.receive(this.codec.read(payload));
  }
  receive(frame: Frame<Header>): void {
    const { from, header } = frame;
    if (this.#arrived.advance(from, header.number)) this.carryOut(frame);
    // The same number again is the same packet, for another room.
    else if (header.number < this.#arrived.of(from)) this.onLate(frame);
  }
  /** Later messages of its sender have overtaken this one, as happens when a frozen node resumes. It was lost in its place. */
  protected onLate(frame: Frame<Header>): void {
    const { from, header: { order } } = frame;
    // These are safer late than never: a socket must not stay in a room from which it was removed.
    if (order === 'leave' || order === 'disconnect' || order === 'repair') this.carryOut(frame);
    if (order !== 'note' && order !== 'repair') report('messages for sockets were lost', `those of the sender ${from} arrived out of order`);
  }
  /** Acts on a message of another server. */
  carryOut(frame: Frame<Header>): void {
    const { from, header } = frame;
    if (header.order === 'join') this.#outbox.expectJoins(header.names!);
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
    // Socket.IO asks for the same count next.
    const servers = this.serverCount();
    let acknowledged = 0;
    const count = (value: unknown): void => {
      ++acknowledged;
      acknowledge(value);
    };
    const content = { data: packet.data, ...writeOptions(options) };
    const timeout = options.flags?.timeout ?? this.#requestsTimeout;
    const others = options.flags?.local
      ? undefined
      : this.cluster.ask({ namespace: this.#name, question: 'broadcast', content, timeout, onAnswer: count, exact: true });
    const here = new Promise<void>(resolve => this.#broadcastHere(packet, options, (values, last) => {
      values.forEach(count);
      if (last) resolve();
    }));
    void Promise.all([servers, others, here]).then(([servers, failure]) => {
      if (failure !== undefined) return;
      countClients(acknowledged);
      for (let server = 1; server < servers; server++) countClients(0);
    });
  }
  #broadcastHere(packet: Packet, options: BroadcastOptions, reply: Reply): void {
    const sockets: Socket[] = [];
    insideAdapter(this).apply(options, socket => sockets.push(socket));
    let left = 0;
    let timer: NodeJS.Timeout | undefined;
    // Each socket would keep its callback for as long as its browser stays without answering.
    const forget = (): void => sockets.forEach(socket => insideSocket(socket).acks.delete(packet.id!));
    super.broadcastWithAck(packet, options, clients => {
      left = clients;
      if (clients === 0) reply([], true);
      else timer = setTimeout(forget, timerDelay(options.flags?.timeout ?? this.#requestsTimeout)).unref();
    }, (value: unknown) => {
      if (--left === 0) clearTimeout(timer);
      reply([value], left === 0);
    });
  }

  override async fetchSockets(options: BroadcastOptions): Promise<unknown[]> {
    const here: Promise<unknown[]> = super.fetchSockets(options);
    const others = options.flags?.local ? [] : await this.#collect(writeOptions(options), options.flags?.timeout);
    return [...(await here), ...others];
  }
  /** The rooms of this namespace on all servers, including the private room of each socket. */
  async allRooms(): Promise<Set<Room>> {
    const here = [...this.rooms.keys()];
    const others = (await this.#collect({ onlyRooms: true })) as { rooms: Room[] }[];
    return new Set([...here, ...others.flatMap(({ rooms }) => rooms)]);
  }
  async #collect(content: SocketsQuestion, timeout = this.#requestsTimeout): Promise<unknown[]> {
    const answers: unknown[] = [];
    const failure = await this.cluster.ask({ namespace: this.#name, question: 'sockets', content, timeout, onAnswer: each => answers.push(each) });
    if (failure !== undefined) throw failure;
    return answers;
  }

  override serverSideEmit(packet: unknown[]): void {
    const acknowledge = packet.at(-1);
    if (typeof acknowledge !== 'function') return this.cluster.emit(this.#name, packet);
    const answers: unknown[] = [];
    const onAnswer = (answer: unknown): unknown => answers.push(answer);
    void this.cluster.ask({ namespace: this.#name, question: 'event', content: packet.slice(0, -1), timeout: this.#requestsTimeout, onAnswer })
      .then(failure => (acknowledge as Acknowledge)(failure ?? null, answers));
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
      if ((content as SocketsQuestion).onlyRooms) return reply([{ rooms: [...this.rooms.keys()] }]);
      const sockets: object[] = [];
      insideAdapter(this).apply(readOptions(content as WrittenOptions), socket => sockets.push(describeSocket(socket)));
      reply(sockets);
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
