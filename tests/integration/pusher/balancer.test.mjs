// SPDX-License-Identifier: Apache-2.0
// The load balancer of examples/pusher.
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";

import { freePorts, HOST, root, Stage } from "../node/support.mjs";

test("the balancer outlives clients that leave before a node has accepted them", async (t) => {
  const stage = new Stage();
  const node = createServer((socket) => socket.on("error", () => {}).pipe(socket)).listen(0, HOST);
  t.after(() => (node.close(), stage.end()));
  await once(node, "listening");
  const [down] = await freePorts(1);
  const nodes = [...Array(20).fill(down), node.address().port].map((port) => `${HOST}:${port}`);
  const balancer = stage.startScript(join(root, "examples/pusher/balancer.mjs"), nodes, { PORT: "0" });
  await balancer.says("http://");
  const { hostname, port } = new URL(balancer.lines[0]);

  for (let i = 0; i < 20; ++i) {
    const leaving = connect(port, hostname);
    await once(leaving, "connect");
    leaving.resetAndDestroy();
  }
  const staying = connect(port, hostname).setEncoding("utf8");
  staying.write("hello");
  const { value } = await staying[Symbol.asyncIterator]().next();
  staying.destroy();
  assert.equal(value, "hello");
  assert.equal(await balancer.end(), 0);
});
