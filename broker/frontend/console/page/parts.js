// SPDX-License-Identifier: Apache-2.0
// The building blocks of all pages.
import { pollAccess } from "./api.js";
import { h } from "./dom.js";
import { count, sentence, visible } from "./format.js";
import { addressOf, addressWith, go } from "./routes.js";
import { redraw, refresh, watch } from "./watch.js";

export const code = (text) => h("code", text);
export const badge = (text, tone = "") => h("span.badge", { class: tone }, text);
export const button = (text, onclick, kind = "") => h("button", { type: "button", class: kind, onclick }, text);
export const empty = (...words) => h("p.empty", words);
export const note = (words, tone = "") => h("p.note", { class: tone }, words);

/** The top of a page. `parent`: [text, page] of the list that it belongs to. */
export const heading = ({ parent, title, badges, actions }) => h("div.heading",
  h("div.title",
    parent && h("a.parent", { href: addressOf(parent[1]) }, parent[0]),
    h("h1", { tabindex: -1 }, h("bdi", visible(title))), badges),
  actions && h("div.actions", actions));

export const section = ({ id, title, remark, actions }, ...body) => h("section", { id },
  h("div.caption", h("h2", title, remark && h("small", remark)), actions && h("div.actions", actions)), body);

/** `entries`: [text, address, is current]. */
export const tabs = (label, entries) => h("nav.tabs", { "aria-label": label },
  entries.filter(Boolean).map(([text, href, current]) => h("a", { href, "aria-current": current && "page" }, text)));

/** `lines`: [label, value, tone]. Leaves out the lines without a value. */
export const facts = (lines) => h("dl", lines.filter((line) => line && line[1]).map(([label, value, tone]) =>
  h("div", { key: label }, h("dt", label), h("dd", { class: tone }, value))));

/** One number, with a remark. */
export const figure = ({ label, value, valueTone, unit, remark, tone }, ...more) => h("div.figure", { key: label },
  h("h3", label), h("strong", { class: valueTone }, value, unit && h("small", unit)), h("p", { class: tone }, remark), more);

// Cells that say "nothing" stand back, and phones hide them.
const NOTHING = /^(0|0 B|0 \/s|–)$/;

function cell({ label, kind, show, tone }, row) {
  const content = show(row) || "–";
  const state = typeof content === "string" && NOTHING.test(content) ? "none" : tone?.(row);
  return h("td", { key: label, class: [kind, state].filter(Boolean).join(" "), "data-label": label }, content);
}

/**
 * Each column has a `label` and `show(row)`. Optional are `kind`: name, text, code, offset or buttons, and otherwise a
 * number; `tone(row)`; and `sort`: { href, direction }, where a direction marks the current order. `keyOf` identifies a row, so
 * that it keeps its place under the pointer.
 */
export function table(columns, rows, keyOf) {
  const shown = columns.filter(Boolean);
  return h("div.frame", h("table",
    h("thead", h("tr", shown.map(({ label, kind, sort }) =>
      h("th", { key: label, scope: "col", class: kind, "aria-sort": sort?.direction }, sort ? h("a", { href: sort.href }, label) : label)))),
    h("tbody", { "data-list": true }, rows.map((row) => h("tr", { key: keyOf(row) }, shown.map((column) => cell(column, row)))))));
}

/** A limit that the user can raise: { limit, more }. The node sends at most 10,000 rows. */
export function growingLimit(key, first, most = 9999) {
  const state = watch(["limit", key], { limit: first });
  const raise = () => {
    state.limit = Math.min(state.limit * 4, most);
    redraw();
  };
  return { limit: state.limit, more: state.limit < most ? h("p.pager", button("Show more", raise)) : note(`Only the first ${count(state.limit)} are shown.`) };
}

export const missingNodes = (missing, what) => missing.map(({ node_id, reason }) =>
  note(node_id ? `The ${what} of node ${visible(node_id)} are not included: ${visible(reason)}.` : `The list is incomplete: ${visible(reason)}.`, "warn"));

export const failure = (error) => h("p.note.bad", { role: "alert" }, sentence(error.message), " ", error.isFinal ? button("Try again", refresh, "plain") : "Retrying.");

/** Shows `view(data)` of a poll, or that it is loading or has failed. The banner reports a node that does not respond. */
export function loaded({ data, error }, view, loading = "Loading…") {
  if (data === undefined) return error ? failure(error) : h("p.empty.loading", { role: "status" }, loading);
  return [error && error.code !== "NO_RESPONSE" && failure(error), h("div", { class: error && "stale" }, view(data))];
}

export const hasFullAccess = () => pollAccess().data?.full === true;

/** Then lists leave out what the user may not see. */
export const hasUsers = () => pollAccess().data?.has_users === true;

export const loginLink = () => h("a", { href: `login${location.hash}` }, "Log in");

/** Shows `view()` if the user may ask for payloads and changes, and otherwise what that takes. */
export const ifFullAccess = (what, view) => loaded(pollAccess(), ({ full, has_users }) => (full ? view() : h("div.empty.locked",
  h("strong", `${what} a login`),
  h("p", has_users ? [loginLink(), " as a user with the permission."] : ["This node has no ", code("[[users]]"), " to log in as."],
    " To open payloads and changes to everyone who can reach this page, set ", code("console.allow_anonymous = true"), "."))));

export const field = (label, input) => h("label.field", h("span", label), input);
export const textInput = (name, attributes = {}) =>
  h("input", { name, type: "text", autocomplete: "off", autocapitalize: "off", spellcheck: "false", ...attributes });

/** A form's values by name. Those of one-line fields are trimmed, because pasted names come with spaces. */
export const valuesOf = (element) =>
  Object.fromEntries([...new FormData(element)].map(([name, value]) => [name, element.elements[name].type === "text" ? value.trim() : value]));

/** A form that calls `submit` with its values. */
export const form = (kind, submit, ...body) => h("form", {
  class: kind,
  onsubmit: (event) => {
    event.preventDefault();
    submit(valuesOf(event.target));
  },
}, body);

/** A choice that submits its form. `options`: texts by value. */
export const choice = (name, value, options) => h("select", { name, value, onchange: ({ target }) => target.form.requestSubmit() },
  Object.entries(options).map(([each, text]) => h("option", { value: each }, text)));

/** A form whose values become parameters of the address. `resets`: parameters that no longer apply then. */
export const filterForm = (action, resets, ...body) =>
  form("filters", (values) => go(addressWith({ ...resets, ...values })), body, h("button", action));
