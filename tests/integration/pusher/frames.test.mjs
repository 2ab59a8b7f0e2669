// SPDX-License-Identifier: Apache-2.0
// The protocol on raw frames: what the mobile clients rely on, refusals, and the limits of a socket.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Stage, eventually } from "../node/support.mjs";
import { SUCCEEDED, Socket, becomes, memberOf, range } from "./clients.mjs";
import { Node, SHOP, appOf, stageOf, topicsOf } from "./nodes.mjs";

// Without topic settings and client events.
const BARE = appOf("bare");
const TIGHT = appOf("tight", { client_events: true, channels: 2, message_bytes: "1KiB", client_events_per_second: 1, subscribes_per_second: 1 });

describe("one node", () => {
  const stage = new Stage();
  let node, server;
  before(async () => {
    node = await Node.start(stage, { apps: [SHOP, BARE, TIGHT], topics: topicsOf(SHOP), sets: ["web.origins=https://shop.example"] });
    server = node.server();
  });
  after(() => stage.end());

  const open = (options) => Socket.connect(node, options);
  const errorOf = async (socket) => (await socket.next("pusher:error")).data;

  test("the handshake: any path prefix, no compression, an activity timeout of 30 s", async () => {
    const socket = await open({ path: "/behind/proxy/app/shop-key?protocol=7", perMessageDeflate: true });
    assert.match(socket.id, /^\d+\.\d+$/);
    assert.equal(JSON.parse(socket.frames[0].data).activity_timeout, 30);
    assert.equal(socket.ws.extensions, "");
    assert.notEqual((await open()).id, socket.id);
  });

  test("handshakes that are refused", async () => {
    for (const [path, code] of [["/app/nobody?protocol=7", 4001], ["/app/shop?protocol=7", 4001], ["/app/shop-key?protocol=4", 4007],
      ["/app/shop-key?protocol=8", 4007], ["/app/shop-key?protocol=x", 4007]]) {
      const socket = await open({ path });
      assert.deepEqual([(await errorOf(socket)).code, await socket.closed()], [code, code], path);
    }
    await open({ origin: "https://shop.example" });
    await assert.rejects(open({ origin: "https://other.example" }), /403/);
    await assert.rejects(open({ protocolVersion: 8 }), /426/);
    assert.equal((await fetch(`${node.url}/app/shop-key?protocol=7`)).status, 426);
    const fallback = await fetch(`${node.url}/pusher/app/shop-key/123/abcdefgh/xhr_streaming?protocol=7`, { method: "POST" });
    assert.equal(fallback.status, 501);
    assert.match(await fallback.text(), /enabledTransports/);
  });

  test("the data of system events is a string that holds an object", async () => {
    const [socket, other] = [await open(), await open()];
    await socket.signIn({ id: "ann" });
    await socket.subscribe("presence-cache-strings", memberOf("ann"));
    await other.subscribe("presence-cache-strings", { user_id: "ben" });
    other.send("pusher:unsubscribe", { channel: "presence-cache-strings" });
    await socket.subscribe("strings");
    await socket.request({ channel: "private-strings" });
    await socket.ping();
    for (const event of ["pusher:cache_miss", "pusher_internal:member_added", "pusher_internal:member_removed"]) await socket.next(event);
    for (const { event, data } of socket.frames) assert.match(data, /^\{.*\}$/, event);
  });

  test("a gap on an encrypted channel has no data that a client would try to decrypt", async () => {
    const socket = await open();
    await socket.subscribe("private-encrypted-gap");
    await node.publish({ topic: "shop.events.private-encrypted-gap", base64: "/w==" });
    assert.deepEqual(await socket.next("pusher:gap"), { event: "pusher:gap", channel: "private-encrypted-gap", data: "{}" });
  });

  test("a client event may have any JSON as data", async () => {
    const [sender, receiver] = [await open(), await open()];
    for (const socket of [sender, receiver]) await socket.subscribe("private-any");
    const sent = ['{"as":"string"}', "text", 7, [1], { a: { b: null } }, false];
    for (const data of sent) sender.send("client-any", data, "private-any");
    await becomes(() => receiver.all("client-any"), sent);
  });

  test("a request may have a string as data, and may come in fragments around a ping", async () => {
    const socket = await open();
    let pong;
    socket.ws.on("pong", (data) => (pong = String(data)));
    const text = Buffer.from(JSON.stringify({ note: "é", event: "pusher:subscribe", data: JSON.stringify({ channel: "parts" }) }));
    const withinCharacter = text.indexOf("é") + 1;
    socket.ws.send(text.subarray(0, withinCharacter), { binary: false, fin: false });
    socket.ws.ping("there?");
    socket.ws.send(text.subarray(withinCharacter), { binary: false });
    assert.equal((await socket.next(SUCCEEDED)).channel, "parts");
    await becomes(() => pong, "there?");
    socket.ws.close(1000);
    assert.equal(await socket.closed(), 1000);
  });

  test("a user_id is text, whether it was signed as a number or as a string", async () => {
    const [first, second] = [await open(), await open()];
    await first.subscribe("presence-ids", { user_id: 7, user_info: { a: 1 } });
    const channel_data = '{ "user_info": {"a": 1},\n "user_id": "\\u0037" }';
    const auth = `${SHOP.key}:${server.config.token.sign(`${second.id}:presence-ids:${channel_data}`)}`;
    assert.deepEqual(await second.request({ channel: "presence-ids", auth, channel_data }),
      { presence: { ids: ["7"], hash: { 7: { a: 1 } }, count: 1 } });
  });

  test("a private channel may be signed with channel_data", () => open().then((socket) => socket.subscribe("private-data", memberOf("ann"))));

  test("subscribing twice delivers once, and leaving an unknown channel does nothing", async () => {
    const socket = await open();
    socket.send("pusher:unsubscribe", { channel: "twice" });
    for (let count = 0; count < 2; ++count) await socket.subscribe("twice");
    for (const data of ["1", "2"]) await server.trigger("twice", "e", data);
    await becomes(() => socket.all("e"), ["1", "2"]);
    assert.deepEqual(socket.all("pusher:error"), []);
  });

  test("a member who comes and goes without waiting for answers ends as the last request says", async () => {
    const socket = await open();
    for (const channel of ["presence-gone", "presence-stays"]) {
      for (let count = 0; count < 10; ++count) {
        socket.send("pusher:subscribe", socket.signed(channel, memberOf("ann")));
        socket.send("pusher:unsubscribe", { channel });
      }
    }
    socket.send("pusher:subscribe", socket.signed("presence-stays", memberOf("ann")));
    await becomes(() => socket.frames.some(({ event, channel }) => event === SUCCEEDED && channel === "presence-stays"), true);
    await becomes(async () => [await node.users("presence-gone"), await node.users("presence-stays")], [[], ["ann"]]);
    await socket.ping();
  });

  test("a subscription needs the signature for its socket, channel, member and app", async () => {
    const [socket, other] = [await open(), await open()];
    const good = socket.signed("private-safe");
    const member = socket.signed("presence-safe", memberOf("ann"));
    for (const request of [
      ...["private-safe", "private-encrypted-safe", "private-cache-safe", "presence-safe", "#server-to-user-ann"].map((channel) => ({ channel })),
      ...["", "shop-key:", good.auth.slice(0, -1), `${good.auth}0`, good.auth.replace("shop-key", "bare-key"), 7, {}].map((auth) => ({ ...good, auth })),
      other.signed("private-safe"),
      { ...socket.signed("private-other"), channel: "private-safe" },
      { ...good, ...node.server(BARE).authorizeChannel(socket.id, "private-safe") },
      { ...member, channel_data: JSON.stringify(memberOf("ben")) },
      { ...member, channel_data: undefined },
    ]) {
      const { type, status } = await socket.request(request);
      assert.deepEqual([type, status], ["AuthError", 401], JSON.stringify(request));
    }
    await server.trigger("private-safe", "e", "before");
    await socket.subscribe("private-safe");
    await server.trigger("private-safe", "e", "after");
    await becomes(() => socket.all("e"), ["after"]);
    assert.deepEqual(await node.users("presence-safe"), []);
  });

  test("members that are refused", async () => {
    const socket = await open();
    for (const member of [undefined, "text", {}, { user_id: "" }, { user_id: null }, { user_id: "x".repeat(201) },
      { user_id: "ann", user_info: "x".repeat(16 << 10) }]) {
      assert.equal((await socket.request(socket.signed("presence-odd", member))).status, 400, JSON.stringify(member)?.slice(0, 40));
    }
    await socket.subscribe("presence-odd", { user_id: "ann", user_info: "x".repeat(16_000) });
  });

  test("one user may have 100 sockets in a channel", async () => {
    const tabs = await Promise.all(range(0, 101).map(() => open()));
    const answers = await Promise.all(tabs.map((tab) => tab.request(tab.signed("presence-hundred", memberOf("ann")))));
    assert.equal(answers.filter(({ error }) => error).length, 1);
    for (const tab of tabs) tab.ws.terminate();
  });

  test("channel names: all of Pusher's work, and none is a wildcard", async () => {
    const socket = await open();
    for (const channel of ["*", ">", "a.*", "a.>", "a b", "a/b", "é", "a\0", "glob:*", "#other", "x".repeat(201)]) {
      assert.equal((await socket.request({ channel })).status, 400, channel);
    }
    const names = ["Az09_-=@,.;", ".", "a..b", ".a", "a.", "x".repeat(200)];
    for (const channel of names) {
      await socket.subscribe(channel);
      await server.trigger(channel, "e", channel);
    }
    await becomes(() => socket.frames.filter(({ event }) => event === "e").map(({ channel }) => channel).sort(), names.sort());
    await socket.subscribe("presence-a..b.", memberOf("ann"));
  });

  test("a channel whose topics lack settings is refused with their names", async () => {
    const socket = await open({ app: BARE });
    assert.match((await socket.request(socket.signed("presence-a", memberOf("ann")))).error, /bare\.members\.>.*keys/);
    assert.match((await socket.request({ channel: "cache-a" })).error, /bare\.cache\.>.*replay/);
  });

  test("apps share neither events, client events, users nor channel lists", async () => {
    const [ours, theirs, sender] = [await open(), await open({ app: TIGHT }), await open()];
    for (const socket of [ours, theirs]) {
      await socket.signIn({ id: "zoe" });
      await socket.subscribe("#server-to-user-zoe");
      await socket.subscribe("private-same");
    }
    await sender.subscribe("private-same");
    sender.send("client-e", "ours", "private-same");
    await server.trigger("private-same", "e", "ours");
    await server.sendToUser("zoe", "e", "ours");
    await becomes(() => [ours.all("e").length, ours.all("client-e").length], [2, 1]);
    await server.terminateUserConnections("zoe");
    assert.equal(await ours.closed(), 4009);

    await node.server(TIGHT).trigger("private-same", "e", "theirs");
    await becomes(() => [theirs.all("e"), theirs.all("client-e")], [["theirs"], []]);
    assert.deepEqual(await node.get("/channels", {}, TIGHT), { channels: { "private-same": {} } });
  });

  test("a channel that is named like a topic stays within the app's events", async () => {
    const socket = await open();
    const topics = ["town.square", "bare.events.a", "shop.users.ann", "shop.events.private-a"];
    for (const channel of [...topics, "users.ann", "last"]) await socket.subscribe(channel);
    await node.publish([...topics, "shop.events.last"].map((topic) => ({ topic, payload: topic })));
    await becomes(() => socket.all("message"), ["shop.events.last"]);
  });

  test("a user's id is no wildcard", async () => {
    const ids = ["*", ">", "a.*", "a.b", "a b/é?"];
    const sockets = await Promise.all(ids.map(() => open()));
    for (const [index, id] of ids.entries()) {
      await sockets[index].signIn({ id });
      await sockets[index].subscribe(`#server-to-user-${id}`);
    }
    for (const id of ids) await server.sendToUser(id, "e", id);
    await becomes(() => sockets.map((socket) => socket.all("e")), ids.map((id) => [id]));
    await server.terminateUserConnections("*");
    assert.equal(await sockets[0].closed(), 4009);
    for (const socket of sockets.slice(1)) await socket.ping();
  });

  test("sign-ins that are refused", async () => {
    const [socket, other] = [await open(), await open()];
    const good = server.authenticateUser(socket.id, { id: "ann" });
    const signed = (user_data) => ({ user_data, auth: `${SHOP.key}:${server.config.token.sign(`${socket.id}::user::${user_data}`)}` });
    for (const request of [{}, { ...good, user_data: '{"id":"ben"}' }, server.authenticateUser(other.id, { id: "ann" }),
      node.server(BARE).authenticateUser(socket.id, { id: "ann" }), signed("{}"), signed("[")]) {
      socket.send("pusher:signin", request);
      assert.equal((await errorOf(socket)).code, 4009, JSON.stringify(request));
    }
    await socket.signIn({ id: "ann", watchlist: ["ben"] });
    assert.equal((await errorOf(socket)).code, 4302);
    socket.send("pusher:signin", server.authenticateUser(socket.id, { id: "ben" }));
    assert.equal((await errorOf(socket)).code, 4009);
    assert.equal((await socket.request({ channel: "#server-to-user-ben" })).status, 401);
  });

  test("client events need the setting and an authorized subscription", async () => {
    const [listener, socket] = [await open(), await open()];
    const channels = ["whisper", "private-encrypted-whisper", "private-refused", "private-left", "private-never"];
    for (const channel of [...channels, "private-whisper"]) await listener.subscribe(channel);
    for (const channel of ["whisper", "private-encrypted-whisper", "private-left", "private-whisper"]) await socket.subscribe(channel);
    await socket.request({ channel: "private-refused" });
    socket.send("pusher:unsubscribe", { channel: "private-left" });
    for (const [event, channel] of [...channels.map((name) => ["client-e", name]), ["client-e"], ["e", "private-whisper"],
      ["pusher_internal:member_added", "private-whisper"], [`client-${"x".repeat(200)}`, "private-whisper"]]) {
      socket.send(event, "refused", channel);
      assert.ok((await errorOf(socket)).message, `${event} ${channel}`);
    }
    socket.send("client-e", "allowed", "private-whisper");
    await listener.next("client-e");
    assert.deepEqual(listener.frames.filter(({ data }) => data === "refused"), []);

    const bare = await open({ app: BARE });
    await bare.subscribe("private-whisper");
    bare.send("client-e", {}, "private-whisper");
    assert.match((await errorOf(bare)).message, /client_events/);
  });

  test("a sender cannot choose the user_id of its client event", async () => {
    const [listener, socket] = [await open(), await open()];
    await listener.subscribe("presence-who", memberOf("ann"));
    await socket.subscribe("presence-who", memberOf("ben"));
    socket.ws.send(JSON.stringify({ event: "client-e", channel: "presence-who", data: {}, user_id: "ann" }));
    assert.equal((await listener.next("client-e")).user_id, "ben");
  });

  test("publishers at other listeners cannot imitate system events", async () => {
    const socket = await open();
    await socket.subscribe("imitated");
    const names = ["pusher:error", "pusher:position", "pusher_internal:member_added", ""];
    await node.publish(names.map((name) => ({ topic: "shop.events.imitated", payload: name, headers: { "pusher-event": name } })));
    await becomes(() => socket.all("message"), names);
  });

  test("text that is no request gets an error, and the socket stays open", async () => {
    const socket = await open();
    for (const text of ["", "{", "null", "[]", '"text"', "{}", '{"event":7}', '{"event":"pusher:other"}', '{"event":"pusher:subscribe"}',
      '{"event":"pusher:subscribe","data":[]}', "[".repeat(60_000), `{"event":"pusher:subscribe","data":{"channel":"${"x".repeat(9000)}"}}`]) {
      socket.ws.send(text);
      assert.ok((await errorOf(socket)).message.length < 200, text.slice(0, 50));
    }
    await socket.ping();
  });

  test("malformed frames close the socket", async () => {
    const bytes = (...values) => (ws) => ws._socket.write(Buffer.from(values));
    const mask = [0, 0, 0, 0];
    for (const [what, code, send] of [
      ["binary", 1003, (ws) => ws.send(Buffer.from("{}"))],
      ["not UTF-8", 1007, (ws) => ws.send(Buffer.from([0xff]), { binary: false })],
      ["no mask", 1002, (ws) => ws.send("{}", { mask: false })],
      ["a reserved bit", 1002, bytes(0xc1, 0x80, ...mask)],
      ["a reserved opcode", 1002, bytes(0x83, 0x80, ...mask)],
      ["a continuation of nothing", 1002, bytes(0x80, 0x80, ...mask)],
      ["a fragmented ping, for which wslay sends no code", 1005, bytes(0x09, 0x80, ...mask)],
      ["a reserved close code", 1002, bytes(0x88, 0x82, ...mask, 0x03, 0xed)],
      ["over 64 KiB", 1009, (ws) => ws.send("x".repeat((64 << 10) + 1))],
      ["1 TiB announced", 1009, bytes(0x81, 0xff, 0, 0, 1, 0, 0, 0, 0, 0, ...mask, 0x20)],
      ["too many frames", 1008, (ws) => ws._socket.write(Buffer.from(Array(20_000).fill([0x8a, 0x80, ...mask]).flat()))],
    ]) {
      const socket = await open();
      send(socket.ws);
      assert.equal(await socket.closed(), code, what);
    }
  });

  test("pusher.message_bytes counts all fragments of a message", async () => {
    const socket = await open({ app: TIGHT });
    socket.ws.send('{"event":"pusher:ping"}'.padEnd(1024));
    await socket.next("pusher:pong");
    for (const fin of [false, true]) socket.ws.send(" ".repeat(513), { fin });
    assert.equal(await socket.closed(), 1009);
  });

  test("pusher.channels", async () => {
    const socket = await open({ app: TIGHT });
    for (const channel of ["a", "b"]) await socket.subscribe(channel);
    assert.match((await socket.request({ channel: "c" })).error, /pusher\.channels/);
    socket.send("pusher:unsubscribe", { channel: "a" });
    await socket.subscribe("c");
  });

  test("pusher.subscribes_per_second also counts wrong signatures, and a flood ends the socket", async () => {
    const socket = await open({ app: TIGHT });
    for (let count = 0; count < 100; ++count) socket.send("pusher:subscribe", { channel: "private-a", auth: "tight-key:0" });
    assert.equal(await socket.closed(), 4100);
    const statuses = socket.all("pusher:subscription_error").map((data) => JSON.parse(data).status);
    assert.deepEqual([statuses.slice(0, 4), statuses.length < 50], [Array(4).fill(401), true]);
  });

  test("subscriptions and sign-ins beyond the rate wait their turn, unless they are withdrawn", async () => {
    const socket = await open({ app: TIGHT });
    for (const channel of ["a", "b", "c", "d", "e"]) {
      socket.send("pusher:subscribe", { channel });
      socket.send("pusher:unsubscribe", { channel });
    }
    await socket.signIn({ id: "ann" });
    socket.send("pusher:subscribe", { channel: "f" });
    await eventually("f is subscribed", () => socket.frames.some(({ channel }) => channel === "f"));
    assert.deepEqual([socket.all("pusher:subscription_error"), socket.all("pusher:error")], [[], []]);
    assert.deepEqual(await node.get("/channels/e", {}, TIGHT), { occupied: false });
  });

  test("pusher.client_events_per_second: an event is either delivered or refused with 4301", async () => {
    const [socket, listener] = [await open({ app: TIGHT }), await open({ app: TIGHT })];
    for (const each of [socket, listener]) await each.subscribe("private-fast");
    for (const number of range(0, 100)) socket.send("client-e", number, "private-fast");
    await socket.ping();
    const codes = socket.all("pusher:error").map(({ code }) => code);
    assert.deepEqual(new Set(codes), new Set([4301]));
    await becomes(() => listener.all("client-e").length, 100 - codes.length);
    assert.equal(listener.all("client-e")[0], 0);
  });
});

test("a slow reader gets gaps that count what it lost, on the channels that lost it", async (t) => {
  const app = appOf("shop", { client_events: true });
  const node = await Node.start(stageOf(t), { apps: [app], topics: [], sets: ["limits.payload_bytes=128KiB", "slow.queue_bytes=512KiB", "slow.queue_age=1h"] });
  const slow = await Socket.connect(node);
  for (const channel of ["private-busy", "quiet"]) await slow.subscribe(channel);
  // More than the kernel's buffers hold.
  const count = 200;
  for (const [area, event, gap] of [["events", "message", "pusher:gap"], ["client", "client-message", "pusher:client_gap"]]) {
    slow.ws.pause();
    for (const number of range(0, count)) await node.publish({ topic: `shop.${area}.private-busy`, payload: `${number} `.padEnd(100_000, "x") });
    slow.ws.resume();
    await becomes(() => parseInt(slow.all(event).at(-1)), count - 1);
    let next = 0;
    for (const frame of slow.frames.filter((each) => [event, gap].includes(each.event))) {
      assert.equal(frame.channel, "private-busy");
      if (frame.event === event) assert.equal(parseInt(frame.data), next++);
      else next += JSON.parse(frame.data).count;
    }
    assert.equal(JSON.parse(slow.all(gap)[0]).cause, "overflow");
  }
});

test("member lists wait until a socket has room for them", async (t) => {
  const node = await Node.start(stageOf(t));
  const rooms = range(0, 40).map((number) => `presence-${number}`);
  await Promise.all(range(0, 30).map(async (number) => {
    const socket = await Socket.connect(node);
    for (const room of rooms) await socket.subscribe(room, { user_id: `user-${number}`, user_info: "x".repeat(15_000) });
  }));
  const slow = await Socket.connect(node);
  slow.ws.pause();
  for (const room of rooms) slow.send("pusher:subscribe", slow.signed(room, memberOf("ann")));
  await eventually("the socket has joined", async () => (await node.users(rooms[20])).includes("ann"));
  slow.ws.resume();
  await becomes(() => slow.code ?? slow.all(SUCCEEDED).length, rooms.length);
});

test("many sockets of few users join a new channel at once", async (t) => {
  const node = await Node.start(stageOf(t));
  const sockets = await Promise.all(range(0, 30).map(() => Socket.connect(node)));
  for (const room of range(0, 40)) {
    await Promise.all(sockets.map((socket, index) => socket.subscribe(`presence-${room}`, memberOf(`user-${index % 7}`))));
  }
  assert.deepEqual(await node.users("presence-39"), range(0, 7).map((number) => `user-${number}`));
});
