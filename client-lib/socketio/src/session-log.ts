// SPDX-License-Identifier: Apache-2.0
//
// The sessions of browsers, in a few topics with replay where all servers find them.
import type { Client } from 'belfry';
import type { PrivateSessionId, Room, SocketId } from 'socket.io-adapter';
import { readFrame, writeFrame, type Frame } from './frames.js';
import { LogReader } from './log-reader.js';
import type { Recorder } from './recorder.js';
import type { Topics } from './topics.js';
import { decodeValue, encodeValue } from './values.js';

export interface SessionRecord {
  pid: PrivateSessionId;
  sid: SocketId;
  /** How often the session was recovered. Records of earlier generations, which the old server may still write, do not count. */
  generation: number;
  /** Each room, and the place of the server when the socket joined the room. */
  rooms: [Room, place: string][];
  data: unknown;
  /** What the browser has certainly received. */
  place: string;
  server: string;
  /** In ms: when the connection was lost. Unknown if the server was killed. */
  lostAt?: number | undefined;
  /** The browser or the application has ended the session. */
  ended?: true;
}

// The number of topics. Each has few of the sessions of a killed server, so several short logs are read at a time.
const PARTS = 16;
// Browsers send the id, so it may be too short.
const partOf = (pid: PrivateSessionId): number => (pid.charCodeAt(0) + pid.charCodeAt(1)) % PARTS || 0;

type Header = Pick<SessionRecord, 'pid' | 'generation'>;
type Latest = Map<PrivateSessionId, Frame<Header>>;

export class SessionLog {
  readonly #topics: string[];
  readonly #recorder: Recorder;
  readonly #window: number;
  readonly #readers: LogReader<Latest>[];

  /** `window`: in ms; each session is written at least once in this time. */
  constructor(client: Client, topics: Topics, namespace: string, recorder: Recorder, window: number) {
    this.#topics = Array.from({ length: PARTS }, (_, part) => topics.sessions(namespace, part));
    this.#recorder = recorder;
    this.#window = window;
    this.#readers = this.#topics.map(topic => new LogReader<Latest>(client, topic, () => new Map(), add));
  }

  write(record: SessionRecord): void {
    const { pid, generation, server } = record;
    this.#recorder.write(this.#topics[partOf(pid)], writeFrame(server, { pid, generation }, encodeValue(record, true)));
  }

  /** Returns the sessions that have not ended. */
  async find(pids: PrivateSessionId[]): Promise<Map<PrivateSessionId, SessionRecord>> {
    const parts = [...new Set(pids.map(partOf))];
    const since = Date.now() - this.#window;
    const latest = new Map(await Promise.all(parts.map(async (part): Promise<[number, Latest]> => [part, await this.#readers[part].read(since)])));
    const found = new Map<PrivateSessionId, SessionRecord>();
    for (const pid of pids) {
      const frame = latest.get(partOf(pid))!.get(pid);
      const record = frame && (decodeValue(frame.body) as SessionRecord);
      if (record !== undefined && !record.ended) found.set(pid, record);
    }
    return found;
  }
}

function add(latest: Latest, payload: Buffer): void {
  const frame = readFrame<Header>(payload);
  const known = latest.get(frame.header.pid);
  if (known === undefined || frame.header.generation >= known.header.generation) latest.set(frame.header.pid, frame);
}
