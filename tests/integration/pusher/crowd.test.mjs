// SPDX-License-Identifier: Apache-2.0
// One of three nodes is killed under 1,000 sockets of pusher-js with the script, while events are published at all nodes.
import assert from "node:assert/strict";
import { performance } from "node:perf_hooks";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { eventually } from "../node/support.mjs";
import { Browser, Numbers, becomes, range, resumeScriptOf } from "./clients.mjs";
import { Balancer, stageOf, startCluster } from "./nodes.mjs";

const SOCKETS = 1000;
// Enough that every node leads some.
const ROOMS = 20;
const PAUSE_MS = 200;
const BUSY = 0.8;

// Between the events of a channel. This process also runs all browsers and the balancer. If events keep it busy, pusher-js gives up
// each connection before the balancer has accepted it.
async function pauseUntilIdle() {
  const before = performance.eventLoopUtilization();
  await pause(PAUSE_MS);
  if (performance.eventLoopUtilization(before).utilization > BUSY) await pauseUntilIdle();
}

test("no event is missing or repeated, and members are exact", async (t) => {
  const stage = stageOf(t);
  const nodes = await startCluster(stage);
  const resume = await resumeScriptOf(nodes[0]);
  const balancer = await Balancer.start(stage, nodes);
  const everybody = new Numbers("everybody");
  const rooms = range(0, ROOMS).map((index) => new Numbers(`presence-room-${index}`));
  const visitors = [];
  while (visitors.length < SOCKETS) {
    visitors.push(...await Promise.all(range(visitors.length, visitors.length + 100).map(async (index) => {
      const [user, room] = [`user-${index}`, rooms[index % ROOMS]];
      const browser = new Browser(nodes[0], { user, port: balancer.port });
      resume(browser.pusher);
      return { user, browser, room, inRoom: await browser.subscribe(room.channel), inPublic: await browser.subscribe(everybody.channel) };
    })));
  }

  const all = [everybody, ...rooms];
  let alive = nodes;
  let isOver = false;
  const publishing = Promise.all(all.map(async (numbers) => {
    for (let turn = 0; !isOver; ++turn) {
      // A call that the kill cuts off is tried again at another node.
      await numbers.publish({ server: () => alive[turn % alive.length].server() });
      await pauseUntilIdle();
    }
  }));
  t.after(() => (isOver = true));
  const progress = async () => {
    const before = all.map(({ published }) => published.length);
    for (let count = 1; count <= 30; ++count) {
      const more = eventually("all channels have more events", () => all.every(({ published }, index) => published.length >= before[index] + count));
      await Promise.race([more, publishing]);
    }
  };

  await progress();
  const displaced = await nodes[2].metric('belfry_pusher_sockets{app="shop",pusher_app="shop"}');
  assert.ok(displaced > SOCKETS / 4);
  alive = balancer.nodes = nodes.slice(0, 2);
  await nodes[2].kill();
  await becomes(() => visitors.filter(({ browser }) => browser.connects > 1).length, displaced);
  await progress();
  isOver = true;
  await publishing;

  for (const { room, inRoom, inPublic } of visitors) {
    await room.arriveAt(inRoom);
    await everybody.arriveAt(inPublic);
  }
  // Half of the users leave, among them some whose first socket was on the killed node.
  const staying = visitors.slice(SOCKETS / 2);
  for (const { browser } of visitors.slice(0, SOCKETS / 2)) browser.pusher.disconnect();
  for (const { room, inRoom } of staying) await becomes(inRoom.ids, staying.filter((each) => each.room === room).map(({ user }) => user).sort());

  const deliveries = visitors.reduce((sum, { inRoom, inPublic }) => sum + inRoom.all("number").length + inPublic.all("number").length, 0);
  t.diagnostic(`${displaced} sockets moved; ${all.flatMap(({ published }) => published).length} events, ${deliveries} deliveries`);
});
