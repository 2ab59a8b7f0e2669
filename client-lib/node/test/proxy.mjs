// SPDX-License-Identifier: Apache-2.0
// A TCP proxy in front of a broker, for the network faults that a test wants.
import { once } from 'node:events';
import net from 'node:net';
import { pipeline } from 'node:stream';

export class Proxy {
  #server;
  #links = new Set();
  #idleLimit = 0;
  #pieces = 0;
  #held = false;
  #refuses = false;
  /** Connections so far. */
  accepted = 0;
  /** How often clients have sent something. */
  chunks = 0;
  /** Bytes from clients, and to them. */
  sent = 0;
  received = 0;

  /**
   * `idleLimit`: connections that are silent for so many ms are cut. `listen`: another address than the broker's. `pieces`:
   * data is passed on in pieces of so many bytes.
   */
  static async to(host, port, { idleLimit = 0, listen = host, pieces = 0 } = {}) {
    const proxy = new Proxy();
    proxy.#idleLimit = idleLimit;
    proxy.#pieces = pieces;
    proxy.#server = net.createServer({ pauseOnConnect: true }, client => proxy.#link(client, host, port)).listen(0, listen);
    await once(proxy.#server, 'listening');
    proxy.address = `${listen}:${proxy.#server.address().port}`;
    return proxy;
  }

  #link(client, host, port) {
    ++this.accepted;
    if (this.#refuses) return client.destroy();
    const broker = net.connect(port, host);
    const link = { client, broker };
    this.#links.add(link);
    for (const [from, to] of [[client, broker], [broker, client]]) {
      from.on('error', () => {});
      from.on('close', () => {
        this.#links.delete(link);
        to.destroy();
      });
    }
    client.setTimeout(this.#idleLimit, () => client.destroy());
    if (this.#held) return;
    if (this.#pieces > 0) crumble(link, this.#pieces);
    else join(link);
    client.on('data', chunk => {
      ++this.chunks;
      this.sent += chunk.length;
    });
    broker.on('data', chunk => (this.received += chunk.length));
  }

  /** All connections break. */
  cut() {
    for (const { client } of this.#links) client.resetAndDestroy();
  }
  /** Connections stay open, but nothing gets through any more, in either direction. */
  hold() {
    this.#held = true;
    for (const { client, broker } of this.#links) {
      client.unpipe(broker).pause();
      broker.unpipe(client).pause();
    }
  }
  release() {
    this.#held = false;
    this.#links.forEach(join);
  }
  /** Whether new connections are closed at once. */
  refuse(refuses) {
    this.#refuses = refuses;
  }
  async end() {
    this.#server.close();
    this.cut();
  }
}

function join({ client, broker }) {
  client.pipe(broker);
  broker.pipe(client);
}

function crumble({ client, broker }, pieces) {
  for (const [from, to] of [[client, broker], [broker, client]]) {
    pipeline(from, async function* (chunks) {
      for await (const chunk of chunks) {
        for (let at = 0; at < chunk.length; at += pieces) {
          yield chunk.subarray(at, at + pieces);
          await new Promise(setImmediate);
        }
      }
    }, to, () => {});
  }
}
