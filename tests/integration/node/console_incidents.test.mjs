// SPDX-License-Identifier: Apache-2.0
// The incidents of docs/operate/troubleshooting.md on three nodes. Each begins at the console's first page.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { connect } from "../../../client-lib/node/dist/index.js";
import { launchBrowser } from "./browser.mjs";
import { changeAnswers, dialog, follow, openTab, picture, post, press, see, startNode } from "./console.mjs";
import { HOST, Stage, eventually } from "./support.mjs";

const stage = new Stage();
const problems = [];
const clients = [];
let browser, page, a, b, c;

async function client(node, name) {
  clients.push(await connect({ servers: node.server, name, onNotice() {} }));
  return clients.at(-1);
}

async function typeInOverview(text) {
  await follow(page, "Overview");
  // A new page takes the focus when it is drawn, which would cancel the search.
  await see(page, "a[aria-current=page]", "Overview");
  await page.getByRole("searchbox").fill(text);
}

async function search(text, result = text) {
  await typeInOverview(text);
  // The results for clients have a link with the same text, and may load first.
  await follow(page.locator("#topics .results"), result);
}

before(async () => {
  const sets = ["cluster.nodes=a,b,c", "console.allow_anonymous=true", "session.heartbeat=1s", "node.region=ams"];
  a = await startNode(stage, "a", sets);
  sets.push(`cluster.seeds=${HOST}:${a.ports.peer}`);
  [b, c] = await Promise.all(["b", "c"].map((id) => startNode(stage, id, sets)));
  for (const node of [a, b, c]) node.belfry("wait", "--timeout", "60s");
  browser = await launchBrowser();
  page = await openTab(browser, a.url, problems, { viewport: { width: 1280, height: 860 } });
});

after(async () => {
  await browser?.close();
  await Promise.all(clients.map((each) => each.close({ timeout: 1 }).catch(() => {})));
  await stage.end();
});

test("a client gets no messages", async () => {
  await (await client(b, "web-1")).subscribe("chat.*", () => {});
  await (await client(c, "web-2")).subscribe("chat.>", () => {});
  a.belfry("pub", "chat.eu.lobby", "hello");
  await search("chat.e", "chat.eu.lobby");
  await see(page, "#subscribers tr", /web-2.*chat\.>/);
  assert.equal(await page.locator("#subscribers tbody tr").count(), 1);
  await picture(page, "topic");
  await page.getByLabel("Is a client missing?").fill("web-1");
  await press(page, "Ask");
  await see(page, ".verdict", /^No.*chat\.\*.*subscribe to chat\.>/);
  await picture(page, "why");

  await follow(page.locator("#sessions"), "web-1");
  await see(page, "#filters tr", "chat.*");
  await page.getByLabel("Topic").fill("chat.eu");
  await press(page, "Ask");
  await see(page, ".verdict", /^Yes/);
  await follow(page.locator(".verdict"), "chat.eu");
  await see(page, "#subscribers tr", "web-1");
});

test("a client has left", async () => {
  await (await client(b, "web-9")).close();
  await typeInOverview("web-9");
  await follow(page.locator("#clients"), "web-9");
  await page.getByLabel("Topic").fill("chat.eu");
  await press(page, "Ask");
  await see(page, ".verdict", /^No.*ended/);
});

test("a client loses messages", async () => {
  let release;
  const stuck = new Promise((done) => (release = done));
  await (await client(b, "web-3")).subscribe("ticks", () => stuck, { onGap() {} });
  const publisher = await client(a, "ticker");
  await follow(page, "Overview");
  await eventually("the library drops messages", async () => {
    await Promise.all(Array.from({ length: 100 }, () => publisher.publish("ticks", "x".repeat(20_000))));
    return page.locator("#notices li", { hasText: "slow or losing messages" }).isVisible();
  });
  await follow(page.locator("#notices"), /^Slow clients/);
  await follow(page.locator("#list"), "web-3");
  await see(page, "#losses tr", /In the client[\d,]+A handler is too slow/);
  await picture(page, "client");
  release();
});

test("which server holds a lease", async () => {
  a.belfry("topic", "set", "jobs.locks", "--replay", "disk", "--keys", "100");
  const holder = await client(c, "web-4");
  await holder.acquire("jobs.locks", "nightly");
  await (await client(b, "web-5")).join("jobs.locks", "watcher", { since: "Monday" });
  await search("jobs", "jobs.locks");
  await follow(page, "Entries");
  await see(page, "#entries summary", /nightly.*lease.*held by web-4 on node c/);
  await see(page, "#entries summary", /watcher.*member.*held by web-5 on node b/);
  await picture(page, "entries");
  await follow(page.locator("#entries"), "web-4");
  await see(page, "h1", "web-4");
});

test("jobs have failed", async () => {
  a.belfry("topic", "set", "orders.>", "--replay", "disk");
  const done = [];
  let isFixed = false;
  const biller = await client(b, "biller");
  await biller.work("billing", "orders.>", (order) => {
    const { id } = order.json();
    if (id % 3 === 0) throw new Error("no such customer");
    if (!isFixed) throw new Error("card declined");
    done.push(id);
  }, { maxAttempts: 1 });
  // Not with the command, which would block the worker's event loop.
  for (let id = 1; id <= 6; ++id) await biller.publish("orders.eu", JSON.stringify({ id, total: 17.5 }), { ack: "stored" });
  await follow(page, "Overview");
  await see(page, "#notices li", "6 dead letters are waiting");
  await follow(page.locator("#notices"), /^billing/);
  await see(page, "#workers tr", "biller");
  await see(page, ".reason h3", /card declined4 dead letters/);
  const lag = page.locator(".figure", { hasText: "Lag" }).locator(".line");
  await eventually("the chart has a second sample", async () => /^M[\d.]+,[\d.]+ L/.test(await lag.getAttribute("d")));
  await picture(page, "group");

  isFixed = true;
  const declined = page.locator(".reason", { hasText: "card declined" });
  await declined.locator("summary").first().click();
  await press(declined.locator(".opened"), "Retry");
  await eventually("one is retried", () => done.length === 1);
  await press(declined, "Retry these 3…");
  await press(dialog(page), "Retry");
  await eventually("the others are", () => done.length === 4);
  assert.deepEqual(done.sort(), [1, 2, 4, 5]);

  await press(page, "Discard these 2…");
  await see(page, "dialog", /Discard 2 dead letters.*stay in belfry\.dead\.billing/);
  await press(dialog(page), "Discard");
  await see(page, "#dead", "No dead letters are waiting");
});

test("a topic has no history", async () => {
  a.belfry("topic", "set", "--literal", "room:*", "--replay", "disk");
  a.belfry("pub", "room:1", "lost");
  await search("room:1");
  await follow(page, "History");
  await see(page, "main .empty", /no history.*no rule matches/);
  await follow(page, "all rules");
  await see(page, "tr", /room:\*one topicrun time/);
  await picture(page, "rules");
  await press(page, "Add a rule…");
  await page.getByLabel("Match").fill("room:*");
  await page.getByLabel("Kind").selectOption("glob");
  await page.getByLabel("Replay").selectOption("disk");
  await picture(page, "rule-dialog");
  await press(dialog(page), "Add rule");
  await see(page, "#toast", "Saved for room:*: replay on disk");
  await see(page, "tr", /room:\*Redis pattern/);

  b.belfry("pub", "room:1", "kept", "--ack", "stored");
  await search("room:1");
  await see(page, "#settings", /set at run time for room:\*/);
  await follow(page, "History");
  await see(page, "#history summary", "kept");
});

test("the disk fills up", async () => {
  a.belfry("topic", "set", "log.>", "--replay", "disk");
  a.belfry("pub", "log.old", "x".repeat(10_000), "--count", "200", "--ack", "stored");
  a.belfry("pub", "log.debug", "x".repeat(10_000), "--count", "100", "--ack", "stored");
  await follow(page, "Cluster");
  await eventually("each node's disk is measured", async () => (await page.locator("#disks tbody tr").count()) === 3);
  await picture(page, "cluster");
  await follow(page.locator("#disks"), "Largest topics");
  await see(page, "#list tbody tr:first-child", "log.old");
  await picture(page, "topics");
  await follow(page.locator("#list"), "log.old");
  await see(page, ".figure", "Stored messages200");
  await press(page, "Delete…");
  await see(page, "dialog", /log\.old.*200 stored messages \(1\.9 MiB\), on all 3 replicas/);
  await picture(page, "delete-dialog");
  await page.keyboard.press("Escape");
  assert.equal(a.rows("topic", "show", "log.old")[0].head, 200);
  await press(page, "Delete…");
  await press(dialog(page), "Delete topic");
  await see(page, "#toast", "Deleted log.old with 200 messages");

  await page.goBack();
  await see(page, "#list tbody tr:first-child", "log.debug");
  await follow(page.locator("#list"), "log.debug");
  await press(page, "Change…");
  await page.getByLabel("Retain up to (messages)").fill("10");
  await press(dialog(page), "Save");
  await see(page, "dialog", /This change deletes messages.*log\.debug: retained up to 10 messages.*90/);
  await press(dialog(page), "Delete messages");
  await see(page, "#settings", "up to 10 messages");
});

test("pages of topics from all shards and nodes are the whole list", async () => {
  a.belfry("topic", "set", "paged.single.>", "--replay", "memory", "--replicas", "1");
  a.belfry("topic", "set", "paged.replicated.>", "--replay", "disk");
  const names = ["live", "replicated", "single"].flatMap((kind) => Array.from({ length: 150 }, (_, i) => `paged.${kind}.${i}`)).sort();
  const publisher = await client(c, "pager");
  await Promise.all(names.map((name) => publisher.publish(name, "x", { ack: name.includes("live") ? "accepted" : "stored" })));
  const listed = [];
  for (let count = -1; listed.length > count;) {
    count = listed.length;
    // While a shard changes its leader, a page ends with an item that reports it as incomplete.
    listed.push(...await eventually("a page is complete", async () => {
      const { text } = await post(b, "ListTopics", { filter: "paged.>", cluster: true, limit: 4, after: listed.at(-1)?.topic });
      const items = text.trim().split("\n").map((line) => JSON.parse(line).item).filter(Boolean);
      return items.every((item) => item.topic) && items;
    }));
    assert.ok(listed.length <= count + 4);
  }
  assert.deepEqual(listed.map(({ topic, log }) => [topic, log?.head]), names.map((name) => [name, name.includes("live") ? undefined : 1]));
});

test("the overview fits a screen, starts with the cluster, and leaves out Belfry's own topics", async () => {
  const tab = await openTab(browser, a.url, problems, { viewport: { width: 1366, height: 900 } });
  await see(tab, "#groups tr", "billing");
  await see(tab, "#sessions tbody tr:nth-child(5)");
  assert.doesNotMatch(await tab.locator("#lists").textContent(), /belfry\./);
  const [all, own, end, banner] = await tab.evaluate(() => [["all", "top"], ["own", "top"], ["own", "bottom"], ["banner", "height"]]
    .map(([id, side]) => document.getElementById(id).getBoundingClientRect()[side]));
  assert.ok(all < own);
  assert.ok(end - banner <= 900, `the page ends at ${end - banner}`);
  await picture(tab, "overview");
  await tab.close();
});

test("a cut between two other nodes is on the map, in the table and in the banner", async () => {
  const tab = await openTab(browser, `${a.url}#/cluster`, problems);
  await see(tab, "#nodes tr", /^b.*up/);
  assert.equal(await tab.locator(".map .link.broken").count(), 0);
  await changeAnswers(tab, "**/status.json?cluster", ({ statuses }) => (statuses.find(({ node_id }) => node_id === "c").unlinked_nodes = ["b"]));
  await see(tab, ".map .link.broken", "b to c: no link");
  await see(tab, "#nodes tr", /^b.*no link to c/);
  await see(tab, "#nodes tr", /^c.*no link to b/);
  await see(tab, "#notices li", "Nodes b and c have no link to each other");
  await picture(tab, "cluster-cut");
  await tab.unrouteAll({ behavior: "ignoreErrors" });
  await tab.close();
});

test("a node is lost, and then quorum", async () => {
  await follow(page, "Overview");
  await c.kill();
  await see(page, "#notices li", "node c");
  await follow(page.locator("#notices"), /^Cluster/);
  await see(page, ".map .member.bad", "c");
  await see(page, ".figure", /Nodes up2 of 3/);
  await see(page, ".figure", /Replicasdegraded/);
  await picture(page, "cluster-degraded");
  await page.locator(".map .member.bad").click();
  await see(page, ".heading", /cdown/);

  await b.kill();
  await see(page, "#notices li.bad", "uorum is lost");
  await picture(page, "quorum");
});

test("a disk is full, and a certificate is about to expire", async () => {
  const [key, certificate] = ["key.pem", "cert.pem"].map((name) => join(stage.folder, name));
  execFileSync("openssl", ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "90", "-subj", "/CN=belfry",
    "-addext", `subjectAltName=IP:${HOST}`, "-keyout", key, "-out", certificate],
  { stdio: "pipe", env: { ...process.env, LD_PRELOAD: "/usr/$LIB/faketime/libfaketime.so.1", FAKETIME: "-88d" } });
  const node = await startNode(stage, "d", [`security.tls.cert=${certificate}`, `security.tls.key=${key}`, "store.free_min=1000GiB", "console.allow_anonymous=true"]);
  node.belfry("topic", "set", "log.a", "--replay", "disk", "--tls-ca", certificate);
  const tab = await openTab(browser, `${node.url}#/topic/log.a?tab=live`, problems);
  await press(tab.locator("#publish"), "Publish");
  await see(tab, "#publish .note.bad", "Not published");
  await see(tab, "#notices li.bad", /store of node d is full.*Largest topics/);
  await see(tab, "#notices li", /expire/);
  await picture(tab, "full");
});

test("no page has failed", () => assert.deepEqual(problems, []));
