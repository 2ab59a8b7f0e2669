// SPDX-License-Identifier: Apache-2.0
// What a replay topic stores: its history, a page at a time, and its entries with the members and leases among them.
import { Failure, call } from "./api.js";
import { ask } from "./dialog.js";
import { h } from "./dom.js";
import { TIME_ZONE, bytes, count, localTime, moment, plural, visible } from "./format.js";
import { doubtAbout, unknown } from "./incomplete.js";
import { fetchMessages, fetchWhole, gapText, headersOf, messageList } from "./message_list.js";
import { badge, button, empty, field, filterForm, form, growingLimit, loaded, missingNodes, note, section, textInput } from "./parts.js";
import { encode, label, preview } from "./payload.js";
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

// In place of an empty list. Without its log, a topic may have one that this node cannot reach.
function nothingStored({ log, problem }, whether, words) {
  const doubt = problem ? "its log is unavailable" : !log && doubtAbout({ stored: true });
  return doubt ? unknown(whether, doubt) : empty(words);
}

// A page begins at `from`; or it ends with `offset`, before `before`, with the second of `time`, or at the head.
async function fetchPage({ topic, log }, parameters, signal) {
  const { time, offset } = parameters;
  let { before, from: first } = parameters;
  if (offset) {
    if (!/^\d{1,15}$/.test(offset)) throw new Failure("INVALID_ARGUMENT", `"${offset}" is not an offset; write a whole number`);
    if (offset < log?.floor) first = String(log.floor);
    else if (offset < log?.head) before = Number(offset) + 1;
  }
  if (time && !offset) {
    if (Number.isNaN(Date.parse(time))) throw new Failure("INVALID_ARGUMENT", "the address has no valid time");
    const from = { time_unix_us: (Date.parse(time) + 1000) * 1000, skip_damaged: true };
    before = (await fetchMessages({ topic, from, max_messages: 1 }, { signal, payload_bytes: 0 })).messages[0]?.offset;
  }
  const from = { ...(first ? { offset: first } : { last_matching: PAGE }), skip_damaged: true };
  const end = before !== undefined && { before: { offset: before } };
  return { ...await fetchMessages({ topic, keys: keysOf(parameters), max_messages: PAGE, from, ...end }, { signal }), before, first };
}

function offsetNote(offset, log) {
  if (offset < log?.floor) return note(`Retention has removed offset ${count(offset)}. These are the oldest messages, from offset ${count(log.floor)}.`, "warn");
  return offset >= log?.head && note(`Offset ${count(offset)} does not exist yet: the next message gets offset ${count(log.head)}.`, "warn");
}

export function historyView(status, parameters) {
  const { topic, log, settings } = status;
  const { time, offset } = parameters;
  const hasKey = keysOf(parameters).length > 0;
  const isLatest = !offset && !time && !parameters.before && !parameters.from;
  const page = poll(["history", topic, parameters], async (signal) => ({ ...await fetchPage(status, parameters, signal), head: log?.head ?? 0 }),
    { periodMs: Infinity, version: `${log?.epoch} ${offset >= log?.head}` });
  const to = (text, place) => h("a.button", { href: addressWith({ time: "", offset: "", from: "", before: "", ...place }) }, text);
  const view = ({ messages, gaps, before, first, head }) => {
    const [oldest, newest] = [messages[0]?.offset, messages.at(-1)?.offset];
    const rows = messages.map((message) => ({
      id: `${message.epoch} ${message.offset}`,
      message,
      isMarked: message.offset === Number(offset),
      ifEmpty: settings.keys > 0 && message.key ? "deleted" : undefined,
      loadWhole: () => fetchWhole({ topic, from: { offset: message.offset }, before: { epoch: message.epoch, offset: message.offset + 1 } }),
    }));
    const isFull = messages.length === PAGE;
    const next = first ? isFull && newest + 1 : Number(before);
    const newSince = isLatest ? (log?.head ?? 0) - Math.max(head, (newest ?? -1) + 1) : 0;
    return [
      offset && offsetNote(Number(offset), log),
      gaps.map((gap) => note(gapText(gap), "warn")),
      newSince > 0 && note([plural(newSince, "newer message"), hasKey && " with any key", ". ", button("Refresh", refresh, "plain")]),
      rows.length > 0 ? messageList("history", rows.reverse())
        : nothingStored(status, "this topic has such messages", hasKey || !isLatest ? "No stored message matches." : "This topic has no stored messages."),
      h("p.pager",
        next !== false && next < log?.head && to("Newer", { from: next }),
        oldest > log?.floor && (first || isFull) && to("Older", { before: oldest })),
    ];
  };
  const show = (values) => {
    // The page shows offsets with commas, and users copy them.
    const typed = values.offset.replace(/[,\s]/g, "");
    // The address has the time in UTC, so that it means the same to everyone.
    const utc = values.time && new Date(values.time).toISOString();
    // Of an offset and a time, the one that the user has just entered applies.
    const place = typed && (typed !== offset || !utc) ? { offset: typed, time: "" } : { offset: "", time: utc };
    go(addressWith({ before: "", from: "", key: values.key, key64: values.key ? "" : parameters.key64, ...place }));
  };
  return section({ id: "history", title: "History", remark: "newest first", actions: (!isLatest || hasKey) && to("Latest", { key: "", key64: "" }) },
    form("filters", show,
      keyField(parameters),
      field("At offset", textInput("offset", { value: offset ?? "", inputmode: "numeric", size: 12, placeholder: "latest" })),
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
    body: [
      h("p", "The key ", h("bdi.name", key), " of the topic ", h("bdi.name", visible(topic)), ` loses this value (${bytes(entry.payload_bytes)}):`),
      h("p.quote", preview(entry)),
      h("p", "Clients that watch the topic see the deletion."),
    ],
    action: "Delete entry",
    destroys: true,
    run: () => publish({ topic, key: entry.key, headers: [condition], ack: "ACK_LEVEL_STORED" }).then(() => `Deleted the entry ${key} of ${visible(topic)}.`),
  });
}

function entryRow(topic, entry, sessions) {
  const holders = holdersOf(entry);
  const [token] = headersOf(entry, "belfry-lease");
  const held = sessions.filter(({ filter }) => holders.includes(filter));
  const heldBy = held.length === 0 ? `a client that has disconnected, ${doubtAbout() && "is on an unavailable node, "}or that you may not see`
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

export function entriesView(status, parameters) {
  const { topic, log } = status;
  const keys = keysOf(parameters);
  const { limit, more } = growingLimit(["entries", topic], 100);
  const request = { topic, from: { state: true }, keys, max_messages: limit + 1 };
  const found = poll(["entries", topic, keys], (signal) => fetchEntries(request, signal), { periodMs: ENTRIES_PERIOD_MS, version: limit });
  return section({ id: "entries", title: "Entries, members and leases", remark: log && plural(log.values, "key") },
    filterForm("Show", { key64: "" }, keyField(parameters)),
    loaded(found, ({ entries, sessions, missing }) => [
      missingNodes(missing, "holders"),
      entries.length === 0 ? nothingStored(status, "this topic has such entries", keys.length > 0 ? "This key has no entry." : "This topic has no entries, members or leases.")
        : messageList("entries", entries.slice(0, limit).sort((a, b) => label(a.key).localeCompare(label(b.key), "en", { numeric: true })).map((entry) => entryRow(topic, entry, sessions))),
      entries.length > limit && more,
    ]));
}
