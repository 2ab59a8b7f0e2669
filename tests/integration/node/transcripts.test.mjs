// SPDX-License-Identifier: Apache-2.0
// One behaviour, three libraries: plays each transcript of proto/transcripts, whose README says how to read them, to the C++,
// the Node.js and the Python client library.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { describe, test } from "node:test";
import { ScriptedNode, groupReply } from "./scripted_broker.mjs";
import { PATIENCE_MS, bin, root } from "./support.mjs";

const folder = join(root, "proto/transcripts");
const libraries = {
  cpp: [join(bin, "client_driver")],
  node: [process.execPath, join(root, "client-lib/node/test/driver.mjs")],
  python: ["/usr/bin/python3", join(root, "client-lib/python/tests/driver.py")],
};
// Transcripts that a library does not follow yet.
const LACKS = {
  // Unsubscribe waits for the handler, and requests that are still on their way get no reply.
  cpp: ["serve_closing.txt"],
};

// What a welcome says unless the transcript says otherwise.
const WELCOME = {
  version: 1, node_id: "a", resume_token: "c0ffee", heartbeat_ms: 60_000, grace_ms: 30_000, idempotency_keys: true,
  limits: { payload_bytes: 1 << 20, topic_bytes: 255, subscriptions: 100_000, frame_bytes: 8 << 20 },
};

// A line that begins with a blank continues the one before.
function* stepsOf(file) {
  const text = readFileSync(join(folder, file), "utf8").replace(/^#.*$/gm, "");
  for (const [, who, what, body] of text.matchAll(/^(\w+) +(\w+)((?:.|\n(?=\s))*)/gm)) {
    yield { who, what, body: JSON.parse(body.trim() || "{}"), line: `${who} ${what}${body.trimEnd()}` };
  }
}

// Things that arrive, in their order, for one who waits for them.
class Inbox {
  items = [];
  push(item) {
    this.items.push(item);
    this.wake?.();
  }
  // The first that `due` accepts. `end` aborts when no more will come.
  async take(due, end) {
    for (;;) {
      const at = this.items.findIndex(due);
      if (at >= 0) return this.items.splice(at, 1)[0];
      if (end.aborted) throw new Error(`${end.reason}; still there: ${JSON.stringify(this.items)}`);
      await new Promise((done) => (this.wake = end.onabort = done));
    }
  }
}

class Play {
  names = new Map();
  frames = new Inbox();
  reports = new Inbox();
  answersPings = true;
  // Ids of subscriptions to hidden topics.
  hidden = new Set();
  // Kinds of frames that no line needs to mention.
  unmentioned = new Set(["ping", "inventory"]);
  over = new AbortController();

  async begin(command) {
    for (const name of ["a", "b"]) {
      const node = new ScriptedNode((kind, body) => this.hear(node, name, kind, body));
      this.names.set(`$${name}`, await node.listen());
      this[name] = node;
    }
    this.program = spawn(command[0], command.slice(1), { stdio: ["pipe", "pipe", "inherit"] });
    this.exit = new Promise((done) => this.program.on("close", (code, signal) => done(code ?? signal)));
    this.exit.then((code) => this.over.abort(`the client has ended with ${code}`));
    this.timer = setTimeout(() => this.over.abort(`not within ${PATIENCE_MS} ms`), PATIENCE_MS);
    createInterface({ input: this.program.stdout }).on("line", (line) => {
      const { told: what, ...body } = JSON.parse(line);
      this.reports.push({ what, body });
    });
  }
  async end() {
    clearTimeout(this.timer);
    this.program.kill("SIGKILL");
    await this.exit;
    this.a.close();
    this.b.close();
  }

  hear(node, name, what, body) {
    if (what === "hello") {
      // The same in all of a client's life.
      const { min_version, max_version, client_id, incarnation, library, library_version, ...rest } = body;
      assert.deepEqual([min_version, max_version, client_id], [1, 1, "transcript"]);
      assert.ok(incarnation > 0 && library && library_version);
      this.incarnation ??= incarnation;
      assert.equal(incarnation, this.incarnation);
      this.node = node;
      this.unreachable = undefined;
      body = { node: name === "a" ? undefined : name, ...rest };
    }
    if (what === "ping" && this.answersPings) {
      const unreachable = (body.topics ?? []).flatMap((topic, index) => (this.unreachable?.includes(topic) ? [index] : []));
      node.say("heartbeat", { nonce: body.nonce, partitioned: this.unreachable !== undefined, unreachable });
    }
    // Their order means nothing.
    if (what === "subscribe") body.start?.resume?.topics?.sort((one, other) => (one.topic < other.topic ? -1 : 1));
    if (what === "publish") this.producer = body.producer_id;
    if (what === "publish" && body.topic === "$g") return this.hearWorker(node, body);
    // An addition needs a key-value topic anyway.
    if (body.headers?.["belfry-add"] && body.headers["belfry-if"] === "any") delete body.headers["belfry-if"];
    if (what === "unsubscribe" && this.hidden.has(body.id)) return;
    if (what === "subscribe" && body.filter.text.startsWith("$")) {
      this.hidden.add(body.id);
      const [topic, kind, user] = /^\$([mh])[0-9a-f]+\.(.*)$/.exec(body.filter.text) ?? [];
      if (topic) [what, body] = [kind === "m" ? "mailbox" : "holder", { id: body.id, topic, user }];
    }
    this.frames.push({ what, body });
  }
  // A worker repeats its requests, and decides itself which results share one.
  hearWorker(node, { first_sequence, request }) {
    node.say("published", { producer_id: this.producer, ok_through: first_sequence });
    const { kind, done = [], failed = [], returned = [], group, mailbox, filter, settings, start, worker, parallel, acknowledges_gaps } = request;
    if (kind === "KIND_JOIN" && this.joined !== mailbox) {
      this.joined = mailbox;
      this.frames.push({ what: "join", body: { group, mailbox, filter, settings, start, worker, parallel, acknowledges_gaps } });
    }
    for (const id of done) this.frames.push({ what: "done", body: { id } });
    for (const body of failed) this.frames.push({ what: "failed", body });
    for (const id of returned) this.frames.push({ what: "returned", body: { id } });
    if (request.inventory) this.frames.push({ what: "inventory", body: present(request.inventory) });
    if (kind === "KIND_LEAVE") this.frames.push({ what: "leave", body: {} });
  }

  // ---- the four kinds of lines

  app(what, body) {
    if (what === "connect") body = { servers: ["$a"], ...body };
    this.program.stdin.write(`${JSON.stringify({ app: what, ...this.fill(body) })}\n`);
  }
  async client(what, body) {
    if (what === "anything") return void this.unmentioned.add("publish").add("unsubscribe");
    // Pings come when they come, and a client subscribes to its holder before or after the topic.
    const due = (frame) => {
      if (what === "ping" && frame.what === "ping") return (frame.body.frames_through ?? 0) === body.frames_through && !frame.body.topics === !body.topics;
      if (what === "inventory") return frame.what === what && isSameInventory(frame.body, body);
      return !this.unmentioned.has(frame.what) && (frame.what === "holder") === (what === "holder");
    };
    const frame = await this.frames.take(due, this.over.signal);
    if (what === "inventory") return;
    if (body.headers?.["belfry-timeout"] === undefined) delete frame.body.headers?.["belfry-timeout"];
    if (body.start?.checkpoints === undefined) delete frame.body.start?.checkpoints;
    if (body.abandoned_through === undefined) delete frame.body.abandoned_through;
    if (what === "ping" && body.queued === undefined) delete frame.body.queued;
    delete frame.body.nonce;
    delete frame.body.producer_id;
    this.compare(frame, { what, body });
  }
  broker(what, body) {
    body = this.fill(body);
    if (what === "break") this.node.breakOff();
    else if (what === "end") this.node.end(body.status, body.message);
    else if (what === "silence") this.answersPings = false;
    else if (what === "bytes") this.node.sayBytes(Buffer.from(body.hex.replaceAll(" ", ""), "hex"));
    else if (what === "partition") this.partition(body);
    else if (what === "group") this.node.say("deliver", groupReply(body));
    else if (what === "welcome") this.node.say(what, { ...WELCOME, ...body });
    else if (what === "published") this.node.say(what, { producer_id: this.producer, ...body });
    else this.node.say(what, body);
  }
  partition({ unreachable }) {
    this.unreachable = unreachable;
    this.node.say("heartbeat", { partitioned: true });
  }
  async told(what, body) {
    // In order for each subscription. Only `confirmed` may come a little later: it is a promise in JavaScript.
    const due = (report) =>
      report.body.of === body.of && ["confirmed", "state"].every((apart) => (report.what === apart) === (what === apart));
    const report = await this.reports.take(due, this.over.signal);
    this.compare(report, { what, body });
  }

  // ---- names and comparison

  // With what the names stand for; those that stand for nothing yet get what is there.
  fill(expected, actual) {
    if (typeof expected === "string" && expected.startsWith("$$")) return expected.slice(1);
    if (typeof expected === "string" && expected[0] === "$") {
      if (!this.names.has(expected)) this.names.set(expected, actual);
      return this.names.get(expected);
    }
    if (typeof expected === "string") return expected.replace(/\$\w+/g, (name) => this.names.get(name));
    if (typeof expected !== "object" || expected === null) return expected;
    if (Array.isArray(expected)) return expected.map((each, at) => this.fill(each, actual?.[at]));
    if ("repeat" in expected) return "x".repeat(expected.repeat);
    return Object.fromEntries(Object.entries(expected).map(([name, each]) => [name, this.fill(each, actual?.[name])]));
  }
  compare(actual, expected) {
    actual = present(actual);
    assert.deepEqual(actual, present(this.fill(expected, actual)));
  }

  async finish() {
    assert.deepEqual(this.mentionable(), []);
    // Whether a client that closes first removes its subscriptions is the library's matter.
    this.unmentioned.add("unsubscribe");
    this.app("close", {});
    if (this.node.inSession) await this.client("goodbye", { reason: "closed" });
    this.program.stdin.end();
    assert.equal(await this.exit, 0);
    assert.deepEqual(this.reports.items.filter(({ what }) => what !== "state"), []);
    assert.deepEqual(this.mentionable(), []);
  }
  mentionable() {
    return this.frames.items.filter(({ what }) => !this.unmentioned.has(what));
  }
}

const isSameInventory = (one, other) => ["held", "done"].every((list) => String([...(one[list] ?? [])].sort()) === String(other[list] ?? []));

// Without fields that have their default: nobody can tell them from fields that were not sent.
function present(value) {
  if (Array.isArray(value)) return value.map(present);
  if (typeof value !== "object" || value === null) return value;
  const fields = Object.entries(value).map(([name, each]) => [name, present(each)]);
  return Object.fromEntries(fields.filter(([, each]) => each && (typeof each !== "object" || Object.keys(each).length > 0)));
}

async function play(file, command) {
  assert.ok(existsSync(command[0]), `${command[0]} is not there; build it: ./dev build dev client_driver`);
  const play = new Play();
  await play.begin(command);
  let at;
  try {
    for (const step of stepsOf(file)) {
      at = step.line;
      await play[step.who](step.what, step.body);
    }
    at = "the end";
    await play.finish();
  } catch (error) {
    error.message = `${file}, at\n${at}\n${error.message}`;
    throw error;
  } finally {
    await play.end();
  }
}

for (const [library, command] of Object.entries(libraries)) {
  // They wait most of the time.
  describe(library, { concurrency: 4 }, () => {
    for (const file of readdirSync(folder).filter((name) => name.endsWith(".txt"))) {
      test(file, { skip: LACKS[library]?.includes(file) }, () => play(file, command));
    }
  });
}
