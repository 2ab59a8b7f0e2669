// SPDX-License-Identifier: Apache-2.0
// A consumer group's dead letters by reason, as belfry group dead prints them, with retry and discard.
import { call, list, pollList } from "./api.js";
import { act, ask, problemOf } from "./dialog.js";
import { h } from "./dom.js";
import { count, moment, plural, visible } from "./format.js";
import { fetchWhole, messageList } from "./message_list.js";
import { badge, button, empty, growingLimit, hasFullAccess, ifFullAccess, loaded, note, section } from "./parts.js";
import { label } from "./payload.js";
import { link } from "./routes.js";
import { redraw, watch } from "./watch.js";

// As many as one ChangeGroup takes.
const LETTERS_MAX = 1000;
const LETTERS_PERIOD_MS = 10_000;
const LETTERS_AT_FIRST = 5;
const REASONS_AT_FIRST = 5;

const lettersText = (n) => plural(n, "dead letter");

// Reasons that differ only in numbers and ids are one.
const reasonOf = (letter) => (letter.kind ??= label(letter.reason).replace(/\b[0-9a-f-]*\d[0-9a-f-]*\b/gi, "…"));
const titleOf = (letters) => (letters.every(({ reason }) => reason === letters[0].reason) ? label(letters[0].reason) : reasonOf(letters[0])) || "no reason given";

// The letters of each reason, the most frequent reason first.
function byReason(letters) {
  const groups = new Map(letters.map((letter) => [reasonOf(letter), []]));
  for (const letter of letters) groups.get(reasonOf(letter)).push(letter);
  return [...groups.values()].sort((a, b) => b.length - a.length);
}

// Names each letter, so that one that has arrived since the question stays.
async function change({ group }, verb, letters) {
  const done = verb === "Retry" ? "Retrying" : "Discarded";
  for (let first = 0; first < letters.length; first += LETTERS_MAX) {
    const ids = letters.slice(first, first + LETTERS_MAX).map(({ id }) => id);
    await call("ChangeGroup", { group, action: `ACTION_${verb.toUpperCase()}_LETTERS`, letters: ids }).catch((error) => {
      throw first === 0 ? error : new Error(`${done} ${count(first)} of ${lettersText(letters.length)}. ${problemOf(error)}`);
    });
  }
  return `${done} ${lettersText(letters.length)}.`;
}

// `more`: other letters wait that one question cannot cover.
function confirmChange(group, verb, letters, more = false) {
  const reasons = byReason(letters);
  const others = reasons.slice(REASONS_AT_FIRST);
  const [first, last] = [letters[0], letters.at(-1)].map(({ id }) => count(id.offset));
  const [name, topic] = [group.group, group.settings.dead_letter].map((text) => h("bdi.name", visible(text)));
  const them = letters.length === 1 ? "it" : "them";
  ask({
    title: `${verb} ${more ? "the oldest " : ""}${lettersText(letters.length)}?`,
    body: [
      h("ul",
        reasons.slice(0, REASONS_AT_FIRST).map((same) => h("li", h("span.clamped", h("b", count(same.length)), " × ", h("bdi", titleOf(same))))),
        others.length > 0 && h("li", h("b", count(others.flat().length)), ` with ${plural(others.length, "other reason")}`)),
      h("p.faint", letters.length === 1 ? [`Offset ${first}, from `, h("bdi", visible(letters[0].topic)), "."] : `Between offsets ${first} and ${last}. Later dead letters are not affected.`),
      verb === "Retry" ? h("p", "The workers of ", name, ` process ${them} again.`)
        : h("p", "The workers of ", name, ` will never process ${them}. The messages stay in `, topic, " until its retention removes them."),
    ],
    action: verb,
    destroys: verb === "Discard",
    run: () => change(group, verb, letters),
  });
}

function letterButtons(group, letters) {
  const which = letters.length === 1 ? "" : ` these ${count(letters.length)}`;
  return [
    which ? button(`Retry${which}…`, () => confirmChange(group, "Retry", letters)) : button("Retry", act(() => change(group, "Retry", letters))),
    button(`Discard${which}…`, () => confirmChange(group, "Discard", letters), "danger"),
  ];
}

// The page may show only a part of the letters, so the question lists them again.
const allButtons = (group) => ["Retry", "Discard"].map((verb) => button(`${verb} all…`, act(async () => {
  const { items, more } = await list("ListDeadLetters", { group: group.group }, { payload_bytes: 0 });
  if (items.length === 0) return "No dead letters are waiting.";
  confirmChange(group, verb, items, more);
}), verb === "Discard" ? "danger" : ""));

function reasonView(group, letters) {
  const reason = reasonOf(letters[0]);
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
    actions: letterButtons(group, [letter]),
  }));
  return h("div.reason", { key: reason },
    h("div.caption", h("h3", h("bdi", titleOf(letters)), h("small", lettersText(letters.length))), h("div.actions", letterButtons(group, letters))),
    messageList(["letters", reason], rows),
    letters.length > state.shown && h("p.pager", button("Show more", showMore, "plain")));
}

function deadLettersView(group) {
  const found = pollList("ListDeadLetters", { group: group.group }, { limit: LETTERS_MAX, payload_bytes: 1024 },
    { periodMs: LETTERS_PERIOD_MS, version: Math.min(group.dead_waiting, LETTERS_MAX + 1) });
  const { limit, more: moreReasons } = growingLimit("reasons", REASONS_AT_FIRST);
  return loaded(found, ({ items, more }) => {
    const reasons = byReason(items);
    return [
      more && note(`These are the oldest ${count(items.length)}. The others appear as you retry or discard these.`),
      h("div", { "data-list": true }, reasons.slice(0, limit).map((letters) => reasonView(group, letters))),
      reasons.length > limit && [h("p.faint", `${limit} of ${count(reasons.length)} reasons.`), moreReasons],
    ];
  });
}

/** For a GroupStatus. */
export function deadLetterSection(group) {
  const hasLetters = group.dead_waiting !== 0;
  return section({ id: "dead", title: "Dead letters", remark: hasLetters && "by reason", actions: hasFullAccess() && group.dead_waiting > 1 && allButtons(group) },
    hasLetters ? ifFullAccess("Reading and retrying dead letters need", () => deadLettersView(group)) : empty("No dead letters are waiting."));
}
