// SPDX-License-Identifier: Apache-2.0
// The first page, which fits about one screen: the cluster's figures, the top of each list, and the figures of this node. It
// needs only status.json.
import { pollStatus } from "./api.js";
import { noClients, sessionTable } from "./clients.js";
import { nodeTable, replicaFigure } from "./cluster.js";
import { h } from "./dom.js";
import { bytes, count, perSecond, plural, rate, sum, visible } from "./format.js";
import { graph } from "./graph.js";
import { byUrgency, groupTable, noGroups } from "./groups.js";
import { doubtAbout, unknown } from "./incomplete.js";
import { code, empty, figure, heading, loaded, section, table } from "./parts.js";
import { addressOf, link } from "./routes.js";
import { messageCount, sizeOf } from "./size.js";
import { lastPublish, unservedBadge } from "./topics.js";

const ROWS = 5;
const OWN_TOPICS = "belfry.";
// From there on queues are shed.
const MEMORY_FULL = 0.7;

const websockets = (n) => (n > 0 ? `, ${plural(n, "WebSocket")}` : "");
const topicColumn = { label: "Topic", kind: "name", show: (t) => [link("topic", t.topic), unservedBadge(t)] };

function graphsOf({ node, history, time_unix_ms }) {
  const of = (values, about) => graph({
    samples: values.map((value, i) => ({ value, ageMs: node.uptime_ms - history.uptime_ms[i] })), nowMs: time_unix_ms, write: perSecond, ...about,
  });
  const lost = history.dropped_per_s.at(-1) ?? 0;
  const gaps = node.dropped > 0 ? `, reported in ${plural(node.gaps_out, "gap")}` : "";
  const limit = node.memory_limit;
  return h("div.graphs", { id: "graphs" },
    of(history.messages_in_per_s, { label: "Messages in", value: rate(node.messages_in_per_s), unit: " /s", remark: `${count(node.messages_in)} since startup` }),
    of(history.deliveries_out_per_s, { label: "Deliveries", value: rate(node.deliveries_out_per_s), unit: " /s", remark: `${count(node.deliveries_out)} since startup` }),
    of(history.dropped_per_s, { label: "Messages lost", value: rate(lost), unit: " /s", remark: `${count(node.dropped)} since startup${gaps}`, tone: lost > 0 && "warn" }),
    of(history.memory_used, {
      label: "Memory",
      value: bytes(node.memory_used),
      remark: limit > 0 ? `of ${bytes(limit)}` : "no limit",
      tone: limit > 0 && node.memory_used >= MEMORY_FULL * limit && "warn",
      write: bytes,
      step: 1024,
    }));
}

function ownFigures({ node, node_before: before, nodes }) {
  const { store } = node;
  // Not positive if the answer before was of another process.
  const passedMs = node.uptime_ms - before?.uptime_ms;
  const cpu = passedMs > 0 ? Math.max(0, node.cpu_us - before.cpu_us) / passedMs / 10 : 0;
  const parked = node.sessions_parked > 0 ? `, ${count(node.sessions_parked)} awaiting reconnect` : "";
  // A replicated topic counts on the node that leads it.
  const leads = nodes[0]?.copies ? "leader of " : "";
  return h("div.figures", { id: "figures" },
    figure({ label: "Sessions", value: count(node.sessions), remark: plural(node.subscriptions, "subscription") + websockets(node.websockets) + parked }),
    figure({ label: "CPU", value: count(cpu), unit: " %", remark: `of one CPU core, ${plural(node.reactors, "reactor")}` }),
    store.state !== "none" && figure({ label: "Store", value: store.state, remark: `${leads}${plural(store.topics, "topic")}, ${bytes(store.free_bytes)} free`, tone: store.state !== "serving" && "bad" }),
    store.holders + store.holders_gone > 0 && figure({ label: "Ephemeral key holders", value: count(store.holders), remark: `clients with presence or leases, ${count(store.holders_gone)} timed out` }));
}

function clusterFigures(status) {
  const total = (read) => sum(status.statuses, read);
  const missing = status.missing_nodes.length;
  const across = `across ${missing > 0 ? `${status.statuses.length} of ` : ""}${plural(status.statuses.length + missing, "node")}`;
  return h("div.figures", { id: "sums" },
    figure({ label: "Messages in", value: rate(total((s) => s.messages_in_per_s)), unit: " /s", remark: across }),
    figure({ label: "Deliveries", value: rate(total((s) => s.deliveries_out_per_s)), unit: " /s", remark: across }),
    figure({ label: "Sessions", value: count(total((s) => s.sessions)), remark: across + websockets(total((s) => s.websockets)) }),
    replicaFigure(status));
}

// The first rows of a list. `all`: [text, address] of the whole list. `total`: its length, or with `isBound` at most its length.
// `isWhole`: `rows` has all of them. `whether` and `stored` are as for listing().
function top(status, { id, title, rows, total, isBound, isWhole = true, remark, all, whether, stored, nothing }, view) {
  const shown = rows.slice(0, ROWS);
  const doubt = doubtAbout({ stored });
  // The nodes' totals also count what a restricted user may not see.
  const share = status.restricted ? "among those that you may see" : doubt ? shown.length > 0 && "incomplete"
    : shown.length > 0 && shown.length < total && `${shown.length} of ${isBound ? "up to " : ""}${count(total)}`;
  return section({ id, title, remark: [share, status.restricted && doubt && "incomplete", remark].filter(Boolean).join(", "), actions: h("a", { href: all[1] }, all[0]) },
    shown.length > 0 ? view(shown, { isBrief: true }) : doubt ? unknown(whether, doubt)
      : empty(status.restricted || !isWhole ? "None to show here. Open the whole list to see the rest." : nothing));
}

// The fields of top() for a selection of `total` topics, without Belfry's own.
function withoutOwn(topics, total) {
  const rows = topics.filter(({ topic }) => !topic.startsWith(OWN_TOPICS));
  const isWhole = topics.length >= total;
  return { rows, isWhole, total: isWhole ? rows.length : total - (topics.length - rows.length), isBound: !isWhole };
}

const busiestTopics = (status) => top(status, {
  id: "topics",
  title: "Busiest topics",
  ...withoutOwn(status.busiest_topics, status.topics_total),
  all: ["All topics", addressOf("topics")],
  whether: "messages were published",
  nothing: ["Nothing was published in the last ten minutes. To publish a message: ", code("belfry pub town.square hello")],
}, (rows) => table([
  topicColumn,
  { label: "Rate", show: (t) => perSecond(t.messages_in_per_s) },
  { label: "Messages", show: (t) => count(t.messages_in) },
  { label: "Subscribers", show: (t) => count(t.subscribers) },
  { label: "Last publish", show: lastPublish, tone: () => "faint" },
], rows, (t) => t.topic));

const replayTopics = (status) => top(status, {
  id: "replay",
  title: "Replay topics",
  ...withoutOwn(status.replay_topics, status.replay_topics_total),
  stored: true,
  all: ["Largest topics", addressOf("topics", "", { sort: "size" })],
  whether: "there are replay topics",
  nothing: ["There are no replay topics yet. To enable replay for a topic: ", code("belfry topic set town.square --replay disk")],
}, (rows) => table([
  topicColumn,
  { label: "Stored", show: ({ log }) => log && count(messageCount(log)) },
  { label: "Size", show: sizeOf },
  {
    label: "Slowest reader",
    kind: "text",
    show: ({ log }) => (log?.slowest ? [h("span.cut", link("session", log.slowest.session_id, log.slowest.client_id)), `, ${count(log.slowest.behind)} behind`] : log?.readers > 0 && "up to date"),
    tone: ({ log }) => (log.slowest ? "warn" : "faint"),
  },
], rows, (t) => t.topic));

const listsOf = (status) => h("div.columns", { id: "lists" },
  busiestTopics(status),
  replayTopics(status),
  top(status, {
    id: "groups",
    title: "Consumer groups",
    rows: byUrgency(status.groups),
    total: status.groups.length,
    stored: true,
    all: ["All groups", addressOf("groups")],
    whether: "there are consumer groups",
    nothing: noGroups(),
  }, groupTable),
  top(status, {
    id: "sessions",
    title: "Clients",
    rows: status.slowest_sessions,
    total: sum(status.statuses, (node) => node.sessions),
    remark: status.slow_sessions_total > 0 && `${count(status.slow_sessions_total)} slow`,
    all: ["All clients", addressOf("clients")],
    whether: "clients are connected",
    nothing: noClients(),
  }, sessionTable));

const ofAllUsers = ({ restricted }) => restricted && "of all users";

const clusterSections = (status) => h("div.columns",
  status.statuses.length > 0 && section({ id: "all", title: "Cluster", remark: ofAllUsers(status) }, clusterFigures(status)),
  section({
    id: "nodes", title: "Nodes", remark: status.nodes.length > ROWS && `${ROWS} of ${status.nodes.length}`, actions: h("a", { href: addressOf("cluster") }, "Map and details"),
  }, nodeTable(status, { isBrief: true, rows: ROWS })));

export const overviewPage = () => [
  heading({ title: "Overview" }),
  loaded(pollStatus(), (status) => {
    const isAlone = status.nodes.length < 2;
    const remark = [!isAlone && "metrics for this node only", ofAllUsers(status)].filter(Boolean).join(", ");
    const own = section({ id: "own", title: `Node ${visible(status.node.node_id)}`, remark }, graphsOf(status), ownFigures(status));
    return h("div", { id: "content" },
      isAlone ? own : clusterSections(status),
      status.lists_age_ms === null ? section({ title: "Topics and clients" }, empty("Loading…")) : listsOf(status),
      !isAlone && own);
  }),
];
