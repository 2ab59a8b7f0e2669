// SPDX-License-Identifier: Apache-2.0
// Unchanged pusher-js, Laravel Echo and `pusher` on one node, and events between them and the other listeners.
import assert from "node:assert/strict";
import { connect } from "node:net";
import { after, before, describe, test } from "node:test";
import Echo from "laravel-echo";
import Pusher from "pusher-js";
import { EventStream } from "../node/event_stream.mjs";
import { HOST, Stage, eventually } from "../node/support.mjs";
import { Browser, becomes, optionsOf, range, resumeScriptOf } from "./clients.mjs";
import { Node, SHOP, atEnd, topicsOf } from "./nodes.mjs";

const layouts = {
  "live events": topicsOf(SHOP).filter(({ match }) => match !== "shop.events.>"),
  "stored events": topicsOf(SHOP),
};

for (const [layout, topics] of Object.entries(layouts)) describe(layout, () => {
  const stage = new Stage();
  let node, server;
  before(async () => {
    node = await Node.start(stage, { topics });
    server = node.server();
  });
  after(() => stage.end());

  const join = (channel, user) => new Browser(node, { user }).subscribe(channel);
  const names = (channel) => channel.heard.map(([name]) => name);

  for (const name of ["news", "private-orders.7", "private-encrypted-diary", "presence-room"]) {
    test(`${name} delivers events in order, and none after it is left`, async () => {
      const browser = new Browser(node, { user: "ann" });
      const channel = await browser.subscribe(name);
      const sent = [{ a: [1, null] }, "plain text", { text: "\"é\\ \u2028\0\n🔔" }, { long: "x".repeat(70_000) }];
      for (const data of sent) await server.trigger(name, "update", data);
      await becomes(() => channel.all("update"), sent);

      const frames = [];
      browser.pusher.connection.bind("message", ({ event }) => frames.push(event));
      browser.pusher.unsubscribe(name);
      await becomes(() => node.get(`/channels/${name}`), { occupied: false });
      await server.trigger(name, "update", "late");
      await browser.subscribe("other");
      assert.ok(!frames.includes("update"));
    });
  }

  for (const name of ["cache-price", "private-cache-price", "private-encrypted-cache-price", "presence-cache-price"]) {
    test(`${name} begins with a miss or with the last event`, async () => {
      const early = await join(name, "ann");
      await becomes(() => early.all("pusher:cache_miss").length, 1);
      for (const price of [1, 2]) await server.trigger(name, "price", { price });
      const late = await join(name, "ben");
      await server.trigger(name, "price", { price: 3 });
      await becomes(() => early.all("price"), [{ price: 1 }, { price: 2 }, { price: 3 }]);
      await becomes(() => late.all("price"), [{ price: 2 }, { price: 3 }]);
      assert.deepEqual(names(late), ["pusher:subscription_succeeded", "price", "price"]);
    });
  }

  test("a user with two tabs joins once, and leaves with the last", async () => {
    const ann = await join("presence-tabs", "ann");
    assert.deepEqual(ann.members.me, { id: "ann", info: { name: "ann" } });
    const tabs = [await join("presence-tabs", "ben"), await join("presence-tabs", "ben")];
    assert.deepEqual([tabs[1].ids(), tabs[1].members.count], [["ann", "ben"], 2]);
    tabs[0].pusher.unsubscribe("presence-tabs");
    await becomes(() => node.get("/channels/presence-tabs", { info: "subscription_count" }), { occupied: true, subscription_count: 2 });
    await join("presence-tabs", "cat");
    await becomes(ann.ids, ["ann", "ben", "cat"]);
    assert.deepEqual(await node.users("presence-tabs"), ["ann", "ben", "cat"]);
    assert.deepEqual(ann.all("pusher:member_removed"), []);

    tabs[1].pusher.unsubscribe("presence-tabs");
    await becomes(ann.ids, ["ann", "cat"]);
    assert.deepEqual(ann.all("pusher:member_added"), ["ben", "cat"].map((id) => ({ id, info: { name: id } })));
  });

  test("a client event reaches the others, on a presence channel with its sender", async () => {
    for (const [name, metadata] of [["private-chat", {}], ["presence-chat", { user_id: "ann" }]]) {
      const [ann, ben] = [await join(name, "ann"), await join(name, "ben")];
      ben.bind("client-typing", (data, from) => ben.trigger("client-seen", { data, from }));
      ann.trigger("client-typing", { key: "é" });
      await becomes(() => ann.all("client-seen"), [{ data: { key: "é" }, from: metadata }]);
      assert.deepEqual(ann.all("client-typing"), []);
    }
  });

  test("an event leaves out the excluded socket", async () => {
    const browser = new Browser(node);
    const [sender, other] = [await browser.subscribe("edits"), await join("edits")];
    await server.trigger("edits", "edit", 1, { socket_id: browser.id });
    await server.triggerBatch([{ channel: "edits", name: "edit", data: 2, socket_id: browser.id }, { channel: "edits", name: "edit", data: 3 }]);
    await becomes(() => other.all("edit"), [1, 2, 3]);
    await becomes(() => sender.all("edit"), [3]);
  });

  test("one call reaches 100 channels, and a batch keeps the order of 1,000 events", async () => {
    const browser = new Browser(node);
    const channels = await Promise.all(range(0, 100).map((index) => browser.subscribe(`many-${index}`)));
    assert.deepEqual(await (await server.trigger(channels.map(({ name }) => name), "all", 1)).json(), {});
    await becomes(() => channels.map((channel) => channel.all("all")), Array(100).fill([1]));
    await server.triggerBatch(range(0, 1000).map((data) => ({ channel: `many-${data % 2}`, name: "one", data })));
    for (const rest of [0, 1]) await becomes(() => channels[rest].all("one"), range(0, 1000).filter((data) => data % 2 === rest));
  });

  test("events reach all sockets of a user, until the app terminates them", async () => {
    const browsers = ["eve@shop.example", "eve@shop.example", "fay"].map((user) => new Browser(node, { user }));
    const heard = browsers.map(() => []);
    for (const [index, browser] of browsers.entries()) {
      browser.pusher.user.bind("note", (data) => heard[index].push(data));
      await browser.signIn();
    }
    await server.sendToUser("eve@shop.example", "note", 1);
    await server.sendToUser("fay", "note", 2);
    await becomes(() => heard, [[1], [1], [2]]);

    await server.terminateUserConnections("eve@shop.example");
    await becomes(() => browsers.map(({ pusher }) => pusher.connection.state), ["disconnected", "disconnected", "connected"]);
    assert.ok(browsers[0].codes.includes(4009));
    await server.sendToUser("fay", "note", 3);
    await becomes(() => heard[2], [2, 3]);
  });

  test("the cached event also reaches the socket that it excludes", async () => {
    const browser = new Browser(node);
    await browser.subscribe("plain");
    await server.trigger("cache-own", "saved", 1, { socket_id: browser.id });
    const channel = await browser.subscribe("cache-own");
    await becomes(() => channel.all("saved"), [1]);
  });

  test("a user whose ID looks percent-encoded is terminated", async () => {
    const browser = new Browser(node, { user: "ann%40shop" });
    await browser.signIn();
    await server.terminateUserConnections("ann%40shop");
    await becomes(() => browser.pusher.connection.state, "disconnected");
  });

  test("a user who has signed in needs no channel_data", async () => {
    const customHandler = ({ socketId, channelName }, done) => done(null, server.authorizeChannel(socketId, channelName));
    const browser = new Browser(node, { user: "gus", channelAuthorization: { customHandler } });
    await browser.signIn();
    assert.deepEqual((await browser.subscribe("presence-signed")).members.me, { id: "gus", info: { name: "gus" } });
  });

  test("queries count sockets and users", async () => {
    for (const user of ["ann", "ann", "ben"]) await join("presence-q.1", user);
    await join("q.2");
    const info = "user_count,subscription_count";
    assert.deepEqual(await node.get("/channels", { filter_by_prefix: "q." }), { channels: { "q.2": {} } });
    assert.deepEqual(await node.get("/channels", { filter_by_prefix: "presence-q", info: "user_count" }),
      { channels: { "presence-q.1": { user_count: 2 } } });
    assert.deepEqual(await node.get("/channels/presence-q.1", { info }), { occupied: true, user_count: 2, subscription_count: 3 });
    assert.deepEqual(await node.get("/channels/presence-empty", { info }), { occupied: false, user_count: 0, subscription_count: 0 });
    assert.deepEqual(await node.users("presence-empty"), []);
    assert.deepEqual(await (await server.trigger(["presence-q.1", "q.2"], "e", 1, { info })).json(),
      { channels: { "presence-q.1": { user_count: 2, subscription_count: 3 }, "q.2": { subscription_count: 1 } } });
    const batch = [{ channel: "q.2", name: "e", data: 1, info: "subscription_count" }, { channel: "q.2", name: "e", data: 2 }];
    assert.deepEqual(await (await server.triggerBatch(batch)).json(), { batch: [{ subscription_count: 1 }, {}] });
    await server.trigger("cache-q", "e", { a: 1 });
    assert.equal((await node.get("/channels/cache-q", { info: "cache" })).cache.data, '{"a":1}');
  });

  for (const broadcaster of ["pusher", "reverb"]) {
    test(`Laravel Echo, as broadcaster ${broadcaster}`, async () => {
      const resume = await resumeScriptOf(node);
      const heard = [];
      const note = (what) => (data) => heard.push(`${what} ${JSON.stringify(data)}`);
      const hears = (...lines) => becomes(() => lines.filter((line) => !heard.includes(line)), []);
      const [ann, ben] = ["ann", "ben"].map((user) => {
        const echo = new Echo({ broadcaster, key: SHOP.key, Pusher, ...optionsOf(node.ports.web, server, user) });
        atEnd(stage, () => echo.disconnect());
        return echo;
      });
      resume(ann.connector.pusher);
      const room = `room.${broadcaster}`;
      ann.channel("orders").listen("OrderShipped", note("public"));
      ann.private("App.Models.User.1").notification(note("notification"));
      ann.encryptedPrivate("vault").listen(".opened", note("encrypted"));
      ann.join(room).here(note("here")).joining(note("joining")).leaving(note("leaving")).listenForWhisper("typing", note("whisper"));
      await becomes(() => ann.connector.pusher.allChannels().map(({ subscribed }) => subscribed), Array(4).fill(true));

      await server.trigger("orders", "App\\Events\\OrderShipped", 0, { socket_id: ann.socketId() });
      await server.trigger("orders", "App\\Events\\OrderShipped", 1);
      await server.trigger("private-App.Models.User.1", "Illuminate\\Notifications\\Events\\BroadcastNotificationCreated", 2);
      await server.trigger("private-encrypted-vault", "opened", 3);
      ben.join(room).here(() => ben.join(room).whisper("typing", 4));
      await hears("public 1", "notification 2", "encrypted 3", "whisper 4", 'here [{"name":"ann"}]', 'joining {"name":"ben"}');
      ben.leave(room);
      await hears('leaving {"name":"ben"}');
      assert.equal(heard.length, 7, heard.join("\n"));
    });
  }

  function redis(command) {
    const client = connect(node.ports.redis, HOST).setEncoding("utf8");
    atEnd(stage, () => client.destroy());
    let replies = "";
    client.on("data", (text) => (replies += text)).write(`${command}\r\n`);
    return (text) => eventually(`Redis replies ${text}`, () => replies.includes(text));
  }

  test("gRPC, Redis and HTTP clients publish to sockets", async () => {
    const channel = await join("inbound");
    await node.belfry("pub", "shop.events.inbound", '{"by":"grpc"}', "--header", "pusher-event=named");
    await redis("PUBLISH shop.events.inbound redis")(":");
    await becomes(() => channel.all("message"), ["redis"]);
    await node.publish({ topic: "shop.events.inbound", payload: "http" });
    await becomes(() => channel.heard.slice(1), [["named", { by: "grpc" }], ["message", "redis"], ["message", "http"]]);
  });

  test("a large event of control characters arrives whole and in order", async () => {
    const channel = await join("escaped");
    const payloads = ["before", "\x01ü\r\n\"".repeat(100_000), "after"];
    await node.publish(payloads.map((payload) => ({ topic: "shop.events.escaped", payload })));
    await becomes(() => channel.all("message").length, 3);
    assert.deepEqual(channel.all("message"), payloads);
  });

  test("gRPC, Redis and HTTP clients receive events and client events", async () => {
    const channel = await join("private-outbound");
    for (const [area, send] of [
      ["events", () => server.trigger(channel.name, "client-or-not", { n: 1 })],
      ["client", () => channel.trigger("client-or-not", { n: 1 })],
    ]) {
      const topic = `shop.${area}.private-outbound`;
      const byGrpc = node.belfry("sub", topic, "--count", "1");
      const redisGets = redis(`SUBSCRIBE ${topic}`);
      const stream = new EventStream(`${node.url}/subscribe?topic=${topic}`);
      atEnd(stage, () => stream.leave());
      await Promise.all([stream.hears("{}"), redisGets("subscribe"), node.belfry("wait", "--subscribers", `${topic}=4`)]);
      await send();
      await Promise.all([stream.hears('{"n":1}'), redisGets('{"n":1}')]);
      const { payload, headers } = (await byGrpc).find(({ type }) => type === "message");
      assert.deepEqual([payload, headers["pusher-event"]], ['{"n":1}', "client-or-not"]);
    }
  });

  test("a payload that is not UTF-8 is a gap", async () => {
    const channel = await join("binary");
    await node.publish([{ base64: "/wA=" }, { payload: "after" }].map((message) => ({ topic: "shop.events.binary", ...message })));
    await becomes(() => channel.heard.slice(1), [["pusher:gap", { cause: "not-utf8", count: 1 }], ["message", "after"]]);
  });
});
