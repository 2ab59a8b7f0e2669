// SPDX-License-Identifier: Apache-2.0
//
// A WebSocket client for short text messages. The package ws takes more CPU time to read a packet than a server takes to send it, and
// all processes of the benchmark share the same processors.
import { randomBytes } from 'node:crypto';
import { connect } from 'node:net';

const TEXT = 0x81;
const MASKED = 0x80;
// In place of a length: the length follows in two bytes.
const LONG = 126;
const NOTHING = Buffer.alloc(0);
const KEY = randomBytes(16).toString('base64');
const MASK = randomBytes(4);
// All connections read into this buffer.
const received = Buffer.alloc(64 << 10);

export class WebSocket {
  #socket;
  #onText;
  #upgraded = false;
  // The beginning of a frame whose end has not arrived.
  #rest = NOTHING;

  constructor(port, path, onText) {
    this.#onText = onText;
    const callback = size => void this.#read(received.subarray(0, size));
    this.#socket = connect({ host: '127.0.0.1', port, noDelay: true, onread: { buffer: received, callback } });
    this.#socket.on('error', () => {});
    this.#socket.write(`GET ${path} HTTP/1.1\r\nHost: 127.0.0.1:${port}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n` +
      `Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ${KEY}\r\n\r\n`);
    this.closed = new Promise(resolve => this.#socket.once('close', resolve));
  }

  send(text) {
    const bytes = Buffer.from(text);
    const length = bytes.length < LONG ? [MASKED | bytes.length] : [MASKED | LONG, bytes.length >> 8, bytes.length & 255];
    this.#socket.write(Buffer.concat([Buffer.from([TEXT, ...length]), MASK, bytes.map((byte, at) => byte ^ MASK[at % 4])]));
  }
  close() {
    this.#socket.end();
    return this.closed;
  }

  #read(chunk) {
    const bytes = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    let at = 0;
    if (!this.#upgraded) {
      const end = bytes.indexOf('\r\n\r\n');
      this.#upgraded = end >= 0;
      if (this.#upgraded) at = end + 4;
    }
    while (this.#upgraded && at + 2 <= bytes.length) {
      const short = bytes[at + 1];
      if (short > LONG) throw new Error('a frame is masked, or longer than 64 KiB');
      const begin = at + (short === LONG ? 4 : 2);
      if (begin > bytes.length) break;
      const end = begin + (short === LONG ? bytes.readUInt16BE(at + 2) : short);
      if (end > bytes.length) break;
      if (bytes[at] === TEXT) this.#onText(bytes.toString('latin1', begin, end));
      at = end;
    }
    this.#rest = at === bytes.length ? NOTHING : Buffer.from(bytes.subarray(at));
  }
}
