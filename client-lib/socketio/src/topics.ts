// SPDX-License-Identifier: Apache-2.0
//
// The topics of a cluster of Socket.IO servers:
//
//     socketio.servers                 all servers
//     socketio.server.ID               one of them
//     socketio.all.NAMESPACE           every server with this namespace
//     socketio.room.NAMESPACE.ROOM     servers with a socket in this room
//     socketio.members.NAMESPACE.ROOM  servers with a member in this room (presence.ts)
//     socketio.log.NAMESPACE           no subscribers: packets that a browser may miss
//     socketio.log.NAMESPACE.NUMBER    no subscribers: sessions of browsers
//
// Namespaces and rooms may be any text. Each becomes one segment, and different texts become different segments.
import { createHash } from 'node:crypto';

// A broker allows 512 bytes for a topic.
const SEGMENT_BYTES_MAX = 160;
const PLAIN = /^[\w/ -]{1,100}$/;
// Separators, wildcards, characters that topics must not have, and the "%" of their replacements.
const SPECIAL = /[.%*>\p{Cc}\p{Cs}]/gu;

export class Topics {
  readonly #prefix: string;

  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  get servers(): string {
    return `${this.#prefix}.servers`;
  }
  server(id: string): string {
    return `${this.#prefix}.server.${id}`;
  }
  all(namespace: string): string {
    return `${this.#prefix}.all.${segment(namespace)}`;
  }
  room(namespace: string, room: string): string {
    return `${this.#prefix}.room.${segment(namespace)}.${segment(room)}`;
  }
  /** A filter. */
  rooms(namespace: string): string {
    return `${this.#prefix}.room.${segment(namespace)}.*`;
  }
  members(namespace: string, room: string): string {
    return `${this.#prefix}.members.${segment(namespace)}.${segment(room)}`;
  }
  packets(namespace: string): string {
    return `${this.#prefix}.log.${segment(namespace)}`;
  }
  sessions(namespace: string, part: number): string {
    return `${this.#prefix}.log.${segment(namespace)}.${part}`;
  }
}

/** Socket.IO takes any value for a room, and applications pass on what browsers send. Receivers select sockets by the value itself. */
export function nameOfRoom(room: unknown): string {
  try {
    return String(room);
  } catch {
    return '[object]';
  }
}

function segment(value: string): string {
  const text = typeof value === 'string' ? value : nameOfRoom(value);
  if (PLAIN.test(text)) return text;
  const name = text.replace(SPECIAL, character => `%${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
  if (Buffer.byteLength(name) <= SEGMENT_BYTES_MAX) return name;
  return `%long-${createHash('sha256').update(name).digest('hex')}`;
}
