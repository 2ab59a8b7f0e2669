// SPDX-License-Identifier: Apache-2.0
// Sockets on three nodes: members, queries, users, resuming on another node, and a drain.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Stage, eventually } from "../node/support.mjs";
import { Browser, Numbers, Socket, becomes, memberOf, range, resumeScriptOf } from "./clients.mjs";
import { Balancer, startCluster } from "./nodes.mjs";

const stage = new Stage();
let nodes, resume;
before(async () => {
  nodes = await startCluster(stage, { sets: ["session.drain_window=4s", "security.insecure=true"] });
  resume = await resumeScriptOf(nodes[0]);
});
after(() => stage.end());

const onAllNodes = (look, expected) => becomes(() => Promise.all(nodes.map(look)), Array(3).fill(expected));

test("members are the same on all nodes, and a second tab on another node changes nothing", async () => {
  const room = "presence-room";
  const join = (node, user) => new Browser(nodes[node], { user }).subscribe(room);
  const ann = await join(0, "ann");
  const tabs = [await join(1, "ben"), await join(2, "ben")];
  assert.deepEqual(tabs[1].ids(), ["ann", "ben"]);
  const info = "user_count,subscription_count";
  await onAllNodes((node) => node.get(`/channels/${room}`, { info }), { occupied: true, user_count: 2, subscription_count: 3 });
  await onAllNodes((node) => node.get("/channels"), { channels: { [room]: {} } });

  tabs[0].pusher.unsubscribe(room);
  const cat = await join(1, "cat");
  for (const channel of [ann, tabs[1], cat]) await becomes(channel.ids, ["ann", "ben", "cat"]);
  assert.deepEqual(ann.all("pusher:member_removed"), []);

  tabs[1].pusher.disconnect();
  for (const channel of [ann, cat]) await becomes(channel.ids, ["ann", "cat"]);
  await onAllNodes((node) => node.users(room), ["ann", "cat"]);
  assert.deepEqual(ann.all("pusher:member_added").map(({ id }) => id), ["ben", "cat"]);
});

test("of members who join at once on all nodes, each sees all", async () => {
  const users = range(10, 28).map((number) => `user-${number}`);
  const channels = await Promise.all(users.map((user, index) => new Browser(nodes[index % 3], { user }).subscribe("presence-rush")));
  await becomes(() => channels.map((channel) => [channel.ids(), channel.members.count]), users.map(() => [users, users.length]));
});

test("many rooms are listed with their user counts, and all sockets are counted", async () => {
  const { connections } = await nodes[0].get("/connections");
  const sockets = await Promise.all(nodes.map((node) => Socket.connect(node)));
  const rooms = range(0, 60).map((number) => `presence-many.${number}`);
  for (const [index, socket] of sockets.entries()) {
    for (const room of rooms.slice(index * 20)) await socket.subscribe(room, memberOf(`user-${index}`));
  }
  const channels = Object.fromEntries(rooms.map((room, index) => [room, { user_count: Math.floor(index / 20) + 1 }]));
  await onAllNodes((node) => node.get("/channels", { filter_by_prefix: "presence-many.", info: "user_count" }), { channels });
  await onAllNodes((node) => node.get("/connections"), { connections: connections + 3 });
  await nodes[0].server().terminateUserConnections("user-2");
  assert.equal(await sockets[2].closed(), 4009);
  await sockets[1].ping();
});

test("client events, events to users and terminations cross nodes", async () => {
  const sockets = await Promise.all(nodes.map((node) => Socket.connect(node)));
  for (const socket of sockets) {
    await socket.signIn({ id: "eve" });
    for (const channel of ["#server-to-user-eve", "private-chat"]) await socket.subscribe(channel);
  }
  for (const [index, socket] of sockets.entries()) socket.send("client-e", index, "private-chat");
  await becomes(() => sockets.map((socket) => socket.all("client-e").sort()), [[1, 2], [0, 2], [0, 1]]);
  await nodes[0].server().sendToUser("eve", "note", "hello");
  await becomes(() => sockets.map((socket) => socket.all("note")), Array(3).fill(["hello"]));
  await nodes[1].server().terminateUserConnections("eve");
  for (const socket of sockets) assert.equal(await socket.closed(), 4009);
});

test("a browser resumes on each other node, first before any event", async () => {
  const balancer = await Balancer.start(stage, [nodes[0]]);
  const browser = new Browser(nodes[0], { port: balancer.port });
  resume(browser.pusher);
  const [channel, numbers] = [await browser.subscribe("private-tour"), new Numbers("private-tour")];
  for (const next of [1, 2, 0]) {
    balancer.nodes = [];
    balancer.cut();
    await numbers.publish(nodes[(next + 1) % 3], 5);
    balancer.nodes = [nodes[next]];
    await numbers.publish(nodes[next], 5);
    await numbers.arriveAt(channel);
  }
});

// Last, because the node takes no clients afterwards.
test("a drain closes sockets one after the other with 4200, and they miss nothing", async () => {
  const balancer = await Balancer.start(stage, [nodes[2]]);
  const users = range(10, 30).map((number) => `user-${number}`);
  const browsers = users.map((user) => new Browser(nodes[0], { user, port: balancer.port }));
  for (const { pusher } of browsers) resume(pusher);
  const channels = await Promise.all(browsers.map((browser) => browser.subscribe("presence-drain")));
  const numbers = new Numbers("presence-drain");
  balancer.nodes = nodes.slice(0, 2);

  const closedAt = [];
  for (const { pusher } of browsers) pusher.connection.bind("error", () => closedAt.push(performance.now()));
  const asked = performance.now();
  const drained = nodes[0].belfry("node", "drain", "c");
  await eventually("all browsers have moved", async () => {
    await numbers.publish(nodes[0]);
    return browsers.every(({ connects }) => connects > 1);
  });
  await drained;
  assert.deepEqual(browsers.map(({ codes }) => codes[0]), users.map(() => 4200));
  // A lower bound, which a busy machine cannot break. The closes are spread over 2 s.
  assert.ok(closedAt.at(-1) - asked > 1000, "all sockets were closed at once");

  await numbers.publish(nodes[1]);
  for (const channel of channels) await numbers.arriveAt(channel);
  await becomes(() => channels.map((channel) => channel.ids()), users.map(() => users));
  await assert.rejects(Socket.connect(nodes[2]), /503/);
  assert.equal((await fetch(`${nodes[2].url}/up`)).status, 503);

  // Clients behind a proxy cannot choose another node.
  const headers = { "x-forwarded-for": "192.0.2.1" };
  assert.equal(await (await Socket.connect(nodes[2], { headers })).closed(), 4100);
  const body = JSON.stringify({ name: "late", channel: "presence-drain", data: "1" });
  const query = nodes[2].server().createSignedQueryString({ method: "POST", path: "/apps/shop/events", body });
  assert.equal((await fetch(`${nodes[2].url}/apps/shop/events?${query}`, { method: "POST", body, headers })).status, 200);
  await becomes(() => channels[0].all("late"), [1]);
  const stream = await fetch(`${nodes[2].url}/subscribe?topic=news`, { headers });
  assert.deepEqual([stream.status, (await stream.text()).includes("retry: ")], [200, true]);
  assert.equal((await fetch(`${nodes[2].url}/publish?topic=news`, { method: "POST", body: "x", headers })).status, 200);
});
