// SPDX-License-Identifier: Apache-2.0
// Operating a node with sockets: reloads, proxies, users, sessions, metrics, --dev, and what remains afterwards.
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import { promisify } from "node:util";
import { HOST, eventually, freePorts } from "../node/support.mjs";
import { Browser, Numbers, Socket, becomes, memberOf, range, resumeScriptOf } from "./clients.mjs";
import { Node, SHOP, appOf, atEnd, stageOf, topicsOf } from "./nodes.mjs";

const BLOG = appOf("blog");
const from = (address) => ({ headers: { "x-forwarded-for": address } });

test("a break of the relay from Redis is a gap in events, and closes no signed-in socket", async (t) => {
  const stage = stageOf(t);
  const [port] = await freePorts(1);
  const redis = spawn("redis-server", ["--bind", HOST, "--port", String(port), "--save", ""], { cwd: stage.folder, stdio: "ignore" });
  atEnd(stage, () => redis.kill("SIGKILL"));
  const node = await Node.start(stage, { apps: [appOf("shop", { client_events: true })], sets: [`redis.upstream=${HOST}:${port}`] });
  await becomes(() => node.metric("belfry_redis_upstream_relays"), 1);
  const socket = await Socket.connect(node);
  await socket.signIn({ id: "ann" });
  await socket.subscribe("private-a");
  await promisify(execFile)("redis-cli", ["-h", HOST, "-p", String(port), "CLIENT", "KILL", "TYPE", "pubsub"]);
  await socket.next("pusher:gap");
  await socket.ping();
  assert.deepEqual(socket.all("pusher:client_gap"), []);
});

test("a reload changes the secret and the limits of sockets that stay connected", async (t) => {
  const node = await Node.start(stageOf(t));
  const socket = await Socket.connect(node);
  await socket.subscribe("private-a");
  assert.ok(await node.reload({ apps: [{ ...SHOP, secret: "another-secret", client_events: false, channels: 2 }] }));
  await assert.rejects(socket.server.trigger("private-a", "e", "old"), { status: 401 });
  await node.server().trigger("private-a", "e", "new");
  assert.equal((await socket.next("e")).data, "new");

  assert.equal((await socket.request(socket.signed("private-b"))).status, 401);
  socket.server = node.server();
  await socket.subscribe("private-b");
  assert.match((await socket.request({ channel: "c" })).error, /pusher\.channels/);
  socket.send("client-e", {}, "private-a");
  assert.match((await socket.next("pusher:error")).data.message, /client_events/);
});

test("two secrets are valid during a rotation, and client events reach earlier sockets", async (t) => {
  const node = await Node.start(stageOf(t), { apps: [{ ...SHOP, client_events: false }] });
  const earlier = await Socket.connect(node);
  await earlier.subscribe("private-a");
  assert.ok(await node.reload({ apps: [{ ...SHOP, secret: "another-secret", old: SHOP.secret }] }));
  for (const app of [SHOP, node.app]) {
    const socket = await Socket.connect(node, { app });
    await socket.subscribe("private-a");
    await socket.server.trigger("private-a", "e", "");
    socket.send("client-e", {}, "private-a");
    await earlier.next("client-e");
  }
  await assert.rejects(node.server({ ...SHOP, secret: "wrong" }).trigger("a", "e", ""), { status: 401 });
  assert.deepEqual(await (await fetch(`${node.url}/up`)).json(), { health: "OK" });
});

test("a refused origin is in the log, and a refused subscription in belfry why", async (t) => {
  const node = await Node.start(stageOf(t), { sets: ["web.origins=https://ws.shop.example"] });
  await assert.rejects(Socket.connect(node, { origin: "https://other.example" }), /403/);
  await eventually("it is logged", () => /WebSocket refused.*other\.example/.test(node.log()));
  const socket = await Socket.connect(node, { origin: "https://ws.shop.example:443" });
  await socket.request({ channel: "private-a", auth: "shop-key:0" });
  await assert.rejects(node.belfry("why", socket.id, "shop.events.private-a"), { stdout: /"reason":"refused"/ });
});

test("a reload adds and removes apps and keys, unless it is invalid", async (t) => {
  const topics = [SHOP, BLOG].flatMap(topicsOf);
  const node = await Node.start(stageOf(t), { apps: [], topics });
  assert.ok(await node.reload({ apps: [SHOP, BLOG] }));
  const [shop, blog] = [await Socket.connect(node), await Socket.connect(node, { app: BLOG })];
  await blog.subscribe("presence-a", memberOf("ann"));

  for (const wrong of [{ secret: "" }, { id: "a.b" }, { key: SHOP.key }, { id: SHOP.id }, { webhook_url: "ftp://127.0.0.2/" }, { webhook_events: ["other"] }]) {
    assert.equal(await node.reload({ apps: [SHOP, { ...BLOG, ...wrong }], topics }), false, JSON.stringify(wrong));
  }
  await blog.server.trigger("presence-a", "e", "");
  await blog.next("e");

  assert.ok(await node.reload({ apps: [SHOP], topics }));
  assert.equal(await blog.closed(), 4001);
  assert.equal(await (await Socket.connect(node, { app: BLOG })).closed(), 4001);
  await assert.rejects(blog.server.trigger("a", "e", ""), { status: 404 });
  await shop.ping();

  assert.ok(await node.reload({ apps: [{ ...SHOP, key: "another-key" }], topics }));
  assert.equal(await shop.closed(), 4001);
  const last = await Socket.connect(node);
  await last.subscribe("a");
  assert.ok(await node.reload({ apps: [], topics }));
  assert.equal(await last.closed(), 4001);
  await becomes(() => node.belfry("sessions"), []);
});

test("behind a proxy, strangers reach only Pusher's routes", async (t) => {
  const node = await Node.start(stageOf(t), { users: [], sets: ["web.behind_proxy=true"] });
  const socket = await Socket.connect(node, from("203.0.113.9, 192.0.2.1"));
  await socket.subscribe("news");
  assert.match((await node.belfry("sessions"))[0].address, /^192\.0\.2\.1\b/);
  for (const headers of [{}, from("192.0.2.1").headers]) {
    for (const route of ["POST /publish", "GET /subscribe", "GET /fetch", "POST /pull", "GET /.well-known/mercure"]) {
      const [method, path] = route.split(" ");
      const response = await fetch(`${node.url}${path}?topic=shop.events.news`, { method, headers });
      assert.equal(response.status, path.endsWith("mercure") ? 401 : 403, route);
      assert.match(await response.text(), /only the routes of \[\[pusher]]/);
    }
  }
  assert.equal((await fetch(`${node.url}/pusher-resume.js`, from("192.0.2.1"))).status, 200);
  const query = node.server().createSignedQueryString({ method: "GET", path: "/apps/shop/channels" });
  assert.equal((await fetch(`${node.url}/apps/shop/channels?${query}`, from("192.0.2.1"))).status, 200);
  await node.belfry("pub", "shop.events.news", "from this machine");
  await becomes(() => socket.all("message"), ["from this machine"]);
});

test("with users, an app needs no login, and the other routes keep their permissions", async (t) => {
  const node = await Node.start(stageOf(t), { users: [{ name: "default", publish: ["open.>"], operate: [">"] }] });
  const socket = await Socket.connect(node);
  await socket.subscribe("presence-a", memberOf("ann"));
  const publish = async (topic) => (await fetch(`${node.url}/publish?topic=${topic}`, { method: "POST", ...from("192.0.2.1") })).status;
  assert.equal(await publish("open.a"), 200);
  assert.ok([401, 403].includes(await publish("shop.events.presence-a")));
  assert.ok(await node.reload({ users: [{ name: "default", operate: [">"] }] }));
  await node.server().trigger("presence-a", "e", "");
  await socket.next("e");
});

test("pusher.sockets_per_address counts the proxy's word, IPv6 by network, and not this machine", async (t) => {
  const node = await Node.start(stageOf(t), { apps: [{ ...SHOP, sockets_per_address: 2 }], sets: ["web.behind_proxy=true"] });
  const admits = async (address) => {
    const socket = await Socket.connect(node, address && from(address));
    if (!socket.id) assert.equal(await socket.closed(), 4100);
    return socket.id && socket;
  };
  const first = await admits("192.0.2.1");
  for (const [address, expected] of [
    ["192.0.2.1", true], ["192.0.2.1", false], ["203.0.113.9, 192.0.2.1", false], ["192.0.2.2", true],
    ["2001:db8::1", true], ["2001:db8::2", true], ["2001:db8::3", false], ["2001:db8:0:1::1", true],
    [undefined, true], [undefined, true], [undefined, true],
  ]) {
    assert.equal(Boolean(await admits(address)), expected, address);
  }
  first.ws.close();
  await eventually("the address has room again", () => admits("192.0.2.1"));
});

test("without web.behind_proxy, X-Forwarded-For is not believed", async (t) => {
  const node = await Node.start(stageOf(t));
  await Socket.connect(node, from("192.0.2.1"));
  assert.match((await node.belfry("sessions"))[0].address, /^127\./);
});

test("sessions, status and metrics show sockets, and a kick closes one", async (t) => {
  const node = await Node.start(stageOf(t), { apps: [SHOP, BLOG] });
  const browser = new Browser(node);
  const channel = await browser.subscribe("private-a");
  channel.trigger("client-e", {});
  await node.server().trigger(["private-a", "b"], "e", "");
  await assert.rejects(node.server({ ...SHOP, secret: "wrong" }).trigger("a", "e", ""));
  const metrics = (app) => Promise.all(["sockets", "events_total", "client_events_total", "refused_total"].map((name) =>
    node.metric(`belfry_pusher_${name}{app="${app}",pusher_app="${app}"}`)));
  await becomes(() => metrics("shop"), [1, 2, 1, 1]);
  assert.deepEqual(await metrics("blog"), [0, 0, 0, 0]);
  assert.equal((await node.belfry("status"))[0].websockets, 1);

  const [session, ...others] = await node.belfry("sessions");
  assert.deepEqual([session.client_id, session.principal, others], [`pusher ${browser.id}`, "pusher:shop", []]);
  assert.match(session.library, /^pusher-js \d+\.\d+/);
  const [shown] = await node.belfry("session", "show", browser.id);
  const [{ filter }] = shown.filters.filter((each) => each.filter.includes("private-a"));
  assert.ok((await node.belfry("why", browser.id, filter))[0].reaches);
  await node.belfry("session", "kick", session.session_id);
  await becomes(() => browser.pusher.connection.state, "disconnected");
  assert.ok(browser.codes.includes(4009));
});

test("a node that stops closes its sockets with 4200", async (t) => {
  const node = await Node.start(stageOf(t), { sets: ["session.drain_window=200ms"] });
  const sockets = await Promise.all(range(0, 5).map(() => Socket.connect(node)));
  for (const socket of sockets) await socket.subscribe("presence-a", memberOf(socket.id));
  assert.equal(await node.end(), 0);
  for (const socket of sockets) assert.equal(await socket.closed(), 4200);
});

test("belfryd --dev has an app for all kinds of channels", async (t) => {
  const node = await Node.start(stageOf(t), { apps: [], flags: ["--dev"] });
  node.app = { id: "app-id", key: "app-key", secret: "app-secret" };
  const [ann, ben] = ["ann", "ben"].map((user) => new Browser(node, { user }));
  (await resumeScriptOf(node))(ann.pusher);
  const [first, second] = [await ann.subscribe("presence-cache-a"), await ben.subscribe("presence-cache-a")];
  second.trigger("client-e", 1);
  await becomes(() => first.all("client-e"), [1]);

  const [channel, numbers] = [await ann.subscribe("news"), new Numbers("news")];
  ann.pusher.disconnect();
  await numbers.publish(node, 2);
  ann.pusher.connect();
  await numbers.arriveAt(channel);
  await Socket.connect(node, { origin: "http://localhost:5173" }).then((socket) => socket.ping());
  assert.equal(await node.end(), 0); // killed, it would leave its data directory
});

test("nothing remains of sockets, however they leave", async (t) => {
  const node = await Node.start(stageOf(t));
  const sockets = await Promise.all(range(0, 30).map(() => Socket.connect(node)));
  const channels = (index) => ["news", `private-${index}`, "cache-a", "presence-all", `presence-${index}`];
  await Promise.all(sockets.map(async (socket, index) => {
    const user = `user-${index % 7}`;
    socket.send("pusher:resume", { channels: { never: null } });
    await socket.signIn({ id: user });
    for (const channel of [`#server-to-user-${user}`, ...channels(index)]) await socket.subscribe(channel, memberOf(user));
  }));
  const descriptors = () => readdirSync(`/proc/${node.pid}/fd`).length;
  const before = descriptors();
  for (const [index, socket] of sockets.entries()) {
    // Still under way when the socket ends.
    socket.send("pusher:subscribe", socket.signed("presence-late", memberOf(socket.id)));
    [() => socket.ws.close(), () => socket.ws._socket.resetAndDestroy(), () => socket.ws.send(Buffer.from("binary"))][index % 3]();
  }
  const gauges = ['belfry_pusher_sockets{app="shop",pusher_app="shop"}', "belfry_core_sessions", "belfry_core_subscriptions"];
  await becomes(() => Promise.all(gauges.map((name) => node.metric(name))), [0, 0, 0]);
  await becomes(async () => (await node.belfry("topics", "shop.>")).filter(({ subscribers, values }) => subscribers || values), []);
  await becomes(async () => (await node.belfry("status"))[0].store.holders, 0);
  assert.deepEqual(await node.get("/channels"), { channels: {} });
  await eventually("the connections are closed", () => descriptors() < before - 20);
});
