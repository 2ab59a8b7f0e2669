// SPDX-License-Identifier: Apache-2.0
// The search box, and its page of results: topics by prefix; clients, users and consumer groups by any part of the name.
import { list, pollStatus } from "./api.js";
import { h } from "./dom.js";
import { count, plural, visible } from "./format.js";
import { heading, loaded, missingNodes, section, textInput } from "./parts.js";
import { addressOf, currentRoute, go, link } from "./routes.js";
import { globOf } from "./topics.js";
import { poll } from "./watch.js";

const SHOWN = 8;
// The broker finds a whole name among any number of sessions. A part of a name is looked for among so many.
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
const results = (rows) => h("ul.results", rows.filter(Boolean).map(([target, remark]) => h("li", target, h("span.faint", remark))));

async function findSessions(q, signal) {
  const [named, some] = await Promise.all([
    list("ListSessions", { cluster: true, client: q }, { limit: SESSIONS_SEARCHED, signal }),
    list("ListSessions", { cluster: true }, { limit: SESSIONS_SEARCHED, signal }),
  ]);
  return { named, some };
}

function clientResults(q, has, { named, some }) {
  const sessions = [...new Map([...named.items, ...some.items].map((session) => [session.session_id, session])).values()];
  const clients = sessions.filter((session, i) => has(session.client_id) || (i < named.items.length && session.principal !== q));
  const users = [...new Set(sessions.map(({ principal }) => principal).filter(has))];
  return [
    missingNodes(named.missing, "clients"),
    results([
      ...users.slice(0, SHOWN).map((user) => [link("user", user), "user"]),
      ...clients.slice(0, SHOWN).map((s) => [link("session", s.session_id, s.client_id), `client at ${visible(s.address)}, on node ${visible(s.node_id)}`]),
      named.items.length === 0 && [link("client", q), "not connected under this exact name; ask why"],
    ]),
    (some.more || clients.length > SHOWN) && h("p.faint", some.more
      ? `Parts of names were searched among ${count(SESSIONS_SEARCHED)} sessions. A whole name is always found.` : `${SHOWN} of ${count(clients.length)} clients.`),
  ];
}

export function searchPage({ parameters }) {
  const q = (parameters.q ?? "").trim();
  if (!q) return [heading({ title: "Search" }), h("p.faint", "Type the start of a topic, or a part of the name of a client, user or consumer group.")];
  const has = (name) => name.toLowerCase().includes(q.toLowerCase());
  const once = { periodMs: Infinity };
  const topics = poll(["find topics", q], (signal) => list("ListTopics", { glob: globOf(q), cluster: true, limit: SHOWN + 1 }, { signal }), once);
  const { groups = [], busiest_topics = [] } = pollStatus().data ?? {};
  const matchingGroups = groups.filter(({ group }) => has(group)).slice(0, SHOWN);
  return [
    heading({ title: "Search" }),
    section({ id: "topics", title: "Topics" }, loaded(topics, ({ items, missing }) => {
      const found = new Map([...items, ...busiest_topics.filter(({ topic }) => has(topic))].map((topic) => [topic.topic, topic]));
      return [missingNodes(missing, "topics"), results([
        ...[...found.values()].slice(0, SHOWN).map((t) => [link("topic", t.topic), plural(t.subscribers, "subscriber")]),
        items.length > SHOWN && [link("topics", "", `${q}…`, { prefix: q }), "all topics that start like this"],
        !found.has(q) && [link("topic", q), "not in use; open it anyway"],
      ])];
    })),
    matchingGroups.length > 0 && section({ id: "groups", title: "Consumer groups" }, results(matchingGroups.map((g) => [link("group", g.group), `lag ${count(g.lag)}`]))),
    section({ id: "clients", title: "Clients and users" }, loaded(poll(["find clients", q], (signal) => findSessions(q, signal), once), (found) => clientResults(q, has, found))),
  ];
}
