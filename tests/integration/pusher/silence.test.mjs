// SPDX-License-Identifier: Apache-2.0
// The timeouts that have no setting, and take a minute.
import assert from "node:assert/strict";
import { connect } from "node:net";
import { test } from "node:test";
import { HOST, eventually } from "../node/support.mjs";
import { Browser, Socket, becomes, memberOf } from "./clients.mjs";
import { Node, atEnd, stageOf } from "./nodes.mjs";

test("a socket that answers pings stays; one that does not, and an unfinished handshake, are closed", async (t) => {
  const node = await Node.start(stageOf(t));
  const browser = new Browser(node, { user: "ann" });
  const channel = await browser.subscribe("presence-a");
  const idle = await Socket.connect(node);
  const dead = await Socket.connect(node, { autoPong: false });
  await dead.subscribe("presence-a", memberOf("ben"));
  const unfinished = connect(node.ports.web, HOST).on("error", () => {}).resume();
  atEnd(node.stage, () => unfinished.destroy());
  unfinished.write("GET /app/shop-key?protocol=7 HTTP/1.1\r\nUpgrade: websocket\r\n");

  assert.equal(await dead.closed(180_000), 4201);
  await eventually("the handshake is ended", () => unfinished.destroyed);
  await becomes(channel.ids, ["ann"]);
  await idle.ping();
  assert.equal(browser.connects, 1);
});
