// SPDX-License-Identifier: Apache-2.0
//
// A WebSocket that subscribes to one channel. It counts events by the lengths in frame headers, and skips their content: a
// client library would take more CPU time than the servers do, on the same processors.
import { randomBytes } from 'node:crypto';
import { connect } from 'node:net';

const [TEXT, CLOSE, PING, PONG] = [0x81, 0x88, 0x89, 0x8a];
const MASKED = 0x80;
// In place of a length: the length follows in two bytes, or in eight.
const [LONG, VERY_LONG] = [126, 127];
const NOTHING = Buffer.alloc(0);
const KEY = randomBytes(16).toString('base64');
// The payload then stays as it is.
const MASK = Buffer.alloc(4);
// All sockets read into this buffer.
const received = Buffer.alloc(256 << 10);

export class Subscriber {
  #socket;
  #channel;
  #load;
  #confirm;
  #upgraded = false;
  #subscribed = false;
  // The beginning of a frame that has to be read whole.
  #rest = NOTHING;
  // The bytes of a counted frame that have not arrived.
  #skip = 0;

  // `load` has `system`, `port`, the `size` of a payload, and `onEvents(count)`. With `onFrame(text)`, it also gets their frames.
  constructor(load, channel) {
    this.#load = load;
    this.#channel = channel;
    const callback = size => void this.#read(size);
    this.#socket = connect({ host: '127.0.0.1', port: load.port, noDelay: true, onread: { buffer: received, callback } });
    this.#socket.write(`GET ${load.system.path} HTTP/1.1\r\nHost: 127.0.0.1:${load.port}\r\nConnection: Upgrade\r\n` +
      `Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ${KEY}\r\n\r\n`);
    this.#socket.on('end', () => {
      throw new Error('the server closed a socket');
    });
    this.subscribed = new Promise(resolve => (this.#confirm = resolve));
  }

  #send(opcode, text) {
    if (text.length >= LONG) throw new Error(`too long for a short frame: ${text}`);
    this.#socket.write(Buffer.concat([Buffer.from([opcode, MASKED | text.length]), MASK, Buffer.from(text, 'latin1')]));
  }

  #answer(opcode, text) {
    if (opcode === PING) return this.#send(PONG, text);
    if (opcode === CLOSE) throw new Error(`the server closed a socket: ${text.slice(2)}`);
    const reply = this.#load.system.reply(text, this.#channel);
    if (reply) this.#send(TEXT, reply);
    if (this.#load.system.confirms(text)) {
      this.#subscribed = true;
      this.#confirm();
    }
  }

  // Where the frames begin, or -1 if the response is incomplete.
  #readUpgrade(bytes, size) {
    const text = bytes.toString('latin1', 0, size);
    const end = text.indexOf('\r\n\r\n');
    if (end < 0) return -1;
    if (!text.startsWith('HTTP/1.1 101')) throw new Error(`no WebSocket: ${text.replaceAll('\r\n', ' ')}`);
    this.#upgraded = true;
    return end + 4;
  }

  #read(arrived) {
    const { system, size: payload, onFrame } = this.#load;
    const bytes = this.#rest.length === 0 ? received : Buffer.concat([this.#rest, received.subarray(0, arrived)]);
    const size = this.#rest.length + arrived;
    let at = this.#upgraded ? this.#skip : Math.max(0, this.#readUpgrade(bytes, size));
    let events = 0;
    while (this.#upgraded && at + 2 <= size) {
      const short = bytes[at + 1];
      const begin = at + (short < LONG ? 2 : short < VERY_LONG ? 4 : 10);
      if (begin > size) break;
      const length = short < LONG ? short : short < VERY_LONG ? (bytes[at + 2] << 8) | bytes[at + 3] : bytes.readUInt32BE(at + 6);
      const hasEvents = this.#subscribed && length > payload;
      if (!hasEvents || onFrame) {
        if (begin + length > size) break;
        const text = bytes.toString('latin1', begin, begin + length);
        if (hasEvents) onFrame(text);
        else this.#answer(bytes[at], text);
      }
      if (hasEvents) events += system.eventsIn(length, this.#channel, payload);
      at = begin + length;
    }
    this.#skip = Math.max(0, at - size);
    this.#rest = at >= size ? NOTHING : Buffer.from(bytes.subarray(at, size));
    if (events > 0) this.#load.onEvents(events);
  }
}
