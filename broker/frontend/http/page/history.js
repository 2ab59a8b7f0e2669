// SPDX-License-Identifier: Apache-2.0
// What a replay topic stores: its history, a page at a time, and its entries with the members and leases among them.
import { call } from "./api.js";
import { ask } from "./dialog.js";
import { h } from "./dom.js";
import { count, localTime, moment, plural } from "./format.js";
import { fetchMessages, fetchWhole, gapText, headersOf, messageList } from "./message_list.js";
import { badge, button, empty, field, filterForm, growingLimit, loaded, missingNodes, note, section, textInput } from "./parts.js";
import { encode, label } from "./payload.js";
import { addressWith, link } from "./routes.js";
import { publish } from "./tail.js";
import { poll, refresh } from "./watch.js";

const PAGE = 50;
const HOLDERS_PER_CALL = 256;
const ENTRIES_PERIOD_MS = 3000;

const keyField = (key) => field("Key", textInput("key", { value: key ?? "", placeholder: "any" }));

// Backwards from the head or from `before`; forwards from an `offset` or a `time`.
function historyRequest(topic, { key, time, offset, before }) {
  const request = { topic, keys: key ? [encode(key)] : [], max_messages: PAGE };
  const start = offset ? { offset } : time ? { time_unix_us: new Date(time).getTime() * 1000 } : { last_matching: PAGE };
  return { ...request, from: { ...start, skip_damaged: true }, ...(before && { before: { offset: before } }) };
}

export function historyView({ topic, log }, parameters) {
  const { key, time, offset } = parameters;
  const request = historyRequest(topic, parameters);
  const forwards = Boolean(offset || time);
  const timeMs = new Date(time).getTime();
  const isBadTime = Boolean(time) && Number.isNaN(timeMs);
  const page = isBadTime ? { error: { message: "the address has no valid time", isFinal: true } }
    : poll(["history", request], (signal) => fetchMessages(request, { signal }), { periodMs: Infinity, version: log?.epoch });
  const to = (text, place) => h("a.button", { href: addressWith({ time: "", offset: "", before: "", ...place }) }, text);
  const view = ({ messages, gaps }) => {
    const [oldest, newest] = [messages[0]?.offset, messages.at(-1)?.offset];
    const rows = messages.map((message) => ({
      id: `${message.epoch} ${message.offset}`,
      message,
      loadWhole: () => fetchWhole({ topic, from: { offset: message.offset }, before: { epoch: message.epoch, offset: message.offset + 1 } }),
    }));
    const isLatest = !forwards && !parameters.before;
    const isFull = messages.length === PAGE;
    const hasOlder = oldest > log?.floor && (forwards || isFull);
    const hasNewer = !isLatest && newest + 1 < log?.head && (!forwards || isFull);
    const newSince = isLatest && !key ? (log?.head ?? 0) - (newest === undefined ? log?.floor ?? 0 : newest + 1) : 0;
    return [
      gaps.map((gap) => note(gapText(gap), "warn")),
      newSince > 0 && note([plural(newSince, "newer message"), ". ", button("Refresh", refresh, "plain")]),
      rows.length > 0 ? messageList("history", forwards ? rows : rows.reverse())
        : empty(key || !isLatest ? "No stored message matches." : "This topic has no stored messages."),
      h("p.pager", !isLatest && to("Latest", {}), hasNewer && to("Newer", { offset: newest + 1 }), hasOlder && to("Older", { before: oldest })),
    ];
  };
  return section({ id: "history", title: "History", remark: forwards ? "oldest first" : "newest first" },
    filterForm("Show", { before: "", offset: "" },
      keyField(key),
      field("From time", h("input", { name: "time", type: "datetime-local", step: 1, value: time && !isBadTime ? localTime(timeMs).slice(0, 19) : "" }))),
    loaded(page, view, key ? "Searching the log…" : undefined));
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
    id: `${entry.key} ${entry.offset}`,
    message: entry,
    lead: h("bdi.entry", label(entry.key)),
    tags: [
      holders.length > 0 && [badge(token ? "lease" : "member", "good"), h("span.holder", "held by ", heldBy)],
      h("time", moment(entry.time_unix_us)),
    ],
    lines: [["Fencing token", token], ["Offset", count(entry.offset)]],
    loadWhole: () => fetchWhole({ topic, from: { state: true }, keys: [entry.key] }),
    actions: [
      h("a.button", { href: addressWith({ tab: "history", key: label(entry.key) }) }, "History of this key"),
      holders.length === 0 && button("Delete entry…", () => deleteEntry(topic, entry), "danger"),
    ],
  };
}

export function entriesView({ topic, log }, { key }) {
  const { limit, more } = growingLimit(["entries", topic], 100);
  const request = { topic, from: { state: true }, keys: key ? [encode(key)] : [], max_messages: limit + 1 };
  const found = poll(["entries", topic, key], (signal) => fetchEntries(request, signal), { periodMs: ENTRIES_PERIOD_MS, version: limit });
  return section({ id: "entries", title: "Entries, members and leases", remark: log && plural(log.values, "key") },
    filterForm("Show", {}, keyField(key)),
    loaded(found, ({ entries, sessions, missing }) => [
      missingNodes(missing, "holders"),
      entries.length === 0 ? empty(key ? "This key has no entry." : "This topic has no entries, members or leases.")
        : messageList("entries", entries.slice(0, limit).map((entry) => entryRow(topic, entry, sessions))),
      entries.length > limit && more,
    ]));
}
