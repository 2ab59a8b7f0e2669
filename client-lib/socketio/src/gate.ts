// SPDX-License-Identifier: Apache-2.0
//
// Applications are written as if socket.join() took no time, but a server has to subscribe to the room first. Meanwhile, the gate of
// the socket's connection is shut, so that neither side can tell:
//
//     out   The browser hears nothing that it could take as a sign that it is in the room, such as an acknowledgement.
//     in    Its events, and its disconnection, wait for the listeners that a handler adds after `await socket.join()`.
//
// Each connection has one gate, which all its namespaces share. Order is kept in both directions.
import type { Namespace, Socket } from 'socket.io';
import type { Part } from './frames.js';
import { insideNamespace, insideSocket, type EngineClient, type EngineConnection, type WriteOptions } from './internals.js';
import { keepCorked, writePacket } from './joined-writes.js';

// What a browser has sent passes a shut gate when more than this is waiting, or has waited longer (in ms). Joins may follow each
// other without end.
const WAITING_BYTES_MAX = 8 << 20;
const WAITING_TIME_MAX = 10_000;
// What a waiting packet costs beside its bytes.
const OVERHEAD = 256;

/** The joins of one turn of the event loop, and the packets that were written behind them. */
interface Outgoing {
  waits: number;
  packets: [Part[], WriteOptions][];
  uncork: (() => void) | undefined;
}
/** What has arrived in one turn. It is passed on in one turn, too. */
interface Incoming {
  events: (() => void)[];
  bytes: number;
  at: number;
}

export class Gate {
  static readonly #gates = new WeakMap<EngineClient, Gate>();
  static #shutGates = 0;
  readonly #connection: EngineConnection;
  readonly #outgoing: Outgoing[] = [];
  readonly #incoming: Incoming[] = [];
  #incomingBytes = 0;
  // Those of the current turn.
  #joining: Outgoing | undefined;
  #arriving: Incoming | undefined;

  /** Gives a gate to each browser that connects to the namespace from now on. */
  static install(namespace: Namespace): void {
    const inside = insideNamespace(namespace);
    const add = inside._add.bind(namespace);
    inside._add = (client, ...rest) => {
      if (!Gate.#gates.has(client)) Gate.#gates.set(client, new Gate(client));
      return add(client, ...rest);
    };
  }
  static of(socket: Socket): Gate | undefined {
    return Gate.#gates.get(insideSocket(socket).client);
  }
  static get anyShut(): boolean {
    return Gate.#shutGates > 0;
  }

  private constructor(client: EngineClient) {
    const connection = (this.#connection = client.conn);
    if (typeof client.writeToEngine !== 'function') {
      client._packet = (packet, options = {}) => this.#write(client.encoder.encode(packet), options);
    }
    client.writeToEngine = (parts, options) => this.#write(Array.isArray(parts) ? parts : [parts], options);

    const { ondata, onclose } = client;
    client.ondata = part => (this.#isClear ? ondata(part) : this.#queue(() => ondata(part), part.length));
    connection.off('data', ondata).on('data', client.ondata);
    connection.off('close', onclose).on('close', (...why: unknown[]) => (this.#isClear ? onclose(...why) : this.#queue(() => onclose(...why), 0)));

    // What the server has written before it closes the connection must still reach the browser.
    const close = connection.close.bind(connection);
    connection.close = discard => {
      for (const outgoing of this.#outgoing) outgoing.waits = 0;
      this.#passOutgoing();
      close(discard);
    };
  }

  get isShut(): boolean {
    return this.#outgoing.length > 0;
  }
  /** Shuts the gate until the end of this turn, and until `joined` has resolved. */
  shut(joined: Promise<void> | undefined): void {
    const outgoing = (this.#joining ??= this.#shutForTurn());
    if (joined === undefined) return;
    ++outgoing.waits;
    void joined.then(() => this.#endWait(outgoing));
  }

  // ---- out

  #shutForTurn(): Outgoing {
    const outgoing: Outgoing = { waits: 1, packets: [], uncork: keepCorked(this.#connection) };
    if (this.#outgoing.push(outgoing) === 1) ++Gate.#shutGates;
    setImmediate(() => {
      this.#joining = undefined;
      this.#endWait(outgoing);
    });
    return outgoing;
  }
  #endWait(outgoing: Outgoing): void {
    --outgoing.waits;
    this.#passOutgoing();
  }
  #write(parts: Part[], options: WriteOptions): void {
    if (this.#outgoing.length === 0) return writePacket(this.#connection, parts, options);
    // Whether the browser is ready for a volatile packet is decided now. Later, the packets before it would be in its way.
    if (options.volatile && !this.#connection.transport.writable) return;
    this.#outgoing[this.#outgoing.length - 1].packets.push([parts, options.volatile ? { ...options, volatile: false } : options]);
  }
  #passOutgoing(): void {
    while (this.#outgoing.length > 0 && this.#outgoing[0].waits <= 0) {
      const outgoing = this.#outgoing[0];
      outgoing.uncork?.();
      outgoing.uncork = undefined;
      // Listeners of Engine.IO may write more packets, or close the connection.
      while (outgoing.packets.length > 0) for (const packet of outgoing.packets.splice(0)) writePacket(this.#connection, ...packet);
      if (this.#outgoing[0] !== outgoing || outgoing.waits > 0) continue;
      this.#outgoing.shift();
      if (this.#outgoing.length === 0) --Gate.#shutGates;
      this.#planIncoming();
    }
  }

  // ---- in

  get #isClear(): boolean {
    return this.#outgoing.length === 0 && this.#incoming.length === 0;
  }
  #queue(event: () => void, bytes: number): void {
    if (this.#arriving === undefined) {
      this.#incoming.push((this.#arriving = { events: [], bytes: 0, at: performance.now() }));
      queueMicrotask(() => (this.#arriving = undefined));
      this.#planIncoming();
    }
    this.#arriving.events.push(event);
    this.#arriving.bytes += bytes + OVERHEAD;
    this.#incomingBytes += bytes + OVERHEAD;
  }
  // In a turn of its own, so that the handlers have gone on first, and have shut the gate again if they join another room.
  #planIncoming(): void {
    if (this.#incoming.length > 0) setImmediate(() => this.#passIncoming());
  }
  #passIncoming(): void {
    if (this.#incoming.length === 0) return;
    const { events, bytes, at } = this.#incoming[0];
    if (this.isShut && this.#incomingBytes <= WAITING_BYTES_MAX && performance.now() - at <= WAITING_TIME_MAX) return;
    this.#incoming.shift();
    this.#incomingBytes -= bytes;
    this.#planIncoming();
    for (const event of events) event();
  }
}
