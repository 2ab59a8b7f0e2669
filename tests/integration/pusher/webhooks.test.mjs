// SPDX-License-Identifier: Apache-2.0
// Webhooks of one node, as the library `pusher` reads them.
import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { eventually } from "../node/support.mjs";
import { Socket, becomes, memberOf, range } from "./clients.mjs";
import { Node, Receiver, SHOP, STORED_RECEIVER, stageOf } from "./nodes.mjs";

// Returns once the node posts webhooks, which begins shortly after its start.
async function start(t, settings = {}, sets = []) {
  const stage = stageOf(t);
  const receiver = await Receiver.start(stage);
  const app = { ...SHOP, webhook_url: receiver.url, client_events_per_second: 1000, ...settings };
  const node = await Node.start(stage, { apps: [app], sets });
  const socket = await Socket.connect(node);
  await socket.subscribe("private-probe");
  await eventually("the node posts webhooks", async () => {
    socket.send("client-probe", {}, "private-probe");
    await socket.ping();
    return receiver.events("private-probe").length > 0;
  });
  // Webhooks are in order, so this is behind all that the socket has caused.
  let marks = 0;
  const flush = async () => {
    const mark = ++marks;
    socket.send("client-mark", mark, "private-probe");
    await eventually("the mark is posted", () => receiver.events("private-probe").some(({ data }) => data === String(mark)));
  };
  await flush();
  return { node, receiver, app, socket, flush };
}

describe("webhooks", { concurrency: true }, () => {
  test("each kind is posted once, signed, to the configured URL", async (t) => {
    const { node, receiver } = await start(t);
    const channel = "presence-cache-room.1";
    const tabs = [await Socket.connect(node), await Socket.connect(node)];
    await tabs[0].subscribe(channel, memberOf("ann"));
    for (const name of ["channel_occupied", "member_added", "cache_miss"]) await receiver.gets(channel, name);
    await node.server().trigger(channel, "filled", {});
    await tabs[1].subscribe(channel, memberOf("ann"));
    tabs[1].send("client-typing", { key: "é" }, channel);
    await receiver.gets(channel, "client_event");
    for (const tab of tabs) tab.send("pusher:unsubscribe", { channel });
    for (const name of ["member_removed", "channel_vacated"]) await receiver.gets(channel, name);

    assert.deepEqual(receiver.events(channel).sort((a, b) => a.name.localeCompare(b.name)), [
      { name: "cache_miss", channel },
      { name: "channel_occupied", channel },
      { name: "channel_vacated", channel },
      { name: "client_event", channel, event: "client-typing", data: '{"key":"é"}', socket_id: tabs[1].id, user_id: "ann" },
      { name: "member_added", channel, user_id: "ann" },
      { name: "member_removed", channel, user_id: "ann" },
    ]);
    for (const request of receiver.requests) {
      const webhook = node.server().webhook(request);
      assert.deepEqual([request.url, webhook.isValid()], ["/hooks?from=belfry", true]);
      assert.ok(webhook.getTime() > new Date("2020-01-01"));
    }
  });

  test("a presence channel whose only join is abandoned is vacated like any other", async (t) => {
    const { node, receiver } = await start(t);
    const socket = await Socket.connect(node);
    socket.ws._socket.cork();
    socket.send("pusher:subscribe", { channel: "presence-brief", ...socket.server.authorizeChannel(socket.id, "presence-brief", memberOf("ann")) });
    socket.ws.close();
    socket.ws._socket.uncork();
    // The second of two visits in a row is vacated long after that.
    for (const channel of ["presence-first", "presence-second"]) {
      const other = await Socket.connect(node);
      await other.subscribe(channel, memberOf("bob"));
      other.send("pusher:unsubscribe", { channel });
      await receiver.gets(channel, "channel_vacated");
    }
    assert.ok([undefined, "channel_vacated"].includes(receiver.names("presence-brief").at(-1)));
  });

  test("a presence channel is not vacated before its member has been seen", async (t) => {
    const { node, receiver } = await start(t);
    // The node loads the list of members before it vacates this channel.
    await node.publish({ topic: "shop.control.occupied", payload: "private-first" });
    await receiver.gets("private-first", "channel_vacated");
    // The hints of sockets that have left again, while the members' log is still being read.
    await node.publish(["presence-late", "private-plain"].map((payload) => ({ topic: "shop.control.occupied", payload })));
    await receiver.gets("private-plain", "channel_vacated");
    const socket = await Socket.connect(node);
    await socket.subscribe("presence-late", memberOf("ann"));
    socket.send("pusher:unsubscribe", { channel: "presence-late" });
    await becomes(() => receiver.names("presence-late"), ["channel_occupied", "member_added ann", "member_removed ann", "channel_vacated"]);
  });

  test("failures are retried in order, redirects are not followed, and any 2xx is success", async (t) => {
    const { node, receiver, socket, flush } = await start(t);
    const statuses = [500, 0, 307];
    receiver.answer = () => statuses.shift() ?? 204;
    await socket.subscribe("private-retried");
    for (const number of range(0, 250)) socket.send("client-number", number, "private-retried");
    await flush();
    const numbers = receiver.events("private-retried").filter(({ name }) => name === "client_event").map(({ data }) => Number(data));
    assert.deepEqual(numbers, range(0, 250));
    for (const { url, rawBody } of receiver.requests) assert.ok(url === "/hooks?from=belfry" && JSON.parse(rawBody).events.length <= 100);
    const metrics = () => Promise.all(["webhooks", "webhook_failures", "webhook_events_lost"].map((name) =>
      node.metric(`belfry_pusher_${name}_total{app="shop",pusher_app="shop"}`)));
    await becomes(metrics, [receiver.requests.length - 3, 3, 0]);
  });

  test("pusher.webhook_events selects the kinds", async (t) => {
    const { receiver, socket, flush } = await start(t, { webhook_events: ["client_event", "member_added"] });
    await socket.subscribe("presence-cache-a", memberOf("ann"));
    await receiver.gets("presence-cache-a", "member_added");
    await flush();
    assert.deepEqual(receiver.events("presence-cache-a").map(({ name }) => name), ["member_added"]);
  });

  test("after a reload, what waits goes to the new URL with the new secret", async (t) => {
    const { node, receiver, app, socket } = await start(t);
    receiver.answer = () => 503;
    socket.send("client-waiting", {}, "private-probe");
    await eventually("a webhook fails", () => receiver.requests.some(({ status }) => status === 503));
    const next = await Receiver.start(node.stage);
    assert.ok(await node.reload({ apps: [{ ...app, webhook_url: next.url, secret: "another-secret" }] }));
    assert.equal((await next.gets("private-probe", "client_event")).event, "client-waiting");
    assert.ok(node.server().webhook(next.requests[0]).isValid());
  });

  test("an event that the server refuses holds up no other, and arrives once it is accepted", async (t) => {
    const { receiver, socket } = await start(t);
    receiver.answer = (body) => (body.includes("odd") ? 500 : 200);
    for (const text of ["before", "odd", "after"]) socket.send("client-text", text, "private-probe");
    await socket.subscribe("presence-support", memberOf("odd"));
    await socket.subscribe("presence-other", memberOf("ann"));
    socket.send("pusher:unsubscribe", { channel: "presence-support" });
    const texts = () => receiver.events("private-probe").filter(({ event }) => event === "client-text").map(({ data }) => JSON.parse(data));
    await becomes(() => [texts(), receiver.names("presence-other")], [["before", "after"], ["channel_occupied", "member_added ann"]]);
    receiver.answer = () => 200;
    await becomes(texts, ["before", "after", "odd"]);
    await becomes(() => receiver.names("presence-support").filter((name) => name.endsWith("odd")), ["member_added odd", "member_removed odd"]);
  });

  test("a server that refuses everything for a while gets each channel in order", async (t) => {
    const { receiver, socket } = await start(t);
    const before = receiver.requests.length;
    receiver.answer = () => (receiver.requests.length < before + 8 ? 502 : 200);
    const rooms = ["presence-a", "presence-b"];
    for (const channel of rooms) {
      await socket.subscribe(channel, memberOf("ann"));
      socket.send("pusher:unsubscribe", { channel });
    }
    const visit = ["channel_occupied", "member_added ann", "member_removed ann", "channel_vacated"];
    await becomes(() => rooms.map((room) => receiver.names(room)), [visit, visit]);
  });

  test("each URL has its events, its channels and its own queue", async (t) => {
    const { node, receiver, app, socket } = await start(t);
    const [chat, broken] = [await Receiver.start(node.stage), await Receiver.start(node.stage)];
    broken.answer = () => 503;
    await socket.subscribe("private-chat.1");
    const webhooks = [{ app: app.id, url: chat.url, events: ["channel_occupied"], channel_prefix: "private-chat." }, { app: app.id, url: broken.url }];
    for (const wrong of [{ app: "other" }, { url: "ftp://127.0.0.2/" }, { events: ["other"] }, { channel_prefix: "chat*" }]) {
      assert.equal(await node.reload({ apps: [app], webhooks: [{ ...webhooks[0], ...wrong }] }), false, JSON.stringify(wrong));
    }
    assert.ok(await node.reload({ apps: [app], webhooks }));
    await chat.gets("private-chat.1", "channel_occupied");
    socket.send("pusher:unsubscribe", { channel: "private-chat.1" });
    await receiver.gets("private-chat.1", "channel_vacated");
    await socket.subscribe("private-chat.1");
    await becomes(() => chat.names("private-chat.1"), ["channel_occupied", "channel_occupied"]);
    await becomes(() => receiver.names("private-chat.1"), ["channel_occupied", "channel_vacated", "channel_occupied"]);
    assert.deepEqual(chat.events("private-probe"), []);
  });

  test("a reload that adds a URL loses no event of another", async (t) => {
    const { node, receiver, app, socket, flush } = await start(t, { client_events_per_second: 100_000 });
    const other = await Receiver.start(node.stage);
    let sent = 0;
    for (const channel of range(0, 8).map((number) => `private-other.${number}`)) {
      await socket.subscribe(channel);
      let reloaded;
      node.reload({ apps: [app], webhooks: [{ app: app.id, url: other.url, channel_prefix: channel }] }).then((ok) => (reloaded = ok));
      for (const end = sent + 3000; reloaded === undefined && sent < end; await new Promise(setImmediate)) {
        for (const last = sent + 20; sent < last;) socket.send("client-number", `number ${sent++}`, "private-probe");
      }
      await other.gets(channel, "channel_occupied");
      await eventually("the reload has ended", () => reloaded);
    }
    await flush();
    assert.equal(receiver.events("private-probe").filter(({ event }) => event === "client-number").length, sent);
  });

  test("a reload that changes the kinds loses no event of a kind that stays", async (t) => {
    // With several threads, events are in flight to the one that posts.
    const { node, receiver, app, socket, flush } = await start(t, { client_events_per_second: 100_000 }, ["io.threads=4"]);
    let sent = 0;
    for (const round of range(0, 8)) {
      let reloaded;
      const kinds = round % 2 ? ["client_event", "channel_occupied", "member_added"] : ["client_event"];
      node.reload({ apps: [{ ...app, webhook_events: kinds }] }).then((ok) => (reloaded = ok));
      for (const end = sent + 3000; reloaded === undefined && sent < end; await new Promise(setImmediate)) {
        for (const last = sent + 20; sent < last;) socket.send("client-number", `number ${sent++}`, "private-probe");
      }
      await eventually("the reload has ended", () => reloaded);
    }
    await socket.subscribe("presence-later", memberOf("ann"));
    await becomes(() => receiver.names("presence-later"), ["channel_occupied", "member_added ann"]);
    await flush();
    assert.equal(receiver.events("private-probe").filter(({ event }) => event === "client-number").length, sent);
  });

  test("the events that wait for a URL that a reload removes are counted as lost", async (t) => {
    const { node, receiver, socket } = await start(t, { webhook_events: ["client_event"] });
    receiver.answer = () => 503;
    const metric = (name) => node.metric(`belfry_pusher_${name}_total{app="shop",pusher_app="shop"}`);
    socket.send("client-number", 1, "private-probe");
    await eventually("the webhook has failed", async () => (await metric("webhook_failures")) > 0);
    assert.ok(await node.reload({ apps: [SHOP] }));
    await becomes(() => metric("webhook_events_lost"), 1);
  });

  test("only sockets occupy a channel, and its members leave before it is vacated", async (t) => {
    const { node, receiver } = await start(t);
    const backend = await fetch(`${node.url}/subscribe?topic=shop.events.presence-room`);
    const tab = await Socket.connect(node);
    await tab.subscribe("presence-room", memberOf("ann"));
    assert.equal((await node.get("/channels/presence-room", { info: "subscription_count" })).subscription_count, 1);
    tab.ws.close();
    await becomes(() => receiver.names("presence-room"), ["channel_occupied", "member_added ann", "member_removed ann", "channel_vacated"]);
    assert.deepEqual(await node.get("/channels"), { channels: { "private-probe": {} } });
    assert.deepEqual((await node.belfry("topics")).filter(({ topic }) => topic.startsWith("$")), []);
    await backend.body.cancel();
  });

  for (const [when, status] of [["has been posted", 200], ["is being posted", 503]]) {
    test(`after a crash, what ${when} is corrected`, async (t) => {
      const { node, receiver, socket } = await start(t);
      await eventually("webhooks are recorded", async () => (await node.belfry("get", "belfry.webhooks.shop").catch(() => [])).length > 0);
      receiver.answer = () => status;
      await socket.subscribe("presence-room", memberOf("ann"));
      await eventually("it is sent", () => receiver.requests.some(({ rawBody }) => rawBody.includes("presence-room")));
      await eventually("both are recorded", async () => (await node.belfry("get", "belfry.webhooks.shop")).length === 3);
      await node.kill();
      receiver.answer = () => 200;
      await node.start();
      await becomes(() => receiver.names("presence-room").slice(-2), ["member_removed ann", "channel_vacated"]);
      await becomes(() => node.belfry("get", "belfry.webhooks.shop"), []);
    });
  }

  test("what an earlier version has posted is corrected", async (t) => {
    const stage = stageOf(t);
    cpSync(new URL("../stores/webhooks-1/data", import.meta.url), join(stage.folder, "data-a"), { recursive: true });
    const receiver = await Receiver.start(stage, ...STORED_RECEIVER);
    await Node.start(stage, { apps: [{ ...SHOP, webhook_url: receiver.url }] });
    await becomes(() => receiver.names("presence-room").slice(-2), ["member_removed ann", "channel_vacated"]);
  });

  test("members in memory need no disk", async (t) => {
    const stage = stageOf(t);
    const receiver = await Receiver.start(stage);
    const topics = [{ match: "shop.members.>", replay: "memory", keys: 10 }];
    const node = await Node.start(stage, { apps: [{ ...SHOP, webhook_url: receiver.url }], topics });
    await (await Socket.connect(node)).subscribe("presence-room", memberOf("ann"));
    await becomes(() => receiver.names("presence-room"), ["channel_occupied", "member_added ann"]);
    assert.deepEqual((await node.belfry("rules")).map(({ filter }) => filter), ["shop.members.>"]);
  });
});
