// SPDX-License-Identifier: Apache-2.0
//
// Up to when all packets have certainly reached the browser. The server sends each ping after the previous pong, and the browser
// answers a ping only after everything that was written before it. So a pong confirms what was written before the previous pong.
export interface Connection {
  on(event: 'heartbeat', listener: () => void): void;
}

export class Heartbeats {
  static readonly #known = new WeakMap<Connection, Heartbeats>();
  #last = 0;
  /** Everything that was written before this time has arrived; in ms, as of performance.now(). */
  arrivedUntil = 0;

  /** One for each connection, which several namespaces may share. */
  static of(connection: Connection): Heartbeats {
    let heartbeats = Heartbeats.#known.get(connection);
    if (heartbeats === undefined) {
      Heartbeats.#known.set(connection, (heartbeats = new Heartbeats()));
      connection.on('heartbeat', () => heartbeats!.#beat());
    }
    return heartbeats;
  }
  #beat(): void {
    this.arrivedUntil = this.#last;
    this.#last = performance.now();
  }
}
