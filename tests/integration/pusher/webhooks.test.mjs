// SPDX-License-Identifier: Apache-2.0
// Webhooks of one node, as the library `pusher` reads them.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { eventually } from "../node/support.mjs";
import { Socket, becomes, memberOf, range } from "./clients.mjs";
import { Node, Receiver, SHOP, stageOf } from "./nodes.mjs";

// Returns once the node posts webhooks, which begins shortly after its start.
async function start(t, settings = {}) {
  const stage = stageOf(t);
  const receiver = await Receiver.start(stage);
  const app = { ...SHOP, webhook_url: receiver.url, client_events_per_second: 1000, ...settings };
  const node = await Node.start(stage, { apps: [app] });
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
});
