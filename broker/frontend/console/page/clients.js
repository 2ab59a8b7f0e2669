// SPDX-License-Identifier: Apache-2.0
// Clients: what belfry sessions and belfry session show print.
import { get, pollList, pollStatus } from "./api.js";
import { h } from "./dom.js";
import { age, bytes, count, plural, rate, sum, visible } from "./format.js";
import { doubtAbout, listing, unknown } from "./incomplete.js";
import {
  badge, choice, code, empty, facts, field, figure, filterForm, growingLimit, hasUsers, heading, loaded, note, section, table, tabs, textInput,
} from "./parts.js";
import { allPublishers, bytesColumn, clientPublishers, rateColumn, refusalColumn, refusalText } from "./publishers.js";
import { aboutTopic, addressOf, addressWith, filterLink, link } from "./routes.js";
import { poll } from "./watch.js";
import { whySection } from "./why.js";

const SORTS = { name: "name", rate: "highest publish rate", queued: "longest queue", lost: "most lost", subscriptions: "most filters", age: "oldest", none: "unsorted" };
// An order takes reading all sessions, so with more than these the list is unsorted at first.
const SORTED_SESSIONS_MAX = 10_000;

export const isCluster = () => pollStatus().data?.nodes.length > 1;
const isParked = ({ state }) => state === "SESSION_STATE_PARKED";
const stateOf = (session) => (isParked(session) ? "awaiting reconnect" : "connected") + (session.slow ? ", slow" : "");
const observerBadge = ({ observer }) => observer && h("span.badge", { title: "It receives messages, but counts as no subscriber." }, "observer");
const sessionLink = (session, parameters) => [link("session", session.session_id, session.client_id, parameters), " ", observerBadge(session)];
export const userColumn = (rows) => rows.some((row) => row.principal) && { label: "User", kind: "text short", show: ({ principal }) => principal && link("user", principal) };
export const nodeColumn = () => isCluster() && { label: "Node", kind: "text", show: ({ node_id }) => link("node", node_id) };

/** `isBrief`: for half of the page's width. `sort`: the current order, if the user can change it. */
export function sessionTable(sessions, { isBrief, sort } = {}) {
  const sorted = (by) => sort && { href: addressWith({ sort: by }), direction: by === sort && (by === "name" ? "ascending" : "descending") };
  return table([
    { label: "Client", kind: "name", sort: sorted("name"), show: (s) => [sessionLink(s), !isBrief && h("small.below", visible(s.address))] },
    !isBrief && userColumn(sessions),
    !isBrief && nodeColumn(),
    { label: "State", kind: "text", show: stateOf, tone: (s) => s.slow && "warn" },
    !isBrief && { label: "Age", sort: sorted("age"), show: (s) => age(s.age_ms), tone: () => "faint" },
    !isBrief && { label: "Filters", sort: sorted("subscriptions"), show: (s) => count(s.subscriptions) },
    { label: "Queued", sort: sorted("queued"), show: (s) => [count(s.queued_messages), s.queued_messages > 0 && !isBrief && `(${bytes(s.queued_bytes)})`].filter(Boolean).join(" ") },
    { label: "Lost", sort: sorted("lost"), show: (s) => count(s.dropped + (s.lost_on_links ?? 0) + (isBrief ? s.client_dropped ?? 0 : 0)), tone: () => "warn" },
    !isBrief && sessions.some((s) => s.client_dropped > 0) && { label: "Lost in client", show: (s) => s.client_dropped !== null && count(s.client_dropped), tone: () => "warn" },
    { ...rateColumn, sort: sorted("rate") },
    !isBrief && bytesColumn,
    !isBrief && refusalColumn(sessions),
  ], sessions, (s) => s.session_id);
}

const detailsOf = (s) => [s.replay && "replay", s.keys > 0 && plural(s.keys, "key"), s.pending && "not confirmed by all nodes", isParked(s) && "awaiting reconnect"].filter(Boolean).join(", ");

/** The subscriptions of a `topic`, with their clients; or without one, those of a client. */
export const subscriptionTable = (subscriptions, { topic } = {}) => table([
  topic && { label: "Subscriber", kind: "name", show: (s) => (s.group ? [link("group", s.group), " ", badge("consumer group")] : sessionLink(s, aboutTopic(topic))) },
  topic && userColumn(subscriptions),
  topic && nodeColumn(),
  { label: "Filter", kind: topic ? "text" : "name", show: (s) => [filterLink(s.filter, s.kind), !topic && s.observer && [" ", observerBadge(s)]] },
  { label: "Kind", kind: "text", show: (s) => (s.group && !topic ? ["worker of ", link("group", s.group)] : s.kind), tone: () => "faint" },
  subscriptions.some(detailsOf) && { label: "Details", kind: "text", show: detailsOf },
], subscriptions, (s) => JSON.stringify([s.session_id, s.group, s.kind, s.filter]));

// `ifEmpty`: { whether, nothing }, as for listing().
function sessionList(request, { sort, match }, ifEmpty) {
  const order = { ...(sort && sort !== "none" && { sort }), ...(match && { match }) };
  const { limit, more } = growingLimit(["sessions", request, order], 100);
  return loaded(pollList("ListSessions", { ...request, cluster: true }, { limit, ...order }), (found) => [
    listing({ rows: found.items, missing: found.missing, ...ifEmpty }, (rows) => sessionTable(rows, { sort })),
    found.more && more,
  ]);
}

export const noClients = () => (hasUsers() ? "No clients that you may see are connected." : ["No clients are connected. To subscribe: ", code("belfry sub 'town.>'")]);
export const noClient = () => `No client${hasUsers() ? " that you may see" : ""}`;

function clientTabs(current) {
  const slowTotal = pollStatus().data?.slow_sessions_total;
  return tabs("Clients", [
    ["All clients", addressOf("clients"), current === "all"],
    ["Publishers", addressOf("publishers"), current === "publishers"],
    [["Slow clients ", slowTotal > 0 && badge(count(slowTotal), "warn")], addressOf("clients", "", { slow: 1 }), current === "slow"],
  ]);
}

export function clientsPage({ parameters: { slow, sort: chosen, match = "" } }) {
  const sessions = sum(pollStatus().data?.statuses ?? [], (node) => node.sessions);
  const sort = chosen ?? (sessions > SORTED_SESSIONS_MAX ? "none" : "name");
  const ifEmpty = match.trim() ? { whether: "clients match", nothing: `${noClient()} matches.` }
    : slow ? { whether: "clients are slow", nothing: `${noClient()} is slow, and none has lost messages in the last minute.` }
    : { whether: "clients are connected", nothing: noClients() };
  return [
    heading({ title: "Clients" }),
    clientTabs(slow ? "slow" : "all"),
    filterForm("Show", {},
      field("Filter", textInput("match", { value: match, placeholder: "part of a name, user, address or node" })),
      field("Order", choice("sort", sort, SORTS))),
    h("div", { id: "list" }, sessionList({ slow_only: Boolean(slow) }, { sort, match: match.trim() }, ifEmpty)),
  ];
}

export const publishersPage = () => [heading({ title: "Clients" }), clientTabs("publishers"), h("div", { id: "list" }, allPublishers())];

/** All sessions of a client name or of a user. */
export const clientPage = ({ page, name, parameters }) => [
  heading({ parent: ["Clients", "clients"], title: name, badges: badge(page) }),
  section({ id: "sessions", title: "Sessions" }, sessionList({ client: name }, {}, {
    whether: "a session has this name or user", nothing: "No session has this name or user. Ask below to learn when and why it left.",
  })),
  clientPublishers(name),
  whySection(name, parameters),
];

function lossesOf(session) {
  const { dropped, client_dropped, lost_on_links } = session;
  const losses = [
    client_dropped > 0 && { where: "In the client", lost: count(client_dropped), cause: "A handler is too slow, so the client's library dropped them." },
    dropped > 0 && { where: "On the broker", lost: count(dropped), cause: "The client reads too slowly and its queue overflowed, or the node was short of memory." },
    lost_on_links !== null && {
      where: "Between nodes",
      lost: lost_on_links > 0 ? `at least ${count(lost_on_links)}` : "unknown",
      cause: ["A link between nodes broke or overflowed. See the ", h("a", { href: addressOf("cluster") }, "cluster"), "."],
    },
  ].filter(Boolean);
  if (losses.length === 0) return empty(client_dropped === null ? "The broker has lost nothing for this client. The client does not report its own losses." : "This client has lost no messages.");
  return table([
    { label: "Where", kind: "text", show: (loss) => h("b", loss.where) },
    { label: "Messages", show: (loss) => loss.lost, tone: () => "warn" },
    { label: "Cause", kind: "text long", show: (loss) => loss.cause },
  ], losses, (loss) => loss.where);
}

const publishesOf = ({ publishes }) => (!publishes ? empty("This client has not published.") : facts([
  ["Rate", `${rate(publishes.messages_per_s)} messages and ${bytes(publishes.bytes_per_s)} per second`],
  ["Published", `${plural(publishes.messages, "message")}, ${bytes(publishes.bytes)}`],
  ["Refused", publishes.refused > 0 && plural(publishes.refused, "message"), "warn"],
  ["Last refusal", publishes.last_refusal && refusalText(publishes.last_refusal)],
]));

function sessionView(session) {
  const { limit, more } = growingLimit(["filters", session.session_id], 100);
  const oldest = session.queued_messages > 0 ? `, oldest ${age(session.oldest_ms)}` : "";
  return [
    session.observer && note("This session is an observer: it receives messages, but counts as no subscriber in publish results and for requests."),
    h("div.figures",
      figure({ label: "Delivered", value: count(session.delivered), remark: `in ${age(session.age_ms)}` }),
      figure({ label: "Queued on the broker", value: count(session.queued_messages), remark: bytes(session.queued_bytes) + oldest }),
      figure({ label: "Queued in the client", value: session.client_queued === null ? "–" : count(session.client_queued), remark: session.client_queued === null ? "not reported" : "waiting for handlers" }),
      figure({ label: "Unacknowledged", value: bytes(session.unacknowledged_bytes), remark: "kept for a resume" })),
    h("div.columns",
      section({ id: "connection", title: "Connection" }, facts([
        ["Client", link("client", session.client_id)],
        ["User", session.principal && link("user", session.principal)],
        ["Node", link("node", session.node_id)],
        ["Address", visible(session.address)],
        ["Library", visible(session.library)],
        ["Session", session.session_id],
        ["Disconnected", session.parked_ms > 0 && `for ${age(session.parked_ms)}`, "warn"],
      ])),
      section({ id: "filters", title: "Filters", remark: count(session.subscriptions) },
        loaded(pollList("ListSubscriptions", { client: session.session_id }, { limit }), (found) => [
          found.items.length > 0 ? subscriptionTable(found.items)
            : found.missing.some(({ node_id }) => node_id === session.node_id) ? unknown("this client has filters", doubtAbout(found)) : empty("This client subscribes to nothing."),
          found.more && more,
        ]))),
    section({ id: "publishes", title: "Publishes" }, publishesOf(session)),
    section({ id: "losses", title: "Losses" }, lossesOf(session)),
  ];
}

export function sessionPage({ name: id, parameters }) {
  const found = poll(["session", id], (signal) => get("session.json", { id }, signal), { periodMs: 1000 });
  const session = found.data;
  const isGone = found.error?.code === "NOT_FOUND";
  const doubt = isGone && doubtAbout();
  return h("div", { id: "one" },
    heading({
      parent: ["Clients", "clients"],
      title: session?.client_id ?? id,
      badges: doubt ? badge("unknown", "warn") : isGone ? badge("ended", "bad")
        : session && [badge(stateOf(session), session.slow || isParked(session) ? "warn" : "good"), observerBadge(session)],
    }),
    !isGone ? loaded(found, sessionView) : [
      doubt ? unknown("this session still exists", doubt) : empty("This session has ended, or its node is not responding."),
      session && h("p.faint", "The client may have a new session: ", link("client", session.client_id), "."),
    ],
    whySection(id, parameters));
}
