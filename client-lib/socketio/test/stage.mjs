// SPDX-License-Identifier: Apache-2.0
// What these tests share: Socket.IO servers, each with a connection of its own to a broker, and browsers.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createAdapter } from 'belfry-socketio';
import { Server } from 'socket.io';
import { io } from 'socket.io-client';
import { eventually, Stage as Brokers } from '../../node/test/stage.mjs';

export { eventually };

const PATIENCE = 60_000;
export const soon = (emitter, event) => once(emitter, event, { signal: AbortSignal.timeout(PATIENCE) });

/** As a load balancer does: the browser's next connection is to this server. */
export function route(browser, { url }) {
  browser.io.uri = url;
}

const LOG = '[[topics]]\nmatch = "socketio.log.>"\nreplay = "disk"\nretain_age = "10m"\n';

export class Stage extends Brokers {
  #log = '';

  /** A Socket.IO server in this process. A browser says in which rooms it wants to be. */
  async server(broker, options = {}) {
    return this.serverOn(await this.connect(broker), options);
  }
  async serverOn(client, options) {
    const web = createServer().listen(0, '127.0.0.1');
    await soon(web, 'listening');
    const server = new Server(web, { adapter: createAdapter(client), ...options });
    this.programs.push({ end: () => server.close() });
    server.on('connection', async socket => {
      socket.data.name = socket.handshake.auth.name;
      await socket.join(socket.handshake.auth.rooms ?? []);
      if (!socket.handshake.auth.quiet) socket.emit('joined');
    });
    await Promise.all([server.of('/').adapter.serverCount(), server.of('/').adapter.init()]);
    return Object.assign(server, { client, url: `http://127.0.0.1:${web.address().port}` });
  }

  /** One in a process of its own: server.mjs. */
  async serverProcess(broker, options = {}) {
    const child = fork(new URL('server.mjs', import.meta.url), [broker.address, JSON.stringify(options)]);
    const exited = once(child, 'exit');
    const kill = () => (child.kill('SIGKILL'), exited);
    this.programs.push({ end: kill });
    const [url] = await soon(child, 'message');
    const emit = (room, ...news) => child.send([room, ...news]);
    const fetchNames = async () => (child.send('names'), (await soon(child, 'message'))[0]);
    return { url, kill, emit, fetchNames, signal: name => child.kill(name) };
  }

  /** `heard`: the values of all events "news" so far. */
  async browser(server, name, rooms = [], options = {}) {
    const { namespace = '', quiet = false, ...more } = options;
    const socket = io(server.url + namespace, {
      transports: ['websocket'], auth: { name, rooms, quiet }, forceNew: true, reconnectionDelay: 10, reconnectionDelayMax: 50, ...more,
    });
    this.programs.push({ end: () => socket.disconnect() });
    const browser = Object.assign(socket, { name, heard: [] });
    socket.on('news', (...values) => browser.heard.push(values));
    socket.on('ask', answer => answer(name));
    await soon(socket, quiet ? 'connect' : 'joined');
    return browser;
  }

  /** A broker that keeps what browsers may miss. */
  brokerWithLog() {
    this.#log = LOG;
    return this.broker();
  }
  /** Three nodes, each with a copy of that. */
  async clusterWithLog() {
    this.#log = `${LOG}replicas = 3\n`;
    return this.cluster(['cluster.nodes=["a", "b", "c"]']);
  }
  broker(options) {
    return super.broker({ config: this.#log, ...options });
  }
}
