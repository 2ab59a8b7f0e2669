// SPDX-License-Identifier: Apache-2.0
// A change in the console does what the user has typed, pointed at and confirmed; and what it takes to find its target.
import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { connect } from "../../../client-lib/node/dist/index.js";
import { launchBrowser } from "./browser.mjs";
import { changeAnswers, dialog, follow, openTab, picture, press, see, startNode } from "./console.mjs";
import { Stage, eventually } from "./support.mjs";

const stage = new Stage();
const problems = [];
const clients = [];
let browser, node, app, page;

const open = async (address) => (page = await openTab(browser, `${node.url}#/${address}`, problems, { viewport: { width: 1366, height: 1400 } }));
const times = (n, run) => Promise.all(Array.from({ length: n }, (_, i) => run(i)));
const store = (topic, payload, options) => app.publish(topic, payload, { ack: "stored", ...options });
const names = () => page.locator("#list td.name a").allTextContents();
const assertAt = async (locator, box) => assert.ok(Math.abs((await locator.boundingBox()).y - box.y) <= 1, "it has not moved");

async function client(name) {
  clients.push(await connect({ servers: node.server, name, shared: false, onNotice() {} }));
  return clients.at(-1);
}

async function clickInPlace() {
  await page.mouse.down();
  await page.mouse.up();
}

before(async () => {
  node = await startNode(stage, "town-1", ["console.allow_anonymous=true"]);
  node.belfry("topic", "set", "log.>", "--replay", "disk", "--retain-age", "30d");
  node.belfry("topic", "set", "state.>", "--replay", "disk", "--keys", "1000", "--retain-messages", "1");
  app = await client("app");
  browser = await launchBrowser();
});

afterEach(async () => {
  await page?.unrouteAll({ behavior: "ignoreErrors" });
  await page?.close();
  page = null;
});

after(async () => {
  await browser?.close();
  await Promise.all(clients.map((each) => each.close({ timeout: 1 }).catch(() => {})));
  await stage.end();
});

test("settings take the units of the configuration, and the page repeats what was saved", async () => {
  await open("topic/log.units");
  await press(page, "Change…");
  const age = page.getByLabel("Retain for");
  assert.equal(await age.inputValue(), "30d");
  const save = dialog(page).getByRole("button", { name: "Save" });
  const box = await save.boundingBox();
  for (const [text, problem] of [["7", '"7" has no unit'], ["1M", "is not a duration"], ["", "is empty"]]) {
    await age.fill(text);
    await save.click();
    await see(page, "dialog .note.bad", problem);
    await assertAt(save, box);
  }
  await picture(page, "settings-dialog");
  await age.fill("168h");
  await page.getByLabel("Retain up to (size)").fill("500MB");
  await save.click();
  await see(page, "#toast", "Saved for log.units: replay on disk, retained for 7d, up to 500MiB.");
  const [{ retain_age_ms, retain_bytes }] = node.rows("topic", "show", "log.units");
  assert.deepEqual([retain_age_ms, retain_bytes], [7 * 86_400_000, 500 << 20]);

  await follow(page, "all rules");
  const rule = page.locator("tr", { hasText: "log.units" });
  await press(rule, "Change…");
  await age.fill("none");
  await save.click();
  await see(page, "#toast", /Saved for log\.units:.*no age limit/);
  await rule.filter({ hasText: "no age limit" }).waitFor();
  await press(rule, "Remove…");
  await see(page, "dialog", /the topic log\.units:.*up to 500MiB/);
});

test("a button stays under the pointer while the banner comes and goes", async () => {
  await store("log.still", "x");
  await open("topic/log.still");
  let warnings = ["first", "second"];
  await changeAnswers(page, "**/status.json?cluster", (status) => (status.node.warnings = warnings));
  await see(page, "#notices li", "Second");
  const button = page.getByRole("button", { name: "Delete…" });
  await button.hover();
  const box = await button.boundingBox();
  for (warnings of [[], ["first", "second", "third"], ["first"]]) {
    await eventually("the banner has changed", async () => (await page.locator("#notices li").count()) === warnings.length);
    await assertAt(button, box);
  }
  await clickInPlace();
  await see(page, "dialog", "Deleting log.still");
});

test("rows keep their places under the pointer and the keyboard focus", async () => {
  const [leaving] = await Promise.all(["row-b", "row-c"].map(client));
  await open("clients?match=ROW-");
  await page.getByRole("link", { name: "row-c" }).hover();
  await leaving.close();
  await client("row-a");
  await see(page, "#list tr", "row-a");
  await see(page, "#list tr[data-gone]", "row-b");
  assert.deepEqual(await names(), ["row-b", "row-c", "row-a"]);
  await page.mouse.move(0, 0);
  await eventually("the list is in order again", async () => String(await names()) === "row-a,row-c");

  await page.getByRole("link", { name: "row-a" }).focus();
  await client("row-0");
  await see(page, "#list tr", "row-0");
  assert.deepEqual(await names(), ["row-a", "row-c", "row-0"]);
});

test("a live tail stands still under the pointer", async () => {
  await open("topic/ticks?tab=live");
  await see(page, "#tail h2 .badge", "live");
  await app.publish("ticks", "first");
  await page.locator("#tail summary").hover();
  await app.publish("ticks", "second");
  await see(page, "#tail h2 .badge", "1 new");
  assert.deepEqual(await page.locator("#tail .preview").allTextContents(), ["first"]);
  await page.mouse.move(0, 0);
  await see(page, "#tail details:first-child", "second");
});

test("a click on a button that has replaced another one under the pointer is ignored", async () => {
  await open("topic/log.still");
  await page.getByRole("button", { name: "Change…" }).hover();
  // As a redraw would.
  await page.getByRole("button", { name: "Change…" }).evaluate((old) => old.replaceWith(Object.assign(old.cloneNode(true), { treeId: old.treeId, onclick: old.onclick })));
  await clickInPlace();
  assert.equal(await page.getByRole("dialog").count(), 0);
  await clickInPlace();
  await see(page, "dialog", "Topic settings");
});

test("an action on many dead letters asks first, and changes only those that it has named", async () => {
  let retried = null;
  await app.work("billing", "log.pay", (job) => {
    if (!retried) throw new Error(job.text());
    retried.push(job.text());
  }, { maxAttempts: 1 });
  const fail = (reason, n) => times(n, () => store("log.pay", reason));
  await fail("timed out", 3);
  await fail("already charged", 2);
  await open("group/billing");
  await see(page, ".reason h3", "already charged2 dead letters");
  await page.getByRole("button", { name: "Retry these 3…" }).hover();
  await fail("already charged", 2);
  await see(page, ".reason h3", "already charged4 dead letters");
  await clickInPlace();
  await see(page, "dialog", /Retry 3 dead letters\?3 × timed out.*billing/);
  await fail("timed out", 1);
  await see(page, ".reason h3", "timed out4 dead letters");
  retried = [];
  await press(dialog(page), "Retry");
  await eventually("they are retried", () => retried.length === 3);
  assert.deepEqual(retried, Array(3).fill("timed out"));
  retried = null;

  await press(page, "Discard all…");
  await see(page, "dialog", /Discard 5 dead letters\?4 × already charged1 × timed out/);
  await picture(page, "letters-dialog");
  await fail("late", 1);
  await see(page, ".reason h3", "late");
  await press(dialog(page), "Discard");
  await see(page, "#toast", "Discarded 5 dead letters");
  assert.equal(node.rows("group", "show", "billing")[0].dead_waiting, 1);
});

test("all dead letters are more than one request can name", async () => {
  const worker = await app.work("bulk", "log.bulk", () => Promise.reject(new Error("no")), { maxAttempts: 1, concurrency: 100 });
  await times(1100, () => store("log.bulk", "x"));
  await open("group/bulk");
  await see(page, ".figure", "Dead letters1,100");
  await worker.stop();
  await press(page, "Discard all…");
  await see(page, "dialog", "Discard 1,100 dead letters?");
  await press(dialog(page), "Discard");
  await see(page, "#dead", "No dead letters are waiting");
});

test("a stuck message raises the banner, and can be retried or moved to the dead letters", async () => {
  const done = [];
  await app.work("shipping", "log.ship", (order) => {
    if (order.text() === "torn") throw new Error("the total is missing");
    done.push(order.text());
  }, { maxAttempts: 0, orderByKey: true, backoff: "10m" });
  for (const payload of ["torn", "whole"]) await store("log.ship", payload, { key: "zed" });
  await open("group/shipping");
  const row = page.locator("#pending tr", { hasText: "the total is missing" });
  for (const attempts of [1, 2]) {
    await see(page, "#pending tr", new RegExp(`log\\.shipkey zed0backoffnext attempt in \\d+ min${attempts}app`));
    await press(row, "Retry now");
  }
  await see(page, "#pending tr", /log\.shipkey zed1blocked/);
  await see(page, "#notices li", "Consumer group shipping has 1 stuck message");
  await picture(page, "pending");
  await follow(page, "Groups");
  await see(page, "#list tr", /shipping1 stuck/);
  await page.goBack();
  await press(row, "Move to dead letters…");
  await see(page, "dialog", /offset 0 of log\.ship.*zed.*shipping.*belfry\.dead\.shipping/);
  await press(dialog(page), "Move to dead letters");
  await eventually("the next order is processed", () => done.includes("whole"));
  await see(page, "#dead summary", "torn");
});

test("a group's loss raises the banner", async () => {
  node.belfry("topic", "set", "log.short", "--retain-messages", "10");
  node.belfry("group", "set", "absent", "--filter", "log.short");
  await times(500, () => store("log.short", "x"));
  await open("groups");
  await see(page, "#notices li.bad", "Consumer group absent has recently lost messages");
  await see(page, "#list tr", /absentlost messages/);
  await follow(page.locator("#list"), "absent");
  await see(page, ".note.bad", "has recently lost messages");
});

test("a publisher that floods a topic is found", async () => {
  const flooder = await client("flooder");
  await open("topic/busy");
  await eventually("the topic names it", async () => {
    await times(50, () => flooder.publish("busy", "x".repeat(100)));
    return page.locator("#publishers tbody tr:first-child", { hasText: "flooder" }).isVisible();
  });
  await follow(page, "Clients");
  await follow(page, /^Publish rate/);
  await eventually("it comes first", async () => {
    await times(200, () => flooder.publish("busy", "x"));
    return page.url().includes("sort=rate") && (await names())[0] === "flooder";
  });
  await page.getByRole("textbox", { name: "Filter" }).fill("flood");
  await press(page, "Show");
  await eventually("the others are left out", async () => String(await names()) === "flooder");
  assert.match(page.url(), /sort=rate.*match=flood/);
  await follow(page, "Publishers");
  await see(page, "#list tr", /flooder.*KiB/);
});

test("a refused publish is explained", async () => {
  const refused = await client("refused");
  await assert.rejects(refused.publish("live.only", "x", { ack: "stored" }));
  await open("clients?match=refused");
  await see(page, "#list [data-label='Last refusal']", /NO_REPLAY.*live\.only/);
  await follow(page.locator("#list"), "refused");
  await see(page, "#publishes", /NO_REPLAY for live\.only/);
  await page.getByLabel("Topic").fill("live.only");
  await press(page, "Ask");
  await see(page, ".verdict:first-child", /^Publish refused NO_REPLAY/);
  await see(page, ".verdict", /^No /);
  await picture(page, "refused");
  await changeAnswers(page, "**/api/ExplainDelivery", ({ verdicts }) => (verdicts[0].uncertain = true));
  await see(page, ".verdict.warn", /^Maybe not /);
});

test("a live tail is marked as an observer", async () => {
  const tail = await open("topic/watched?tab=live");
  await see(tail, "#tail h2 .badge", "live");
  await open("topic/watched");
  await see(page, "#subscribers tr", "console observer");
  await see(page, ".figure", "Subscribers0");
  await follow(page, "Clients");
  await see(page, "#list tr", "console observer");
  await tail.close();
});

test("sizes include entries, and the questions name them", async () => {
  await times(30, (i) => app.put("state.carts", `cart-${i}`, "x".repeat(100_000)));
  await open("topics?sort=size");
  await see(page, "#list tbody tr:first-child", /state\.carts.*MiB/);
  await follow(page.locator("#list"), "state.carts");
  await see(page, ".figure", /of messages \+ 2\.9 MiB of entries/);
  await press(page, "Delete…");
  await see(page, "dialog", /state\.carts.*30 entries \(2\.9 MiB\)/);
  await press(dialog(page), "Cancel");
  await follow(page, "Entries");
  await page.locator("summary", { hasText: "cart-7" }).click();
  await press(page, "Delete entry…");
  await see(page, "dialog", "The key cart-7 of the topic state.carts loses this value (97.7 KiB)");
});

test("a filter has one row, and its removal names all that goes", async () => {
  node.belfry("topic", "set", "twice.>", "--replay", "disk");
  node.belfry("topic", "set", "between.>", "--replay", "memory");
  node.belfry("topic", "set", "twice.>", "--retain-age", "30d");
  await open("rules");
  const rule = page.locator("tr", { hasText: "twice.>" });
  await see(page, "tr", /twice\.>.*replay on disk, retained for 30d/);
  assert.equal(await rule.count(), 1);
  await press(rule, "Remove…");
  await see(page, "dialog", /replay on disk, retained for 30d.*This turns storage off/);
});

test("a double click publishes once, fields are trimmed, and an empty publish deletes no entry", async () => {
  await app.put("state.box", "", "kept");
  await open("topic/state.box?tab=live");
  await press(page, "Publish");
  await see(page, "#publish .note.bad", "would delete the entry");
  await page.getByLabel("Payload").fill(" text ");
  await page.getByLabel("Key").fill(" ann ");
  await page.getByRole("button", { name: "Publish", exact: true }).hover();
  for (const clickCount of [1, 2]) {
    await page.mouse.down({ clickCount });
    await page.mouse.up({ clickCount });
    await see(page, "#publish .note.good", "Stored at offset 1");
  }
  await app.put("state.box", "last", "x");
  assert.equal(node.rows("topic", "show", "state.box")[0].head, 3);
  assert.deepEqual(node.rows("get", "state.box").map(({ payload }) => payload).sort(), [" text ", "kept", "x"]);
  assert.equal(node.belfry("get", "state.box", "ann"), " text \n");
});

test("the question before a deletion names the jobs and dead letters that wait", async () => {
  const worker = await app.work("mail", "log.mail", () => Promise.reject(new Error("down")), { maxAttempts: 1 });
  await store("log.mail", "fails");
  await eventually("it is a dead letter", () => node.rows("group", "show", "mail")[0].dead_waiting === 1);
  await worker.stop();
  await times(3, () => store("log.mail", "waits"));
  await eventually("the jobs wait", () => node.rows("group", "show", "mail")[0].lag === 3);
  for (const [topic, text] of [["log.mail", "3 jobs that the consumer group mail has not finished"], ["belfry.dead.mail", "1 dead letter of the consumer group mail"]]) {
    await page?.close();
    await open(`topic/${topic}`);
    await press(page, "Delete…");
    await see(page, "dialog", text);
  }
});

test("no page has failed", () => assert.deepEqual(problems, []));
