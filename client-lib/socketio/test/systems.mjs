// SPDX-License-Identifier: Apache-2.0
// What an application can run on: Redis with Socket.IO's own adapter, or Belfry with this one.
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { createAdapter } from '@socket.io/redis-adapter';
import { Emitter } from '@socket.io/redis-emitter';
import { createClient } from 'redis';
import { Server } from 'socket.io';
import { io } from 'socket.io-client';
import { systems as redisSystems } from '../../../tests/integration/node/redis_systems.mjs';
import { eventually, soon } from './stage.mjs';

const require = createRequire(import.meta.url);
// In ms: a subscription reaches the broker this late, so that it loses every race that the adapter allows.
const SUBSCRIPTION_LATENCY = 25;

/** A copy of the package that shares no state with others, as in another process. */
function loadPackage() {
  const folder = dirname(require.resolve('belfry-socketio'));
  for (const file of Object.keys(require.cache)) if (file.startsWith(folder)) delete require.cache[file];
  return require('belfry-socketio');
}

/**
 * A system has `link(stage, number)`, which connects one more process and returns its `adapter(options)` and `emitter(options)`.
 * `together`: the link shares its process with the others that say so.
 */
export async function redis(stage) {
  const { urls: [url] } = await redisSystems['redis-server'](stage);
  return {
    async link({ programs }) {
      const clients = [createClient({ url }), createClient({ url })];
      await Promise.all(clients.map(client => client.on('error', () => {}).connect()));
      programs.push({ end: () => Promise.all(clients.map(client => client.close())) });
      return { adapter: options => createAdapter(...clients, options), emitter: options => new Emitter(clients[0], options) };
    },
  };
}

export function belfry(nodes) {
  const shared = loadPackage();
  return {
    async link(stage, number, together) {
      const { createAdapter, Emitter } = together ? shared : loadPackage();
      const client = await stage.connect(nodes[number % nodes.length], { onNotice() {} });
      const subscribe = client.subscribe.bind(client);
      client.subscribe = (filter, ...rest) => {
        const isOfRoom = /\.(room|all)\./.test(filter.topic ?? filter);
        return isOfRoom ? delay(SUBSCRIPTION_LATENCY).then(() => subscribe(filter, ...rest)) : subscribe(filter, ...rest);
      };
      return {
        client, adapter: options => createAdapter(client, options), emitter: options => new Emitter(client, options),
      };
    },
  };
}

let applications = 0;

/** The servers, emitters and browsers of one test. They have a prefix of their own, and end with the test. */
export class Application {
  #system;
  #stage;
  #links = 0;
  #servers = [];
  key = `application${++applications}`;

  constructor(t, system, stage) {
    this.#system = system;
    this.#stage = stage;
    const before = stage.programs.length;
    t.after(async () => {
      for (const program of stage.programs.splice(before).reverse()) await program.end();
    });
  }

  /** `adapter`: its options. `Kind`: the class of the server. All other options are the server's. */
  async server({ adapter, together, Kind = Server, ...options } = {}) {
    const link = await this.#system.link(this.#stage, this.#links++, together);
    const web = createServer().listen(0, '127.0.0.1');
    await soon(web, 'listening');
    const server = new Kind(web, { ...options, adapter: link.adapter({ key: this.key, ...adapter }) });
    this.#stage.programs.push({ end: () => (web.closeAllConnections(), server.close()) });
    if (adapter?.key === undefined) this.#servers.push(server);
    await eventually('the servers know each other', async () =>
      (await Promise.all(this.#servers.map(each => each.of('/').adapter.serverCount()))).every(count => count === this.#servers.length));
    return Object.assign(server, { link, url: `http://127.0.0.1:${web.address().port}` });
  }
  async servers(count, options) {
    const servers = [];
    while (servers.length < count) servers.push(await this.server(options));
    return servers;
  }
  async emitter(options) {
    return (await this.#system.link(this.#stage, this.#links++)).emitter({ key: this.key, ...options });
  }

  /** A browser that is not connected yet. `next(event)` resolves to the values of the next such event, even if it has arrived already. */
  open(server, { namespace = '', ...options } = {}) {
    const socket = io(server.url + namespace, { transports: ['websocket'], forceNew: true, reconnection: false, ...options });
    this.#stage.programs.push({ end: () => socket.disconnect() });
    const events = [];
    socket.onAny((...event) => events.push(event));
    async function next(name) {
      await eventually(`the browser receives "${name}"`, () => events.some(([event]) => event === name));
      return events.splice(events.findIndex(([event]) => event === name), 1)[0].slice(1);
    }
    return Object.assign(socket, { events, next });
  }
  /** `remote`: its socket on the server. */
  async browser(server, options = {}) {
    const browser = this.open(server, options);
    await soon(browser, 'connect');
    return Object.assign(browser, { remote: server.of(options.namespace ?? '/').sockets.get(browser.id) });
  }
}
