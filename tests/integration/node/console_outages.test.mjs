// SPDX-License-Identifier: Apache-2.0
// What the console says about data that its node cannot reach or does not serve.
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { launchBrowser } from "./browser.mjs";
import { dialog, follow, openTab, picture, press, see, startNode } from "./console.mjs";
import { HOST, Stage } from "./support.mjs";

const OPEN = "console.allow_anonymous=true";
const CLAIM = /There are no|No (client|topic|session|stored)|Nothing was|nothing in the last|not in use|not connected|has no (history|stored|entries)|has ended/;

const stage = new Stage();
const problems = [];
let browser;

before(async () => (browser = await launchBrowser()));

after(async () => {
  await browser?.close();
  await stage.end();
});

// `pages`: [address, selector of what says that the answer is unknown or incomplete].
async function assertUnknown(node, pages, claim) {
  const page = await openTab(browser, node.url, problems);
  for (const [address, selector] of pages) {
    await page.goto(`${node.url}#/${address}`);
    await page.reload();
    await see(page, `.page ${selector}`, /unknown|incomplete|unavailable/i);
    assert.doesNotMatch(await page.locator(".page").innerText(), claim, address);
    await picture(page, `unknown-${node.ports.http}-${address.replace(/\W+/g, "-")}`);
  }
  await page.close();
}

test("without the other nodes, no list claims to be empty", async () => {
  const sets = ["cluster.nodes=a,b,c", OPEN];
  const a = await startNode(stage, "a", sets);
  const [b, c] = await Promise.all(["b", "c"].map((id) => startNode(stage, id, [...sets, `cluster.seeds=${HOST}:${a.ports.peer}`])));
  for (const node of [a, b, c]) node.belfry("wait", "--timeout", "60s");
  b.belfry("topic", "set", "orders.>", "--replay", "disk", "--keys", "10");
  for (let i = 0; i < 8; ++i) b.belfry("put", `orders.${i}`, "key", "value");
  await Promise.all([b.kill(), c.kill()]);
  await assertUnknown(a, [
    ["", "#sessions"], ["topics", "#list"], ["topics?sort=size", "#list"], ["prefixes", "#list"], ["topic/orders.%3E", "#list"], ["rules", ".note"],
    ["topic/orders.1", "#subscribers"], ["topic/orders.1?tab=history", ".note.bad"], ["clients", "#list"], ["clients?slow=1", "#list"], ["publishers", "#list"],
    ["client/web", "#sessions"], ["session/0123456789abcdef", ".empty"], ["groups", "#list"], ["search?q=orders", "#topics"], ["search?q=web", "#clients"],
  ], CLAIM);
  await a.kill();
});

test("nor does one while the store is offline", async () => {
  const first = await startNode(stage, "offline", [OPEN]);
  first.belfry("topic", "set", "log.a", "--replay", "disk");
  first.belfry("pub", "log.a", "x", "--ack", "stored");
  await first.end();
  // A node that finds this file believes that its store has just crashed too often.
  const runtime = join(stage.folder, "run");
  mkdirSync(runtime);
  writeFileSync(join(runtime, "crashes"), `abort ${String(Math.floor(Date.now() / 1000) - 1).padStart(20, "0")}\n`.repeat(5));
  const node = await startNode(stage, "offline", [OPEN, `node.runtime_dir=${runtime}`]);
  await assertUnknown(node, [
    ["", "#replay"], ["topics", "#list"], ["rules", ":is(.empty, .note)"], ["groups", "#list"], ["topic/log.a?tab=history", ":is(.empty, .note)"], ["search?q=log", "#topics"],
  ], /There are no|not in use|has no (history|stored)/);
  await node.kill();
});

test("a log that is no longer served is listed, explained and deleted", async () => {
  const config = join(stage.folder, "trace.toml");
  writeFileSync(config, '[[topics]]\nmatch = "trace.>"\nreplay = "disk"\n');
  const first = await startNode(stage, "unserved", [OPEN], ["--config", config]);
  first.belfry("pub", "trace.http", "x".repeat(10_000), "--count", "200", "--ack", "stored");
  await first.end();
  const node = await startNode(stage, "unserved", [OPEN]);
  const page = await openTab(browser, `${node.url}#/topics?sort=size`, problems);
  await see(page, "#list tr", /trace\.http unserved log.*1\.9 MiB/);
  await follow(page, "trace.http");
  await see(page, "#unserved", "200 stored messages (1.9 MiB)");
  await picture(page, "unserved");
  await press(page, "Delete the log…");
  await see(page, "dialog", /trace\.http.*unserved log, with 200 stored messages/);
  await press(dialog(page), "Delete topic");
  await page.locator("#unserved").waitFor({ state: "detached" });
  await page.close();
});

test("no page has failed", () => assert.deepEqual(problems, []));
