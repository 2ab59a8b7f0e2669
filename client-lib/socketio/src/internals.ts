// SPDX-License-Identifier: Apache-2.0
//
// Internals of Socket.IO that the adapter uses, and that its types do not declare. Those for recovery exist from Socket.IO 4.6 on.
import type { EventEmitter } from 'node:events';
import type { Namespace, Socket } from 'socket.io';
import type { Adapter, BroadcastOptions, PrivateSessionId, SocketId } from 'socket.io-adapter';
import type { Part } from './frames.js';
import type { Connection } from './heartbeats.js';
import type { Packet } from './packets.js';

export interface Encoder {
  encode(packet: object): Part[];
  replacer?: unknown;
}
export interface Decoder {
  on(event: 'decoded', listener: (packet: Packet) => void): void;
  add(part: Part): void;
}

/** A browser's connection, which all its namespaces share. */
export interface EngineConnection extends EventEmitter {
  readyState: string;
  /** Packets that wait for the transport. */
  writeBuffer: unknown[];
  server: EventEmitter & { opts: { perMessageDeflate?: unknown } };
  /** Only a WebSocket of the package ws has a stream. */
  transport: { writable: boolean; socket?: { _socket?: unknown } };
  write(part: Part, options: WriteOptions): unknown;
  close: (discard?: boolean) => void;
}
export interface WriteOptions {
  volatile?: boolean | undefined;
  compress?: boolean | undefined;
  /** The frame that is the same for all WebSockets. */
  wsPreEncodedFrame?: Buffer[] | undefined;
}
/** Socket.IO's side of a connection. */
export interface EngineClient {
  conn: EngineConnection;
  encoder: Encoder;
  close(): void;
  /** Its listeners on the connection. */
  ondata: (part: Part) => void;
  onclose: (...why: unknown[]) => void;
  _packet(packet: object, options?: WriteOptions): void;
  /** Socket.IO 4.0 does not have it, and 4.1 calls it for each part. */
  writeToEngine(parts: Part[] | Part, options: WriteOptions): unknown;
}

interface InsideNamespace {
  server: {
    encoder: Encoder;
    _parser: { Decoder: new (options: object) => Decoder };
    /** Before Socket.IO 4.6, it is not set yet when the main namespace is created. */
    opts?: { connectionStateRecovery?: { maxDisconnectionDuration: number } };
  };
  /** Creates the socket of a browser that connects. */
  _add(client: EngineClient, authentication: { pid?: unknown; offset?: unknown }, done: unknown): Promise<void>;
  /** Sockets whose middlewares are still running. */
  _preConnectSockets?: Map<SocketId, Socket>;
}
export function insideNamespace(namespace: Namespace): InsideNamespace {
  return namespace as unknown as InsideNamespace;
}

interface InsideAdapter {
  /** Encodes a packet for all sockets, and adds their WebSocket frame to the options. */
  _encode(packet: object, options: WriteOptions): Part[];
  /** Calls back for each connected socket that the options select. */
  apply(options: BroadcastOptions, callback: (socket: Socket) => void): void;
}
export function insideAdapter(adapter: Adapter): InsideAdapter {
  return adapter as unknown as InsideAdapter;
}

interface InsideSocket {
  pid: PrivateSessionId;
  conn: Connection;
  client: EngineClient;
  /** The callbacks for acknowledgements, by the id of the packet. */
  acks: Map<number, unknown>;
  /** From Socket.IO 4.5 on. */
  notifyOutgoingListeners?(packet: Packet): void;
  _onclose(reason: string): void;
}
export function insideSocket(socket: Socket): InsideSocket {
  return socket as unknown as InsideSocket;
}
