// SPDX-License-Identifier: Apache-2.0
//
// Internals of Socket.IO that the adapter uses, and that its types do not declare. Socket.IO 4.6 and later have all of them.
import type { Namespace, Socket } from 'socket.io';
import type { Adapter, BroadcastOptions, PrivateSessionId, SocketId } from 'socket.io-adapter';
import type { Part } from './frames.js';
import type { Connection } from './heartbeats.js';
import type { Packet } from './packets.js';

export interface Encoder {
  encode(packet: object): Part[];
}
export interface Decoder {
  on(event: 'decoded', listener: (packet: Packet) => void): void;
  add(part: Part): void;
}

/** A browser's connection, which all its namespaces share. */
export interface EngineConnection {
  /** The connection is about to write these packets. */
  on(event: 'flush', listener: (packets: unknown[]) => void): void;
  /** Long polling has no socket, and sends all packets in one response. */
  transport: { socket?: { _socket?: { cork(): void; uncork(): void } | null } };
}

interface InsideNamespace {
  server: {
    encoder: Encoder;
    _parser: { Decoder: new (options: object) => Decoder };
    opts: { connectionStateRecovery?: { maxDisconnectionDuration: number } };
  };
  /** Creates the socket of a browser that connects. */
  _add(client: { conn: EngineConnection }, authentication: { pid?: unknown; offset?: unknown }, done: unknown): Promise<void>;
  /** Sockets whose middlewares are still running. */
  _preConnectSockets?: Map<SocketId, Socket>;
}
export function insideNamespace(namespace: Namespace): InsideNamespace {
  return namespace as unknown as InsideNamespace;
}

/** Encodes a packet for all sockets, and adds to the options what is the same for all WebSockets. */
export type Encode = (packet: object, options: { wsPreEncodedFrame?: Buffer[] }) => Part[];
interface InsideAdapter {
  _encode: Encode;
  /** Calls back for each connected socket that the options select. */
  apply(options: BroadcastOptions, callback: (socket: Socket) => void): void;
}
export function insideAdapter(adapter: Adapter): InsideAdapter {
  return adapter as unknown as InsideAdapter;
}

interface InsideSocket {
  pid: PrivateSessionId;
  conn: Connection;
  client: { close(): void; writeToEngine(parts: Part[], options: object): void };
  notifyOutgoingListeners(packet: Packet): void;
  _onclose(reason: string): void;
}
export function insideSocket(socket: Socket): InsideSocket {
  return socket as unknown as InsideSocket;
}
