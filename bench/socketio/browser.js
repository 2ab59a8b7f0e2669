// SPDX-License-Identifier: Apache-2.0
import { WebSocket } from './websocket.js';

/** As much of a Socket.IO client as the load needs, so that a thousand of them leave time for the servers. */
export class Browser {
  #socket;
  #room;
  #session = {};
  // With recovery: the highest number of a packet from each server.
  #numbers;
  // Packets that a later one has overtaken, as "SERVER NUMBER".
  #skipped = new Set();
  #ready;
  recovered = false;
  /** Packets that arrived again. They are not passed to `onNews`. */
  repeated = 0;
  /** Packets that arrived after a later one. */
  late = 0;

  /** `onNews`: called for each packet with the server that sent it, and when it was due. */
  constructor(room, recovery, onNews) {
    this.#room = room;
    this.#numbers = recovery ? new Map() : undefined;
    this.onNews = onNews;
  }

  /** Resolves when the server has put this browser into its room, or has recovered its session. */
  connect(port) {
    this.#socket = new WebSocket(port, '/socket.io/?EIO=4&transport=websocket', text => this.#receive(text));
    return new Promise(resolve => (this.#ready = resolve));
  }
  /** Ends the session and the connection. */
  leave() {
    this.#session = {};
    this.#socket.send('41');
    return this.#socket.close();
  }
  /** Ends only the connection. */
  drop() {
    this.#socket.close();
  }
  /** Packets that have not arrived, although a later one has. */
  get missing() {
    return this.#skipped.size;
  }
  get lost() {
    return this.#socket.closed;
  }

  #receive(text) {
    if (text.startsWith('42["news",')) return this.#news(text);
    if (text === '2') return this.#socket.send('3');
    if (text.startsWith('0')) return this.#socket.send(`40${JSON.stringify({ room: this.#room, ...this.#session })}`);
    if (text.startsWith('40')) {
      const { pid } = JSON.parse(text.slice(2));
      this.recovered = pid !== undefined && pid === this.#session.pid;
      this.#session.pid = pid;
      if (this.recovered) this.#ready();
    } else if (text.startsWith('42["joined"')) {
      if (this.#numbers !== undefined) this.#session.offset = JSON.parse(text.slice(2)).at(-1);
      this.#ready();
    }
  }
  #news(text) {
    // 42["news",SERVER,NUMBER,DUE,PAYLOAD] or, with recovery, 42["news",SERVER,NUMBER,DUE,PAYLOAD,"OFFSET"]
    const server = Number(text[10]);
    const dueAt = text.indexOf(',', 12) + 1;
    const due = Number(text.slice(dueAt, text.indexOf(',', dueAt)));
    if (this.#numbers === undefined) return this.onNews(server, due);
    const number = Number(text.slice(12, dueAt - 1));
    const last = this.#numbers.get(server) ?? number - 1;
    this.#session.offset = text.slice(text.lastIndexOf(',') + 2, -2);
    if (number > last) {
      for (let skipped = last + 1; skipped < number; skipped++) this.#skipped.add(`${server} ${skipped}`);
      this.#numbers.set(server, number);
    } else if (this.#skipped.delete(`${server} ${number}`)) {
      ++this.late;
    } else {
      return void ++this.repeated;
    }
    this.onNews(server, due);
  }
}
