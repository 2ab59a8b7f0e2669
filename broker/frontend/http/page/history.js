// SPDX-License-Identifier: Apache-2.0
// What a replay topic stores: its history, a page at a time, and its entries with the members and leases among them.
import { Failure, call } from "./api.js";
import { ask } from "./dialog.js";
import { h } from "./dom.js";
import { TIME_ZONE, count, localTime, moment, plural } from "./format.js";
import { fetchMessages, fetchWhole, gapText, headersOf, messageList } from "./message_list.js";
import { badge, button, empty, field, filterForm, form, growingLimit, loaded, missingNodes, note, section, textInput } from "./parts.js";
import { encode, label } from "./payload.js";
import { addressWith, go, link } from "./routes.js";
import { publish } from "./tail.js";
import { poll, refresh } from "./watch.js";

const PAGE = 50;
const HOLDERS_PER_CALL = 256;
const ENTRIES_PERIOD_MS = 3000;

// An address has a key as `key` if it can be typed, and otherwise in base64 as `key64`.
const keysOf = ({ key, key64 }) => (key64 ? [key64] : key ? [encode(key)] : []);
const keyParameters = (base64) => (encode(label(base64)) === base64 ? { key: label(base64), key64: "" } : { key: "", key64: base64 });
const keyField = ({ key, key64 }) => field("Key", textInput("key", { value: key ?? "", placeholder: /^[\w+/]+=*$/.test(key64 ?? "") ? label(key64) : "any" }));

// A page begins at `offset`; or it ends at `before`, with the second of `time`, or at the head.
async function fetchPage(topic, parameters, signal) {
  const { time, offset } = parameters;
  let { before } = parameters;
  if (time) {
    if (Number.isNaN(Date.parse(time))) throw new Failure("INVALID_ARGUMENT", "the address has no valid time");
    const from = { time_unix_us: (Date.parse(time) + 1000) * 1000, skip_damaged: true };
    before = (await fetchMessages({ topic, from, max_messages: 1 }, { signal, payload_bytes: 0 })).messages[0]?.offset;
  }
  const from = { ...(offset ? { offset } : { last_matching: PAGE }), skip_damaged: true };
  const end = before !== undefined && { before: { offset: before } };
  return { ...await fetchMessages({ topic, keys: keysOf(parameters), max_messages: PAGE, from, ...end }, { signal }), before };
}

export function historyView({ topic, log, settings }, parameters) {
  const { time, offset } = parameters;
  const hasKey = keysOf(parameters).length > 0;
  const isLatest = !offset && !time && !parameters.before;
  const page = poll(["history", topic, parameters], async (signal) => ({ ...await fetchPage(topic, parameters, signal), head: log?.head ?? 0 }),
    { periodMs: Infinity, version: log?.epoch });
  const to = (text, place) => h("a.button", { href: addressWith({ time: "", offset: "", before: "", ...place }) }, text);
  const view = ({ messages, gaps, before, head }) => {
    const [oldest, newest] = [messages[0]?.offset, messages.at(-1)?.offset];
    const rows = messages.map((message) => ({
      id: `${message.epoch} ${message.offset}`,
      message,
      ifEmpty: settings.keys > 0 && message.key ? "deleted" : undefined,
      loadWhole: () => fetchWhole({ topic, from: { offset: message.offset }, before: { epoch: message.epoch, offset: message.offset + 1 } }),
    }));
    const isFull = messages.length === PAGE;
    const next = offset ? isFull && newest + 1 : Number(before);
    const newSince = isLatest ? (log?.head ?? 0) - Math.max(head, (newest ?? -1) + 1) : 0;
    return [
      gaps.map((gap) => note(gapText(gap), "warn")),
      newSince > 0 && note([plural(newSince, "newer message"), hasKey && " with any key", ". ", button("Refresh", refresh, "plain")]),
      rows.length > 0 ? messageList("history", rows.reverse()) : empty(hasKey || !isLatest ? "No stored message matches." : "This topic has no stored messages."),
      h("p.pager",
        next !== false && next < log?.head && to("Newer", { offset: next }),
        oldest > log?.floor && (offset || isFull) && to("Older", { before: oldest })),
    ];
  };
  // The address has the time in UTC, so that it means the same to everyone.
  const show = (values) => go(addressWith({ before: "", offset: "", key64: values.key ? "" : parameters.key64, ...values, time: values.time && new Date(values.time).toISOString() }));
  return section({ id: "history", title: "History", remark: "newest first", actions: (!isLatest || hasKey) && to("Latest", { key: "", key64: "" }) },
    form("filters", show,
      keyField(parameters),
      field(`Up to (${TIME_ZONE})`, h("input", { name: "time", type: "datetime-local", step: 1, value: Date.parse(time) ? localTime(Date.parse(time)).slice(0, 19) : "" })),
      h("button", "Show")),
    loaded(page, view, hasKey ? "Searching the log…" : undefined));
}

// A belfry-hold header is "10s HOLDER".
const holdersOf = (entry) => headersOf(entry, "belfry-hold").map((hold) => hold.slice(hold.indexOf(" ") + 1));

async function fetchEntries(request, signal) {
  const { messages } = await fetchMessages(request, { signal, payload_bytes: 1024 });
  const holders = [...new Set(messages.flatMap(holdersOf))];
  const answer = { entries: messages, sessions: [], missing: [] };
  for (let first = 0; first < holders.length; first += HOLDERS_PER_CALL) {
    const found = await call("FindHolders", { topic: request.topic, holders: holders.slice(first, first + HOLDERS_PER_CALL) }, { signal });
    answer.sessions.push(...found.holders);
    answer.missing = found.missing_nodes;
  }
  return answer;
}

function deleteEntry(topic, entry) {
  const key = label(entry.key);
  // Only the value that the user has seen.
  const condition = { key: "belfry-if", value: encode(`${BigInt(entry.epoch).toString(16).padStart(16, "0")}-${entry.offset}`) };
  ask({
    title: "Delete this entry?",
    body: h("p", "The key ", h("bdi.name", key), " loses its value. Clients that watch the topic see the deletion."),
    action: "Delete entry",
    destroys: true,
    run: () => publish({ topic, key: entry.key, headers: [condition], ack: "ACK_LEVEL_STORED" }).then(() => `Deleted the entry ${key}.`),
  });
}

function entryRow(topic, entry, sessions) {
  const holders = holdersOf(entry);
  const [token] = headersOf(entry, "belfry-lease");
  const held = sessions.filter(({ filter }) => holders.includes(filter));
  const heldBy = held.length === 0 ? "a client that has disconnected, or that you may not see"
    : held.map((session, i) => [i > 0 && ", ", link("session", session.session_id, session.client_id), ` on node ${session.node_id}`]);
  return {
    id: entry.key,
    message: entry,
    lead: h("bdi.entry", label(entry.key)),
    tags: [
      holders.length > 0 && [badge(token ? "lease" : "member", "good"), h("span.holder", "held by ", heldBy)],
      h("time", moment(entry.time_unix_us)),
    ],
    lines: [["Fencing token", token], ["Offset", count(entry.offset)]],
    loadWhole: () => fetchWhole({ topic, from: { state: true }, keys: [entry.key] }),
    actions: [
      h("a.button", { href: addressWith({ tab: "history", ...keyParameters(entry.key) }) }, "History of this key"),
      holders.length === 0 && button("Delete entry…", () => deleteEntry(topic, entry), "danger"),
    ],
  };
}

export function entriesView({ topic, log }, parameters) {
  const keys = keysOf(parameters);
  const { limit, more } = growingLimit(["entries", topic], 100);
  const request = { topic, from: { state: true }, keys, max_messages: limit + 1 };
  const found = poll(["entries", topic, keys], (signal) => fetchEntries(request, signal), { periodMs: ENTRIES_PERIOD_MS, version: limit });
  return section({ id: "entries", title: "Entries, members and leases", remark: log && plural(log.values, "key") },
    filterForm("Show", { key64: "" }, keyField(parameters)),
    loaded(found, ({ entries, sessions, missing }) => [
      missingNodes(missing, "holders"),
      entries.length === 0 ? empty(keys.length > 0 ? "This key has no entry." : "This topic has no entries, members or leases.")
        : messageList("entries", entries.slice(0, limit).sort((a, b) => label(a.key).localeCompare(label(b.key), "en", { numeric: true })).map((entry) => entryRow(topic, entry, sessions))),
      entries.length > limit && more,
    ]));
}
