// SPDX-License-Identifier: Apache-2.0
//
// The adapter of servers with the option `connectionStateRecovery`. Each packet carries an offset, and is recorded for browsers that come
// back later.
import type { Namespace, Socket } from 'socket.io';
import type { BroadcastOptions, PrivateSessionId, Room, Session, SocketId } from 'socket.io-adapter';
import { BelfryAdapter, type Settings } from './adapter.js';
import type { Reply } from './answer.js';
import type { Cluster } from './cluster.js';
import type { Frame, Part } from './frames.js';
import { HeadStarts } from './head-starts.js';
import { insideAdapter, insideNamespace, insideSocket, type EngineClient, type WriteOptions } from './internals.js';
import type { Header } from './outbox.js';
import type { EncodedPacket } from './packets.js';
import { PATIENCE, within } from './patience.js';
import { Place } from './place.js';
import type { Recorder } from './recorder.js';
import { Recovery } from './recovery.js';
import { Repair } from './repair.js';
import { report } from './report.js';
import { SessionLog } from './session-log.js';
import { REFRESH, Sessions } from './sessions.js';

// In ms: how long after a packet was written a heartbeat may confirm that the browser has received it.
const HEARTBEATS = 60_000;
// In ms: Socket.IO's default of maxDisconnectionDuration.
const DURATION_DEFAULT = 120_000;

/** In ms: how long the browsers of a server may need a packet. undefined: the server has no recovery. */
export function recoveryWindow(namespace: Namespace): number | undefined {
  const recovery = insideNamespace(namespace).server.opts?.connectionStateRecovery;
  return recovery ? durationOf(recovery.maxDisconnectionDuration) + REFRESH + HEARTBEATS : undefined;
}

// Socket.IO does not check the option. It may be a text from the environment, or come from a variable that is not set.
function durationOf(given: number | string = DURATION_DEFAULT): number {
  if (!Number.isNaN(Number(given))) return Number(given);
  report(`maxDisconnectionDuration is set to ${DURATION_DEFAULT}`, `${given} is not a number of milliseconds`);
  return DURATION_DEFAULT;
}

export class RecoveringAdapter extends BelfryAdapter {
  // Up to where the sockets of this server have missed nothing.
  readonly #place = new Place();
  readonly #headStarts = new HeadStarts(this.#place);
  readonly #recorder: Recorder;
  readonly #sessions: Sessions;
  readonly #recovery: Recovery;
  readonly #repair: Repair;
  // The connection for which Socket.IO is calling restoreSession().
  #connecting: EngineClient | undefined;
  readonly #inside: ReturnType<typeof insideNamespace>;

  constructor(namespace: Namespace, cluster: Cluster, settings: Settings) {
    const window = recoveryWindow(namespace)!;
    super(namespace, cluster, settings, 2 * window);
    const { client, topics } = cluster.sender;
    const recorder = cluster.sender.recorder!;
    this.#recorder = recorder;
    this.#inside = insideNamespace(namespace);
    const sessionLog = new SessionLog(client, topics, namespace.name, recorder, window);
    this.#sessions = new Sessions(namespace, cluster.id, this.#place, sessionLog);
    this.#repair = new Repair(cluster.id, this.#place, this);
    this.#recovery = new Recovery({
      name: namespace.name, client, cluster, codec: this.codec, place: this.#place, headStarts: this.#headStarts,
      packetsTopic: topics.packets(namespace.name), recorder,
      rooms: this.rooms, roomTopics: this.roomTopics, sessions: this.#sessions, sessionLog, repair: this.#repair, window,
      maxDisconnectionDuration: window - REFRESH - HEARTBEATS, unresponsiveTimeout: settings.unresponsiveTimeout,
    });
    this.#watchConnects();
  }

  override init(): Promise<void> {
    return this.#recovery.begun;
  }
  override async close(): Promise<void> {
    this.#recovery.close();
    this.#sessions.close();
    this.#recorder.flush();
    await within(PATIENCE, this.#recorder.settled);
    await super.close();
  }
  protected override forget(before: number): void {
    super.forget(before);
    this.#place.forget(before, id => this.cluster.includes(id));
    this.#repair.forget(before);
  }

  // ---- packets

  protected override onLoss(sender?: string, after?: number): void {
    this.#repair.need(sender, after);
    this.#recovery.work();
  }
  protected override onLate(frame: Frame<Header>): void {
    const { from, header: { number, previous } } = frame;
    if (this.#repair.remembers(from, number)) return;
    if (previous !== undefined && this.#repair.reaches(from, number)) this.onLoss(from, number - 1);
    else super.onLate(frame);
  }
  override carryOut(frame: Frame<Header>): void {
    if (this.#repair.begin !== undefined) return this.#repair.hold(frame);
    this.#place.advance(frame.from, frame.header.number);
    if (!this.#repair.hasPassed(frame)) super.carryOut(frame);
  }

  protected override pass(packet: EncodedPacket, options: BroadcastOptions): void {
    const { origin } = packet;
    if (origin === undefined) return super.pass(packet, options);
    const { from, header: { number, previous } } = origin;
    if (from === this.cluster.id) this.#place.advance(from, number);
    else this.#repair.remember(from, number);
    this.#place.touch();
    if (previous !== undefined) this.#recovery.pass({ ...origin, body: packet.parts });

    // The packet is encoded once for all sockets with the same offset.
    const byLead = new Map<string, [Part[], WriteOptions]>();
    const write = (socket: Socket): void => {
      const headStart = this.#headStarts.of(socket.id);
      if (previous !== undefined && headStart !== undefined && number <= headStart.has.of(from)) return;
      const lead = headStart?.lead.textBeyond(this.#place) ?? '';
      let encoded = byLead.get(lead);
      if (encoded === undefined) byLead.set(lead, (encoded = this.#encode(packet, this.#place.toString() + lead, options)));
      insideSocket(socket).notifyOutgoingListeners?.(packet);
      insideSocket(socket).client.writeToEngine(...encoded);
    };
    insideAdapter(this).apply(options, write);
    this.#forWaiting(options, write);
  }
  #encode(packet: EncodedPacket, offset: string, { flags }: BroadcastOptions): [Part[], WriteOptions] {
    const options = { volatile: flags?.volatile, compress: flags?.compress };
    return [insideAdapter(this)._encode(packet.with(offset), options), options];
  }
  // Recovered sockets whose middlewares are still running. Their missed packets are on their way already, without this one.
  #forWaiting({ rooms, except }: BroadcastOptions, write: (socket: Socket) => void): void {
    for (const socket of this.#inside._preConnectSockets?.values() ?? []) {
      const joined = [...(this.sids.get(socket.id) ?? [])];
      const isFor = (rooms.size === 0 || joined.some(room => rooms.has(room))) && !joined.some(room => except?.has(room));
      if (socket.recovered && isFor) write(socket);
    }
  }

  // ---- sessions

  override addAll(socket: SocketId, rooms: Set<Room>): Promise<void> {
    const joined = super.addAll(socket, rooms);
    this.#sessions.join(socket, rooms);
    return joined;
  }
  override del(socket: SocketId, room: Room): void {
    void super.del(socket, room);
    this.#sessions.leave(socket, room);
  }
  override delAll(socket: SocketId): void {
    super.delAll(socket);
    this.#sessions.end(socket);
    this.#headStarts.remove(socket);
  }
  override persistSession({ sid }: { sid: SocketId }): void {
    this.#sessions.keep(sid);
  }
  override restoreSession(pid: PrivateSessionId, offset: string): Promise<Session> {
    return this.#recovery.restore(pid, offset, this.#connecting) as Promise<Session>;
  }
  #watchConnects(): void {
    const add = this.#inside._add.bind(this.nsp);
    this.#inside._add = (client, authentication, done) => {
      const { pid, offset } = authentication;
      this.#connecting = client;
      // A browser that has received no packet has no offset, and Socket.IO would not ask the adapter for its session.
      const added = add(client, typeof pid === 'string' && offset === undefined ? { ...authentication, offset: '' } : authentication, done);
      this.#connecting = undefined;
      return added;
    };
  }

  // ---- questions

  override respond(question: string, content: unknown, reply: Reply | undefined): void {
    if (question === 'release') {
      for (const pid of content as PrivateSessionId[]) this.#sessions.release(pid);
      void this.#recorder.settled.then(() => reply?.([]));
    } else if (question === 'settled') {
      const sent = this.#recovery.sent;
      void this.#recorder.settled.then(() => reply?.([sent]));
    } else if (question === 'place') {
      // A server that is starting, too, does not know what was sent before.
      reply?.(this.#sessions.begun ? [this.#place.toString()] : []);
    } else {
      super.respond(question, content, reply);
    }
  }
}
