// SPDX-License-Identifier: Apache-2.0
// The console can do no more than its user could with the command, and other sites can do nothing with it.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { launchBrowser } from "./browser.mjs";
import { follow, openTab, picture, post, see, startNode } from "./console.mjs";
import { Stage, eventually } from "./support.mjs";

const SECRET = "the secret payload";
const base64 = (text) => Buffer.from(text).toString("base64");
const as = (user) => ({ authorization: `Basic ${base64(`${user}:example`)}` });
const FETCH = ["Fetch", { topic: "log.a" }];
const PUBLISH = ["Publish", { messages: [{ topic: "log.a", payload: base64(SECRET), ack: "ACK_LEVEL_STORED" }] }];
const GUARDED = [FETCH, PUBLISH, ["Subscribe", { filters: [{ text: "log.a" }] }], ["ListDeadLetters", { group: "g" }], ["DeleteTopic", { topic: "log.a" }],
  ["ListPendingMessages", { group: "g" }],
  ["SetTopic", { topic: "log.a", settings: { retain_messages: 1 } }], ["ChangeGroup", { group: "g", action: "ACTION_DISCARD_ALL" }]];

const stage = new Stage();
const problems = [];
let browser, plain, open, users;

const head = (node) => node.rows("topic", "show", "log.a")[0].head;

before(async () => {
  const file = (name, text) => (writeFileSync(join(stage.folder, name), text, { mode: 0o600 }), join(stage.folder, name));
  const hash = execFileSync("openssl", ["passwd", "-6", "example"], { encoding: "utf8" });
  const topics = '[[topics]]\nmatch = "log.>"\nreplay = "disk"\n';
  const user = (name, rules, ...rights) => `[[users]]\nname = "${name}"\n${rights.map((right) => `${right} = ["${rules}"]\n`).join("")}`;
  const all = ["publish", "subscribe", "read", "operate", "administer"];
  const passwords = file("passwords", ["root", "watcher", "reader", "other"].map((name) => `${name}:${hash}`).join(""));
  const options = ["--config", file("plain.toml", topics)];
  [plain, open, users] = await Promise.all([
    startNode(stage, "plain", [], options),
    startNode(stage, "open", ["console.allow_anonymous=true", "console.origins=http://ops.internal:8080"], options),
    startNode(stage, "users", [`security.password_file=${passwords}`], ["--config", file("users.toml", topics + user("default", ">", ...all) +
      user("root", ">", ...all) + user("watcher", ">", "operate") + user("reader", "log.>", "operate", "read") + user("other", "shop.>", ...all))]),
  ]);
  for (const node of [plain, open, users]) node.belfry("pub", "log.a", SECRET, "--ack", "stored");
  browser = await launchBrowser();
});

after(async () => {
  await browser?.close();
  await stage.end();
});

test("without a login there are names, but no payloads and no actions", async () => {
  // A proxy's own login means nothing to a node without users.
  for (const [node, headers] of [[plain, {}], [plain, as("root")], [users, {}]]) {
    assert.match((await post(node, "ListTopics", {}, headers)).text, /"log\.a"/);
    for (const [method, request] of GUARDED) {
      const { status, text } = await post(node, method, request, headers);
      assert.equal(status, 403, method);
      assert.match(text, /console\.allow_anonymous/);
    }
    assert.equal(head(node), 1);
  }
});

test("the page names the setting, whether it is off or on", async () => {
  const page = await openTab(browser, `${plain.url}#/topic/log.a?tab=history`, problems);
  await see(page, ".locked", "console.allow_anonymous = true");
  assert.equal(await page.getByRole("button", { name: "Delete…" }).count(), 0);
  await picture(page, "locked");
  await page.goto(`${open.url}#/topic/log.a?tab=history`);
  await see(page, "summary", SECRET);
  await see(page, "#access", "console.allow_anonymous is on");
});

test("a login has its own permissions", async () => {
  const allowed = async (user) => {
    const found = [];
    for (const [method, request] of GUARDED) {
      if (!/PERMISSION_DENIED|OUTCOME_FAILED|NOT_FOUND/.test((await post(users, method, request, as(user))).text)) found.push(method);
    }
    return found;
  };
  assert.deepEqual(await allowed("watcher"), []);
  assert.deepEqual(await allowed("reader"), ["Fetch"]);
  assert.deepEqual(await allowed("other"), []);
  assert.doesNotMatch((await post(users, "ListTopics", {}, as("other"))).text, /log\.a/);
  assert.doesNotMatch((await post(users, "ListTopics?depth=1", {}, as("other"))).text, /log\./);
  assert.equal((await post(users, ...FETCH, { authorization: `Basic ${base64("root:wrong")}` })).status, 401);
  assert.equal(head(users), 1);
});

test("an action is logged with its user, and without its payload", async () => {
  assert.match((await post(users, ...PUBLISH, as("root"))).text, /OUTCOME_OK/);
  await eventually("the log has it", () => /console action requested.*Publish.*18 bytes to log\.a.*by=root/.test(users.log()));
  assert.ok(!users.log().includes(SECRET) && !users.log().includes(base64(SECRET)));
});

test("a visitor can log in where the default user needs no password", async () => {
  const page = await openTab(browser, `${users.url}#/topic/log.a?tab=history`, problems, { httpCredentials: { username: "reader", password: "example" } });
  await follow(page.locator(".locked"), "Log in");
  await see(page, "summary", SECRET);
  await see(page, "#access", "Logged in as reader");
  await follow(page, "Live");
  await see(page, "#tail .note.bad", "may not subscribe");
});

test("a restricted user's lists are not given the totals of the node", async () => {
  for (let i = 0; i < 7; ++i) {
    for (const topic of [`shop.${i}`, `hidden.${i}`]) await post(users, "Publish", { messages: [{ topic }] }, as("root"));
  }
  const page = await openTab(browser, users.url, problems, { extraHTTPHeaders: as("other") });
  await see(page, "#topics tr", "shop.");
  await see(page, "#topics h2", "among those that you may see");
  await see(page, "#own h2", "of all users");
  assert.doesNotMatch(await page.locator("#lists").textContent(), /hidden\.|\d of |There are no replay topics yet/);
  await page.close();
});

test("a page of another site can neither read nor act", async (t) => {
  const site = createServer((_, response) => response.setHeader("content-type", "text/html").end("<title>elsewhere</title>"));
  await once(site.listen(0, "127.0.0.1"), "listening");
  t.after(() => (site.close(), site.closeAllConnections()));
  const page = await openTab(browser, `http://127.0.0.1:${site.address().port}/`, []);
  const read = await page.evaluate(async ([url, ...calls]) => {
    const texts = [];
    for (const [method, request] of calls) {
      for (const [mode, type] of [["cors", "application/json"], ["no-cors", "application/json"], ["cors", "text/plain"]]) {
        const options = { method: "POST", mode, headers: { "content-type": type }, body: JSON.stringify(request) };
        texts.push(await fetch(`${url}api/${method}`, options).then((answer) => answer.text(), () => ""));
      }
    }
    return texts.join("");
  }, [open.url, FETCH, PUBLISH]);
  assert.equal(read, "");
  assert.equal(head(open), 1);
});

test("a name that another site could point at the node is refused", async () => {
  const status = async (node, headers, method) => (await post(node, ...FETCH, headers, method)).status;
  const rebound = "rebound.example:7452";
  assert.equal(await status(open, { host: rebound, origin: `http://${rebound}` }), 403);
  // Through a proxy on loopback that replaces the host.
  assert.equal(await status(open, { origin: `http://${rebound}`, "x-forwarded-host": rebound }), 403);
  assert.equal(await status(open, { origin: "https://elsewhere.example" }), 403);
  assert.equal(await status(open, { origin: "null" }), 403);
  assert.equal(await status(open, { "sec-fetch-site": "same-site" }), 403);
  assert.equal(await status(open, { "content-type": "text/plain" }), 415);
  for (const method of ["GET", "OPTIONS"]) assert.equal(await status(open, {}, method), 405);
  assert.equal(await status(users, { ...as("root"), origin: "http://elsewhere.example" }), 403);

  assert.equal(await status(open, { host: "ops.internal:8080", origin: "http://ops.internal:8080" }), 200);
  assert.equal(await status(open, { origin: "http://ops.internal:8080" }), 200);
  assert.equal(await status(open, { origin: "https://ops.example", "sec-fetch-site": "same-origin" }), 200);
  assert.equal(await status(users, { ...as("root"), origin: "http://ops.internal", "x-forwarded-host": "ops.internal" }), 200);
});

test("no page has failed", () => assert.deepEqual(problems, []));
