// SPDX-License-Identifier: Apache-2.0
// Consumer groups: what belfry groups, belfry group show and belfry group dead print, with retry and discard.
import { call, pollCall, pollList, pollStatus } from "./api.js";
import { nodeColumn } from "./clients.js";
import { act, ask } from "./dialog.js";
import { h } from "./dom.js";
import { age, count, duration, moment, plural, sentence, visible } from "./format.js";
import { graph } from "./graph.js";
import { fetchWhole, messageList } from "./message_list.js";
import { badge, button, code, empty, facts, figure, growingLimit, hasFullAccess, heading, ifFullAccess, loaded, note, section, table } from "./parts.js";
import { label } from "./payload.js";
import { filterLink, link } from "./routes.js";
import { redraw, watch } from "./watch.js";

// As many as one ChangeGroup takes.
const LETTERS_MAX = 1000;
const LETTERS_PERIOD_MS = 10_000;
const LETTERS_AT_FIRST = 5;
const REASONS_AT_FIRST = 5;
const WORKER_STATES = { working: "working", silent: "unresponsive", overdue: "past its deadline", pulled: "pulls over HTTP" };

export const groupTable = (groups) => table([
  { label: "Group", kind: "name", show: (g) => link("group", g.group) },
  { label: "Filter", kind: "text", show: (g) => filterLink(g.filter, "wildcard") },
  nodeColumn(),
  { label: "Workers", show: (g) => count(g.workers_total) },
  { label: "Lag", show: (g) => count(g.lag) },
  { label: "Oldest unacked", show: (g) => g.lag > 0 && age(g.oldest_ms), tone: (g) => g.oldest_ms > 60_000 && "warn" },
  { label: "In flight", show: (g) => count(g.open) },
  { label: "Dead letters", show: (g) => (g.dead_waiting === null ? "unknown" : count(g.dead_waiting)), tone: () => "warn" },
  groups.some((g) => g.problem) && { label: "Problem", kind: "text", show: (g) => visible(g.problem), tone: () => "warn" },
], groups, (g) => g.group);

export const byLag = (groups) => [...groups].sort((a, b) => b.lag - a.lag);
export const isPartial = (status) => status.replay_incomplete || status.missing_nodes.length > 0;

export function groupsPage() {
  const { limit, more } = growingLimit("groups", 100);
  return [
    heading({ title: "Consumer groups" }),
    h("div", { id: "list" }, loaded(pollStatus(), (status) => [
      isPartial(status) && note("The list is incomplete: some shards or nodes are unavailable.", "warn"),
      status.groups.length > 0 ? groupTable(byLag(status.groups).slice(0, limit))
        : status.lists_age_ms === null ? empty("Loading…")
        : !isPartial(status) && empty("There are no consumer groups yet. To start one: ", code("belfry sub 'orders.>' --group billing")),
      status.groups.length > limit && more,
    ])),
  ];
}

const lettersText = (n) => plural(n, "dead letter");

// `letters`: null for all that wait.
async function change(group, verb, letters) {
  const action = letters ? `ACTION_${verb}_LETTERS` : { RETRY: "ACTION_RETRY", DISCARD: "ACTION_DISCARD_ALL" }[verb];
  const { letters_changed } = await call("ChangeGroup", { group, action, letters: letters?.map(({ id }) => id) });
  return `${verb === "RETRY" ? "Retrying" : "Discarded"} ${letters_changed === null ? "the dead letters" : lettersText(letters_changed)}.`;
}

// `which` completes "Retry" and "Discard".
function letterButtons({ group, settings, dead_waiting }, letters, which) {
  const discard = () => ask({
    title: `Discard ${lettersText(letters?.length ?? dead_waiting)}?`,
    body: h("p", "The workers of ", h("bdi.name", visible(group)), " will never process ", letters ? "them" : "any that wait at that moment",
      ". The messages stay in ", h("bdi.name", visible(settings.dead_letter)), " until its retention removes them."),
    action: "Discard",
    destroys: true,
    run: () => change(group, "DISCARD", letters),
  });
  return [button(`Retry${which}`, act(() => change(group, "RETRY", letters))), button(`Discard${which}…`, discard, "danger")];
}

// Reasons that differ only in numbers and ids are one.
const reasonOf = (letter) => (letter.kind ??= label(letter.reason).replace(/\b[0-9a-f-]*\d[0-9a-f-]*\b/gi, "…"));

function reasonView(group, reason, letters) {
  const state = watch(["reason", reason], { shown: LETTERS_AT_FIRST });
  const showMore = () => {
    state.shown += 100;
    redraw();
  };
  const rows = letters.slice(0, state.shown).map((letter) => ({
    id: `${letter.id.epoch} ${letter.id.offset}`,
    message: letter,
    lead: [h("span.offset", count(letter.id.offset)), h("time", moment(letter.time_unix_us)), badge(h("bdi", visible(letter.topic)), "key")],
    tags: badge(plural(letter.attempts, "attempt")),
    lines: [["Reason", h("bdi", label(letter.reason))], ["Topic", link("topic", letter.topic)]],
    loadWhole: () => fetchWhole({ topic: group.settings.dead_letter, from: { offset: letter.id.offset }, before: { ...letter.id, offset: letter.id.offset + 1 } }),
    actions: letterButtons(group, [letter], ""),
  }));
  return h("div.reason", { key: reason },
    h("div.caption", h("h3", h("bdi", (letters.every((letter) => letter.reason === letters[0].reason) ? label(letters[0].reason) : reason) || "no reason given"), h("small", lettersText(letters.length))),
      h("div.actions", letterButtons(group, letters, letters.length === 1 ? "" : ` these ${count(letters.length)}`))),
    messageList(["letters", reason], rows),
    letters.length > state.shown && h("p.pager", button("Show more", showMore, "plain")));
}

function deadLettersView(group) {
  const found = pollList("ListDeadLetters", { group: group.group }, { limit: LETTERS_MAX, payload_bytes: 1024 },
    { periodMs: LETTERS_PERIOD_MS, version: Math.min(group.dead_waiting, LETTERS_MAX + 1) });
  const reasons = growingLimit("reasons", REASONS_AT_FIRST);
  return loaded(found, ({ items, more }) => {
    const byReason = new Map(items.map((letter) => [reasonOf(letter), []]));
    for (const letter of items) byReason.get(reasonOf(letter)).push(letter);
    return [
      more && note(`These are the oldest ${count(items.length)}. The others appear as you retry or discard these.`),
      [...byReason].sort(([, a], [, b]) => b.length - a.length).slice(0, reasons.limit).map(([reason, letters]) => reasonView(group, reason, letters)),
      byReason.size > reasons.limit && [h("p.faint", `${reasons.limit} of ${count(byReason.size)} reasons.`), reasons.more],
    ];
  });
}

function groupView(group) {
  const { settings, dead_waiting } = group;
  const samples = [...group.lag_history.map(({ age_ms, lag }) => ({ ageMs: age_ms, value: lag })), { ageMs: 0, value: group.lag }];
  const hasLetters = dead_waiting !== 0;
  return [
    group.problem && note(sentence(group.problem), "bad"),
    h("div.graphs",
      graph({ label: "Lag", value: count(group.lag), remark: group.lag > 0 ? `oldest unacknowledged for ${age(group.oldest_ms)}` : "all acknowledged", samples, nowMs: Date.now(), write: count }),
      h("div.figures",
        figure({ label: "In flight", value: count(group.open), remark: `${count(group.retrying)} awaiting redelivery` }),
        figure({ label: "Acknowledged", value: count(group.done), remark: plural(group.failed, "failed attempt") }),
        figure({ label: "Dead letters", value: dead_waiting === null ? "unknown" : count(dead_waiting), remark: `${count(group.dead_retrying)} being retried`, valueTone: hasLetters && "warn" }),
        figure({ label: "Lost", value: count(group.lost), remark: `in ${plural(group.gaps, "gap")}`, tone: group.gaps > 0 && "warn" }))),
    section({ id: "dead", title: "Dead letters", remark: hasLetters && "by reason", actions: hasFullAccess() && dead_waiting > 1 && letterButtons(group, null, " all") },
      !hasLetters ? empty("No dead letters are waiting.") : ifFullAccess("Reading and retrying dead letters need", () => deadLettersView(group))),
    h("div.columns.wide",
      section({ id: "workers", title: "Workers", remark: group.workers_total > group.workers.length ? `${group.workers.length} of ${count(group.workers_total)}` : "" },
        group.workers.length === 0 ? empty("No worker is connected, so messages wait.") : table([
          { label: "Worker", kind: "name", show: (w) => link("client", w.name) },
          { label: "State", kind: "text", show: (w) => WORKER_STATES[w.state] ?? w.state, tone: (w) => ["silent", "overdue"].includes(w.state) && "warn" },
          { label: "In flight", show: (w) => count(w.open) },
          { label: "Oldest", show: (w) => w.open > 0 && age(w.oldest_open_ms) },
          { label: "Acknowledged", show: (w) => count(w.done) },
          { label: "Failed", show: (w) => count(w.failed), tone: () => "warn" },
        ], group.workers)),
      section({ id: "settings", title: "Settings" }, facts([
        ["Filter", filterLink(group.filter, "wildcard")],
        ["Runs on", link("node", group.node_id)],
        ["Deadline", duration(settings.deadline_ms)],
        ["Attempts", settings.tries > 0 ? `at most ${count(settings.tries)}` : "no limit"],
        ["Backoff", duration(settings.backoff_ms)],
        ["Order", settings.order_by_key && "by key"],
        ["Expires", settings.expire_after_ms > 0 && `after ${duration(settings.expire_after_ms)} without workers`],
        ["Dead letters", settings.dead_letter && link("topic", settings.dead_letter)],
      ]))),
  ];
}

export function groupPage({ name }) {
  const found = pollCall("GetGroup", { group: name }, { periodMs: 1000 });
  return [
    heading({ parent: ["Consumer groups", "groups"], title: name, badges: found.data && badge(plural(found.data.workers_total, "worker")) }),
    found.error?.code === "NOT_FOUND" ? empty(sentence(found.error.message)) : loaded(found, groupView),
  ];
}
