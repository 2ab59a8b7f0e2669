// SPDX-License-Identifier: Apache-2.0
// The client libraries of Redis for JavaScript, in their versions and protocols, and one way to say the same with each.
import { once } from "node:events";
import { Redis as Redis5 } from "ioredis5";
import { Redis as Redis6 } from "ioredis";
import { createClient as createClient4 } from "redis4";
import { createClient as createClient5 } from "redis5";
import { createClient as createClient6 } from "redis";

// What a client has heard is in `heard`: [kind, channel, payload]. The kinds are those of the protocol: "message",
// "pmessage" for a pattern, and "smessage" for a shard channel. `library` is the client as its library makes it.
class NodeRedis {
  heard = [];

  constructor(library) {
    this.library = library;
    library.on("error", () => {}); // It connects again by itself.
  }
  static async open(createClient, options) {
    const client = new NodeRedis(createClient(options));
    await client.library.connect();
    return client;
  }
  subscribe(kind, ...names) {
    const method = { message: "subscribe", pmessage: "pSubscribe", smessage: "sSubscribe" }[kind];
    return this.library[method](names, (payload, channel) => this.heard.push([kind, String(channel), payload]), true);
  }
  unsubscribe(kind, ...names) {
    const method = { message: "unsubscribe", pmessage: "pUnsubscribe", smessage: "sUnsubscribe" }[kind];
    return this.library[method](names);
  }
  publish(channel, payload) {
    return this.library.publish(channel, payload);
  }
  publishToShard(channel, payload) {
    return this.library.sPublish(channel, payload);
  }
  command(...words) {
    return this.library.sendCommand(words);
  }
  quit() {
    return this.library.quit();
  }
  // Without a word to the server, if it is still connected.
  async drop() {
    if (this.library.isOpen) await this.library.disconnect();
  }
}

class IoRedis {
  heard = [];

  constructor(library) {
    this.library = library;
    library.on("error", () => {}); // It connects again by itself.
    library.on("messageBuffer", (channel, payload) => this.heard.push(["message", String(channel), payload]));
    library.on("pmessageBuffer", (_, channel, payload) => this.heard.push(["pmessage", String(channel), payload]));
    library.on("smessageBuffer", (channel, payload) => this.heard.push(["smessage", String(channel), payload]));
  }
  static async open(Redis, { url, ...options }) {
    const client = new IoRedis(new Redis(url, options));
    await once(client.library, "ready");
    return client;
  }
  subscribe(kind, ...names) {
    const method = { message: "subscribe", pmessage: "psubscribe", smessage: "ssubscribe" }[kind];
    return this.library[method](...names);
  }
  unsubscribe(kind, ...names) {
    const method = { message: "unsubscribe", pmessage: "punsubscribe", smessage: "sunsubscribe" }[kind];
    return this.library[method](...names);
  }
  publish(channel, payload) {
    return this.library.publish(channel, payload);
  }
  publishToShard(channel, payload) {
    return this.library.spublish(channel, payload);
  }
  command(...words) {
    return this.library.call(...words);
  }
  quit() {
    return this.library.quit();
  }
  async drop() {
    this.library.disconnect();
  }
}

// Each makes a client that is connected to a URL.
export const libraries = {
  "node-redis 4": (url) => NodeRedis.open(createClient4, { url }),
  "node-redis 5": (url) => NodeRedis.open(createClient5, { url }),
  "node-redis 5, RESP3": (url) => NodeRedis.open(createClient5, { url, RESP: 3 }),
  "node-redis 6, RESP2": (url) => NodeRedis.open(createClient6, { url, RESP: 2 }),
  "node-redis 6": (url) => NodeRedis.open(createClient6, { url }),
  "ioredis 5": (url) => IoRedis.open(Redis5, { url }),
  "ioredis 6, RESP2": (url) => IoRedis.open(Redis6, { url, protocol: 2 }),
  "ioredis 6": (url) => IoRedis.open(Redis6, { url }),
};
