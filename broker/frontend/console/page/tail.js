// SPDX-License-Identifier: Apache-2.0
// The live tail of a topic or a wildcard filter, and the box to publish.
import { call, stream } from "./api.js";
import { problemOf } from "./dialog.js";
import { h } from "./dom.js";
import { clock, count, plural, sentence } from "./format.js";
import { fetchWhole, gapText, messageList, messagesOf } from "./message_list.js";
import { badge, button, empty, field, form, note, section, textInput } from "./parts.js";
import { encode, encodeBytes } from "./payload.js";
import { isHeld } from "./steady.js";
import { pause, redraw, restartWatch, watch } from "./watch.js";

const ROWS_MAX = 200;
const PAYLOAD_BYTES = 16 << 10;
const HEARTBEAT_MS = 10_000;
const RETRY_MS = 2000;
const TAILS_PER_BROWSER = 4;
// The tail says that it samples for so long after it has skipped a message.
const SAMPLING_MS = 3000;
// Fits into a request of the console's API.
const PUBLISH_BYTES_MAX = 128 << 10;

function add(tail, row) {
  tail.rows.unshift({ id: `tail ${++tail.added}`, ...row });
  tail.rows.length = Math.min(tail.rows.length, ROWS_MAX);
}

function onLine(tail, { item, skipped }) {
  if (skipped) {
    tail.skipped += skipped;
    tail.skippedBefore += skipped;
    tail.skippedAt = Date.now();
  } else if (item.subscribed?.error) {
    // The call's status follows, and says less.
    tail.refusal = item.subscribed.error.text;
  } else if (item.subscribed) {
    if (tail.stoppedAt) add(tail, { text: `Not subscribed from ${clock(tail.stoppedAt)} to ${clock(Date.now())}, because ${tail.stoppedFor}.` });
    Object.assign(tail, { live: true, error: null, refusal: null, stoppedAt: null });
  } else if (item.gap) {
    // Gaps of unknown size in a row are one.
    if (!item.gap.count_known && tail.rows[0]?.gap === gapText(item.gap)) tail.rows.shift();
    add(tail, { gap: gapText(item.gap), text: `${clock(Date.now())} ${gapText(item.gap)}` });
  }
  for (const message of item?.batch ? messagesOf(item.batch) : []) {
    const { topic, offset, epoch } = message;
    const loadWhole = offset !== undefined && (() => fetchWhole({ topic, from: { offset }, before: { epoch, offset: offset + 1 } }));
    add(tail, { message, loadWhole, showsTopic: tail.showsTopic, tags: tail.skippedBefore > 0 && badge(`${count(tail.skippedBefore)} skipped before`) });
    tail.skippedBefore = 0;
    ++tail.shown;
  }
  redraw();
}

// Over HTTP/1.1 a browser has six connections to a host, for all its windows, and a tail keeps one.
async function withConnection(run) {
  const isMultiplexed = /^h[23]/.test(performance.getEntriesByType("navigation")[0]?.nextHopProtocol);
  if (isMultiplexed || !navigator.locks) return run();
  for (let slot = 0; slot < TAILS_PER_BROWSER; ++slot) {
    if (await navigator.locks.request(`belfry tail ${slot}`, { ifAvailable: true }, (lock) => lock && run())) return;
  }
  throw new Error(`this browser already shows ${TAILS_PER_BROWSER} live tails of this node; close or hide one`);
}

async function follow(filter, tail, signal) {
  const request = { filters: [filter], heartbeat_ms: HEARTBEAT_MS };
  while (!signal.aborted && !tail.final) {
    const error = await withConnection(() => stream("Subscribe", request, { payload_bytes: PAYLOAD_BYTES, signal }, (line) => onLine(tail, line)))
      .then(() => new Error("the subscription has ended"), (failure) => failure);
    if (tail.live) Object.assign(tail, { stoppedAt: Date.now(), stoppedFor: signal.aborted ? "this tab was hidden" : "the connection broke" });
    tail.live = false;
    if (signal.aborted) return;
    Object.assign(tail, { error, final: error.isFinal });
    redraw();
    await pause(RETRY_MS, signal);
  }
}

/** `filter`: a Filter of broker.proto. The subscription is an observer's, so it counts as no subscriber. */
export function tailView(filter) {
  const initial = { rows: [], added: 0, shown: 0, skipped: 0, skippedBefore: 0, skippedAt: 0, showsTopic: filter.kind === "FILTER_KIND_WILDCARD" };
  const tail = watch(["tail", filter], initial, (state, signal) => follow(filter, state, signal));
  const change = (values) => {
    Object.assign(tail, values);
    redraw();
  };
  const newest = tail.skippedBefore > 0 ? [{ id: "newest", text: `${plural(tail.skippedBefore, "newer message")} skipped.` }] : [];
  const received = tail.shown + tail.skipped;
  // While the tail is paused or the user points at it, the rows stop moving, and the subscription continues.
  if (!tail.isPaused && !isHeld("tail")) tail.onScreen = { rows: [...newest, ...tail.rows], received };
  const { rows = [], received: receivedThen = received } = tail.onScreen ?? {};
  const freeze = () => change({ isPaused: true });
  const state = tail.isPaused || received > receivedThen ? badge(`${tail.isPaused ? "paused" : "held while you point"}, ${count(received - receivedThen)} new`, "warn")
    : tail.live ? badge("live", "good") : badge(tail.error ? "stopped" : "subscribing", tail.error && "bad");
  return section({
    id: "tail",
    title: ["Live tail ", state],
    remark: plural(received, "message") + (tail.skipped > 0 ? `, ${count(tail.skipped)} of them skipped` : ""),
    actions: [
      tail.isPaused ? button("Resume", () => change({ isPaused: false })) : button("Pause", freeze),
      button("Clear", () => change({ rows: [], isPaused: false, onScreen: null, shown: 0, skipped: 0, skippedBefore: 0 })),
    ],
  },
  tail.error && note([sentence(tail.refusal ?? tail.error.message), " ", tail.final ? button("Try again", () => restartWatch(["tail", filter]), "plain") : "Retrying."], "bad"),
  Date.now() - tail.skippedAt < SAMPLING_MS && note("Sampling: messages arrive too fast to show them all. Only this view skips them.", "warn"),
  rows.length > 0 ? messageList("tail", rows, freeze) : tail.live && empty("Waiting for messages. Those published from now on appear here, newest first."));
}

// A Publish from the box's values. Throws what is wrong with them.
function publishOf({ topic, settings }, { payload, format, key, headers }) {
  const digits = payload.replace(/\s+|0x/g, "");
  if (format === "hex" && !/^([0-9a-f]{2})*$/i.test(digits)) throw new Error("a payload in hex has pairs of the digits 0-9 and a-f");
  const encoded = format === "hex" ? encodeBytes(Uint8Array.from(digits.match(/../g) ?? [], (pair) => parseInt(pair, 16))) : encode(payload);
  if (atob(encoded).length > PUBLISH_BYTES_MAX) throw new Error("the console publishes payloads of up to 128 KiB; for more, use belfry pub");
  const isIncrement = /^\s*belfry-add\s*[:=]/m.test(headers);
  if (encoded === "" && settings.keys > 0 && !isIncrement) throw new Error("an empty payload would delete the entry; do that under Entries");
  return {
    topic,
    payload: encoded,
    key: encode(key),
    headers: headers.split("\n").filter((line) => line.trim()).map((line) => {
      const [, name, value] = line.match(/^\s*([^:=\s]+)\s*[:=] ?(.*)$/) ?? [];
      if (!name) throw new Error(`write the header "${line}" as name: value`);
      return { key: name, value: encode(value.trim()) };
    }),
    ack: settings.replay === "none" ? "ACK_LEVEL_ACCEPTED" : "ACK_LEVEL_STORED",
  };
}

/** Returns the text of the publish result, or throws it. */
export async function publish(message) {
  const { outcomes: [{ outcome, error, position, subscribers }] } = await call("Publish", { messages: [message] });
  if (outcome !== "OUTCOME_OK") throw new Error(`${outcome === "OUTCOME_FAILED" ? "Not published" : "The message may have been published"}: ${error.text}`);
  return `${position ? `Stored at offset ${count(position.offset)}` : "Published"}, for ${plural(subscribers, "subscriber")}.`;
}

// What the box holds, by field, so that it is still there after a look at another page.
const draft = { payload: "", key: "", format: "text", headers: "" };
const drafted = (name) => ({ name, value: draft[name], oninput: ({ target }) => (draft[name] = target.value) });

export function publishView(topic) {
  const box = watch(["publish", topic.topic]);
  const submit = async (values) => {
    if (box.busy) return;
    Object.assign(box, { busy: true, result: null });
    redraw();
    try {
      box.result = [await publish(publishOf(topic, values)), "good"];
    } catch (error) {
      box.result = [problemOf(error), "bad"];
    }
    box.busy = false;
    redraw();
  };
  const submitOnControlEnter = (event) => event.key === "Enter" && !event.repeat && (event.ctrlKey || event.metaKey) ? event.target.form.requestSubmit() : undefined;
  return section({ id: "publish", title: "Publish" }, form("card", submit,
    field("Payload", h("textarea", { ...drafted("payload"), rows: 5, spellcheck: "false", placeholder: '{"text": "hello"}', onkeydown: submitOnControlEnter })),
    h("div.pair",
      field("Key", textInput("key", { ...drafted("key"), placeholder: "optional" })),
      field("Written as", h("select", drafted("format"), h("option", { value: "text" }, "text"), h("option", { value: "hex" }, "hex")))),
    field("Headers", h("textarea", { ...drafted("headers"), rows: 2, spellcheck: "false", placeholder: "name: value, one per line" })),
    h("button.primary", { onclick: (event) => void (event.detail > 1 && event.preventDefault()) }, box.busy ? "Publishing…" : "Publish"),
    h("div", { role: "status" }, box.result && note(...box.result))));
}
