// SPDX-License-Identifier: Apache-2.0
//
// Writes the packets and sessions that browsers may need when they come back to the logs. Each sender has one recorder.
//
// The frames of one turn of the event loop are published together. While the disk is slow, frames gather here, so that live messages,
// which use the same connection, do not wait for it.
import { BelfryError, type Client } from 'belfry';
import { report } from './report.js';
import { isTooLarge } from './sender.js';

// How many turns may wait at the same time until their frames are stored.
const IN_FLIGHT_MAX = 8;
// In ms: how long a frame may take until it is stored. A packet that is given up is missing in the log.
const PATIENCE = 60_000;
// In ms: how long an emitter writes nothing after the brokers have refused because they keep no log.
const RETRY = 10_000;

interface Turn {
  frames: [topic: string, frame: string | Uint8Array][];
  stored: Promise<void>;
  done(): void;
}

/** Of the packets of a namespace. */
interface Log {
  /** The last recorded packet, and its time as of performance.now(). */
  number: number;
  at: number;
  missingUntil: number;
}

export class Recorder {
  readonly #client: Client;
  readonly #window: number;
  readonly #forEmitter: boolean;
  // By topic; the one that was used longest ago first.
  readonly #logs = new Map<string, Log>();
  #gathering: Turn | undefined;
  readonly #open = new Set<Turn>();
  #inFlight = 0;

  /**
   * `window`: how long, in ms, browsers may need a packet. `forEmitter`: the client may be closed in the same turn, so each frame is
   * published at once. If the brokers keep no log, there is no warning, because the servers do not recover packets either.
   */
  constructor(client: Client, window: number, forEmitter = false) {
    this.#client = client;
    this.#window = window;
    this.#forEmitter = forEmitter;
  }

  /** Resolves when everything written so far is in the log. */
  get settled(): Promise<unknown> {
    return Promise.all([...this.#open].map(({ stored }) => stored));
  }
  /** The number of the last recorded packet, or 0 if that is too old for any browser to have missed it. */
  last(topic: string): number {
    const log = this.#logs.get(topic);
    return log === undefined || performance.now() - log.at > this.#window ? 0 : log.number;
  }
  /** This packet is the last one now. Each packet names the one before it, so that a reader notices missing packets. */
  link(topic: string, number: number): void {
    const at = performance.now();
    const missingUntil = this.#logs.get(topic)?.missingUntil ?? 0;
    this.#logs.delete(topic);
    this.#logs.set(topic, { number, at, missingUntil });
    for (const [oldest, log] of this.#logs) {
      if (at - log.at <= this.#window) break;
      this.#logs.delete(oldest);
    }
  }
  write(topic: string, frame: string | Uint8Array): void {
    if (this.#forEmitter && Date.now() < (this.#logs.get(topic)?.missingUntil ?? 0)) return;
    if (this.#gathering === undefined) {
      let done!: () => void;
      const stored = new Promise<void>(resolve => (done = resolve));
      this.#gathering = { frames: [], stored, done };
      this.#open.add(this.#gathering);
      if (!this.#forEmitter) process.nextTick(() => this.#publish());
    }
    this.#gathering.frames.push([topic, frame]);
    if (this.#forEmitter) this.flush();
  }
  /** Hands everything to the client now, however slow the disk is. Closing the client then waits for it. */
  flush(): void {
    const turn = this.#gathering;
    if (turn === undefined) return;
    this.#gathering = undefined;
    ++this.#inFlight;
    const written = turn.frames.map(([topic, frame]) =>
      this.#client.publish(topic, frame, { ack: 'stored', timeout: PATIENCE }).catch(error => this.#onError(topic, error)));
    void Promise.all(written).then(() => {
      --this.#inFlight;
      this.#open.delete(turn);
      turn.done();
      this.#publish();
    });
  }

  #publish(): void {
    if (this.#inFlight < IN_FLIGHT_MAX) this.flush();
  }
  #onError(topic: string, error: unknown): void {
    if (this.#forEmitter && error instanceof BelfryError && error.code === 'NO_REPLAY') {
      const log = this.#logs.get(topic);
      if (log !== undefined) log.missingUntil = Date.now() + RETRY;
    } else if (!isTooLarge(error)) {
      // The client reports a frame that is too large, and emit() has thrown.
      report('browsers cannot recover all missed packets', error);
    }
  }
}
