// SPDX-License-Identifier: Apache-2.0
//
// Gives browsers that come back the packets that they have missed. Browsers that come back together are recovered together:
//
//     1. Servers that still have a connection of these browsers close it.            ask: release
//     2. This server reads the sessions, and subscribes to their rooms.
//     3. It waits until all packets that were sent before are in the log.            ask: settled
//     4. It reads the log. A browser has missed the packets there up to the number in each server's answer, and all those of senders
//        that cannot be asked. Later packets arrive live, because the rooms are subscribed to.
import type { Client } from 'belfry';
import type { PrivateSessionId, Room, Session, SocketId } from 'socket.io-adapter';
import type { Cluster } from './cluster.js';
import { writeFrame, type Frame } from './frames.js';
import type { HeadStarts } from './head-starts.js';
import type { EngineClient } from './internals.js';
import { LOG_PATIENCE, LogReader } from './log-reader.js';
import { NOTE_AFTER, type Header } from './outbox.js';
import { PacketLog } from './packet-log.js';
import type { PacketCodec } from './packets.js';
import { Place } from './place.js';
import type { Recorder } from './recorder.js';
import type { Repair } from './repair.js';
import { report } from './report.js';
import type { RoomTopics } from './room-topics.js';
import type { SessionLog, SessionRecord } from './session-log.js';
import type { Sessions } from './sessions.js';

// In ms. The log may not have all packets of a server that is there but does not answer. A frozen server counts as gone before this
// time is over.
const ANSWER_TIMEOUT = 25_000;
// In ms. The clocks of servers differ, and the other servers may learn the last number of a sender only from its next note.
const MARGIN = NOTE_AFTER + 2000;
// In ms: how often a server that has started without the log tries to reach it.
const RETRY = 2000;

/** What a server has sent: the number of its last message, and that of its last recorded packet. */
type Sent = [server: string, number: number, recorded?: number];
type Settled = Record<'numbers' | 'recorded', Map<string, number>>;

interface Request {
  pid: PrivateSessionId;
  place: Place;
  /** In ms: when the browser came back. */
  at: number;
  connection: EngineClient | undefined;
  resolve(session: Session | null): void;
  /** The browser has got a new session, because there was no broker. */
  givenUp?: true;
}

/** What the recovery of a namespace needs. */
interface Parts {
  name: string;
  client: Client;
  cluster: Cluster;
  codec: PacketCodec;
  /** Of this server. */
  place: Place;
  headStarts: HeadStarts;
  packetsTopic: string;
  recorder: Recorder;
  rooms: ReadonlyMap<Room, unknown>;
  roomTopics: RoomTopics;
  sessions: Sessions;
  sessionLog: SessionLog;
  repair: Repair;
  /** In ms: no browser needs packets that are older. */
  window: number;
  /** In ms: how long a browser may have been away. */
  maxDisconnectionDuration: number;
  /** In ms: how long to wait for a server that does not respond at all. */
  unresponsiveTimeout: number | undefined;
}

export class Recovery {
  readonly #parts: Parts;
  #requests: Request[] = [];
  #busy = false;
  #closed = false;
  readonly #log: LogReader<PacketLog>;
  // Packets that were passed on since this server subscribed to the rooms of the browsers that come back.
  #passed: PacketLog | undefined;

  /** Resolves when sessions of this server can be recovered, or the first attempt at that has failed. */
  readonly begun: Promise<void>;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#log = this.#newReader();
    this.begun = this.#tryToBegin();
  }
  close(): void {
    this.#closed = true;
  }
  get sent(): Sent {
    const { cluster, packetsTopic, recorder } = this.#parts;
    return [cluster.id, cluster.sender.number, recorder.last(packetsTopic)];
  }

  #ask(question: string, content: unknown, onAnswer: (value: unknown) => void): Promise<Error | undefined> {
    const { name, cluster, unresponsiveTimeout } = this.#parts;
    return cluster.ask({ namespace: name, question, content, timeout: ANSWER_TIMEOUT, onAnswer, repeat: true, unresponsiveTimeout });
  }
  #newReader(): LogReader<PacketLog> {
    const { client, codec, packetsTopic } = this.#parts;
    return new LogReader(client, packetsTopic, () => new PacketLog(codec), (log, payload) => log.add(codec.read(payload)));
  }
  async #tryToBegin(): Promise<void> {
    const { client, packetsTopic } = this.#parts;
    if (this.#closed || client.state === 'closed') return;
    await this.#begin().catch(error => {
      report(`browsers cannot recover missed packets without ${packetsTopic}`, error);
      setTimeout(() => void this.#tryToBegin(), RETRY).unref();
    });
  }
  /**
   * The sockets of this server have not missed packets that were sent before it started. The other servers know the place where that
   * was. If none of them does, the log has it.
   */
  async #begin(): Promise<void> {
    const { cluster, roomTopics, place, sessions } = this.#parts;
    await Promise.all([cluster.ready, roomTopics.subscribed('', [])]);
    const before: Place[] = [];
    await this.#ask('place', null, text => before.push(Place.parse(text as string) ?? new Place()));
    if (before.length === 0) {
      const log = await this.#newReader().read(Date.now() - this.#parts.window);
      before.push(Place.from(log.last));
    }
    for (const each of before) place.merge(each);
    sessions.begin();
  }

  /** The offset is empty if the browser has received no packet. The missed packets are written to `connection`. */
  restore(pid: PrivateSessionId, offset: string, connection: EngineClient | undefined): Promise<Session | null> {
    const place = offset === '' ? new Place() : Place.parse(offset);
    if (place === undefined) return Promise.resolve(null);
    let timer: NodeJS.Timeout;
    return new Promise<Session | null>(resolve => {
      const request: Request = { pid, place, at: Date.now(), connection, resolve };
      timer = setInterval(() => {
        if (this.#parts.client.state === 'connected') return;
        request.givenUp = true;
        this.#requests = this.#requests.filter(other => other !== request);
        resolve(null);
      }, LOG_PATIENCE).unref();
      this.#requests.push(request);
      this.work();
    }).finally(() => clearInterval(timer));
  }
  /** A packet was passed on to the sockets of this server. */
  pass(frame: Frame<Header>): void {
    this.#passed?.add(frame);
  }

  /** Starts to recover and repair, unless that is under way. */
  work(): void {
    if (this.#busy) return;
    this.#busy = true;
    void this.#work();
  }

  async #work(): Promise<void> {
    const { repair } = this.#parts;
    while (this.#requests.length > 0 || repair.begin !== undefined) {
      const requests = repair.begin === undefined ? this.#requests.splice(0) : [];
      try {
        if (requests.length === 0) await this.#repair();
        else await this.#restore(requests);
      } catch (error) {
        report('browsers could not recover missed packets', error);
        repair.release();
      }
      this.#passed = undefined;
      // A browser whose session was not recovered gets a new one.
      for (const request of requests) if (!this.#requests.includes(request)) request.resolve(null);
    }
    this.#busy = false;
  }

  async #repair(): Promise<void> {
    const { repair, roomTopics } = this.#parts;
    await roomTopics.renewed();
    const { recorded } = await this.#settle();
    const log = await this.#read([repair.begin!], recorded);
    if (!log.continues(repair.begin!, recorded)) report('browsers have missed packets', new Error('the packets are not in the log'));
    repair.finish(log);
  }
  /** Resolves when the log has all packets that were sent before, with what each server has sent. */
  async #settle(): Promise<Settled> {
    const { cluster, packetsTopic, recorder } = this.#parts;
    const answers = [this.sent];
    const failure = await this.#ask('settled', null, sent => answers.push(sent as Sent));
    if (failure !== undefined) throw failure;
    // Emitters send packets, too, but cannot be asked. What they sent before this mark is stored when the mark is.
    recorder.write(packetsTopic, writeFrame(cluster.id, { order: 'note' }, ['']));
    await recorder.settled;
    return {
      numbers: new Map(answers.map(([server, number]) => [server, number])),
      recorded: new Map(answers.map(([server, , recorded = 0]) => [server, recorded])),
    };
  }

  async #restore(requests: Request[]): Promise<void> {
    const { cluster, codec, headStarts, place, recorder, repair, roomTopics, sessions, sessionLog } = this.#parts;
    const pids = requests.map(({ pid }) => pid);
    await this.begun;
    for (const pid of pids) sessions.release(pid);
    await Promise.all([this.#ask('release', pids, () => {}), recorder.settled]);
    const found = await sessionLog.find(pids);
    for (const { pid, at } of requests) {
      if (at - (found.get(pid)?.lostAt ?? at) > this.#parts.maxDisconnectionDuration) found.delete(pid);
    }
    // A server that hangs may have yet to remove its socket from a room.
    for (const [pid, { server, lostAt }] of found) {
      if (lostAt === undefined && cluster.isUnresponsive(server, this.#parts.unresponsiveTimeout)) found.delete(pid);
    }
    if (found.size === 0) return;

    this.#passed = new PacketLog(codec);
    try {
      await Promise.all([...found.values()].map(({ sid, rooms }) => roomTopics.reserve(sid, rooms.map(([room]) => room))));
      const { numbers, recorded } = await this.#settle();
      // A browser that has asked twice has given up its first connection.
      const known = [...new Map(requests.map(request => [request.pid, request])).values()].filter(({ pid }) => found.has(pid));
      for (const request of known) request.place = request.place.and(Place.parse(found.get(request.pid)!.place) ?? new Place());
      const log = await this.#read(known.map(({ place }) => place), recorded);
      // The repair comes first, and then these requests again.
      if (repair.begin !== undefined) return void this.#requests.push(...requests);
      // An answer arrives after everything that its server sent before. Packets that have not arrived by now went to other rooms.
      for (const [from, number] of numbers) place.advance(from, number);
      const given = Place.from([...log.last, ...numbers]);
      const recovered: [SocketId, Place][] = [];
      for (const request of known.filter(({ place, givenUp }) => !givenUp && log.continues(place, recorded))) {
        const record = found.get(request.pid)!;
        recovered.push([record.sid, request.place]);
        // Socket.IO creates the socket before the next message can arrive.
        request.resolve(this.#recover(request, record, log, given));
      }
      headStarts.add(recovered, given);
    } finally {
      // By then, the recovered sockets have joined their rooms.
      setImmediate(() => roomTopics.release(this.#parts.rooms));
    }
  }

  async #read(places: Place[], recorded: Settled['recorded']): Promise<PacketLog> {
    const oldest = places.reduce((time, place) => Math.min(time, place.time), Infinity);
    const log = await this.#log.read(Math.max(oldest * 1000 - MARGIN, Date.now() - this.#parts.window));
    // Packets may be missing because a sender was silent for long, or because clocks differ.
    return places.every(place => log.continues(place, recorded)) ? log : this.#log.read(Date.now() - this.#parts.window);
  }

  /** `given`: of each sender, the last packet that the log has for certain. */
  #recover({ place, connection }: Request, record: SessionRecord, log: PacketLog, given: Place): Session {
    const missed = log.missed(record, place, (from, number) => number <= given.of(from));
    const passed = this.#passed!.missed(record, place, (from, number) => number > given.of(from));
    // Socket.IO would encode each of the `missedPackets` again.
    for (const { parts } of [...missed, ...passed]) connection?.writeToEngine(parts, {});
    this.#parts.sessions.recover({ ...record, place: place.toString() });
    const { sid, pid, rooms, data } = record;
    return { sid, pid, rooms: rooms.map(([room]) => room), data, missedPackets: [] };
  }
}
