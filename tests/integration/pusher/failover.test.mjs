// SPDX-License-Identifier: Apache-2.0
// The node that posts the webhooks is killed: members, events and webhooks on the other two.
import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { eventually } from "../node/support.mjs";
import { Browser, Numbers, Socket, becomes, resumeScriptOf } from "./clients.mjs";
import { Balancer, Receiver, SHOP, stageOf, startCluster } from "./nodes.mjs";

const ROOM = "presence-room";
const ONCE = ["channel_occupied", "channel_vacated", "client_event", "member_added", "member_removed"];
let visits = 0;

// A user visits a new channel at each node. A change of leader may lose webhooks, so there are several attempts; a fault that
// makes two nodes post fails them all. Returns the node that has posted.
async function postsOnce(nodes, receiver) {
  const counts = () => Promise.all(nodes.map((node) => node.metric('belfry_pusher_webhooks_total{app="shop",pusher_app="shop"}')));
  let names;
  for (let attempt = 0; attempt < 4; ++attempt) {
    const probe = `private-probe-${++visits}`;
    const prober = await new Browser(nodes[0]).subscribe(probe);
    await eventually("a node posts webhooks", async () => {
      prober.trigger("client-probe", {});
      await counts();
      return receiver.events(probe).length > 0;
    });
    const before = await counts();
    const name = `presence-visit-${visits}`;
    const tabs = await Promise.all(nodes.map((node) => new Browser(node, { user: "zoe" }).subscribe(name)));
    tabs[0].trigger("client-wave", {});
    for (const tab of tabs) tab.pusher.unsubscribe(name);
    await Promise.all(ONCE.map((each) => receiver.gets(name, each, 15_000))).catch(() => {});
    names = receiver.events(name).map((event) => event.name).sort();
    const after = await counts();
    if (isDeepStrictEqual(names, ONCE)) return nodes.find((_, index) => after[index] > before[index]);
  }
  assert.deepEqual(names, ONCE);
}

test("after a kill, members are exact, browsers resume, and webhooks are posted once", async (t) => {
  const stage = stageOf(t);
  const receiver = await Receiver.start(stage);
  const nodes = await startCluster(stage, { apps: [{ ...SHOP, webhook_url: receiver.url }], sets: ["session.heartbeat=1s"] });
  const resume = await resumeScriptOf(nodes[0]);
  const doomed = await postsOnce(nodes, receiver);
  const survivors = nodes.filter((node) => node !== doomed);

  const balancer = await Balancer.start(stage, [doomed]);
  const join = (node, user, port) => {
    const browser = new Browser(node, { user, port });
    resume(browser.pusher);
    return browser.subscribe(ROOM);
  };
  const staying = await Promise.all([join(survivors[0], "ann"), join(survivors[1], "two-tabs"), join(doomed, "moves", balancer.port)]);
  const lost = await Promise.all([join(doomed, "two-tabs"), join(doomed, "stays-away")]);
  for (const channel of staying) await becomes(channel.ids, ["ann", "moves", "stays-away", "two-tabs"]);
  const numbers = new Numbers(ROOM);
  await numbers.publish(doomed, 5);

  const signedIn = await Socket.connect(survivors[0]);
  await signedIn.signIn({ id: "eve" });

  balancer.nodes = survivors;
  await doomed.kill();
  // The killed node may have accepted a termination for it.
  assert.equal(await signedIn.closed(), 4200);
  for (const channel of lost) channel.pusher.disconnect();
  await numbers.publish(survivors[0], 20);
  for (const channel of staying) await numbers.arriveAt(channel);
  const members = ["ann", "moves", "two-tabs"];
  await becomes(() => Promise.all([...staying.map((channel) => channel.ids()), ...survivors.map((node) => node.users(ROOM))]), Array(5).fill(members));
  await postsOnce(survivors, receiver);
  const lastOf = (user) => receiver.names(ROOM).findLast((name) => name.endsWith(` ${user}`))?.split(" ")[0];
  await becomes(() => [...members, "stays-away"].map(lastOf), [...Array(3).fill("member_added"), "member_removed"]);

  // The sockets of the killed node hold nobody.
  for (const channel of staying.slice(1)) channel.pusher.unsubscribe(ROOM);
  await becomes(staying[0].ids, ["ann"]);
});
