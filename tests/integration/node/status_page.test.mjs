// SPDX-License-Identifier: Apache-2.0
// The console's overview in a browser: what an operator sees of a real node, also when it has gone.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { launchBrowser } from "./browser.mjs";
import { HOST, PATIENCE_MS, Stage, bin, eventually } from "./support.mjs";

// Names come from strangers.
const TOPIC = "log.<img src=x onerror=alert(1)>";

const stage = new Stage();
let broker, browser, page, url;
const problems = [];
const asked = new Set();

const belfry = (...words) =>
  execFileSync(join(bin, "belfry"), [...words, "--server", `${HOST}:${broker.ports.grpc}`], { encoding: "utf8" });
const row = (section, text) => page.locator(`#${section} tbody tr`, { hasText: text });
const see = (locator) => locator.first().waitFor({ timeout: PATIENCE_MS });

async function open(view = "", options = {}) {
  const opened = await browser.newPage(options);
  opened.on("pageerror", (error) => problems.push(String(error)));
  // The browser says there what the policy refuses, and which answers are errors.
  opened.on("console", (message) => problems.push(message.text()));
  opened.on("dialog", (dialog) => problems.push(`dialog: ${dialog.message()}`));
  opened.on("request", (request) => asked.add(new URL(request.url()).origin + "/"));
  await opened.goto(url + view);
  return opened;
}
const status = async () => (await fetch(`${url}status.json`)).json();
async function search(where, topic) {
  await where.getByRole("searchbox").fill(topic);
  await where.getByRole("searchbox").press("Enter");
  await where.locator("#topics .results").getByRole("link", { name: topic, exact: true }).click();
}
const delivered = (where) => where.locator("#one .figure", { hasText: "Delivered" });
const line = (where, label) => where.locator("#one dt", { hasText: label }).locator("+ dd");

before(async () => {
  // A reader that stands still is not taken for dead.
  broker = await stage.startBroker(0, ["node.id=town-1", "session.heartbeat=1h", `listen.http=${HOST}:0`]);
  url = `http://${HOST}:${broker.ports.http}/`;
  browser = await launchBrowser();
  page = await open();
});

after(async () => {
  await browser?.close();
  await stage.end();
});

test("an empty node says so, and what to do", async () => {
  await see(page.locator("#state", { hasText: /^ready$/ }));
  assert.equal(await page.locator("#node").textContent(), "town-1");
  for (const section of ["topics", "replay", "sessions"]) {
    await see(page.locator(`#${section} .empty code`));
    assert.equal(await page.locator(`#${section} table`).isVisible(), false);
  }
});

test("a reader that is behind is seen, and a name with HTML in it stays text", async () => {
  belfry("topic", "set", TOPIC, "--replay", "memory");
  const reader = stage.run("belfry", ["sub", "--literal", TOPIC, "--from", "earliest", "--server",
                                      `${HOST}:${broker.ports.grpc}`]);
  belfry("wait", "--subscribers", `${TOPIC}=1`, "--timeout", "30s");
  reader.kill("SIGSTOP");
  belfry("pub", TOPIC, "x".repeat(100_000), "--count", "300");

  await see(row("topics", TOPIC));
  await see(row("replay", TOPIC).filter({ hasText: /, [\d,]+ behind/ }));
  await see(row("sessions", "connected"));
  assert.equal(await page.locator("img").count(), 1, "the bell alone");

  // What is shown is gathered once a second at most.
  let topic;
  await eventually("all of them are counted", async () => {
    [topic] = (await status()).replay_topics;
    return topic?.log.head === 300;
  });
  assert.equal(topic.topic, TOPIC);
  assert.equal(topic.log.readers, 1);
  assert.ok(topic.log.slowest.behind > 0);
  await see(row("replay", TOPIC).filter({ hasText: "300" }));

  reader.kill("SIGCONT");
  await see(row("replay", TOPIC).filter({ hasText: "up to date" }));
});

test("a page that has just been opened shows the last minutes", async () => {
  await eventually("the node remembers the messages", async () =>
    (await status()).history.messages_in_per_s.some((rate) => rate > 0));
  const fresh = await open();
  // From its first answer: the clock of the page stands still.
  await see(fresh.locator("#state", { hasText: /^ready$/ }));
  const graph = fresh.locator("#graphs .figure", { hasText: "Messages in" });
  assert.match(await graph.locator(".line").getAttribute("d"), /^M[\d.]+,[\d.]+ .*L[\d.]+,[\d.]+ H1000$/);
  await graph.locator(".plot").hover();
  await see(graph.locator(".at", { hasText: / at \d\d:\d\d:\d\d$/ }));
  await fresh.close();
});

test("a healthy session is not called slow", async () => {
  await see(row("sessions", "connected"));
  // It was behind a moment ago.
  await eventually("the page does not call it slow", async () =>
    (await status()).slow_sessions_total === 0 && !/slow/i.test(await page.locator("#sessions").textContent()));
});

test("a topic and a session have views of their own", async () => {
  await row("topics", TOPIC).locator("a").click();
  await see(line(page, "Published").filter({ hasText: "300 messages" }));
  await see(line(page, "Log").filter({ hasText: "offsets 0 to 299" }));
  assert.equal(await page.locator("#one h1").textContent(), TOPIC);
  assert.equal(await page.locator("#content").isVisible(), false);

  const shared = await open(new URL(page.url()).hash);
  await see(line(shared, "Published").filter({ hasText: "300 messages" }));
  await shared.close();

  await page.goBack();
  const session = row("sessions", "connected").locator("a").first();
  const client = await session.textContent();
  await session.click();
  await see(delivered(page).filter({ hasText: "300" }));
  assert.equal(await page.locator("#one h1").textContent(), client);

  await search(page, "no/such <b>topic</b>");
  await see(line(page, "Published").filter({ hasText: "nothing in the last ten minutes" }));
  assert.equal(await page.locator("#one h1").textContent(), "no/such <b>topic</b>");
  await page.getByRole("link", { name: "Overview" }).click();
  await see(row("topics", TOPIC));
});

test("the view of a topic counts its values", async () => {
  belfry("topic", "set", "rooms.1", "--replay", "memory", "--keys", "10");
  belfry("put", "rooms.1", "topic", "tea");
  const view = await open();
  await search(view, "rooms.1");
  await see(line(view, "Entries").filter({ hasText: "1 of up to 10 keys" }));
  await view.close();
});

test("it fits a phone, in the light and in the dark", async () => {
  const grounds = new Set();
  for (const colorScheme of ["light", "dark"]) {
    const phone = await open("", { viewport: { width: 360, height: 700 }, colorScheme });
    await see(phone.locator("#topics tbody tr"));
    const [over, ground] = await phone.evaluate(() => [
      document.documentElement.scrollWidth - innerWidth, getComputedStyle(document.body).backgroundColor]);
    assert.equal(over, 0, "nothing is wider than the screen");
    grounds.add(ground);
    await phone.close();
  }
  assert.equal(grounds.size, 2);
});

test("a page that nobody sees asks nothing", async () => {
  const hidden = await browser.newPage();
  await hidden.clock.install();
  await hidden.goto(url);
  await see(hidden.locator("#state", { hasText: /^ready$/ }));
  const show = (visible) => hidden.evaluate((visible) => {
    Object.defineProperty(document, "hidden", { value: !visible, configurable: true });
    document.dispatchEvent(new Event("visibilitychange", { bubbles: true }));
  }, visible);
  await show(false);
  let questions = 0;
  hidden.on("request", () => ++questions);
  await hidden.clock.runFor(60_000);
  assert.equal(questions, 0);
  const question = hidden.waitForRequest(/status\.json/, { timeout: PATIENCE_MS });
  await show(true);
  await question;
  await hidden.close();
});

test("it asks this node alone, and nothing of it fails", () => {
  assert.deepEqual([...asked], [url]);
  assert.deepEqual(problems, []);
});

test("when the broker has gone the page says so, and goes on when it is back", async () => {
  assert.equal(await broker.end(), 0);
  await see(page.locator("#notices", { hasText: "has not responded" }));
  await see(page.locator("#state", { hasText: "no response" }));
  assert.equal(await row("topics", TOPIC).isVisible(), true, "what was seen last stays");
  broker = await stage.startBroker(0, ["node.id=town-1", `listen.http=${new URL(url).host}`]);
  await see(page.locator("#state", { hasText: /^ready$/ }));
  await eventually("no notice is left", async () => (await page.locator("#notices li").count()) === 0);
  await see(page.locator("#topics .empty"));
});

const start = (id, ...more) =>
  stage.start(id, "belfryd", [`node.id=${id}`, `node.data_dir=${join(stage.folder, id)}`, `listen.grpc=${HOST}:0`, `listen.peer=${HOST}:0`,
                              `listen.http=${HOST}:0`, ...more].flatMap((set) => ["--set", set]));
const at = (node, ...words) => execFileSync(join(bin, "belfry"), [...words, "--server", `${HOST}:${node.ports.grpc}`]);

test("the page of any node shows the topics and sessions of all", async () => {
  const north = await start("north");
  const south = await start("south", `cluster.seeds=${HOST}:${north.ports.peer}`);
  at(south, "wait", "--timeout", "30s");
  stage.run("belfry", ["sub", "town.>", "--server", `${HOST}:${south.ports.grpc}`]);
  at(north, "wait", "--subscribers", "town.square=1", "--timeout", "30s");
  at(north, "pub", "town.square", "x", "--count", "20");
  at(south, "pub", "town.square", "x", "--count", "300");

  const here = await browser.newPage();
  await here.goto(`http://${HOST}:${north.ports.http}/`);
  const shown = (section, text) => here.locator(`#${section} tbody tr`, { hasText: text });
  await see(shown("topics", "town.square").filter({ hasText: "320" }));
  await see(shown("nodes", "south").filter({ hasText: "up" }));
  assert.doesNotMatch(await here.locator("#content").textContent(), /WebSocket/);
  // What is of one node says so.
  await see(here.locator("#own h2", { hasText: "Node north" }).filter({ hasText: "this node only" }));
  await see(here.locator("#sums .figure", { hasText: "across 2 nodes" }));
  await here.setViewportSize({ width: 360, height: 700 });
  const tops = await here.evaluate(() =>
    ["notices", "all", "nodes", "topics", "replay", "own"].map((id) => document.getElementById(id).getBoundingClientRect().top));
  assert.deepEqual(tops, [...tops].sort((a, b) => a - b), "on a phone problems and the cluster come first");
  await here.setViewportSize({ width: 1280, height: 720 });
  const statusPage = "**/status.json?cluster";
  await here.route(statusPage, async (route) => {
    const status = await (await route.fetch()).json();
    Object.assign(status.statuses.find((one) => one.node_id === "south").store, { state: "full", reason: "no room" });
    status.node.websockets = 1;
    for (const one of status.statuses) one.websockets = 1;
    await route.fulfill({ json: status });
  });
  await see(here.locator("#notices", { hasText: "The store of node south is full: no room." }));
  await see(here.locator("#figures .figure", { hasText: /, 1 WebSocket$/ }));
  await see(here.locator("#sums .figure", { hasText: "across 2 nodes, 2 WebSockets" }));
  await here.unroute(statusPage);
  await shown("sessions", "connected").locator("a").first().click();
  await see(delivered(here).filter({ hasText: "320" }));
  await see(line(here, "Node").filter({ hasText: "south" }));

  await south.kill();
  await here.goBack();
  await see(here.locator("#notices", { hasText: "The topics and sessions of node south are not shown" }));
  await see(shown("topics", "town.square").filter({ hasText: "20" }));
  await here.close();
});

test("with labels it shows where each node is, and the regions", async () => {
  const near = await start("near", "node.region=ams", "node.zone=canal");
  const far = await start("far", "node.region=syd", `cluster.seeds=${HOST}:${near.ports.peer}`);
  at(far, "wait", "--timeout", "30s");
  stage.run("belfry", ["sub", "news", "--server", `${HOST}:${far.ports.grpc}`]);
  at(near, "wait", "--subscribers", "news=1", "--timeout", "30s");
  at(near, "pub", "news", "x".repeat(10_000), "--count", "200");

  const here = await browser.newPage();
  await here.goto(`http://${HOST}:${near.ports.http}/#/cluster`);
  const cell = (section, name, label, text) =>
    here.locator(`#${section} tr`, { has: here.locator("td.name", { hasText: name }) }).locator(`[data-label="${label}"]`, { hasText: text });
  await see(here.locator("#about", { hasText: "region ams · zone canal" }));
  await see(cell("nodes", "near", "Zone", "canal"));
  await see(cell("nodes", "far", "Region", "syd"));
  await see(cell("regions", "ams", "State", "this region"));
  await see(cell("regions", "syd", "Nodes up", "1 of 1"));
  await see(cell("regions", "syd", "Round trip", / ms$/));
  await see(cell("regions", "syd", "Before compression", / MiB$/));
  await see(cell("regions", "syd", "After compression", /^[1-9].* (Ki)?B$/));

  await far.kill();
  await see(cell("regions", "syd", "State", "cut off"));
  await see(cell("regions", "syd", "Nodes up", "0 of 1"));
  await here.close();
});
