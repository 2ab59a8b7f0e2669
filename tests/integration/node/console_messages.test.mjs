// SPDX-License-Identifier: Apache-2.0
// The console with one node: messages and lists, what it costs the node, and where and how it can be used.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, request } from "node:http";
import { pipeline } from "node:stream";
import { after, before, test } from "node:test";
import { connect } from "../../../client-lib/node/dist/index.js";
import { launchBrowser } from "./browser.mjs";
import { dialog, follow, openTab, picture, post, press, see, setHidden, startNode } from "./console.mjs";
import { Stage, eventually } from "./support.mjs";

const HOSTILE = "<img src=x onerror=alert(1)>";

const stage = new Stage();
const problems = [];
let browser, node, client;

const open = (address, options) => openTab(browser, `${node.url}#/${address}`, problems, options);
const previews = (page) => page.locator("summary .preview").allTextContents();
const sessions = () => node.rows("sessions").filter(({ client_id }) => client_id === "console");

before(async () => {
  node = await startNode(stage, "town-1", ["console.allow_anonymous=true"]);
  node.belfry("topic", "set", "log.>", "--replay", "disk");
  node.belfry("topic", "set", "state.>", "--replay", "memory", "--keys", "1000");
  client = await connect({ servers: node.server, name: `web ${HOSTILE}`, onNotice() {} });
  browser = await launchBrowser();
});

after(async () => {
  await browser?.close();
  await client?.close();
  await stage.end();
});

test("the box publishes, and the tail shows the message", async () => {
  const page = await open("topic/log.chat?tab=live");
  await see(page, "#tail .empty", "Waiting for messages");
  await page.getByLabel("Payload").fill('{"id":12345678901234567890,"b":[],"1":{"text":"héllo"}}');
  await page.getByLabel("Key").fill("ann");
  await page.getByLabel("Headers").fill("trace: a: b\n");
  await press(page, "Publish");
  await see(page, "#publish .note.good", "Stored at offset 0, for 0 subscribers.");
  await page.locator("#tail summary", { hasText: "ann" }).click();
  await see(page, ".opened dd", "trace: a: b");
  assert.equal(await page.locator(".payload").textContent(),
    '{\n  "id": 12345678901234567890,\n  "b": [],\n  "1": {\n    "text": "héllo"\n  }\n}', "no number is rounded, and no key moves");
  await picture(page, "tail");

  await page.getByLabel("Written as").selectOption("hex");
  await page.getByLabel("Payload").fill("00 ff 4");
  await press(page, "Publish");
  await see(page, "#publish .note.bad", "pairs of the digits");
  await page.getByLabel("Payload").fill("00 ff 41");
  await page.getByLabel("Payload").press("Control+Enter");
  await see(page, "#tail h2", "paused, 1 new");
  await press(page, "Resume");
  await page.locator("#tail summary", { hasText: "00 ff 41" }).click();
  await see(page, ".payload.hex", /^000000 {2}00 ff 41 +\.\.A$/);
  assert.equal(node.rows("fetch", "log.chat").filter(({ type }) => type === "message").length, 2);
  await page.close();
});

test("history goes backwards, and by key and time", async () => {
  await Promise.all(Array.from({ length: 120 }, (_, i) => client.publish("log.pages", `m${i}`, { key: i % 40 === 7 ? "rare" : "usual", ack: "stored" })));
  const page = await open("topic/log.pages?tab=history", { timezoneId: "Asia/Kolkata" });
  const shows = (first, last) => eventually(`${first} to ${last}`, async () => {
    const shown = await previews(page);
    return shown[0] === first && shown.at(-1) === last;
  });
  await shows("m119", "m70");
  await follow(page, "Older");
  await shows("m69", "m20");
  await follow(page, "Older");
  await shows("m19", "m0");
  assert.equal(await page.getByRole("link", { name: "Older" }).count(), 0);
  await follow(page, "Newer");
  await shows("m69", "m20");
  await page.reload();
  await shows("m69", "m20");

  await page.getByLabel("Key").fill("rare");
  await press(page, "Show");
  await shows("m87", "m7");
  assert.equal((await previews(page)).length, 3);

  // The field has whole seconds.
  const next = Math.floor(Date.now() / 1000) * 1000 + 1000;
  await eventually("the next second begins", () => Date.now() > next);
  await client.publish("log.pages", "late", { ack: "stored" });
  await page.getByLabel("Key").fill("");
  await page.getByLabel("Up to").fill(new Date(next - 1000 + 5.5 * 3_600_000).toISOString().slice(0, 19).replace(/:00$/, ""));
  await press(page, "Show");
  await shows("m119", "m70");
  assert.ok(decodeURIComponent(page.url()).includes(new Date(next - 1000).toISOString()), "the address means the same in every time zone");
  await follow(page, "Newer");
  await shows("late", "late");
  await follow(page, "Latest");
  await shows("late", "m71");
  await client.publish("log.pages", "later", { ack: "stored" });
  await press(page, "Refresh");
  await shows("later", "m72");
  await page.close();
});

test("history opens at an offset", async () => {
  const page = await open("topic/log.pages?tab=history");
  await page.getByLabel("At offset").fill("60");
  await press(page, "Show");
  await see(page, "details.marked:first-child", "m60");
  assert.match(page.url(), /offset=60/);
  await follow(page, "Newer");
  await see(page, "details:last-child", "m61");
  for (const [offset, selector, text] of [["0", "details.marked", "m0"], ["5000", ".note.warn", "does not exist yet"], ["-1", ".note.bad", "not an offset"]]) {
    await page.goto(`${node.url}#/topic/log.pages?tab=history&offset=${offset}`);
    await see(page, selector, text);
  }
  await page.close();
});

test("MessagePack is shown decoded, and as hex", async () => {
  await client.publish("log.packed", Buffer.from("82a474797065a463686174a26964cfffffffffffffffff", "hex"), { ack: "stored" });
  const page = await open("topic/log.packed?tab=history");
  await page.locator("summary", { hasText: '{"type":"chat","id":18446744073709551615}' }).click();
  await see(page, ".payload", '"type": "chat"');
  await picture(page, "msgpack");
  await press(page, "Hex");
  await see(page, ".payload.hex", "82 a4 74");
  await page.close();
});

test("a wildcard is a filter on every page, and a topic with such a name stays reachable", async () => {
  await client.publish("wild.eu.lobby", "first");
  const page = await open("search?q=wild.%3E");
  await see(page, "#topics li", "wild.eu.lobby");
  await page.locator("#topics li", { hasText: "wildcard filter" }).getByRole("link").click();
  await see(page, "#list tr", "wild.eu.lobby");
  await follow(page, "Live");
  await see(page, "#tail h2 .badge", "live");
  await client.publish("wild.us.lobby", "second");
  await see(page, "#tail summary", /wild\.us\.lobby.*second/);
  assert.equal(await page.locator("#publish").count(), 0);

  await follow(page, "Open the topic with this literal name");
  await follow(page, "Live");
  await see(page, "#tail .empty", "Waiting for messages");
  await press(page, "Publish");
  await see(page, "#publish .note.good");
  await page.goto(`${node.url}#/topics?prefix=wild.*`);
  await follow(page.locator("#list"), "wild.>");
  await see(page, ".note", "the one topic with this literal name");

  for (const [address, text] of [
    ["client/web?topic=wild.*", "is a wildcard filter"], ["topic/wild.%23", "Did you mean wild.>?"], ["search?q=wild.%2B.lobby", "Did you mean wild.*.lobby?"],
    ["topic/sales*?tab=live", "not as a Redis pattern"],
  ]) {
    await page.goto(`${node.url}#/${address}`);
    await see(page, ".note.warn", text);
  }
  await page.goto(`${node.url}#/rules`);
  await press(page, "Add a rule…");
  await page.getByLabel("Match").fill("wild.#");
  await see(page, "dialog .note.warn", "# and + are literal characters");
  await page.close();
});

test("warnings have a colour that links do not have, and both are legible", async () => {
  for (const colorScheme of ["light", "dark"]) {
    const page = await open("topic/wild.%23", { colorScheme });
    await see(page, ".note.warn a");
    const [link, warning, ground] = await page.evaluate(() => [[".note.warn a", "color"], [".note.warn", "borderLeftColor"], ["body", "backgroundColor"]]
      .map(([selector, property]) => getComputedStyle(document.querySelector(selector))[property].match(/\d+/g).map(Number)));
    assert.ok(Math.hypot(...link.map((value, i) => value - warning[i])) > 120, colorScheme);
    const luminance = (rgb) => rgb.reduce((all, value, i) => all + [0.2126, 0.7152, 0.0722][i] * ((value / 255 + 0.055) / 1.055) ** 2.4, 0.05);
    for (const colour of [link, warning]) assert.ok(Math.abs(Math.log(luminance(colour) / luminance(ground))) > Math.log(4.5), `${colorScheme} ${colour}`);
    await page.close();
  }
});

test("a large payload is cut short until it is asked for", async () => {
  await client.publish("log.large", `${"é".repeat(50_000)} the end`, { ack: "stored" });
  const page = await open("topic/log.large?tab=history");
  await page.locator("summary").click();
  await see(page, ".toolbar", "the first 4.0 KiB of 97.7 KiB");
  await press(page, "Load all");
  await see(page, ".payload", /é the end$/);
  await page.close();
});

test("an entry is deleted only as the user has seen it", async () => {
  node.belfry("put", "state.flags", "theme", "dark");
  const page = await open("topic/state.flags?tab=entries");
  await page.locator("summary", { hasText: "dark" }).click();
  await press(page, "Delete entry…");
  node.belfry("put", "state.flags", "theme", "light");
  await press(dialog(page), "Delete entry");
  await see(page, "dialog .note.bad", "Not published");
  await press(dialog(page), "Cancel");
  await see(page, ".payload", "light");
  await press(page, "Delete entry…");
  await press(dialog(page), "Delete entry");
  await see(page, "#entries .empty", "no entries");
  await page.close();
});

test("a key that cannot be typed leads to its history, and an opened entry follows its value", async () => {
  const page = await open("topic/state.odd?tab=entries");
  for (const value of ["first", "second"]) {
    await client.publish("state.odd", value, { key: new Uint8Array([0, 255, 1]), ack: "stored" });
    if (value === "first") await page.locator("summary", { hasText: "0x00ff01" }).click();
    await see(page, ".payload", value);
  }
  await follow(page, "History of this key");
  await see(page, "#history summary", "first");
  await page.close();
});

test("dead letters whose reasons differ only in an id are one group, and a double click retries once", async () => {
  let fails = true;
  const worker = await client.work("ids", "log.ids", (message) => fails && Promise.reject(new Error(`order ${message.text()} not found`)), { maxAttempts: 1 });
  await Promise.all(Array.from({ length: 30 }, (_, i) => client.publish("log.ids", String(i), { ack: "stored" })));
  const page = await open("group/ids");
  await see(page, ".reason h3", "order … not found30 dead letters");
  fails = false;
  let changes = 0;
  page.on("request", (asked) => (changes += asked.url().endsWith("/ChangeGroup")));
  await page.getByRole("button", { name: "Retry these 30…" }).dblclick();
  await dialog(page).getByRole("button", { name: "Retry" }).dblclick();
  await see(page, "#toast", "Retrying 30 dead letters");
  await see(page, "#dead", "No dead letters are waiting");
  assert.equal(changes, 1);
  await worker.stop();
  await page.close();
});

test("the tails of several windows leave the browser connections for the rest", async () => {
  const context = await browser.newContext();
  for (const state of ["live", "live", "live", "live", "stopped", "stopped"]) {
    const page = await openTab(context, `${node.url}#/topic/quiet?tab=live`, problems);
    await see(page, "#tail h2 .badge", state);
    await see(page, "#state", "ready");
  }
  await context.close();
});

test("names, keys, headers and payloads stay text", async () => {
  const topic = `state.${HOSTILE}?a=b#c/%41`;
  await client.subscribe({ topic }, () => {});
  await client.publish(topic, `</pre>${HOSTILE}\u202e`, { key: HOSTILE, headers: { [HOSTILE]: HOSTILE }, ack: "stored" });
  const page = await open("topics?prefix=state.");
  await follow(page, topic);
  await see(page, "#subscribers", `web ${HOSTILE}`);
  assert.equal(await page.locator("h1").textContent(), topic);
  for (const tab of ["History", "Entries"]) {
    await follow(page, tab);
    await page.locator(`#${tab.toLowerCase()} summary`).click();
    await see(page, ".opened dd", `${HOSTILE}: ${HOSTILE}`);
    assert.equal(await page.locator(".payload").textContent(), `</pre>${HOSTILE}\\u{202e}`);
    assert.equal(await page.locator("img").count(), 1, "the bell alone");
  }
  assert.equal(await page.evaluate(() => {
    try {
      document.body.innerHTML = "<b></b>";
    } catch (error) {
      return error.name;
    }
  }), "TypeError", "the policy allows no HTML from strings");
  problems.splice(0, problems.length, ...problems.filter((text) => !text.includes("TrustedHTML")));
  await page.close();
});

test("topics are paged, sorted and totalled by prefix", async () => {
  const names = Array.from({ length: 130 }, (_, i) => `log.many.${i % 2 ? "odd" : "even"}.${String(i).padStart(3, "0")}`);
  await Promise.all(names.map((name, i) => client.publish(name, "x".repeat(i === 77 ? 5000 : 1), { ack: "stored" })));
  const page = await open("topics");
  await page.getByLabel("Prefix").fill("log.many.>");
  await press(page, "Show");
  const sorted = [...names].sort();
  const listed = [];
  for (const first of [sorted[0], sorted[50], sorted[100]]) {
    if (listed.length > 0) await follow(page, "Next page");
    await see(page, "#list tbody tr:first-child", first);
    listed.push(...await page.locator("#list td.name").allTextContents());
  }
  assert.deepEqual(listed, sorted);
  await follow(page, /^Size/);
  await see(page, "#list tbody tr:first-child", "log.many.odd.077");

  await follow(page, "By prefix");
  await follow(page.locator("#list"), "log.");
  await see(page, "#list tr", /log\.many\.130/);
  await picture(page, "prefixes");
  await follow(page.locator("#list"), "log.many.");
  await see(page, "#list tr", /log\.many\.odd\.65/);
  await page.close();
});

test("a fast tail samples, says so, and counts every message", async () => {
  const page = await open("topic/flood?tab=live");
  await see(page, "#tail h2 .badge", "live");
  // The note goes away three seconds after the last skipped message.
  await page.clock.setFixedTime(Date.now());
  node.belfry("pub", "flood", "x".repeat(100), "--count", "50000");
  await see(page, "#tail .note", "Sampling");
  await see(page, "#tail h2", /50,000 messages, 49,\d\d\d of them skipped/);
  assert.ok((await previews(page)).length <= 200);
  assert.equal(sessions()[0].dropped, 0);
  await picture(page, "sampling");
  await page.close();
});

test("a hidden or closed tab holds no subscription and asks nothing", async () => {
  await eventually("earlier tails have ended", () => sessions().length === 0);
  const page = await open("topic/quiet?tab=live");
  await see(page, "#tail h2 .badge", "live");
  assert.equal(sessions().length, 1);
  await setHidden(page, true);
  await eventually("the tail has ended", () => sessions().length === 0);
  await setHidden(page, false);
  await see(page, "#tail .remark", "because this tab was hidden");
  await follow(page, "Summary");
  await see(page, "#subscribers .empty", "No client subscribes");
  await follow(page, "Live");
  await eventually("the tail is back", () => sessions().length === 1);
  await page.close();
  await eventually("the tail has ended", () => sessions().length === 0);
});

test("tails cannot take all connections of the listener", async () => {
  const stop = new AbortController();
  const tail = () => fetch(`${node.url}api/Subscribe`, {
    method: "POST", headers: { "content-type": "application/json" }, body: '{"filters":[{"text":"a"}]}', signal: stop.signal,
  });
  const answers = await Promise.all(Array.from({ length: 40 }, tail));
  assert.equal(answers.filter(({ ok }) => ok).length, 32);
  assert.equal((await post(node, "ListTopicRules")).status, 200);
  stop.abort();
  await eventually("all have ended", () => sessions().length === 0);
});

test("a bad request gets its reason", async () => {
  for (const [path, body, status, text] of [
    ["ListTopics", "{", 400, "ListTopicsRequest"], ["ListTopics", { filtre: "a" }, 400, "filtre"], ["ListTopics?sort=colour", {}, 400, "order"],
    ["ListTopics?limit=-1", {}, 400, "limit"], ["Fetch?sort=size", {}, 400, "sort"], ["ListTopics", { filter: "a.>.b" }, 400, "error"],
    ["Backup", {}, 404, "no such method"], ["Fetch", { topic: "flood" }, 409, "NO_REPLAY"],
  ]) {
    const answer = await post(node, path, body);
    assert.equal(answer.status, status, `${path}: ${answer.text}`);
    assert.ok(answer.text.includes(text), answer.text);
  }
});

test("the keyboard alone finds a topic and opens a message", async () => {
  const page = await open("");
  await see(page, "#state", "ready");
  await page.keyboard.press("/");
  await page.keyboard.type("log.cha");
  await see(page, "#topics .results a", "log.chat");
  await picture(page, "search");
  await page.keyboard.press("ArrowDown");
  await page.keyboard.press("Enter");
  await see(page, "h1:focus", "log.chat");
  const tabTo = (text) => eventually(`Tab reaches ${text}`, async () => {
    await page.keyboard.press("Tab");
    return page.locator(":focus", { hasText: text }).isVisible();
  });
  await tabTo("History");
  await page.keyboard.press("Enter");
  await tabTo("héllo");
  await page.keyboard.press("Enter");
  await see(page, ".payload", "12345678901234567890");
  await page.close();
});

test("every page fits a phone", async () => {
  await client.work("mail", "log.chat", () => Promise.reject(new Error("no such address")), { maxAttempts: 1, start: "earliest" });
  const page = await open("", { viewport: { width: 360, height: 740 }, colorScheme: "dark" });
  const { session_id } = node.rows("sessions")[0];
  for (const [address, selector] of [
    ["", "#topics td"], ["topics", "#list td"], ["rules", "td"], ["topic/log.chat", "#subscribers td"], ["topic/log.chat?tab=live", "#tail .empty"],
    ["topic/log.chat?tab=history", "summary"], ["clients", "td"], ["publishers", "td"], ["topic/log.%3E", "#list td"],
    [`session/${session_id}?topic=a`, ".verdict"], ["groups", "td"],
    ["group/mail", ".reason"], ["cluster", "#disks td"], ["node/town-1", "#disks td"], ["search?q=log", "#clients li"], ["nothing", ".empty"],
  ]) {
    await page.goto(`${node.url}#/${address}`);
    await page.reload();
    await see(page, selector);
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth - innerWidth), 0, address);
    await picture(page, `phone-${address.replace(/\W+/g, "-").replace(session_id, "")}`);
  }
  await page.close();
});

test("it works under a proxy's path prefix", async (t) => {
  const outside = [];
  const proxy = createServer((asked, response) => {
    if (!asked.url.startsWith("/ops/belfry/")) return outside.push(asked.url), response.writeHead(404).end();
    // As nginx does, it replaces the host.
    const headers = { ...asked.headers, host: new URL(node.url).host };
    const onAnswer = (answer) => {
      // pipeline() throws if the browser has left meanwhile.
      if (response.destroyed) return answer.destroy();
      pipeline(answer, response.writeHead(answer.statusCode, answer.headers), () => {});
    };
    pipeline(asked, request(node.url + asked.url.slice("/ops/belfry/".length), { method: asked.method, headers }, onAnswer), () => {});
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  t.after(() => (proxy.close(), proxy.closeAllConnections()));
  const page = await openTab(browser, `http://127.0.0.1:${proxy.address().port}/ops/belfry/#/topic/proxied?tab=live`, problems);
  await see(page, "#tail h2 .badge", "live");
  await page.getByLabel("Payload").fill("through the proxy");
  await press(page, "Publish");
  await see(page, "#tail summary", "through the proxy");
  await follow(page, "status.json");
  assert.deepEqual(outside.filter((path) => path !== "/favicon.ico"), []);
  await page.close();
});

test("a node stops while a tail is open, and the page says so", async () => {
  const page = await open("topic/quiet?tab=live");
  await see(page, "#tail h2 .badge", "live");
  await client.close({ timeout: 1 });
  assert.equal(await node.end(), 0);
  await see(page, "#tail h2", "stopped");
  await see(page, "#notices", "has not responded");
});

test("no page has failed", () => assert.deepEqual(problems, []));
