// SPDX-License-Identifier: Apache-2.0
// The first page: the figures of this node and of the cluster, and the top of each list. It needs only status.json.
import { pollStatus } from "./api.js";
import { noClients, sessionTable } from "./clients.js";
import { nodeTable, regionSection, replicaFigure } from "./cluster.js";
import { h } from "./dom.js";
import { bytes, count, perSecond, plural, rate, sum, visible } from "./format.js";
import { graph } from "./graph.js";
import { byLag, groupTable, isPartial } from "./groups.js";
import { code, empty, figure, heading, loaded, section, table } from "./parts.js";
import { addressOf, link } from "./routes.js";
import { lastPublish } from "./topics.js";

const ROWS = 10;
// From there on queues are shed.
const MEMORY_FULL = 0.7;
const INCOMPLETE = "incomplete: some shards or nodes are unavailable";

const websockets = (n) => (n > 0 ? `, ${plural(n, "WebSocket")}` : "");
const topicColumn = { label: "Topic", kind: "name", show: (t) => link("topic", t.topic) };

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
  const across = `across ${plural(status.statuses.length, "node")}`;
  return h("div.figures", { id: "sums" },
    figure({ label: "Messages in", value: rate(total((s) => s.messages_in_per_s)), unit: " /s", remark: across }),
    figure({ label: "Deliveries", value: rate(total((s) => s.deliveries_out_per_s)), unit: " /s", remark: across }),
    figure({ label: "Sessions", value: count(total((s) => s.sessions)), remark: across + websockets(total((s) => s.websockets)) }),
    replicaFigure(status));
}

// The first rows of a list. `all`: [text, address] of the whole list.
function top({ id, title, rows, total, isBound, remark, all, nothing }, view) {
  const shown = rows.slice(0, ROWS);
  const share = shown.length < total && `${shown.length} of ${isBound ? "up to " : ""}${count(total)}`;
  return section({ id, title, remark: [share, remark].filter(Boolean).join(", "), actions: h("a", { href: all[1] }, all[0]) },
    shown.length > 0 ? view(shown) : nothing && empty(nothing));
}

const busiestTopics = (status) => top({
  id: "topics",
  title: "Busiest topics",
  rows: status.busiest_topics,
  total: status.topics_total,
  // A topic that is published to through several nodes counts for each.
  isBound: status.statuses.length > 1,
  all: ["All topics", addressOf("topics")],
  nothing: ["Nothing was published in the last ten minutes. To publish a message: ", code("belfry pub town.square hello")],
}, (rows) => table([
  topicColumn,
  { label: "Rate", show: (t) => perSecond(t.messages_in_per_s) },
  { label: "Messages", show: (t) => count(t.messages_in) },
  { label: "Subscribers", show: (t) => count(t.subscribers) },
  { label: "Last publish", show: lastPublish, tone: () => "faint" },
], rows, (t) => t.topic));

const replayTopics = (status) => top({
  id: "replay",
  title: "Replay topics",
  rows: status.replay_topics,
  total: status.replay_topics_total,
  remark: isPartial(status) && INCOMPLETE,
  all: ["Largest topics", addressOf("topics", "", { sort: "size" })],
  nothing: !isPartial(status) && ["There are no replay topics yet. To enable replay for a topic: ", code("belfry topic set town.square --replay disk")],
}, (rows) => table([
  topicColumn,
  { label: "First offset", kind: "offset", show: (t) => count(t.log.floor) },
  { label: "Next offset", kind: "offset", show: (t) => count(t.log.head) },
  { label: "Size", show: (t) => bytes(t.log.bytes) },
  status.nodes.length > 1 && { label: "Replicas", show: (t) => count(Math.max(1, t.settings.replicas)) },
  { label: "Epoch", kind: "code", show: (t) => t.log.epoch },
  { label: "Readers", show: (t) => count(t.log.readers) },
  {
    label: "Slowest reader",
    kind: "text",
    show: ({ log: { slowest, readers } }) =>
      (slowest ? [link("session", slowest.session_id, slowest.client_id), `, ${count(slowest.behind)} behind`] : readers > 0 && "up to date"),
    tone: ({ log }) => (log.slowest ? "warn" : "faint"),
  },
], rows, (t) => t.topic));

const listsOf = (status) => [
  busiestTopics(status),
  replayTopics(status),
  status.groups.length > 0 && top({
    id: "groups", title: "Consumer groups", rows: byLag(status.groups), total: status.groups.length, remark: isPartial(status) && INCOMPLETE, all: ["All groups", addressOf("groups")],
  }, groupTable),
  regionSection(status),
  status.nodes.length > 1 && section({ id: "nodes", title: "Nodes", actions: h("a", { href: addressOf("cluster") }, "Cluster") }, nodeTable(status)),
  top({
    id: "sessions",
    title: "Clients",
    rows: status.slowest_sessions,
    total: sum(status.statuses, (node) => node.sessions),
    remark: status.slow_sessions_total > 0 && `${count(status.slow_sessions_total)} slow`,
    all: ["All clients", addressOf("clients")],
    nothing: noClients(),
  }, sessionTable),
];

export const overviewPage = () => [
  heading({ title: "Overview" }),
  loaded(pollStatus(), (status) => {
    const isAlone = status.nodes.length < 2;
    return h("div", { id: "content" },
      !isAlone && status.statuses.length > 0 && section({ id: "all", title: "All nodes", remark: "cluster totals; the tables below also cover all nodes" }, clusterFigures(status)),
      section({ id: "own", title: `Node ${visible(status.node.node_id)}`, remark: !isAlone && "metrics for this node only" }, graphsOf(status), ownFigures(status)),
      status.lists_age_ms === null ? section({ title: "Topics and clients" }, empty("Loading…")) : listsOf(status));
  }),
];
