// SPDX-License-Identifier: Apache-2.0
// Nodes with Pusher apps, and the servers around them: a load balancer and a receiver of webhooks.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { renameSync, writeFileSync } from "node:fs";
import { createServer as createHttpServer } from "node:http";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import PusherServer from "pusher";
import { HOST, Stage, bin, eventually, freePorts } from "../node/support.mjs";

export const appOf = (id, settings = {}) => ({ id, key: `${id}-key`, secret: `${id}-secret`, ...settings });
export const SHOP = appOf("shop", { client_events: true, resume: "10m" });

// The port and host of the receiver in ../stores/webhooks-1. What has been posted is recorded for each URL.
export const STORED_RECEIVER = [7477, "127.0.0.77"];

// What presence channels, cache channels and resuming need.
export const topicsOf = ({ id }) => [
  { match: `${id}.members.>`, replay: "disk", keys: 10000 },
  { match: `${id}.cache.>`, replay: "memory", retain_messages: 100 },
  { match: `${id}.events.>`, replay: "disk" },
];

// Without users, a node with an app serves none of its other HTTP routes.
const EVERYBODY = { name: "default", publish: [">"], subscribe: [">"], read: [">"], operate: [">"], administer: [">"] };

// A stage that ends with the test.
export function stageOf(t) {
  const stage = new Stage();
  t.after(() => stage.end());
  return stage;
}

export const atEnd = (stage, end) => stage.programs.push({ end });

const table = (name, values) =>
  `[[${name}]]\n${Object.entries(values).map(([key, value]) => `${key} = ${JSON.stringify(value)}\n`).join("")}`;

export class Node {
  // `tables`: { apps, topics, users, webhooks }. The first app is the one that clients use unless they name another.
  static async start(stage, { id = "a", sets = [], flags = [], ...tables } = {}) {
    const node = Object.assign(new Node(), { stage, id });
    node.configure(tables);
    const listeners = ["grpc", "peer", "http", "redis", "web"].filter((name) => !sets.some((set) => set.startsWith(`listen.${name}=`)));
    const all = [...listeners.map((name) => `listen.${name}=${HOST}:0`), `node.id=${id}`, `node.data_dir=data-${id}`,
      "store.ballast=0B", ...sets];
    node.start = async () => {
      const args = ["--config", `${id}.toml`, ...flags, ...all.flatMap((set) => ["--set", set])];
      Object.assign(node, await stage.start(id, "belfryd", args));
      node.url = `http://${HOST}:${node.ports.web}`;
      atEnd(stage, node.kill);
      await node.belfry("wait");
    };
    await node.start();
    return node;
  }

  configure({ apps = [SHOP], topics = apps.flatMap(topicsOf), users = [EVERYBODY], webhooks = [] }) {
    const write = (name, content) => {
      const path = join(this.stage.folder, name);
      writeFileSync(`${path}.new`, content, { mode: 0o600 });
      renameSync(`${path}.new`, path);
      return path;
    };
    const pushers = apps.map(({ secret, old, ...app }) => ({ ...app, secret_file: write(`${this.id}-${app.id}.secret`, `${secret}\n`),
      ...(old && { old_secret_file: write(`${this.id}-${app.id}.old`, old) }) }));
    const tables = Object.entries({ pusher: pushers, topics, users, webhooks }).flatMap(([name, rows]) => rows.map((row) => table(name, row)));
    write(`${this.id}.toml`, `[node]\n${tables.join("")}`);
    this.app = apps[0];
  }

  // Whether the node has accepted the configuration.
  async reload(tables) {
    const results = () => this.log().match(/ (reloaded|reload failed)\b/g) ?? [];
    const before = results().length;
    this.configure(tables);
    this.signal("SIGHUP");
    return await eventually("the node reloads", () => results()[before]) === " reloaded";
  }

  // What the command prints with --json.
  async belfry(...words) {
    const common = ["--json", "--timeout", "60s", "--server", `${HOST}:${this.ports.grpc}`];
    const { stdout } = await promisify(execFile)(join(bin, "belfry"), [...common, ...words]);
    return stdout.split("\n").filter((line) => line.startsWith("{")).map((line) => JSON.parse(line));
  }

  async metric(name) {
    const page = await (await fetch(`http://${HOST}:${this.ports.http}/metrics`)).text();
    return Number(page.split("\n").find((line) => line.startsWith(`${name} `))?.slice(name.length));
  }

  // Pusher's server library.
  server({ id, key, secret } = this.app) {
    const encryptionMasterKeyBase64 = Buffer.alloc(32, 7).toString("base64");
    return new PusherServer({ host: HOST, port: this.ports.web, appId: id, key, secret, encryptionMasterKeyBase64 });
  }

  async get(path, params, app) {
    return (await this.server(app).get({ path, params })).json();
  }

  async users(channel) {
    return (await this.get(`/channels/${channel}/users`)).users.map(({ id }) => id).sort();
  }

  // By the HTTP API that is not Pusher's.
  async publish(messages) {
    const response = await fetch(`${this.url}/publish`, { method: "POST", body: JSON.stringify(messages) });
    assert.equal(response.status, 200, await response.text());
  }
}

export async function startCluster(stage, { sets = [], ...tables } = {}) {
  const peers = (await freePorts(3)).map((port) => `${HOST}:${port}`);
  const nodes = await Promise.all(["a", "b", "c"].map((id, index) =>
    Node.start(stage, { id, ...tables, sets: [`listen.peer=${peers[index]}`, `cluster.seeds=${peers}`, "security.insecure=true", ...sets] })));
  await Promise.all(nodes.map((node) => node.belfry("wait", "--replicas")));
  return nodes;
}

async function listen(stage, server, port = 0, host = HOST) {
  await once(server.listen(port, host), "listening");
  atEnd(stage, () => server.close());
  return server.address().port;
}

// Passes connections on to `nodes` in turn. While there are none, connections wait: after a refused connection, pusher-js
// would pause for 15 s.
export class Balancer {
  #clients = new Set();
  #turn = 0;

  static async start(stage, nodes) {
    const balancer = Object.assign(new Balancer(), { nodes });
    balancer.port = await listen(stage, createServer((client) => balancer.#pass(client)));
    atEnd(stage, () => balancer.cut());
    return balancer;
  }

  async #pass(client) {
    this.#clients.add(client);
    client.on("error", () => {}).on("close", () => this.#clients.delete(client));
    await eventually("the balancer has a node", () => client.destroyed || this.nodes.length > 0);
    if (client.destroyed) return;
    const node = connect(this.nodes[this.#turn++ % this.nodes.length].ports.web, HOST);
    node.on("error", () => client.destroy());
    client.on("close", () => node.destroy());
    client.pipe(node).pipe(client);
  }

  // Ends all connections without a close frame. What is on its way is lost.
  cut() {
    for (const client of this.#clients) client.destroy();
  }
}

// An application's endpoint for webhooks.
export class Receiver {
  // Of all requests: { url, headers, rawBody, status }.
  requests = [];
  // The status for a request's body; 0 breaks the connection.
  answer = () => 200;

  static async start(stage, port = 0, host = HOST) {
    const receiver = new Receiver();
    const server = createHttpServer(async (request, response) => {
      const rawBody = await text(request).catch(() => undefined);
      if (rawBody === undefined) return;
      const status = receiver.answer(rawBody);
      receiver.requests.push({ url: request.url, headers: request.headers, rawBody, status });
      if (status === 0) request.socket.destroy();
      else response.writeHead(status, { location: "/elsewhere" }).end();
    });
    receiver.url = `http://${host}:${await listen(stage, server, port, host)}/hooks?from=belfry`;
    atEnd(stage, () => server.closeAllConnections());
    return receiver;
  }

  // Those that it has accepted.
  events(channel) {
    const accepted = this.requests.filter(({ status }) => status >= 200 && status < 300);
    return accepted.flatMap(({ rawBody }) => JSON.parse(rawBody).events).filter((event) => event.channel === channel);
  }

  names(channel) {
    return this.events(channel).map(({ name, user_id: user }) => (user ? `${name} ${user}` : name));
  }

  gets(channel, name, patience) {
    return eventually(`the webhook ${name} of ${channel}`, () => this.events(channel).find((event) => event.name === name), patience);
  }
}
