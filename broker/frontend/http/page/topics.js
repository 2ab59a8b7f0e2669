// SPDX-License-Identifier: Apache-2.0
// The list of topics, as belfry topics prints it.
import { list, pollStatus } from "./api.js";
import { h } from "./dom.js";
import { age, bytes, count, perSecond, plural, visible } from "./format.js";
import { code, empty, field, filterForm, growingLimit, hasUsers, heading, loaded, missingNodes, note, table, tabs, textInput } from "./parts.js";
import { addressOf, addressWith, link } from "./routes.js";
import { poll, redraw } from "./watch.js";

const PAGE = 50;
const SORTS = { name: "name", rate: "highest rate", subscribers: "most subscribers", size: "largest", idle: "longest idle" };

/** A Redis pattern for the topics that begin with what a user has typed, where * is any text and "a.>" means "a.". */
export const globOf = (prefix) => `${prefix.replace(/(^|\.)>$/, "$1").replace(/[?[\]\\]/g, "\\$&").replace(/\*+$/, "")}*`;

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
    { label: byPrefix ? "Prefix" : "Topic", kind: "name", sort: sorted("name"), show: byPrefix ? prefixLink : ({ topic }) => link("topic", topic) },
    byPrefix ? { label: "Topics", show: ({ topics }) => count(topics) }
      : { label: "Replay", kind: "text", show: (t) => t.problem || kindText(t), tone: (t) => (t.problem ? "bad" : "faint") },
    { label: "Subscribers", sort: sorted("subscribers"), show: (t) => count(t.subscribers) },
    { label: "Rate", sort: sorted("rate"), show: (t) => perSecond(t.messages_in_per_s) },
    { label: "Stored", show: ({ log }) => log && count(log.head - log.floor) },
    { label: "Size", sort: sorted("size"), show: ({ log }) => log && bytes(log.bytes) },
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

export function topicsPage({ page, parameters: { prefix = "", filter, glob, sort = "name", after } }) {
  const byPrefix = page === "prefixes";
  const match = filter ? { filter } : glob || prefix ? { glob: glob ?? globOf(prefix) } : {};
  const order = byPrefix ? { sort, depth: prefix.split(/[.:/]/).length } : sort === "name" ? null : { sort };
  const { limit, more } = growingLimit(["topics", match, order], PAGE);
  const topics = pollTopics({ ...match, after, cluster: true }, order, limit);
  const view = (found) => [
    missingNodes(found.missing, "topics"),
    found.items.some((topic) => topic.incomplete) && note("A node has more topics than limits.topics, so some live topics and rates are missing.", "warn"),
    found.items.length > 0 ? table(columnsOf(byPrefix, sort), found.items, ({ topic }) => topic)
      : prefix || filter || glob || after ? empty("No topic matches. A topic is listed while it has a subscriber, a log, or a publish in the last ten minutes.")
      : hasUsers() ? empty("There are no topics that you may see.")
      : empty("There are no topics yet. To publish a message: ", code("belfry pub town.square hello")),
    order ? [found.more && more, h("p.faint", `${byPrefix ? "Totals" : `${count(found.items.length)}`} of ${plural(found.scanned, "topic")}.`)]
      : h("p.pager",
        after && h("a.button", { href: addressWith({ after: "" }) }, "First page"),
        found.more && h("a.button", { href: addressWith({ after: found.items.at(-1).topic }) }, "Next page")),
  ];
  return [
    heading({ title: "Topics" }),
    topicTabs(page),
    filterForm("Show", { after: "", filter: "", glob: "" },
      field("Prefix", textInput("prefix", { value: prefix, placeholder: "orders." })),
      field("Order", h("select", { name: "sort", value: sort, onchange: ({ target }) => target.form.requestSubmit() },
        Object.entries(SORTS).map(([value, text]) => h("option", { value }, text))))),
    (filter || glob) && note(["Topics that match ", code(visible(filter || glob)), ". ", h("a", { href: addressOf(page) }, "Show all")]),
    h("div", { id: "list" }, loaded(topics, view, order ? `Reading all topics that match… ${topics.scanned ? count(topics.scanned) : ""}` : undefined)),
  ];
}
