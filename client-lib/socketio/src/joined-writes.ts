// SPDX-License-Identifier: Apache-2.0
//
// All packets that a WebSocket gets in one turn of the event loop go out with one system call. Engine.IO alone makes one for each packet,
// which is most of the work of a busy server.
//
// The frames are written to the corked stream of the WebSocket, past Engine.IO. Engine.IO and ws write their own frames to the same
// stream, so the order holds as long as no packet waits in Engine.IO.
import { Duplex } from 'node:stream';
import type { Part } from './frames.js';
import type { EngineConnection, WriteOptions } from './internals.js';

const FINAL_TEXT = 0x81;
// Engine.IO's type of packet, "4".
const MESSAGE = 0x34;

const corked = new Set<Duplex>();

/** Writes a packet to a browser. */
export function writePacket(connection: EngineConnection, parts: Part[], options: WriteOptions): void {
  if (options.volatile && !connection.transport.writable) return;
  if (!writeJoined(connection, parts, options)) for (const part of parts) connection.write(part, options);
}

/** Keeps back what was written to the connection in this turn, if possible, until the result is called. */
export function keepCorked(connection: EngineConnection): (() => void) | undefined {
  const stream = connection.transport.socket?._socket;
  if (!(stream instanceof Duplex) || !corked.has(stream)) return undefined;
  stream.cork();
  return () => stream.uncork();
}

/** The WebSocket frame of a packet, in one piece. A packet with bytes has several frames, which are left to Engine.IO. */
export function frameOf(parts: Part[]): [Buffer] | undefined {
  const text = parts[0];
  if (parts.length !== 1 || typeof text !== 'string') return undefined;
  const length = 1 + Buffer.byteLength(text);
  const head = length < 126 ? 2 : length < 65_536 ? 4 : 10;
  const frame = Buffer.allocUnsafe(head + length);
  frame[0] = FINAL_TEXT;
  frame[1] = head === 2 ? length : head === 4 ? 126 : 127;
  if (head === 4) frame.writeUInt16BE(length, 2);
  if (head === 10) frame.writeBigUInt64BE(BigInt(length), 2);
  frame[head] = MESSAGE;
  frame.write(text, head + 1);
  return [frame];
}

/** Returns false if Engine.IO has to write the packet. */
function writeJoined(connection: EngineConnection, parts: Part[], options: WriteOptions): boolean {
  const { transport } = connection;
  const stream = transport.socket?._socket;
  if (!(stream instanceof Duplex) || connection.readyState !== 'open' || connection.writeBuffer.length > 0) return false;
  const first = !corked.has(stream);
  if (first && !mayPassBy(connection, stream)) return false;
  const frame = options.wsPreEncodedFrame ?? frameOf(parts);
  if (frame === undefined) return false;
  if (first) {
    if (corked.size === 0) setImmediate(uncork);
    corked.add(stream);
    stream.cork();
  }
  for (const piece of frame) stream.write(piece);
  return true;
}

// Engine.IO is needed to compress, to drop volatile packets for a browser that is behind, and to call those who listen to its writes.
function mayPassBy(connection: EngineConnection, stream: Duplex): boolean {
  const { server } = connection;
  return stream.writable && stream.writableLength === 0 && !server.opts.perMessageDeflate &&
    connection.listenerCount('packetCreate') + connection.listenerCount('flush') + connection.listenerCount('drain') === 0 &&
    server.listenerCount('flush') + server.listenerCount('drain') === 0;
}

function uncork(): void {
  const streams = [...corked];
  corked.clear();
  for (const stream of streams) stream.uncork();
}
