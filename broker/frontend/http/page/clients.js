// SPDX-License-Identifier: Apache-2.0
// Clients: what belfry sessions, belfry session show and belfry why print.
import { get, pollCall, pollList, pollStatus } from "./api.js";
import { h } from "./dom.js";
import { age, bytes, count, plural, sentence, visible } from "./format.js";
import {
  badge, code, empty, facts, field, figure, filterForm, growingLimit, hasUsers, heading, loaded, missingNodes, note, section, table, tabs, textInput,
} from "./parts.js";
import { addressOf, filterLink, link } from "./routes.js";
import { poll } from "./watch.js";

export const isCluster = () => pollStatus().data?.nodes.length > 1;
const isParked = ({ state }) => state === "SESSION_STATE_PARKED";
const stateOf = (session) => (isParked(session) ? "awaiting reconnect" : "connected") + (session.slow ? ", slow" : "");
const sessionLink = ({ session_id, client_id }, parameters) => link("session", session_id, client_id, parameters);
const userColumn = (rows) => rows.some((row) => row.principal) && { label: "User", kind: "text", show: ({ principal }) => principal && link("user", principal) };
export const nodeColumn = () => isCluster() && { label: "Node", kind: "text", show: ({ node_id }) => link("node", node_id) };

export const sessionTable = (sessions) => table([
  { label: "Client", kind: "name", show: (s) => sessionLink(s) },
  userColumn(sessions),
  nodeColumn(),
  { label: "Address", kind: "text", show: (s) => visible(s.address), tone: () => "faint" },
  { label: "State", kind: "text", show: stateOf, tone: (s) => s.slow && "warn" },
  { label: "Filters", show: (s) => count(s.subscriptions) },
  { label: "Queued", show: (s) => (s.queued_messages > 0 ? `${count(s.queued_messages)} (${bytes(s.queued_bytes)})` : "0") },
  { label: "Lost", show: (s) => count(s.dropped + (s.lost_on_links ?? 0)), tone: () => "warn" },
  { label: "Lost in client", show: (s) => s.client_dropped !== null && count(s.client_dropped), tone: () => "warn" },
], sessions, (s) => s.session_id);

const detailsOf = (s) => [s.replay && "replay", s.keys > 0 && plural(s.keys, "key"), s.pending && "not confirmed by all nodes", isParked(s) && "awaiting reconnect"].filter(Boolean).join(", ");

/** The subscriptions of a `topic`, with their clients; or without one, those of a client. */
export const subscriptionTable = (subscriptions, { topic } = {}) => table([
  topic && { label: "Subscriber", kind: "name", show: (s) => (s.group ? [link("group", s.group), " ", badge("consumer group")] : sessionLink(s, { topic })) },
  topic && userColumn(subscriptions),
  topic && nodeColumn(),
  { label: "Filter", kind: topic ? "text" : "name", show: (s) => filterLink(s.filter, s.kind) },
  { label: "Kind", kind: "text", show: (s) => (s.group && !topic ? ["worker of ", link("group", s.group)] : s.kind), tone: () => "faint" },
  subscriptions.some(detailsOf) && { label: "Details", kind: "text", show: detailsOf },
], subscriptions);

function sessionList(request, nothing) {
  const { limit, more } = growingLimit(["sessions", request], 100);
  return loaded(pollList("ListSessions", { ...request, cluster: true }, { limit }), (found) => [
    missingNodes(found.missing, "clients"),
    found.items.length > 0 ? sessionTable(found.items) : empty(nothing),
    found.more && more,
  ]);
}

export const noClients = () => (hasUsers() ? "No clients that you may see are connected." : ["No clients are connected. To subscribe: ", code("belfry sub 'town.>'")]);

export function clientsPage({ parameters: { slow } }) {
  const slowTotal = pollStatus().data?.slow_sessions_total;
  return [
    heading({ title: "Clients" }),
    tabs("Clients", [
      ["All clients", addressOf("clients"), !slow],
      [["Slow or losing messages ", slowTotal > 0 && badge(count(slowTotal), "warn")], addressOf("clients", "", { slow: 1 }), Boolean(slow)],
    ]),
    h("div", { id: "list" }, sessionList({ slow_only: Boolean(slow) }, slow ? "No client is slow, and none has lost messages in the last minute." : noClients())),
  ];
}

function verdictOf({ reason, explanation, fix, notes, session, nearest }, topic) {
  const [answer, tone] = reason === "" ? ["Yes", "good"] : reason === "unknown" ? ["Unknown", "warn"] : ["No", "bad"];
  return h("div.verdict", { class: tone },
    h("p", h("strong", answer), " ", sentence(explanation)),
    facts([
      ["Topic", link("topic", topic)],
      ["Session", session && (reason === "not_connected" ? `${session.session_id}, ended` : [sessionLink(session, { topic }), ` on node ${visible(session.node_id)}`])],
      ["Nearest filters", nearest.length > 0 && nearest.map((near) => h("div", filterLink(near.filter, near.kind), near.problem && `: ${visible(near.problem)}`))],
      ["Fix", visible(fix)],
      ["Notes", notes.length > 0 && notes.map((text) => h("div", sentence(text)))],
    ]));
}

const whySection = (client, topic) => section({ id: "why", title: "Would a message reach this client?" },
  filterForm("Ask", {}, field("Topic", textInput("topic", { value: topic ?? "", required: true, placeholder: "chat.eu.lobby" }))),
  topic && loaded(pollCall("ExplainDelivery", { client, topic }), ({ verdicts, more_sessions, missing_nodes }) => [
    verdicts.map((verdict) => verdictOf(verdict, topic)),
    more_sessions && note("The client has more sessions than are shown."),
    missingNodes(missing_nodes, "sessions"),
  ], "Asking all nodes…"));

/** All sessions of a client name or of a user. */
export const clientPage = ({ page, name, parameters }) => [
  heading({ parent: ["Clients", "clients"], title: name, badges: badge(page) }),
  section({ id: "sessions", title: "Sessions" }, sessionList({ client: name }, "No session has this name or user. Ask below to learn when and why it left.")),
  whySection(name, parameters.topic),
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
  ], losses);
}

function sessionView(session) {
  const { limit, more } = growingLimit(["filters", session.session_id], 100);
  const oldest = session.queued_messages > 0 ? `, oldest ${age(session.oldest_ms)}` : "";
  return [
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
          found.items.length > 0 ? subscriptionTable(found.items) : empty("This client subscribes to nothing."),
          found.more && more,
        ]))),
    section({ id: "losses", title: "Losses" }, lossesOf(session)),
  ];
}

export function sessionPage({ name: id, parameters }) {
  const found = poll(["session", id], (signal) => get("session.json", { id }, signal), { periodMs: 1000 });
  const session = found.data;
  const hasEnded = found.error?.code === "NOT_FOUND";
  return h("div", { id: "one" },
    heading({
      parent: ["Clients", "clients"],
      title: session?.client_id ?? id,
      badges: hasEnded ? badge("ended", "bad") : session && badge(stateOf(session), session.slow || isParked(session) ? "warn" : "good"),
    }),
    hasEnded ? empty("This session has ended, or its node is not responding. ", session && ["The client may have a new one: ", link("client", session.client_id), "."])
      : loaded(found, sessionView),
    whySection(id, parameters.topic));
}
