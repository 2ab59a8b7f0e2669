// SPDX-License-Identifier: Apache-2.0
// The messages that a consumer group has read and not acknowledged, each with "Retry now" and "Move to dead letters".
import { call, pollCall } from "./api.js";
import { act, ask } from "./dialog.js";
import { h } from "./dom.js";
import { age, count, plural, visible } from "./format.js";
import { badge, button, empty, facts, growingLimit, ifFullAccess, loaded, section, table } from "./parts.js";
import { label } from "./payload.js";
import { link } from "./routes.js";

const ROWS_AT_FIRST = 10;
// As many as one ListPendingMessages returns.
const ROWS_MAX = 1000;
const STATES = { ready: "ready", in_flight: "in flight", backoff: "backoff", blocked: "blocked by key", dying: "being moved" };

// A live message has no offset.
const isStored = ({ id }) => id.epoch !== "0";
// The offset of a retried dead letter is in the dead-letter topic.
const placeOf = ({ is_dead_letter, id }) => `${is_dead_letter ? "dead letter" : "offset"} ${count(id.offset)}`;
const nameOf = (message) => `${isStored(message) ? placeOf(message) : "a live message"} of ${visible(message.id.topic)}`;
const offsetLink = ({ settings }, message) => link("topic", message.is_dead_letter ? settings.dead_letter : message.id.topic,
  message.is_dead_letter ? placeOf(message) : count(message.id.offset), { tab: "history", offset: message.id.offset });

const moveToDeadLetters = ({ group, settings }, message) => ask({
  title: "Move this message to the dead letters?",
  body: [
    facts([
      ["Message", h("bdi", nameOf(message))],
      ["Key", message.key && h("bdi", label(message.key))],
      ["Failed attempts", count(message.attempts)],
      ["Last error", message.last_error && h("bdi", label(message.last_error))],
    ]),
    h("p", "The group ", h("bdi.name", visible(group)), " stops delivering it, and it waits in ", h("bdi.name", visible(settings.dead_letter)), " until you retry or discard it.",
      settings.order_by_key && message.key && " Later messages with its key are then processed before it.",
      " A worker that has the message at this moment may still finish it."),
  ],
  action: "Move to dead letters",
  destroys: true,
  run: () => call("ChangeGroup", { group, action: "ACTION_DEAD_LETTER", message: message.id }).then(() => `Moved ${nameOf(message)} to the dead letters.`),
});

// Both buttons keep their places as the state changes.
function buttonsOf(group, message) {
  const retry = () => call("ChangeGroup", { group: group.group, action: "ACTION_REDELIVER", message: message.id }).then(() => `Retrying ${nameOf(message)}.`);
  return [
    button("Retry now", act(retry), message.state === "backoff" ? "plain" : "plain absent"),
    button("Move to dead letters…", () => moveToDeadLetters(group, message), message.state === "dying" ? "plain absent" : "plain"),
  ];
}

const keyOf = ({ key }) => key && h("small.below", { title: label(key) }, "key ", h("bdi", label(key)));
const nextAttemptOf = ({ next_attempt_ms: ms }) => ms !== null && h("small.below", `next attempt in ${age(Math.ceil(ms / 1000) * 1000)}`);

const pendingTable = (group, messages) => table([
  { label: "Topic", kind: "name", show: (m) => [link("topic", m.id.topic), m.is_dead_letter && [" ", badge("retried")], keyOf(m)] },
  { label: "Offset", kind: "offset", show: (m) => isStored(m) && offsetLink(group, m) },
  { label: "State", kind: "text", show: (m) => [STATES[m.state] ?? visible(m.state), m.stuck && [" ", badge("stuck", "warn")], nextAttemptOf(m)] },
  { label: "Attempts", show: (m) => count(m.attempts), tone: (m) => m.stuck && "warn" },
  { label: "Worker", kind: "text short", show: (m) => m.worker && link("client", m.worker) },
  { label: "Last error", kind: "text long", show: (m) => m.last_error && h("bdi.clamped", { title: label(m.last_error) }, label(m.last_error)) },
  { label: "", kind: "buttons", show: (m) => buttonsOf(group, m) },
], messages, ({ id }) => `${id.epoch} ${id.offset} ${id.topic}`);

function pendingView(group) {
  const { limit, more } = growingLimit("pending", ROWS_AT_FIRST, ROWS_MAX);
  const found = pollCall("ListPendingMessages", { group: group.group, limit }, { key: ["pending", group.group], version: limit });
  return loaded(found, ({ messages, total, unread }) => [
    messages.length > 0 ? pendingTable(group, messages) : unread === 0 && empty("No messages are pending."),
    (total > messages.length || unread > 0) && h("p.faint",
      total > messages.length && `${count(messages.length)} of ${plural(total, "pending message")}. `,
      unread > 0 && `${messages.length > 0 ? `${count(unread)} more` : plural(unread, "message")} not read yet.`),
    total > messages.length && more,
  ]);
}

/** For a GroupStatus. With a problem, a lag of 0 may only mean that the group cannot read its topics. */
export const pendingSection = (group) => section({ id: "pending", title: "Pending messages", remark: group.lag > 0 && "most failed attempts first" },
  group.lag > 0 ? ifFullAccess("Listing pending messages needs", () => pendingView(group))
    : empty(group.problem ? "Unknown while the group has a problem." : "No messages are pending."));
