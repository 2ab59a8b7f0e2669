// SPDX-License-Identifier: Apache-2.0
// What the tests of the console share: nodes with the command, and tabs that note whatever goes wrong in them.
import { execFileSync } from "node:child_process";
import { request } from "node:http";
import { join } from "node:path";
import { HOST, PATIENCE_MS, bin } from "./support.mjs";

/** A node whose ports the system chooses. `options` go to belfryd. */
export async function startNode(stage, id, sets = [], options = []) {
  const listeners = ["grpc", "peer", "http"].map((listener) => `listen.${listener}=${HOST}:0`);
  const all = [`node.id=${id}`, `node.data_dir=${join(stage.folder, id)}`, "store.ballast=0B", "store.free_min=16MiB", ...listeners, ...sets];
  const node = await stage.start(id, "belfryd", [...options, ...all.flatMap((set) => ["--set", set])]);
  const server = `${HOST}:${node.ports.grpc}`;
  const run = (words, input) => execFileSync(join(bin, "belfry"), [...words, "--server", server], { encoding: "utf8", input, stdio: "pipe" });
  return Object.assign(node, {
    server,
    url: `http://${HOST}:${node.ports.http}/`,
    belfry: (...words) => run(words),
    feed: (input, ...words) => run(words, input),
    rows: (...words) => run([...words, "--json"]).split("\n").filter(Boolean).map((line) => JSON.parse(line)),
  });
}

/** `problems` collects script errors, violations of the policy and dialogs of the browser. */
export async function openTab(browser, url, problems, options = {}) {
  const page = await browser.newPage(options);
  page.setDefaultTimeout(PATIENCE_MS);
  page.on("pageerror", (error) => problems.push(error.stack));
  // The browser also reports each refusal of the node, which the tests provoke.
  page.on("console", (message) => message.text().startsWith("Failed to load resource") || problems.push(message.text()));
  page.on("dialog", (dialog) => problems.push(`dialog: ${dialog.message()}`));
  await page.goto(url);
  return page;
}

export const see = (page, selector, hasText) => page.locator(selector, { hasText }).first().waitFor();
export const follow = (where, name) => where.getByRole("link", { name, exact: typeof name === "string" }).first().click();
export const press = (where, name) => where.getByRole("button", { name, exact: true }).first().click();
export const dialog = (page) => page.getByRole("dialog").last();

export async function picture(page, name) {
  if (process.env.BELFRY_SCREENSHOTS) await page.screenshot({ path: join(process.env.BELFRY_SCREENSHOTS, `${name}.png`) });
}

/** Lets `change` edit the JSON of each answer to these requests; for an API call, each of its items. */
export const changeAnswers = (page, pattern, change) => page.route(pattern, async (route) => {
  const response = await route.fetch();
  const text = await response.text();
  const isCall = route.request().method() === "POST";
  const lines = (isCall ? text.trim().split("\n") : [text]).map((line) => JSON.parse(line));
  for (const each of lines.map((line) => (isCall ? line.item : line)).filter(Boolean)) change(each);
  await route.fulfill({ response, body: lines.map((line) => `${JSON.stringify(line)}\n`).join("") });
});

/** As the browser does when the user switches to another tab, and back. */
export const setHidden = (page, hidden) => page.evaluate((value) => {
  Object.defineProperty(document, "hidden", { value, configurable: true });
  document.dispatchEvent(new Event("visibilitychange", { bubbles: true }));
}, hidden);

/** { status, text } of a request to the console's API, with any headers. */
export const post = (node, path, body = {}, headers = {}, method = "POST") => new Promise((resolve, reject) => {
  request(`${node.url}api/${path}`, { method, headers: { "content-type": "application/json", ...headers } }, async (answer) => {
    let text = "";
    for await (const part of answer.setEncoding("utf8")) text += part;
    resolve({ status: answer.statusCode, text, headers: answer.headers });
  }).on("error", reject).end(method !== "POST" ? undefined : typeof body === "string" ? body : JSON.stringify(body));
});
