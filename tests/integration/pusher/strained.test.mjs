// SPDX-License-Identifier: Apache-2.0
// Nodes that cannot serve more browsers, or cannot serve them well: a full one, and one that is cut off.
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { test } from "node:test";
import { HOST, eventually } from "../node/support.mjs";
import { Socket, becomes, memberOf, range } from "./clients.mjs";
import { Node, SHOP, atEnd, stageOf, startCluster, topicsOf } from "./nodes.mjs";

for (const limit of ["connections", "connections_per_address"]) {
  test(`browsers leave a tenth of limits.${limit} to publishers`, async (t) => {
    const node = await Node.start(stageOf(t), { sets: [`limits.${limit}=40`] });
    const sockets = [];
    await eventually("the node is full", async () => {
      const socket = await Socket.connect(node);
      if (socket.id) sockets.push(socket);
      else assert.equal(await socket.closed(), 4100);
      return sockets.length === 36 && !socket.id;
    });
    assert.equal((await fetch(`${node.url}/subscribe?topic=news`)).status, 503);
    const stream = await fetch(`${node.url}/subscribe?topic=news`, { headers: { accept: "text/event-stream" } });
    assert.match(await stream.text(), /^retry: /m, "an EventSource would give up after an error status");
    await sockets[0].subscribe("news");

    // Connections that say nothing do not keep the reserve.
    const silent = range(0, 4).map(() => connect(node.ports.web, HOST).on("error", () => {}).resume());
    atEnd(node.stage, () => silent.forEach((each) => each.destroy()));
    await Promise.any(silent.map((each) => once(each, "close")));
    await eventually("a publish succeeds", () => node.server().trigger("news", "e", "1").catch(() => false));
    await node.belfry("pub", "shop.events.news", "2");
    await becomes(() => [sockets[0].all("e"), sockets[0].all("message")], [["1"], ["2"]]);
    assert.match((await node.belfry("status"))[0].warnings.concat((await node.belfry("status"))[0].reasons).join(), /limits\.connections/);
  });
}

test("a node that is cut off sends away the clients of replay topics, and keeps the others", async (t) => {
  const topics = [{ match: "shop.events.live", replay: "none" }, { match: "shop.events.presence-live", replay: "none" }, ...topicsOf(SHOP)];
  const [node, ...others] = await startCluster(stageOf(t), { topics, sets: ["session.heartbeat=1s"] });
  const [live, stored, member] = await Promise.all(range(0, 3).map(() => Socket.connect(node)));
  await live.subscribe("live");
  await stored.subscribe("orders");
  await member.subscribe("presence-live", memberOf("ann"));
  const streams = await Promise.all(["shop.events.live", "shop.events.orders", "shop.events.*"].map((topic) => fetch(`${node.url}/subscribe?topic=${topic}`)));

  for (const other of others) other.signal("SIGSTOP");
  assert.deepEqual([await stored.closed(), await member.closed()], [4100, 4100]);
  for (const stream of streams.slice(1)) assert.match(await stream.text(), /OWNER_AWAY\nretry: /);
  await node.server().trigger("live", "e", "still here");
  await becomes(() => live.all("e"), ["still here"]);
  let text = "";
  for await (const part of streams[0].body) {
    if ((text += Buffer.from(part)).includes("still here")) break;
  }
  assert.match(text, /still here/);
  assert.equal((await fetch(`http://${HOST}:${node.ports.http}/readyz`)).status, 200);
});
