// SPDX-License-Identifier: Apache-2.0
// The list of topics, as belfry topics prints it.
import { list, pollStatus } from "./api.js";
import { h } from "./dom.js";
import { age, count, perSecond, plural, sum, visible } from "./format.js";
import { doubtAbout, listing } from "./incomplete.js";
import { badge, choice, code, field, filterForm, growingLimit, hasUsers, heading, loaded, note, table, tabs, textInput } from "./parts.js";
import { addressOf, addressWith, filterLink, link } from "./routes.js";
import { messageCount, sizeOf } from "./size.js";
import { poll, redraw } from "./watch.js";
import { doubtOf, isFilter } from "./wildcards.js";

const PAGE = 50;
const SORTS = { name: "name", rate: "highest rate", subscribers: "most subscribers", size: "largest", idle: "longest idle" };

/** The fields of a ListTopicsRequest for what a user has typed: a wildcard filter, or else a prefix in which * is any text. */
export const matchOf = (typed) => (isFilter(typed) && !typed.endsWith(".") ? { filter: typed } : { glob: `${typed.replace(/[?[\]\\]/g, "\\$&").replace(/\*+$/, "")}*` });

/** A warning if the name looks like a wildcard of MQTT or Redis. */
export function doubtNote(name) {
  const { text, filter, glob } = doubtOf(name) ?? {};
  const meant = filter ? filterLink(filter, "wildcard") : glob && link("topics", "", `the topics that match ${glob}`, { glob });
  return text && note([text, meant && [" Did you mean ", meant, "?"]], "warn");
}

export const unservedBadge = ({ unserved }) => unserved && [" ", badge("unserved log", "warn")];

export function lastPublish({ last_published_unix_ms }) {
  const ago = (pollStatus().data?.time_unix_ms ?? Date.now()) - last_published_unix_ms;
  return last_published_unix_ms === 0 ? "–" : ago < 3000 ? "now" : `${age(ago)} ago`;
}

export const topicTabs = (current) => tabs("Topics", [
  ["All topics", addressOf("topics"), current === "topics"],
  ["By prefix", addressOf("prefixes"), current === "prefixes"],
  ["Rules", addressOf("rules"), current === "rules"],
]);

function kindText({ settings: { replay, replicas, keys } }) {
  if (replay === "none") return "live";
  return [replay, replicas > 1 && `${replicas} replicas`, keys > 0 && "key-value"].filter(Boolean).join(", ");
}

// A row is a TopicStatus; that of a prefix has sums, and their number of `topics`.
function columnsOf(byPrefix, sort) {
  const sorted = (by) => ({ href: addressWith({ sort: by === "name" ? "" : by, after: "" }), direction: by === sort && (by === "name" ? "ascending" : "descending") });
  const prefixLink = ({ topic, topics }) => (!/[.:/]$/.test(topic) ? link("topic", topic)
    : link(topics > PAGE ? "prefixes" : "topics", "", topic, { prefix: topic, sort: sort === "name" ? "" : sort }));
  return [
    { label: byPrefix ? "Prefix" : "Topic", kind: "name", sort: sorted("name"), show: (t) => [byPrefix ? prefixLink(t) : link("topic", t.topic), unservedBadge(t)] },
    byPrefix ? { label: "Topics", show: ({ topics }) => count(topics) }
      : { label: "Replay", kind: "text", show: (t) => t.problem || kindText(t), tone: (t) => (t.problem ? "bad" : "faint") },
    { label: "Subscribers", sort: sorted("subscribers"), show: (t) => count(t.subscribers) },
    { label: "Rate", sort: sorted("rate"), show: (t) => perSecond(t.messages_in_per_s) },
    { label: "Stored", show: ({ log, unserved }) => (log || unserved) && count(sum([log, unserved?.log].filter(Boolean), messageCount)) },
    { label: "Size", sort: sorted("size"), show: (t) => sizeOf(t) ?? (!byPrefix && t.settings.replay !== "none" && doubtAbout({ stored: true }) && "unknown") },
    { label: "Last publish", sort: sorted("idle"), show: lastPublish, tone: () => "faint" },
  ];
}

// By name, a page costs the same however many topics there are. Any other order reads all that match.
function pollTopics(request, order, limit) {
  const ask = async (signal, state) => {
    if (!order) {
      const page = await list("ListTopics", { ...request, limit: PAGE + 1 }, { signal });
      return { ...page, items: page.items.slice(0, PAGE), more: page.items.length > PAGE };
    }
    const first = await list("ListTopics", request, { ...order, limit, signal }, (scanned) => {
      state.scanned = scanned;
      redraw();
    });
    return { ...first, items: first.items.map(({ topics, sums }) => ({ ...sums, topics })) };
  };
  return poll(["topics", request, order], ask, { version: limit });
}

/** `match`: the fields of a ListTopicsRequest that select topics. `depth`: of the prefixes to total by, if any. */
export function topicList({ match, sort = "name", after, depth }) {
  const byPrefix = depth > 0;
  const order = byPrefix ? { sort, depth } : sort === "name" ? null : { sort };
  const { limit, more } = growingLimit(["topics", match, order], PAGE);
  const topics = pollTopics({ ...match, after, cluster: true }, order, limit);
  const nothing = match.filter || match.glob || after
    ? `No topic${hasUsers() ? " that you may see" : ""} matches. A topic is listed while it has a subscriber, a log, or a publish in the last ten minutes.`
    : hasUsers() ? "There are no topics that you may see." : ["There are no topics yet. To publish a message: ", code("belfry pub town.square hello")];
  const total = ({ scanned, missing }) => `${doubtAbout({ missing, stored: true }) && "at least "}${plural(scanned, "topic")}`;
  const view = (found) => [
    found.items.some((topic) => topic.incomplete) && note("A node has more topics than limits.topics, so some live topics and rates are missing.", "warn"),
    listing({ rows: found.items, missing: found.missing, stored: true, whether: match.filter || match.glob ? "topics match" : "there are topics", nothing },
      (rows) => table(columnsOf(byPrefix, sort), rows, ({ topic }) => topic)),
    order ? [found.more && more, found.items.length > 0 && h("p.faint", `${byPrefix ? "Totals" : count(found.items.length)} of ${total(found)}.`)]
      : h("p.pager",
        after && h("a.button", { href: addressWith({ after: "" }) }, "First page"),
        found.more && h("a.button", { href: addressWith({ after: found.items.at(-1).topic }) }, "Next page")),
  ];
  return h("div", { id: "list" }, loaded(topics, view, order ? `Reading all topics that match… ${topics.scanned ? count(topics.scanned) : ""}` : undefined));
}

export function topicsPage({ page, parameters: { prefix = "", filter, glob, sort = "name", after } }) {
  const match = filter ? { filter } : glob ? { glob } : prefix ? matchOf(prefix) : {};
  return [
    heading({ title: "Topics" }),
    topicTabs(page),
    filterForm("Show", { after: "", filter: "", glob: "" },
      field("Prefix or wildcard filter", textInput("prefix", { value: prefix, placeholder: "orders. or orders.*.paid" })),
      field("Order", choice("sort", sort, SORTS))),
    (match.filter || glob) && note(["Topics that match ", code(visible(match.filter ?? glob)), ". ",
      match.filter && [h("a", { href: addressOf("topic", match.filter, { tab: "live" }) }, "Live tail"), " · "], h("a", { href: addressOf(page) }, "Show all")]),
    // In a prefix, * does match any text.
    !doubtOf(filter ?? prefix)?.glob && doubtNote(filter ?? prefix),
    topicList({ match, sort, after, depth: page === "prefixes" && prefix.split(/[.:/]/).length }),
  ];
}
