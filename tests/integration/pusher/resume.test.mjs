// SPDX-License-Identifier: Apache-2.0
// Stock pusher-js with /pusher-resume.js on one node: each event arrives once, or a gap stands in its place.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { runInNewContext } from "node:vm";
import { Stage, eventually } from "../node/support.mjs";
import { Browser, Numbers, Socket, becomes, range, resumeScriptOf } from "./clients.mjs";
import { Balancer, Node, SHOP, appOf, stageOf, topicsOf } from "./nodes.mjs";

const BRIEF = appOf("brief", { resume: "1s" });
const SMALL = appOf("small", { resume: "10m", message_bytes: "1KiB" });
const NO_RESUME = appOf("noresume");
const NO_REPLAY = appOf("noreplay", { resume: "10m" });

// A browser with the script. away(work) cuts its connection, and lets it reconnect after the work.
async function visit(node, app = SHOP) {
  const [balancer, resume] = await Promise.all([Balancer.start(node.stage, [node]), resumeScriptOf(node)]);
  const browser = new Browser(node, { app, user: "ann", port: balancer.port });
  resume(browser.pusher);
  browser.away = async (work, leave = () => balancer.cut()) => {
    const connects = browser.connects;
    balancer.nodes = [];
    leave();
    await work();
    await eventually("the browser has noticed", () => browser.pusher.connection.state !== "connected");
    // This ends the library's retry timer, which would break the new connection a second after the cut.
    browser.pusher.disconnect();
    balancer.nodes = [node];
    browser.pusher.connect();
    await eventually("the browser is back", () => browser.connects > connects && browser.pusher.allChannels().every(({ subscribed }) => subscribed));
  };
  return browser;
}

// Numbers, and the causes of gaps.
const storyOf = (channel) =>
  channel.heard.filter(([name]) => ["number", "pusher:gap"].includes(name)).map(([, data]) => data.cause ?? data);

describe("one node", { concurrency: true }, () => {
  const stage = new Stage();
  let node;
  before(async () => {
    const short = { match: "shop.events.short", replay: "memory", retain_messages: 2 };
    const topics = [short, { match: "shop.users.>", replay: "disk" }, ...[SHOP, BRIEF, SMALL, NO_RESUME].flatMap(topicsOf)];
    node = await Node.start(stage, { apps: [SHOP, BRIEF, SMALL, NO_RESUME, NO_REPLAY], topics });
  });
  after(() => stage.end());

  test("the script is a classic script for any origin", async () => {
    const response = await fetch(`${node.url}/pusher-resume.js`, { headers: { origin: "https://other.example" } });
    assert.match(response.headers.get("content-type"), /javascript/);
    const window = {};
    runInNewContext(await response.text(), window);
    assert.equal(typeof window.pusherResume, "function");
  });

  for (const [app, story] of [[SHOP, [1, 2, 3]], [NO_RESUME, [1, "reconnect", 3]]]) {
    test(`events to a user of ${app.id} are ${story}`, async () => {
      const browser = await visit(node, app);
      const heard = [];
      browser.pusher.user.bind("number", (number) => heard.push(number)).bind("pusher:gap", ({ cause }) => heard.push(cause));
      await browser.signIn();
      const send = (number) => node.server(app).sendToUser("ann", "number", number);
      await send(1);
      await becomes(() => heard, [1]);
      await browser.away(() => send(2));
      await eventually("the user is back", () => browser.pusher.user.serverToUserChannel?.subscribed);
      await send(3);
      await becomes(() => heard, story);
    });
  }

  test("an event counts before its handlers run, which may throw", async () => {
    const browser = await visit(node);
    const channel = await browser.subscribe("throwing");
    const emit = browser.pusher.connection.emit.bind(browser.pusher.connection);
    browser.pusher.connection.emit = (...words) => {
      try {
        emit(...words);
      } catch {
        // A browser only reports it.
      }
    };
    channel.bind("number", (number) => assert.notEqual(number, 1));
    for (const number of [1, 2]) await node.server().trigger("throwing", "number", number);
    await becomes(() => storyOf(channel), [1, 2]);
    await browser.away(() => node.server().trigger("throwing", "number", 3));
    await becomes(() => storyOf(channel), [1, 2, 3]);
  });

  for (const [method, ...words] of [["unbind_global"], ["unbind", "state_change"]]) {
    test(`a channel resumes after connection.${method}(${words})`, async () => {
      const [browser, numbers] = [await visit(node), new Numbers(method)];
      const channel = await browser.subscribe(method);
      await numbers.publish(node);
      await numbers.arriveAt(channel);
      browser.pusher.connection[method](...words);
      await numbers.publish(node, 2);
      await numbers.arriveAt(channel);
      await browser.away(() => numbers.publish(node));
      await numbers.publish(node);
      await numbers.arriveAt(channel);
    });
  }

  test("an event for all but the sender does not reach the sender's next connection", async () => {
    const browser = await visit(node);
    const channel = await browser.subscribe("to-others");
    const socketId = browser.pusher.connection.socket_id;
    await browser.away(async () => {
      await node.server().trigger("to-others", "number", 1, { socket_id: socketId });
      await node.server().trigger("to-others", "number", 2);
    });
    await becomes(() => storyOf(channel), [2]);
  });

  test("a cache channel ends at its last event, also if that is too old to resume", async () => {
    const browser = await visit(node, BRIEF);
    await node.server(BRIEF).trigger("cache-price", "number", 10);
    const channel = await browser.subscribe("cache-price");
    await becomes(() => storyOf(channel), [10]);
    await browser.away(async () => {
      await node.server(BRIEF).trigger("cache-price", "number", 20);
      const published = Date.now();
      await eventually("the event is old", () => Date.now() - published > 1100);
    });
    await becomes(() => storyOf(channel), [10, "retention", 20]);
  });

  test("a cache channel ends at its last event, also if that excludes the page", async () => {
    const browser = await visit(node);
    const channel = await browser.subscribe("cache-own");
    await becomes(() => channel.all("pusher:cache_miss").length, 1);
    const socketId = browser.pusher.connection.socket_id;
    await browser.away(async () => {
      await node.server().trigger("cache-own", "number", 1);
      await node.server().trigger("cache-own", "number", 2, { socket_id: socketId });
    });
    await becomes(() => storyOf(channel), [1, 2]);
  });

  test("a cache channel that was empty resumes", async () => {
    const [browser, numbers] = [await visit(node), new Numbers("cache-empty")];
    const channel = await browser.subscribe("cache-empty");
    await becomes(() => channel.all("pusher:cache_miss").length, 1);
    await browser.away(() => numbers.publish(node, 2));
    await numbers.arriveAt(channel);
  });

  test("the positions of all channels may exceed pusher.message_bytes", async () => {
    const browser = await visit(node, SMALL);
    const channels = await Promise.all(range(0, 40).map((number) => browser.subscribe(`dashboard.tile.${number}`)));
    await browser.away(() => node.server(SMALL).trigger(channels[39].name, "number", 1));
    await becomes(() => storyOf(channels[39]), [1]);
    assert.ok(!browser.codes.includes(1009));
  });

  for (const name of ["news", "private-news", "private-encrypted-news", "presence-news"]) {
    test(`${name} resumes after a clean close and after a cut`, async () => {
      const [browser, numbers] = [await visit(node), new Numbers(name)];
      await node.server().trigger(name, "number", -1);
      const channel = await browser.subscribe(name);
      for (const leave of [() => browser.pusher.disconnect(), undefined]) {
        await numbers.publish(node, 3);
        await browser.away(() => numbers.publish(node, 3), leave);
      }
      await numbers.publish(node);
      await numbers.arriveAt(channel);
    });
  }

  test("cuts while events flow", async () => {
    const [browser, numbers] = [await visit(node), new Numbers("flow")];
    const channel = await browser.subscribe("flow");
    for (let round = 0; round < 3; ++round) {
      const publishing = numbers.publish(node, 40);
      await eventually("some have arrived", () => channel.all("number").length > round * 40);
      await browser.away(() => {});
      await publishing;
    }
    await numbers.arriveAt(channel);
  });

  test("before the first event, of a new topic and of one with history", async () => {
    const browser = await visit(node);
    await node.server().trigger("old", "number", -1);
    const both = await Promise.all(["new", "old"].map(async (name) => [new Numbers(name), await browser.subscribe(name)]));
    await browser.away(() => {});
    await browser.away(() => Promise.all(both.map(([numbers]) => numbers.publish(node, 2))));
    for (const [numbers, channel] of both) await numbers.arriveAt(channel);
  });

  test("events that the script does not see or count keep its position right", async () => {
    const [browser, server, name] = [await visit(node), node.server(), "private-mixed"];
    const channel = await browser.subscribe(name);
    const other = await new Browser(node).subscribe(name);
    const steps = [
      () => server.trigger(name, "number", -1, { socket_id: browser.id }),
      () => server.trigger(name, "client-by-server", {}),
      () => server.trigger(name, "pusherish", {}),
      () => node.publish({ topic: `shop.events.${name}`, base64: "/w==" }),
      () => other.trigger("client-typing", {}),
    ];
    for (const step of steps) await step();
    await server.trigger(name, "number", 0);
    await becomes(() => [storyOf(channel), channel.all("client-typing").length], [["not-utf8", 0], 1]);
    await browser.away(() => server.trigger(name, "number", 1));
    await becomes(() => storyOf(channel), ["not-utf8", 0, 1]);

    // The excluded event is the last before the cut.
    const positions = channel.all("pusher:position").length;
    await steps[0]();
    await eventually("a position follows the excluded event", () => channel.all("pusher:position").length > positions);
    await browser.away(() => server.trigger(name, "number", 2));
    await becomes(() => storyOf(channel), ["not-utf8", 0, 1, 2]);
    assert.deepEqual([channel.all("client-by-server").length, channel.all("pusherish").length], [1, 1]);
  });

  test("a cache channel does not repeat its last event", async () => {
    const [browser, numbers] = [await visit(node), new Numbers("cache-last")];
    await numbers.publish(node);
    const channel = await browser.subscribe("cache-last");
    await numbers.arriveAt(channel);
    await browser.away(() => {});
    await numbers.publish(node);
    await numbers.arriveAt(channel);
  });

  test("a channel that was left starts afresh", async () => {
    const [browser, numbers] = [await visit(node), new Numbers("left")];
    const first = await browser.subscribe("left");
    await numbers.publish(node);
    await numbers.arriveAt(first);
    browser.pusher.unsubscribe("left");
    await browser.away(() => numbers.publish(node));
    const second = await browser.subscribe("left");
    await numbers.publish(node);
    await becomes(() => storyOf(second), [2]);
  });

  test("events older than pusher.resume are a gap", async () => {
    const [browser, server] = [await visit(node, BRIEF), node.server(BRIEF)];
    const channel = await browser.subscribe("news");
    await browser.away(async () => {
      await server.trigger("news", "number", 0);
      const published = Date.now();
      await eventually("the event is too old", () => Date.now() > published + 1100);
    });
    await becomes(() => storyOf(channel), ["retention"]);
    await server.trigger("news", "number", 1);
    await becomes(() => storyOf(channel), ["retention", 1]);
  });

  test("events that the log has dropped are a gap with their count", async () => {
    const browser = await visit(node);
    const [channel, numbers] = [await browser.subscribe("short"), new Numbers("short")];
    await numbers.publish(node);
    await numbers.arriveAt(channel);
    await browser.away(async () => {
      await numbers.publish(node, 5);
      await becomes(async () => (await node.belfry("topics", "shop.events.short"))[0].floor, 4);
    });
    await becomes(() => storyOf(channel), [0, "retention", 4, 5]);
    assert.equal(channel.all("pusher:gap")[0].count, 3);
  });

  for (const app of [NO_RESUME, NO_REPLAY]) {
    test(`${app.id}: a reconnected channel begins with a gap`, async () => {
      const [browser, server] = [await visit(node, app), node.server(app)];
      const channel = await browser.subscribe("news");
      await browser.away(() => server.trigger("news", "number", 0));
      await server.trigger("news", "number", 1);
      await becomes(() => storyOf(channel), ["reconnect", 1]);
    });
  }

  test("a position needs a signature, and reads no other channel or app", async () => {
    const reader = await Socket.connect(node);
    reader.send("pusher:resume", { channels: {} });
    await reader.subscribe("private-past");
    await node.server().trigger("private-past", "secret", "1");
    await reader.next("secret");
    const place = { position: JSON.parse(reader.all("pusher:position").at(-1)).position, count: 0 };
    await node.server(NO_RESUME).trigger("private-past", "secret", "2");

    const stranger = await Socket.connect(node);
    stranger.send("pusher:resume", { channels: { "private-past": place, past: place } });
    assert.equal((await stranger.request({ channel: "private-past" })).status, 401);
    const foreign = await Socket.connect(node, { app: NO_RESUME });
    foreign.send("pusher:resume", { channels: { "private-past": place } });
    for (const [socket, channel] of [[stranger, "past"], [foreign, "private-past"]]) {
      await socket.subscribe(channel);
      await socket.server.trigger(channel, "last", "");
      await socket.next("last");
      assert.deepEqual([socket.all("secret"), socket.all("pusher:gap").length], [[], 1]);
    }
  });

  test("a position that makes no sense is a gap, and the channel works", async () => {
    const socket = await Socket.connect(node);
    socket.send("pusher:resume", { channels: {} });
    await socket.subscribe("odd");
    await node.server().trigger("odd", "first", "");
    await socket.next("first");
    const { position } = JSON.parse(socket.all("pusher:position").at(-1));
    for (const place of [null, 7, {}, { position: "x", count: 0 }, { position: "after:x", count: 0 },
      ...[-1, 1.5, "many", 1e6, 1e30, "18446744073709551615"].map((count) => ({ position, count }))]) {
      const again = await Socket.connect(node);
      again.send("pusher:resume", { channels: { odd: place } });
      await again.subscribe("odd");
      await node.server().trigger("odd", "next", "");
      await again.next("next");
      assert.deepEqual([again.all("pusher:gap").length, again.all("first")], [1, []], JSON.stringify(place));
    }
  });
});

test("after a restart, persistent topics resume and topics in memory have a gap", async (t) => {
  const node = await Node.start(stageOf(t), { topics: [{ match: "shop.events.memory", replay: "memory" }, ...topicsOf(SHOP)] });
  const browser = await visit(node);
  const channels = await Promise.all(["disk", "memory", "presence-room"].map((name) => browser.subscribe(name)));
  const publish = (number) => node.server().trigger(channels.map(({ name }) => name), "number", number);
  await publish(0);
  await becomes(() => channels.map(storyOf), [[0], [0], [0]]);
  await browser.away(async () => {
    await publish(1);
    await node.kill();
    await node.start();
  });
  await publish(2);
  await becomes(() => channels.map((channel) => storyOf(channel).map((each) => (Number.isInteger(each) ? each : "gap"))),
    [range(0, 3), [0, "gap", 2], range(0, 3)]);
  assert.deepEqual(channels[2].ids(), ["ann"]);
});
