// SPDX-License-Identifier: Apache-2.0
//
// Sends to the sockets of all servers from a process that has none.
import type { Client } from 'belfry';
import type { BroadcastOptions, Room } from 'socket.io-adapter';
import { Encoder } from 'socket.io-parser';
import { emitToServers, newId } from './cluster.js';
import type { Part } from './frames.js';
import { Outbox } from './outbox.js';
import { EVENT } from './packets.js';
import { Recorder } from './recorder.js';
import { Topics } from './topics.js';

export interface EmitterOptions {
  /** The same as that of the servers, by default 'socketio'. */
  prefix?: string;
  /** The same as that of the servers. */
  parser?: { Encoder: new () => Encoder };
}

// In ms: how long browsers may need a packet. Most servers allow them less time to come back.
const WINDOW = 600_000;

/** Some of the sockets of a namespace. */
class Broadcast {
  readonly #namespace: string;
  readonly #encoder: Encoder;
  readonly #outbox: Outbox;
  readonly #options: BroadcastOptions;

  constructor(namespace: string, encoder: Encoder, outbox: Outbox, options: BroadcastOptions = { rooms: new Set(), flags: {} }) {
    this.#namespace = namespace;
    this.#encoder = encoder;
    this.#outbox = outbox;
    this.#options = options;
  }
  #with(options: Partial<BroadcastOptions>): Broadcast {
    return new Broadcast(this.#namespace, this.#encoder, this.#outbox, { ...this.#options, ...options });
  }

  to(room: Room | Room[]): Broadcast {
    return this.#with({ rooms: new Set([...this.#options.rooms, ...[room].flat()]) });
  }
  in(room: Room | Room[]): Broadcast {
    return this.to(room);
  }
  except(room: Room | Room[]): Broadcast {
    return this.#with({ except: new Set([...(this.#options.except ?? []), ...[room].flat()]) });
  }
  compress(compress: boolean): Broadcast {
    return this.#with({ flags: { ...this.#options.flags, compress } });
  }
  /** Sockets that are not ready to receive the packet miss it. */
  get volatile(): Broadcast {
    return this.#with({ flags: { ...this.#options.flags, volatile: true } });
  }

  emit(event: string, ...values: unknown[]): true {
    this.#outbox.send(this.#options, undefined, this.#encoder.encode({ type: EVENT, nsp: this.#namespace, data: [event, ...values] }) as Part[]);
    return true;
  }
  socketsJoin(room: Room | Room[]): void {
    this.#outbox.send(this.#options, { order: 'join', names: [room].flat() });
  }
  socketsLeave(room: Room | Room[]): void {
    this.#outbox.send(this.#options, { order: 'leave', names: [room].flat() });
  }
  /** `close`: also closes the connection, which other namespaces may share. */
  disconnectSockets(close = false): void {
    this.#outbox.send(this.#options, { order: 'disconnect', close });
  }
}

/** Has the methods of a Socket.IO server that need no sockets. Closing the client waits until everything is sent. */
export class Emitter extends Broadcast {
  readonly #client: Client;
  readonly #options: EmitterOptions;
  readonly #topics: Topics;
  readonly #name: string;
  readonly #id: string;

  constructor(client: Client, options: EmitterOptions = {}, namespace = '/') {
    const { prefix = 'socketio', parser = { Encoder } } = options;
    const topics = new Topics(prefix);
    const id = newId();
    const name = namespace.startsWith('/') ? namespace : `/${namespace}`;
    super(name, new parser.Encoder(), new Outbox(client, topics, id, name, () => false, new Recorder(client, WINDOW, true)));
    this.#client = client;
    this.#options = options;
    this.#topics = topics;
    this.#name = name;
    this.#id = id;
  }

  of(namespace: string): Emitter {
    return new Emitter(this.#client, this.#options, namespace);
  }
  /** Sends an event to the listeners of all servers, not to browsers. */
  serverSideEmit(event: string, ...values: unknown[]): void {
    emitToServers(this.#client, this.#topics, this.#id, this.#name, [event, ...values]);
  }
}
