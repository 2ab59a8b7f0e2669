// SPDX-License-Identifier: Apache-2.0
//
// The sessions of this server's sockets, with everything that another server needs to continue them. A session is written when its socket
// connects, joins or leaves a room, and at regular intervals, so that the log has it even if this server is killed.
import type { Namespace, Socket } from 'socket.io';
import type { PrivateSessionId, Room, SocketId } from 'socket.io-adapter';
import { Gate } from './gate.js';
import { Heartbeats } from './heartbeats.js';
import { insideSocket } from './internals.js';
import type { Place } from './place.js';
import { report } from './report.js';
import type { SessionLog, SessionRecord } from './session-log.js';

/** In ms: each session is written at least this often. */
export const REFRESH = 30_000;
// In ms: how often to look for changes of `socket.data`, which Socket.IO does not report.
const LOOK = 5000;

interface Session {
  socket: Socket;
  record: SessionRecord;
  heartbeats: Heartbeats;
  /** By the time `at`, all packets up to `place` were written to the connection. */
  sent: { place: string; at: number };
  /** undefined: it cannot be written as JSON. */
  data: string | undefined;
  writtenAt: number;
}

export class Sessions {
  readonly #namespace: Namespace;
  readonly #server: string;
  readonly #place: Place;
  readonly #log: SessionLog;
  readonly #sessions = new Map<SocketId, Session>();
  readonly #bySecret = new Map<PrivateSessionId, Session>();
  // Recovered sessions whose sockets have not connected yet.
  readonly #recovered = new Map<SocketId, SessionRecord>();
  readonly #changed = new Set<Session>();
  #begun = false;
  readonly #timer = setInterval(() => this.#look(), LOOK).unref();

  constructor(namespace: Namespace, server: string, place: Place, log: SessionLog) {
    this.#namespace = namespace;
    this.#server = server;
    this.#place = place;
    this.#log = log;
  }

  get begun(): boolean {
    return this.#begun;
  }
  recover(record: SessionRecord): void {
    this.#recovered.set(record.sid, { ...record, generation: record.generation + 1, server: this.#server, lostAt: undefined });
  }
  join(id: SocketId, rooms: Iterable<Room>): void {
    const session = this.#sessions.get(id) ?? this.#open(id);
    if (session === undefined) return;
    const known = new Set(session.record.rooms.map(([room]) => room));
    for (const room of rooms) if (!known.has(room)) session.record.rooms.push([room, this.#place.toString()]);
    this.#change(session);
  }
  leave(id: SocketId, room: Room): void {
    const session = this.#sessions.get(id);
    if (session === undefined) return;
    session.record.rooms = session.record.rooms.filter(([each]) => each !== room);
    this.#change(session);
  }
  /** The connection was lost: the browser may come back. */
  keep(id: SocketId): void {
    const session = this.#sessions.get(id);
    if (session === undefined) return;
    session.record.lostAt = Date.now();
    this.#write(session);
    this.#forget(session);
  }
  /** The socket has gone. Its session ends, unless `keep` was called before. */
  end(id: SocketId): void {
    this.#recovered.delete(id);
    const session = this.#sessions.get(id);
    if (session === undefined) return;
    session.record.ended = true;
    this.#write(session);
    this.#forget(session);
  }
  /** The browser is back, at this server or another one: closes the old connection, if it seems to be alive. */
  release(pid: PrivateSessionId): void {
    const session = this.#bySecret.get(pid);
    if (session === undefined) return;
    const socket = insideSocket(session.socket);
    socket.client.close();
    // Socket.IO does not close the socket if the connection was closing already.
    if (this.#bySecret.has(pid)) socket._onclose('forced server close');
  }
  /** The place of this server is known. Its sockets have missed no packet up to there. */
  begin(): void {
    this.#begun = true;
    const place = this.#place.toString();
    for (const session of this.#sessions.values()) {
      session.record.place = place;
      session.record.rooms = session.record.rooms.map(([room]) => [room, place]);
      this.#write(session);
    }
  }
  close(): void {
    clearInterval(this.#timer);
    this.#flush();
  }

  #open(id: SocketId): Session | undefined {
    const socket = this.#namespace.sockets.get(id);
    // A recovered socket joins its rooms before it connects.
    if (socket === undefined) return undefined;
    const place = this.#place.toString();
    const { pid, conn } = insideSocket(socket);
    const record = this.#recovered.get(id) ?? { pid, sid: id, generation: 0, rooms: [], data: undefined, place, server: this.#server };
    this.#recovered.delete(id);
    const session = { socket, record, heartbeats: Heartbeats.of(conn), sent: { place, at: performance.now() }, data: '', writtenAt: 0 };
    this.#sessions.set(id, session);
    this.#bySecret.set(pid, session);
    return session;
  }
  #forget(session: Session): void {
    this.#changed.delete(session);
    this.#sessions.delete(session.record.sid);
    this.#bySecret.delete(session.record.pid);
  }

  // Writes the session once for all rooms that a handler joins.
  #change(session: Session): void {
    if (this.#changed.size === 0) process.nextTick(() => this.#flush());
    this.#changed.add(session);
  }
  #flush(): void {
    for (const session of this.#changed) this.#write(session);
    this.#changed.clear();
  }
  #write(session: Session): void {
    if (!this.#begun) return;
    session.data = textOf(session.socket.data);
    session.writtenAt = performance.now();
    try {
      if (session.data !== undefined) return this.#log.write({ ...session.record, data: session.socket.data });
    } catch (error) {
      report('a session cannot be recovered, because its rooms or its socket.data are not serializable', error);
    }
    // Without its rooms or its data, the session must not be recovered.
    this.#log.write({ ...session.record, rooms: [], data: null, ended: true });
  }
  #look(): void {
    const now = performance.now();
    this.#place.touch();
    const place = this.#place.toString();
    for (const session of this.#sessions.values()) {
      if (session.heartbeats.arrivedUntil >= session.sent.at && !Gate.of(session.socket)?.isShut) {
        session.record.place = session.sent.place;
        session.sent = { place, at: now };
      }
      if (now - session.writtenAt > REFRESH - LOOK || textOf(session.socket.data) !== session.data) this.#write(session);
    }
  }
}

function textOf(data: unknown): string | undefined {
  try {
    return JSON.stringify(data) ?? '';
  } catch (error) {
    report('a session cannot be recovered, because its socket.data is not serializable', error);
    return undefined;
  }
}
