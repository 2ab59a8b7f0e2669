// SPDX-License-Identifier: Apache-2.0
// Packages that use more of Redis than Pub/Sub, at the URL of a Belfry node: the table of docs/connect/redis.md.
// Each test runs against redis-server first, which shows that it is right.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { after, before, describe, test } from "node:test";
import { Database } from "@hocuspocus/extension-database";
import { Redis as HocuspocusRedis } from "@hocuspocus/extension-redis";
import { HocuspocusProvider } from "@hocuspocus/provider";
import { Server as Hocuspocus } from "@hocuspocus/server";
import { createAdapter, createShardedAdapter } from "@socket.io/redis-adapter";
import { createAdapter as createStreamsAdapter } from "@socket.io/redis-streams-adapter";
import { Queue, QueueEvents, Worker } from "bullmq";
import { RedisStore as SessionStore } from "connect-redis";
import express from "express";
import { rateLimit } from "express-rate-limit";
import session from "express-session";
import { RedisPubSub } from "graphql-redis-subscriptions";
import { RedisStore as RateStore } from "rate-limit-redis";
import { createResumableStreamContext } from "resumable-stream";
import { Server } from "socket.io";
import { io } from "socket.io-client";
import WebSocket from "ws";
import * as Y from "yjs";
import { libraries } from "./redis_libraries.mjs";
import { systemsWithData } from "./redis_systems.mjs";
import { PATIENCE_MS, Stage, eventually } from "./support.mjs";

// Browsers have one, and so has Node from 22 on.
globalThis.WebSocket ??= WebSocket;

const soon = (emitter, event) => once(emitter, event, { signal: AbortSignal.timeout(PATIENCE_MS) });
const at = (url) => ({ host: new URL(url).hostname, port: Number(new URL(url).port) });

for (const [system, start] of Object.entries(systemsWithData)) {
  describe(system, { timeout: 3 * PATIENCE_MS }, () => {
    const stage = new Stage();
    const closing = [];
    let urls;

    // Closed after the test, the last first.
    const closes = (thing, close) => (closing.push(() => close(thing)), thing);
    // With a word to the server: packages still send something when they are closed.
    const client = async (url, library = "node-redis 5") =>
      closes(await libraries[library](url), (it) => it.quit()).library;
    async function serve(application) {
      const http = closes(createServer(application).listen(0, "127.0.0.1"), (it) => (it.closeAllConnections(), it.close()));
      await soon(http, "listening");
      return Object.assign(http, { url: `http://127.0.0.1:${http.address().port}` });
    }

    before(async () => ({ urls } = await start(stage)));
    after(() => stage.end());
    const check = (name, body) => test(name, async () => {
      try {
        await body();
      } finally {
        while (closing.length > 0) await closing.pop()();
      }
    });

    // Three servers, and a client at each, which hear each other.
    async function talk(adapterAt) {
      const servers = await Promise.all(urls.map(async (url) => {
        const http = await serve();
        const server = closes(new Server(http, { adapter: await adapterAt(url), connectionStateRecovery: {} }),
          (it) => it.close());
        server.on("connection", (socket) => socket.join("red"));
        return Object.assign(server, { url: http.url });
      }));
      const clients = await Promise.all(servers.map(async ({ url }) => {
        const socket = closes(io(url, { transports: ["websocket"], forceNew: true }), (it) => it.disconnect());
        socket.heard = [];
        socket.on("news", (word) => socket.heard.push(word));
        await soon(socket, "connect");
        return socket;
      }));
      await eventually("all hear each server", () => {
        servers.forEach((server, index) => server.to("red").emit("news", `from ${index}`));
        return clients.every(({ heard }) => [0, 1, 2].every((index) => heard.includes(`from ${index}`)));
      });
      return { servers, clients };
    }
    const two = async (url) => [await client(url, "ioredis 5"), await client(url, "ioredis 5")];

    check("Socket.IO, classic adapter", () => talk(async (url) => createAdapter(...await two(url))));
    check("Socket.IO, sharded adapter", () => talk(async (url) => createShardedAdapter(...await two(url))));
    check("Socket.IO, streams adapter, with connection state recovery", async () => {
      const { servers, clients } = await talk(async (url) => createStreamsAdapter(await client(url, "ioredis 5")));
      const [first, lost] = clients;
      const { id } = lost;
      const gone = soon(lost, "disconnect");
      lost.io.engine.close();
      await gone;
      servers[2].emit("news", "while it was away");
      await eventually("the others hear it", () => first.heard.includes("while it was away"));
      await eventually("it is back", () => lost.connected);
      assert.ok(lost.recovered, "it goes on where it was");
      assert.equal(lost.id, id);
      await eventually("it hears what it missed", () => lost.heard.includes("while it was away"));
    });

    check("graphql-redis-subscriptions", async () => {
      const [first, second] = urls.map((url) => closes(new RedisPubSub({ connection: at(url) }), (it) => it.close()));
      const heard = new Promise((done) => void first.subscribe("town", done));
      let last;
      heard.then((value) => (last = value));
      await eventually("it is heard", async () => (await second.publish("town", "hi"), last));
      assert.equal(last, "hi");
    });

    check("hocuspocus: a document typed on one server is stored, and there after both restarted", async () => {
      const stored = new Map();
      const name = `document-${urls[1]}`;
      const start = async (url) => {
        const redis = new HocuspocusRedis(at(url));
        const server = closes(new Hocuspocus({
          port: 0, quiet: true, debounce: 100, stopOnSignals: false,
          extensions: [
            redis,
            new Database({
              fetch: async ({ documentName }) => stored.get(documentName) ?? null,
              store: async ({ documentName, state }) => void stored.set(documentName, state),
            }),
          ],
        }), (it) => it.destroy());
        await server.listen();
        // ioredis loses a SUBSCRIBE that is sent while it still greets the server.
        await eventually("it is connected", () => [redis.pub, redis.sub].every(({ status }) => status === "ready"));
        return server;
      };
      const join = async (server) => {
        const document = new Y.Doc();
        const provider = closes(new HocuspocusProvider({
          url: `ws://127.0.0.1:${server.address.port}`, name, document,
        }), (it) => it.destroy());
        await eventually("it is in step", () => provider.synced);
        return document.getText("t");
      };
      const texts = await Promise.all((await Promise.all(urls.slice(0, 2).map(start))).map(join));
      texts[0].insert(0, "hello");
      await eventually("the other server shows it", () => texts[1].toString() === "hello");
      await eventually("it is stored", () => stored.has(name));
      while (closing.length > 0) await closing.pop()();
      assert.equal((await join(await start(urls[1]))).toString(), "hello");
    });

    check("connect-redis: a session is there on every server", async () => {
      const servers = await Promise.all(urls.map(async (url) => {
        const application = express();
        application.use(session({
          store: new SessionStore({ client: await client(url) }), secret: "s", resave: false, saveUninitialized: false,
        }));
        application.get("/", (request, response) => {
          request.session.views = (request.session.views ?? 0) + 1;
          response.send(String(request.session.views));
        });
        return serve(application);
      }));
      const first = await fetch(servers[0].url);
      const cookie = first.headers.get("set-cookie").split(";")[0];
      const views = [await first.text()];
      for (const { url } of servers) views.push(await (await fetch(url, { headers: { cookie } })).text());
      assert.deepEqual(views, ["1", "2", "3", "4"]);
    });

    check("rate-limit-redis: a limit holds for all servers together", async () => {
      const servers = await Promise.all(urls.map(async (url) => {
        const redis = await client(url);
        const application = express();
        application.use(rateLimit({
          windowMs: PATIENCE_MS, limit: 4, store: new RateStore({ sendCommand: (...words) => redis.sendCommand(words) }),
        }));
        application.get("/", (_, response) => response.send("in"));
        return serve(application);
      }));
      const codes = [];
      for (let number = 0; number < 6; number++) codes.push((await fetch(servers[number % 3].url)).status);
      assert.deepEqual(codes, [200, 200, 200, 200, 429, 429]);
    });

    check("resumable-stream: a second reader takes up a stream on another server", async () => {
      const context = async (url) => createResumableStreamContext({
        waitUntil: null, publisher: await client(url), subscriber: await client(url),
      });
      const [first, second] = [await context(urls[0]), await context(urls[1])];
      let controller;
      const made = new ReadableStream({ start: (it) => void (controller = it) });
      const id = `stream-${urls[1]}`;
      const own = (await first.createNewResumableStream(id, () => made)).getReader();
      controller.enqueue("one ");
      assert.equal((await own.read()).value, "one ");
      const other = (await second.resumeExistingStream(id)).getReader();
      assert.equal((await other.read()).value, "one ");
      controller.enqueue("two");
      controller.close();
      let rest = "";
      for (let part = await other.read(); !part.done; part = await other.read()) rest += part.value;
      assert.equal(rest, "two");
    });

    check("BullMQ: jobs of one server are done by another", async () => {
      const queue = closes(new Queue("sums", { connection: at(urls[0]) }), (it) => it.close());
      const events = closes(new QueueEvents("sums", { connection: at(urls[1]) }), (it) => it.close());
      closes(new Worker("sums", async ({ data }) => data[0] + data[1],
        { connection: { ...at(urls[2]), maxRetriesPerRequest: null } }), (it) => it.close());
      await events.waitUntilReady();
      const jobs = await queue.addBulk([[1, 2], [3, 4]].map((data) => ({ name: "sum", data })));
      jobs.push(await queue.add("later", [5, 6], { delay: 50 }));
      assert.deepEqual(await Promise.all(jobs.map((job) => job.waitUntilFinished(events, PATIENCE_MS))), [3, 7, 11]);
    });
  });
}
