// SPDX-License-Identifier: Apache-2.0
//
// Writes the packets and sessions that browsers may need when they come back to the logs of a namespace.
//
// The frames of one turn of the event loop are published together. While the disk is slow, frames gather here, so that live messages,
// which use the same connection, do not wait for it.
import { BelfryError, type Client } from 'belfry';
import { report } from './report.js';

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

export class Recorder {
  readonly #client: Client;
  readonly #window: number;
  readonly #forEmitter: boolean;
  #missingUntil = 0;
  #last = { number: 0, at: 0 };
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
  get last(): number {
    return performance.now() - this.#last.at > this.#window ? 0 : this.#last.number;
  }
  /** Returns the number of the recorded packet before this one, so that a reader notices missing packets. */
  link(number: number): number {
    const previous = this.last;
    this.#last = { number, at: performance.now() };
    return previous;
  }
  write(topic: string, frame: string | Uint8Array): void {
    if (Date.now() < this.#missingUntil) return;
    if (this.#gathering === undefined) {
      let done!: () => void;
      const stored = new Promise<void>(resolve => (done = resolve));
      this.#gathering = { frames: [], stored, done };
      this.#open.add(this.#gathering);
      if (!this.#forEmitter) process.nextTick(() => this.#publish());
    }
    this.#gathering.frames.push([topic, frame]);
    if (this.#forEmitter) this.#publish();
  }

  #publish(): void {
    const turn = this.#gathering;
    if (turn === undefined || (this.#inFlight >= IN_FLIGHT_MAX && !this.#forEmitter)) return;
    this.#gathering = undefined;
    ++this.#inFlight;
    const written = turn.frames.map(([topic, frame]) => this.#client.publish(topic, frame, { ack: 'stored', timeout: PATIENCE }));
    void Promise.all(written).catch(error => this.#onError(error)).then(async () => {
      await Promise.allSettled(written);
      --this.#inFlight;
      this.#open.delete(turn);
      turn.done();
      this.#publish();
    });
  }
  #onError(error: unknown): void {
    if (this.#forEmitter && error instanceof BelfryError && error.code === 'NO_REPLAY') this.#missingUntil = Date.now() + RETRY;
    else report('browsers cannot recover all missed packets', error);
  }
}
