// SPDX-License-Identifier: Apache-2.0
// What Pusher's HTTP API accepts and refuses.
import assert from "node:assert/strict";
import { createHash, createHmac } from "node:crypto";
import { after, before, test } from "node:test";
import { Stage } from "../node/support.mjs";
import { Socket, becomes, range } from "./clients.mjs";
import { Node, SHOP, appOf, topicsOf } from "./nodes.mjs";

const BARE = appOf("bare");
const EVENT = { name: "e", channel: "news", data: "refused" };
const stage = new Stage();
let node, socket;

before(async () => {
  const sets = ["limits.payload_bytes=64KiB", "web.origins=https://shop.example"];
  node = await Node.start(stage, { apps: [SHOP, BARE], topics: topicsOf(SHOP), sets });
  socket = await Socket.connect(node);
  await socket.subscribe("news");
});
after(() => stage.end());

const now = () => Math.floor(Date.now() / 1000);

// Signs as Pusher's reference says, and escapes the values as PHP's library does. `params` are signed, `later` changes the
// request after that.
async function call(route, json, { app = SHOP, params = {}, prefix = "", later = () => {} } = {}) {
  const body = typeof json === "object" ? JSON.stringify(json) : json;
  const method = body === undefined ? "GET" : "POST";
  const body_md5 = body && createHash("md5").update(body).digest("hex");
  const pairs = Object.entries({ auth_key: app.key, auth_timestamp: now(), auth_version: "1.0", body_md5, ...params })
    .filter(([, value]) => value !== undefined).sort();
  const path = `/apps/${app.id}${route}`;
  const text = [method, path, pairs.map((pair) => pair.join("=")).join("&")].join("\n");
  const query = new URLSearchParams([["auth_signature", createHmac("sha256", app.secret).update(text).digest("hex")], ...pairs.reverse()]);
  const request = { method, path, query, body };
  later(request);
  const response = await fetch(`${node.url}${prefix}${request.path}?${query}`, request);
  return { status: response.status, text: await response.text() };
}

async function nothingWasPublished(marker) {
  await call("/events", { ...EVENT, data: marker });
  await becomes(() => socket.all("e").includes(marker), true);
  assert.ok(!socket.all("e").includes(EVENT.data));
}

test("a repeated request with an Idempotency-Key triggers its events once", async () => {
  const post = async (route, json, key) => (await call(route, json, { later: (request) => (request.headers = { "idempotency-key": key }) })).status;
  const event = (data) => ({ name: "once", channel: "news", data });
  for (let round = 0; round < 2; round++) assert.equal(await post("/events", event("a"), "k"), 200);
  assert.equal(await post("/events", event("other"), "k"), 422);
  assert.equal(await post("/events", event("other"), ""), 400);
  for (const batch of [["b", "c"], ["c", "d"]]) assert.equal(await post("/batch_events", { batch: batch.map(event) }, "l"), 200);
  await becomes(() => socket.all("once"), ["a", "b", "c", "d"]);
});

test("a path prefix, any origin, escaped values and a clock that is a little wrong are accepted", async () => {
  for (const options of [{ prefix: "/behind/proxy" }, { params: { auth_timestamp: now() - 400 } }, { params: { auth_timestamp: now() + 400 } },
    { later: (request) => (request.headers = { origin: "https://other.example" }) }]) {
    assert.deepEqual(await call("/events", { ...EVENT, data: "" }, options), { status: 200, text: "{}" });
  }
  const params = { filter_by_prefix: "presence-a,b=@;", info: "user_count,subscription_count" };
  assert.deepEqual(await call("/channels", undefined, { params }), { status: 200, text: '{"channels":{}}' });
});

test("data that is no string is passed on as its JSON text", async () => {
  assert.equal((await call("/events", { ...EVENT, name: "object", data: { a: 1 } })).status, 200);
  assert.equal((await socket.next("object")).data, '{"a":1}');
});

test("the signature covers the app, the time, the method, the path, the parameters and the body", async () => {
  for (const [options, names] of [
    [{ app: { ...SHOP, secret: BARE.secret } }, /auth_signature/],
    [{ app: { ...BARE, id: "shop" } }, /auth_key/],
    [{ params: { auth_key: undefined } }, /auth_key/],
    ...[now() - 800, now() + 800, "soon", undefined].map((auth_timestamp) => [{ params: { auth_timestamp } }, /auth_timestamp/]),
    [{ params: { body_md5: undefined } }, /body_md5/],
    [{ later: (request) => (request.body += " ") }, /body_md5/],
    [{ later: (request) => (request.body = "") }, /body_md5/],
    [{ later: (request) => (request.method = "PUT") }, /auth_signature/],
    [{ later: (request) => (request.path = "/apps/shop/batch_events") }, /auth_signature/],
    [{ later: ({ query }) => query.append("info", "user_count") }, /auth_signature/],
    [{ later: ({ query }) => query.delete("auth_signature") }, /auth_signature/],
    [{ later: ({ query }) => query.set("auth_signature", query.get("auth_signature").slice(0, 32)) }, /auth_signature/],
  ]) {
    const { status, text } = await call("/events", EVENT, options);
    assert.equal(status, 401, text);
    assert.match(text, names);
  }
  for (const route of ["channels", "channels/news", "channels/presence-a/users"]) {
    assert.equal((await fetch(`${node.url}/apps/shop/${route}`)).status, 401);
  }
  await nothingWasPublished("after the signatures");
  assert.ok(!node.log().includes(SHOP.secret));
});

test("an invalid event is refused, and with it its whole batch", async () => {
  for (const [change, status] of [
    ...[undefined, "", "x".repeat(201), "pusher:error", "pusher_internal:member_added"].map((name) => [{ name }, 400]),
    ...[undefined, "", "a.*", ">", "a b", "x".repeat(201), "#server-to-user-"].map((channel) => [{ channel }, 400]),
    [{ data: undefined }, 400],
    [{ socket_id: "me" }, 400],
    [{ info: "everything" }, 400],
    [{ data: "x".repeat((64 << 10) + 1) }, 413],
  ]) {
    const event = { ...EVENT, ...change };
    const what = JSON.stringify(Object.entries(change)).slice(0, 60);
    assert.equal((await call("/events", event)).status, status, what);
    assert.equal((await call("/batch_events", { batch: [EVENT, event] })).status, status, what);
  }
  for (const channels of [[], "news", ["news", "a.*"], ["news", ...range(0, 100).map((index) => `c${index}`)]]) {
    assert.equal((await call("/events", { ...EVENT, channel: undefined, channels })).status, 400);
  }
  for (const body of ["{", "[]", "{}", '{"batch":7}', '{"batch":[7]}', "[".repeat(100_000)]) {
    for (const route of ["/events", "/batch_events"]) assert.equal((await call(route, body)).status, 400, body.slice(0, 20));
  }
  assert.equal((await call("/batch_events", { batch: Array(1001).fill(EVENT) })).status, 413);
  await nothingWasPublished("after the events");
});

test("queries and routes that are refused", async () => {
  for (const [route, params, status] of [
    ["/channels/news/users", {}, 400],
    ["/channels/news", { info: "user_count" }, 400],
    ["/channels", { info: "user_count" }, 400],
    ["/channels/news", { info: "everything" }, 400],
    ["/channels/a.*", {}, 400],
    ["/events", {}, 404],
    ["/other", {}, 404],
  ]) {
    assert.equal((await call(route, undefined, { params })).status, status, route);
  }
  assert.equal((await call("/events", EVENT, { app: { ...SHOP, id: "nobody" } })).status, 404);
});

test("a request whose topics lack settings is refused with their names", async () => {
  assert.match((await call("/events", { ...EVENT, channel: "cache-a" }, { app: BARE })).text, /bare\.cache\.>/);
  assert.match((await call("/channels/presence-a/users", undefined, { app: BARE })).text, /bare\.members\.>/);
});

test("an event that got 200 is in the log after a kill", async () => {
  await node.server().trigger("kept", "e", "stored");
  await node.kill();
  await node.start();
  const lines = await node.belfry("fetch", "shop.events.kept");
  assert.deepEqual(lines.filter(({ type }) => type === "message").map(({ payload }) => payload), ["stored"]);
});
