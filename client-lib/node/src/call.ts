// SPDX-License-Identifier: Apache-2.0
//
// One gRPC call: POST over HTTP/2, whose body is messages with a prefix of five bytes, both ways. It has a connection of its own,
// or one that it shares with others.
import http2 from 'node:http2';
import net from 'node:net';
import tls from 'node:tls';
import { explainConnectFailure } from './connect-failure.js';
import { unixPath } from './endpoints.js';
import { BelfryError, errorOfStatus } from './errors.js';
import { compress, inflate } from './gzip.js';

/** A message to be sent; the five bytes in front of `start` are free. */
export interface Frame {
  buffer: Buffer;
  start: number;
  end: number;
}

export interface CallEvents {
  /** The other side has answered something. */
  onReached?(): void;
  onFrame(buffer: Buffer, start: number, end: number): void;
  /** Once, and the last. None: the call has ended as it should. */
  onEnd(error: BelfryError | undefined): void;
  /** For statuses that mean something else in this method. */
  errorOf?(status: number, message: string): BelfryError | undefined;
}

export interface CallTarget {
  /** HOST:PORT or unix:PATH */
  address: string;
  tls?: tls.ConnectionOptions;
  /** Other names that the certificate may be for. */
  names?: string[];
  authorization?: string;
  /** Large messages are compressed, in both directions. */
  gzip?: boolean;
}

const WINDOW = 4 << 20;
// In ms: how long a shared connection is kept while it has no call.
const IDLE = 10_000;
// For a response that is not gRPC, as "HTTP to gRPC Status Code Mapping" specifies. All others are UNKNOWN.
const STATUS_OF_HTTP: Record<number, number> = { 400: 13, 401: 16, 403: 7, 404: 12, 429: 14, 502: 14, 503: 14, 504: 14 };
const UNKNOWN = 2;

class SharedConnection {
  readonly session: http2.ClientHttp2Session;
  calls = 0;
  /** The connection may be dead. Its calls go on, and it takes no new ones. */
  retired = false;
  // By the wall clock, which also runs while the machine is suspended.
  #idleSince = Date.now();
  readonly #idle = setTimeout(() => this.calls === 0 && this.session.destroy(), IDLE).unref();

  constructor(target: CallTarget) {
    this.session = open(target);
    // The calls report it.
    this.session.on('error', () => {});
  }
  /** Its timer is overdue, because the process has stood still. */
  get expired(): boolean {
    return this.calls === 0 && Date.now() - this.#idleSince > IDLE;
  }
  release(): void {
    if (--this.calls > 0) return;
    this.#idleSince = Date.now();
    // close() would wait for the broker, which may never answer.
    if (this.retired) this.session.destroy();
    else this.#idle.refresh();
  }
}

/** One connection to each node, so that a short call does not have to connect first. */
export class SharedConnections {
  readonly #connections = new Map<string, SharedConnection>();
  readonly #callsMax: number;

  /** Calls beyond `callsMax` get connections of their own. Without it, they wait if the node has no room for more. */
  constructor(callsMax = Infinity) {
    this.#callsMax = callsMax;
  }

  close(): void {
    for (const { session } of this.#connections.values()) session.destroy();
  }

  acquire(target: CallTarget): SharedConnection | undefined {
    let connection = this.#connections.get(target.address);
    if (connection?.expired) connection.session.destroy();
    if (connection === undefined || connection.retired || connection.session.closed || connection.session.destroyed) {
      this.#connections.set(target.address, (connection = new SharedConnection(target)));
    }
    if (connection.calls >= this.#callsMax) return undefined;
    ++connection.calls;
    return connection;
  }
}

function open({ address, tls, names }: CallTarget): http2.ClientHttp2Session {
  const path = unixPath(address);
  const session = http2.connect(`${tls ? 'https' : 'http'}://${path === undefined ? address : 'localhost'}`, {
    ...(path !== undefined && { createConnection: () => net.connect({ path }) }),
    settings: { enablePush: false, initialWindowSize: WINDOW, maxFrameSize: 64 << 10 },
    // MB. With more than that to be written, Node drops what headers come: the status of the call.
    maxSessionMemory: 1024,
    ...(tls && { ...tls, checkServerIdentity: identityOf(names ?? []) }),
  });
  // The settings are for streams only. The connection would keep its 64 KiB.
  return session.on('connect', () => session.destroyed || session.setLocalWindowSize(2 * WINDOW));
}

export class Call {
  readonly #session: http2.ClientHttp2Session;
  readonly #shared: SharedConnection | undefined;
  readonly #stream: http2.ClientHttp2Stream;
  readonly #events: CallEvents;
  readonly #address: string;
  readonly #gzip: boolean;
  #status: number | undefined;
  #message = '';
  #over = false;
  #reached = false;
  /** Resolves when its connection is gone. */
  readonly gone: Promise<void>;
  /** The connection was there before this call, and may have broken unnoticed. */
  readonly reused: boolean;

  /** `method`: SERVICE/METHOD. */
  constructor(method: string, target: CallTarget, events: CallEvents, connections?: SharedConnections) {
    this.#events = events;
    this.#address = target.address;
    this.#gzip = target.gzip ?? false;
    this.#shared = connections?.acquire(target);
    this.#session = this.#shared?.session ?? open(target);
    this.#reached = this.reused = this.#shared !== undefined && !this.#session.connecting;
    if (!this.#shared) {
      this.#session.on('remoteSettings', () => {
        this.#reached = true;
        events.onReached?.();
      });
      this.#session.on('error', (error: Error) => this.end(this.#lost(error, target)));
      this.#session.on('close', () => this.end());
    }
    this.gone = new Promise(resolve => (this.#shared ? resolve() : this.#session.once('close', resolve)));
    this.#stream = this.#session.request({
      [http2.constants.HTTP2_HEADER_METHOD]: 'POST',
      [http2.constants.HTTP2_HEADER_PATH]: `/belfry.v1.${method}`,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...(this.#gzip && { 'grpc-encoding': 'gzip', 'grpc-accept-encoding': 'gzip' }),
      ...(target.authorization !== undefined && { authorization: target.authorization }),
    });
    const onHeaders = (headers: http2.IncomingHttpHeaders): void => {
      if (headers['grpc-status'] !== undefined) {
        this.#status = Number(headers['grpc-status']);
        this.#message = decode(String(headers['grpc-message'] ?? ''));
      } else if (headers[':status'] !== undefined && Number(headers[':status']) !== 200) {
        this.#status = STATUS_OF_HTTP[Number(headers[':status'])] ?? UNKNOWN;
        this.#message = `HTTP status ${String(headers[':status'])} from ${target.address}`;
      }
    };
    // A call that is refused has headers and no trailers.
    this.#stream.on('response', onHeaders);
    this.#stream.on('response', () => (this.#reached = true));
    this.#stream.on('trailers', onHeaders);
    this.#stream.on('error', (error: Error) => this.end(this.#lost(error, target)));
    if (this.#shared) this.#stream.on('close', () => this.end());
    // 'close' may not come as long as something waits to be written.
    this.#stream.on('end', () => setImmediate(() => this.end()));
    this.#stream.on('data', deframer(events, this.#gzip, error => this.end(error)));
  }

  /** `written` is called when the frame has been handed to the system. */
  write({ buffer, start, end }: Frame, written?: () => void): void {
    if (this.#over || this.#stream.writableEnded) return;
    const packed = this.#gzip ? compress(buffer.subarray(start, end)) : undefined;
    if (packed !== undefined) {
      // Into a new buffer: the frame stays as it is, because it may be sent again on the next connection.
      buffer = Buffer.allocUnsafe(5 + packed.length);
      start = 5;
      end = start + packed.copy(buffer, start);
    }
    buffer[start - 5] = packed === undefined ? 0 : 1;
    buffer.writeUInt32BE(end - start, start - 4);
    this.#stream.write(buffer.subarray(start - 5, end), written);
  }
  /** Sends no more; the other side ends the call. */
  finish(): void {
    if (!this.#stream.writableEnded) this.#stream.end();
  }
  pause(): void {
    this.#stream.pause();
  }
  resume(): void {
    this.#stream.resume();
  }
  /** Ends it now. */
  end(error?: BelfryError): void {
    if (this.#over) return;
    this.#over = true;
    // The status overtakes the messages that wait in a paused stream, and a broken connection drops them.
    if (this.#status === 0 && this.#stream.readableLength > 0) this.#status = undefined;
    if (this.#shared) {
      this.#stream.close(http2.constants.NGHTTP2_CANCEL);
      // A stream that is paused would keep its unread data.
      this.#stream.destroy();
      this.#shared.retired ||= error?.code === 'TIMEOUT' || error?.code === 'CONNECTION_LOST';
      this.#shared.release();
    } else {
      this.#session.destroy();
    }
    if (error === undefined && this.#status === undefined) {
      error = new BelfryError('CONNECTION_LOST', `${this.#address} closed the connection`, { retryable: true });
    }
    if (this.#status !== undefined && this.#status !== 0) {
      error = this.#events.errorOf?.(this.#status, this.#message) ?? errorOfStatus(this.#status, this.#message);
    }
    this.#events.onEnd(error);
  }

  #lost(thrown: Error, { address, tls }: CallTarget): BelfryError {
    // The call was cancelled because of what happened to its connection.
    const error = thrown.cause instanceof Error ? thrown.cause : thrown;
    const code = (error as NodeJS.ErrnoException).code ?? '';
    const explained = this.#reached ? undefined : explainConnectFailure(error, tls !== undefined);
    if (explained !== undefined) {
      // A node that is starting or stopping resets connections, too.
      const retryable = code === 'ECONNRESET';
      return new BelfryError('CONNECTION_LOST', `${address}: ${explained}`, { retryable, told: true, cause: error });
    }
    if (code === 'ERR_HTTP2_ERROR' || code.startsWith('HPE_')) {
      return new BelfryError('PROTOCOL_ERROR', `${address} does not speak Belfry's protocol (${error.message})`, {
        cause: error,
      });
    }
    return new BelfryError('CONNECTION_LOST', error.message.includes(address) ? error.message : `${address}: ${error.message || code}`, {
      retryable: true,
      cause: error,
    });
  }
}

function decode(message: string): string {
  try {
    return decodeURIComponent(message);
  } catch {
    return message;
  }
}

// A node is known by the name that the client connects to, or by any that the application has given: the nodes of a
// cluster tell each other's plain addresses.
function identityOf(names: string[]) {
  return (host: string, certificate: tls.PeerCertificate): Error | undefined => {
    const wrong = tls.checkServerIdentity(host, certificate);
    if (wrong === undefined || names.some(name => !tls.checkServerIdentity(name, certificate))) return undefined;
    return wrong;
  };
}

// Cuts the chunks of a body into messages. One that lies within a chunk is a view of it, others are put together.
function deframer(events: CallEvents, gzip: boolean, fail: (error: BelfryError) => void): (chunk: Buffer) => void {
  const prefix = Buffer.alloc(5);
  let known = 0;
  let frame: Buffer | undefined;
  let filled = 0;
  // Nothing may be delivered behind a message that could not be read.
  let failed = false;
  const stop = (error: BelfryError): void => {
    failed = true;
    fail(error);
  };
  const deliver = (buffer: Buffer, start: number, end: number): void => {
    if (prefix[0] === 0) return events.onFrame(buffer, start, end);
    const message = inflate(buffer.subarray(start, end));
    if (message instanceof BelfryError) stop(message);
    else events.onFrame(message, 0, message.length);
  };
  return chunk => {
    let at = 0;
    while (at < chunk.length && !failed) {
      if (frame !== undefined) {
        const taken = chunk.copy(frame, filled, at);
        filled += taken;
        at += taken;
        if (filled < frame.length) return;
        const whole = frame;
        frame = undefined;
        deliver(whole, 0, filled);
        continue;
      }
      // Buffer.copy would allocate a view for these five bytes.
      while (known < 5 && at < chunk.length) prefix[known++] = chunk[at++];
      if (known < 5) return;
      known = 0;
      if (prefix[0] > (gzip ? 1 : 0)) return stop(new BelfryError('PROTOCOL_ERROR', 'the broker sent a compressed message'));
      const size = prefix.readUInt32BE(1);
      if (chunk.length - at >= size) {
        at += size;
        deliver(chunk, at - size, at);
      } else {
        frame = Buffer.allocUnsafeSlow(size);
        filled = 0;
      }
    }
  };
}
