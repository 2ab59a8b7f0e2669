// SPDX-License-Identifier: Apache-2.0
//
// Sends to the sockets of all servers from a process that has none.
import type { Client } from 'belfry';
import type { BroadcastOptions, Room } from 'socket.io-adapter';
import type { Encoder } from 'socket.io-parser';
import { emitToServers } from './cluster.js';
import type { Part } from './frames.js';
import { Outbox } from './outbox.js';
import { encodePortable, EVENT } from './packets.js';
import { Recorder } from './recorder.js';
import { Sender } from './sender.js';
import { Topics } from './topics.js';

export interface EmitterOptions {
  /** The same as that of the servers, by default 'socketio'. */
  prefix?: string;
  /** The Redis emitter's name for `prefix`. */
  key?: string;
  /** The parser of all servers. Without it, servers that have a custom parser encode each packet again. */
  parser?: { Encoder: new () => Encoder };
}

/** The events that browsers listen to, as for a Socket.IO server. */
type AnyEvents = Record<string, (...values: unknown[]) => void>;
type ValuesOf<Listener> = Listener extends (...values: infer Values) => unknown ? Values : never;

// In ms: how long browsers may need a packet. Most servers allow them less time to come back.
const WINDOW = 600_000;
// Browsers take a packet with such a name for a protocol error, and servers would call their own listeners.
const RESERVED_FOR_SOCKETS = new Set(['connect', 'connect_error', 'disconnect', 'disconnecting', 'newListener', 'removeListener']);
const RESERVED_FOR_SERVERS = new Set(['connect', 'connection', 'new_namespace']);

// By client and prefix. Only the messages of one connection arrive in the order of their numbers.
const senders = new WeakMap<Client, Map<string, Sender>>();

function senderOf(client: Client, prefix: string): Sender {
  const byPrefix = senders.get(client) ?? new Map<string, Sender>();
  const sender = byPrefix.get(prefix) ?? new Sender(client, new Topics(prefix), new Recorder(client, WINDOW, true));
  senders.set(client, byPrefix.set(prefix, sender));
  return sender;
}

function checkEvent(reserved: Set<string>, event: string, values: unknown[]): void {
  if (reserved.has(event)) throw new Error(`"${event}" is a reserved event name`);
  if (typeof values.at(-1) === 'function') throw new Error('Acknowledgements are not supported: an emitter receives nothing');
}

/** Some of the sockets of a namespace. */
class Broadcast<Events> {
  readonly #namespace: string;
  readonly #encoder: Encoder | undefined;
  readonly #outbox: Outbox;
  readonly #options: BroadcastOptions;

  constructor(namespace: string, encoder: Encoder | undefined, outbox: Outbox, options: BroadcastOptions = { rooms: new Set(), flags: {} }) {
    this.#namespace = namespace;
    this.#encoder = encoder;
    this.#outbox = outbox;
    this.#options = options;
  }
  #with(options: Partial<BroadcastOptions>): Broadcast<Events> {
    return new Broadcast(this.#namespace, this.#encoder, this.#outbox, { ...this.#options, ...options });
  }

  to(room: Room | Room[]): Broadcast<Events> {
    return this.#with({ rooms: new Set([...this.#options.rooms, ...[room].flat()]) });
  }
  in(room: Room | Room[]): Broadcast<Events> {
    return this.to(room);
  }
  except(room: Room | Room[]): Broadcast<Events> {
    return this.#with({ except: new Set([...(this.#options.except ?? []), ...[room].flat()]) });
  }
  compress(compress: boolean): Broadcast<Events> {
    return this.#with({ flags: { ...this.#options.flags, compress } });
  }
  /** Sockets that are not ready to receive the packet miss it. */
  get volatile(): Broadcast<Events> {
    return this.#with({ flags: { ...this.#options.flags, volatile: true } });
  }

  /** Throws if the name is reserved, or if the packet is over the broker's limit. */
  emit<Event extends keyof Events & string>(event: Event, ...values: ValuesOf<Events[Event]>): true {
    checkEvent(RESERVED_FOR_SOCKETS, event, values);
    const data = [event, ...values];
    if (this.#encoder === undefined) this.#outbox.sendPacket(this.#options, ...encodePortable(this.#namespace, data));
    else this.#outbox.sendPacket(this.#options, [this.#encoder.encode({ type: EVENT, nsp: this.#namespace, data })].flat() as Part[]);
    return true;
  }
  socketsJoin(room: Room | Room[]): void {
    this.#outbox.sendOrder(this.#options, { order: 'join', names: [room].flat() });
  }
  socketsLeave(room: Room | Room[]): void {
    this.#outbox.sendOrder(this.#options, { order: 'leave', names: [room].flat() });
  }
  /** `close`: also closes the connection, which other namespaces may share. */
  disconnectSockets(close = false): void {
    this.#outbox.sendOrder(this.#options, { order: 'disconnect', close });
  }
}

/** Has the methods of a Socket.IO server that need no sockets. Closing the client waits until everything is sent. */
export class Emitter<Events = AnyEvents> extends Broadcast<Events> {
  readonly #sender: Sender;
  readonly #options: EmitterOptions;
  readonly #name: string;

  constructor(client: Client, options: EmitterOptions = {}, namespace = '/') {
    const { key = 'socketio', prefix = key, parser } = options;
    const sender = senderOf(client, prefix);
    const name = namespace.startsWith('/') ? namespace : `/${namespace}`;
    super(name, parser && new parser.Encoder(), new Outbox(sender, name));
    this.#sender = sender;
    this.#options = options;
    this.#name = name;
  }

  of(namespace: string): Emitter<Events> {
    return new Emitter(this.#sender.client, this.#options, namespace);
  }
  /** Sends an event to the listeners of all servers, not to browsers. */
  serverSideEmit(event: string, ...values: unknown[]): void {
    checkEvent(RESERVED_FOR_SERVERS, event, values);
    emitToServers(this.#sender, this.#name, [event, ...values]);
  }
}
