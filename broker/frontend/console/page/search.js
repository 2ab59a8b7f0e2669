// SPDX-License-Identifier: Apache-2.0
// The search box, and its page of results: topics by prefix or wildcard filter; clients, users and consumer groups by any
// part of the name.
import { list, pollStatus } from "./api.js";
import { h } from "./dom.js";
import { count, plural, visible } from "./format.js";
import { doubtAbout, incompleteNote, unknown } from "./incomplete.js";
import { hasUsers, heading, loaded, section, textInput } from "./parts.js";
import { addressOf, currentRoute, filterLink, go, link } from "./routes.js";
import { doubtNote, matchOf } from "./topics.js";
import { poll } from "./watch.js";
import { doubtOf, isFilter } from "./wildcards.js";

const SHOWN = 8;
// The broker also matches addresses, nodes and libraries, so names are picked from this many sessions.
const SESSIONS_SEARCHED = 2000;
const TYPING_MS = 250;
let typing;

function search(q) {
  clearTimeout(typing);
  const address = addressOf("search", "", { q });
  // One entry in the history for all that is typed.
  if (currentRoute().page === "search") location.replace(address);
  else if (q) go(address);
}

addEventListener("keydown", (event) => {
  const box = document.getElementById("search");
  const results = [box, ...document.querySelectorAll(".results a")];
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  const isShortcut = event.key === "/" && !event.target.closest("input, textarea, select, dialog");
  const next = isShortcut ? box : results.includes(event.target) && results[results.indexOf(event.target) + step];
  if (!next) return;
  event.preventDefault();
  next.focus();
});

/** Shows the address's query in the box. While the user types, the address lags behind the box instead. */
export function fillSearchBox({ page, parameters }) {
  const box = document.getElementById("search");
  if (box !== document.activeElement) box.value = page === "search" ? parameters.q ?? "" : "";
}

export function searchBox() {
  const onsubmit = (event) => {
    event.preventDefault();
    search(event.target.elements.q.value);
  };
  const oninput = ({ target }) => {
    clearTimeout(typing);
    typing = setTimeout(() => target === document.activeElement && search(target.value), TYPING_MS);
  };
  return h("form.search", { role: "search", onsubmit },
    textInput("q", { id: "search", type: "search", oninput, "aria-label": "Search", placeholder: "Search topics, clients, users, groups" }),
    h("kbd", { "aria-hidden": "true" }, "/"));
}

// `rows`: [link, remark].
const results = (rows) => h("ul.results", { "data-list": true }, rows.filter(Boolean).map(([target, remark]) =>
  h("li", { key: target.attributes.href }, target, h("span.faint", remark))));

async function findSessions(q, signal) {
  const [named, some] = await Promise.all([
    list("ListSessions", { cluster: true, client: q }, { limit: SESSIONS_SEARCHED, signal }),
    list("ListSessions", { cluster: true }, { match: q, limit: SESSIONS_SEARCHED, signal }),
  ]);
  return { named, some };
}

function clientResults(q, has, { named, some }) {
  const sessions = [...new Map([...named.items, ...some.items].map((session) => [session.session_id, session])).values()];
  const clients = sessions.filter((session, i) => has(session.client_id) || (i < named.items.length && session.principal !== q));
  const users = [...new Set(sessions.map(({ principal }) => principal).filter(has))];
  const doubt = doubtAbout(named);
  return [
    incompleteNote(doubt),
    results([
      ...users.slice(0, SHOWN).map((user) => [link("user", user), "user"]),
      ...clients.slice(0, SHOWN).map((s) => [link("session", s.session_id, s.client_id), `client at ${visible(s.address)}, on node ${visible(s.node_id)}`]),
      some.items.length > Math.min(clients.length, SHOWN) && [link("clients", "", `…${q}…`, { match: q }), "all clients with this in their name, user, address, node or library"],
      named.items.length === 0 && [link("client", q), doubt ? "unknown whether it is connected; ask why" : "not connected under this exact name; ask why"],
    ]),
  ];
}

function topicResults(q, busiest, { items, missing }) {
  const found = new Map([...items, ...busiest].map((topic) => [topic.topic, topic]));
  const doubt = doubtAbout({ missing, stored: true });
  const unlisted = doubt ? "unknown whether it is in use" : hasUsers() ? "not in use, or hidden from you" : "not in use";
  return [
    // In a prefix, * does match any text.
    !doubtOf(q)?.glob && doubtNote(q),
    incompleteNote(doubt),
    results([
      isFilter(q) && [filterLink(q, "wildcard"), "wildcard filter: all matching topics, and their live tail"],
      ...[...found.values()].slice(0, SHOWN).map((t) =>
        [link("topic", t.topic), `${isFilter(t.topic) ? "one topic with this literal name, " : ""}${doubt && "at least "}${plural(t.subscribers, "subscriber")}`]),
      !isFilter(q) && items.length > SHOWN && [link("topics", "", `${q}…`, { prefix: q }), "all topics that start like this"],
      !isFilter(q) && !found.has(q) && [link("topic", q), `${doubtOf(q) ? "one topic with this literal name, " : ""}${unlisted}; open it anyway`],
    ]),
  ];
}

function groupResults(groups) {
  const doubt = doubtAbout({ stored: true });
  return (groups.length > 0 || doubt) && section({ id: "groups", title: "Consumer groups" }, groups.length === 0 ? unknown("consumer groups match", doubt)
    : [incompleteNote(doubt), results(groups.slice(0, SHOWN).map((g) => [link("group", g.group), `lag ${count(g.lag)}`]))]);
}

export function searchPage({ parameters }) {
  const q = (parameters.q ?? "").trim();
  if (!q) return [heading({ title: "Search" }), h("p.faint", "Type the start of a topic, a wildcard filter, or a part of the name of a client, user or consumer group.")];
  const has = (name) => name.toLowerCase().includes(q.toLowerCase());
  const once = { periodMs: Infinity };
  const topics = poll(["find topics", q], (signal) => list("ListTopics", { ...matchOf(q), cluster: true, limit: SHOWN + 1 }, { signal }), once);
  const { groups = [], busiest_topics = [] } = pollStatus().data ?? {};
  return [
    heading({ title: "Search" }),
    section({ id: "topics", title: "Topics" }, loaded(topics, (found) => topicResults(q, busiest_topics.filter(({ topic }) => has(topic)), found))),
    groupResults(groups.filter(({ group }) => has(group))),
    section({ id: "clients", title: "Clients and users" }, loaded(poll(["find clients", q], (signal) => findSessions(q, signal), once), (found) => clientResults(q, has, found))),
  ];
}
