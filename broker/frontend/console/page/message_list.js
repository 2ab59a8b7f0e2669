// SPDX-License-Identifier: Apache-2.0
// Lists of messages, each of which opens to show its payload and headers.
import { list } from "./api.js";
import { h } from "./dom.js";
import { TIME_ZONE, bytes, count, localTime, moment, sentence, visible } from "./format.js";
import { badge, button, facts, note } from "./parts.js";
import { decode, download, label, preview, textOf, viewsOf } from "./payload.js";
import { link } from "./routes.js";
import { redraw, watch } from "./watch.js";

const WHOLE = 2 ** 32 - 1;
// A payload up to this size is loaded whole when its message opens.
const LOADED_AT_ONCE_BYTES = 64 << 10;

/** The messages of a MessageBatch. Those of replay topics get their `offset` and `epoch`. */
export function messagesOf({ messages, runs }) {
  for (const { first_index, count, base_offset, epoch } of runs) {
    messages.slice(first_index, first_index + count).forEach((message, i) => Object.assign(message, { offset: base_offset + i, epoch }));
  }
  return messages;
}

/** { messages, gaps } for a FetchRequest. A replay topic without a log has no messages. */
export async function fetchMessages(request, options) {
  const { items } = await list("Fetch", request, options).catch((error) => {
    if (error.code !== "NOT_FOUND") throw error;
    return { items: [] };
  });
  return { messages: items.flatMap(messagesOf), gaps: items.map(({ gap }) => gap).filter(Boolean) };
}

/** Returns the first message of a FetchRequest, with its whole payload. */
export async function fetchWhole(request) {
  const { messages: [message] } = await fetchMessages({ ...request, max_messages: 1 }, { payload_bytes: WHOLE });
  if (!message) throw new Error("the message is no longer stored");
  return message;
}

export const headersOf = (message, name) => (message.headers ?? []).filter(({ key }) => key === name).map(({ value }) => label(value));

export function gapText({ cause, count: lost, count_known }) {
  const why = /^GAP_CAUSE_(.*)/.exec(cause)?.[1].replaceAll("_", " ").toLowerCase() ?? "unknown";
  return `Gap (${why}): ${count_known ? count(lost) : "an unknown number of"} messages are missing here.`;
}

// The payload and its buttons. Drawn again only when the user does something, because a payload may be large.
function payloadView(state, shown, loadWhole) {
  const message = state.whole ?? shown;
  const change = (values) => {
    Object.assign(state, values, { view: null });
    redraw();
  };
  const load = () => loadWhole().then((whole) => change({ whole, problem: null }), (error) => change({ problem: sentence(error.message) }));
  const views = viewsOf(message);
  const format = views[state.format] ? state.format : Object.keys(views)[0];
  const size = decode(message.payload).length;
  const isCut = size < message.payload_bytes;
  const text = isCut ? null : textOf(decode(message.payload));
  const copy = () => navigator.clipboard.writeText(text).then(() => change({ copied: true }), () => change({ problem: "The browser did not allow copying." }));
  if (isCut && loadWhole && message.payload_bytes <= LOADED_AT_ONCE_BYTES && !state.problem) state.loading ??= load();
  return h("div",
    h("div.toolbar",
      h("div.switch", { role: "group", "aria-label": "Format" }, Object.keys(views).map((name) =>
        h("button", { type: "button", "aria-pressed": String(name === format), onclick: () => change({ format: name }) }, name))),
      h("span.faint", isCut ? `the first ${bytes(size)} of ${bytes(message.payload_bytes)}` : bytes(size)),
      text !== null && navigator.clipboard && button(state.copied ? "Copied" : "Copy", copy, "plain"),
      isCut ? loadWhole && button("Load all", load, "plain") : button("Download", () => download(message, "payload.bin"), "plain")),
    state.problem && note(state.problem, "bad"),
    views[format]());
}

function detailsOf({ id, message, loadWhole, showsTopic, lines = [], actions }) {
  const state = watch(["message", id, message.offset]);
  state.view ??= payloadView(state, message, loadWhole);
  return h("div.opened",
    message.payload_bytes > 0 && state.view,
    facts([
      ...lines,
      ["Topic", showsTopic && link("topic", message.topic)],
      ["Key", message.key && h("bdi", label(message.key))],
      ["Time", `${localTime(Math.floor(message.time_unix_us / 1000)).replace("T", " ")} ${TIME_ZONE}`],
      ["Publisher", message.publisher && link("user", message.publisher)],
      ["Headers", message.headers?.length > 0 && message.headers.map(({ key, value }) =>
        h("div", h("bdi.faint", visible(key), ":"), " ", h("bdi", label(value))))],
    ]),
    actions && h("div.actions", actions));
}

/**
 * A row is { id, text } for a remark, or { id, message }. Optional are `lead`, the cells before the payload; `tags`, those
 * after it; `ifEmpty`, what an empty payload means; `showsTopic`; `isMarked`; and for the opened message
 * `lines` of facts, `actions` and `loadWhole()`.
 */
export function messageList(name, rows, onOpen = () => {}) {
  const opened = watch(["opened", name], new Set());
  const toggle = (id) => ({ target }) => {
    if (target.open) onOpen();
    opened[target.open ? "add" : "delete"](id);
    redraw();
  };
  return h("div.messages", { "data-list": true }, rows.map((row) => {
    const { id, message, text, lead, tags } = row;
    if (!message) return h("p.remark", { key: id }, text);
    return h("details", { key: id, class: row.isMarked && "marked", ontoggle: toggle(id), open: opened.has(id) },
      h("summary",
        lead ?? [
          message.offset !== undefined && h("span.offset", count(message.offset)),
          h("time", moment(message.time_unix_us)),
          row.showsTopic && h("bdi.topic", visible(message.topic)),
          message.key && badge(h("bdi", label(message.key)), "key"),
        ],
        preview(message, row.ifEmpty), tags, h("span.size", bytes(message.payload_bytes))),
      opened.has(id) && detailsOf(row));
  }));
}
