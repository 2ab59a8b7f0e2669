// SPDX-License-Identifier: Apache-2.0
// The cluster and its nodes: what belfry cluster, belfry node show and belfry disk print.
import { pollCall, pollStatus } from "./api.js";
import { sessionTable } from "./clients.js";
import { clusterMap, cutsOf, isUp, toneOf } from "./cluster_map.js";
import { h } from "./dom.js";
import { age, bytes, count, joined, milliseconds, perSecond, plural, rate, sentence, sum, visible } from "./format.js";
import { groupTable } from "./groups.js";
import { badge, empty, facts, figure, heading, loaded, missingNodes, note, section, table } from "./parts.js";
import { addressOf, link } from "./routes.js";

// Measuring walks through every node's data directory.
const DISK_PERIOD_MS = 15_000;

// Each ClusterNode with its own `status`, if it has answered, and the ids of the running nodes that it is `cutFrom`.
function nodesOf(status) {
  const cuts = cutsOf(status);
  return status.nodes.map((node) => ({
    ...node,
    status: status.statuses.find(({ node_id }) => node_id === node.node_id),
    cutFrom: cuts.filter((pair) => pair.includes(node.node_id)).flat().filter((id) => id !== node.node_id),
  }));
}

const stateText = ({ state }) => (state === "self" ? "this node" : state);
const cutText = ({ cutFrom }) => (cutFrom.length > 0 ? `, no link to ${visible(joined(cutFrom))}` : "");
const shardsText = ({ whole, groups }) => (whole < groups ? `${whole} of ${groups}` : count(groups));

/** `isBrief`: for half of the page's width, with the first `rows` nodes, those with a problem first. */
export function nodeTable(status, { isBrief, rows } = {}) {
  const hasProblem = (node) => node.state !== "left" && (!isUp(node) || node.cutFrom.length > 0);
  const all = nodesOf(status);
  const nodes = all.length > rows ? all.sort((a, b) => hasProblem(b) - hasProblem(a)).slice(0, rows) : all;
  return table([
    { label: "Node", kind: "name", show: (n) => link("node", n.node_id) },
    !isBrief && nodes.some((n) => n.region) && { label: "Region", kind: "text", show: (n) => visible(n.region) },
    !isBrief && nodes.some((n) => n.zone) && { label: "Zone", kind: "text", show: (n) => visible(n.zone) },
    { label: "State", kind: "text", show: (n) => stateText(n) + cutText(n), tone: (n) => (isUp(n) ? n.cutFrom.length > 0 && "bad" : toneOf(n)) },
    { label: "Messages in", show: (n) => n.status && perSecond(n.status.messages_in_per_s) },
    !isBrief && { label: "Deliveries", show: (n) => n.status && perSecond(n.status.deliveries_out_per_s) },
    { label: "Sessions", show: (n) => n.status && count(n.status.sessions) },
    { label: "Memory", show: (n) => n.status && bytes(n.status.memory_used) },
    ...(isBrief ? [] : [
      { label: "Shards in sync", show: (n) => n.copies && shardsText(n.copies), tone: (n) => n.copies.whole < n.copies.groups && "warn" },
      { label: "Round trip", show: (n) => isUp(n) && n.sending && milliseconds(n.sending.round_trip_us) },
      { label: "Queued", show: (n) => n.sending && count(n.sending.queued_messages) },
      { label: "Lost", show: (n) => n.sending && count(n.sending.lost), tone: () => "warn" },
    ]),
  ], nodes, (n) => n.node_id);
}

// The regions of the nodes, as this node sees them; its own comes first. Nodes that have stopped as planned are not missed.
function regionsOf(all) {
  const names = new Set(all.filter((n) => n.region && n.state !== "left").map((n) => n.region));
  return [...names].map((name) => {
    const members = all.filter((n) => n.region === name);
    const up = members.filter(isUp);
    const trips = up.map((n) => n.sending?.round_trip_us).filter(Boolean);
    return {
      name,
      own: members.some((n) => n.state === "self"),
      known: members.filter((n) => n.state !== "left").length,
      up: up.length,
      round_trip_us: trips.length > 0 ? Math.min(...trips) : 0,
      before: sum(members, (n) => n.sending?.uncompressed_bytes ?? 0),
      after: sum(members, (n) => n.sending?.compressed_bytes ?? 0),
    };
  }).sort((a, b) => b.own - a.own || a.name.localeCompare(b.name));
}

function regionSection({ nodes }) {
  const regions = regionsOf(nodes);
  return nodes.length > 1 && regions.length > 0 && section({ id: "regions", title: "Regions", remark: "round trips from this node, and the bytes that it has sent" }, table([
    { label: "Region", kind: "name", show: (r) => visible(r.name) },
    { label: "State", kind: "text", show: (r) => (r.own ? "this region" : r.up > 0 ? "up" : "cut off"), tone: (r) => r.up === 0 && "bad" },
    { label: "Nodes up", show: (r) => `${count(r.up)} of ${count(r.known)}`, tone: (r) => r.up < r.known && "warn" },
    { label: "Round trip", show: (r) => r.round_trip_us > 0 && milliseconds(r.round_trip_us) },
    { label: "Before compression", show: (r) => !r.own && bytes(r.before) },
    { label: "After compression", show: (r) => !r.own && bytes(r.after) },
  ], regions, (r) => r.name));
}

export function replicaFigure({ nodes }) {
  const copies = nodes.map((node) => node.copies).filter(Boolean);
  const missing = sum(copies, ({ groups, whole }) => groups - whole);
  return copies.length > 0 && figure({
    label: "Replicas",
    value: missing > 0 ? "degraded" : "in sync",
    remark: missing > 0 ? `${count(missing)} of ${count(sum(copies, (c) => c.groups))} shard replicas are out of sync` : `on ${plural(copies.length, "node")}`,
    tone: missing > 0 && "warn",
  });
}

// `only`: the id of one node.
const diskSection = (only) => section({ id: "disks", title: "Disk use", actions: h("a", { href: addressOf("topics", "", { sort: "size" }) }, "Largest topics") },
  loaded(pollCall("GetDiskUse", {}, { periodMs: DISK_PERIOD_MS }), ({ nodes, missing_nodes, restricted }) => {
    const isMeant = ({ node_id }) => !only || node_id === only;
    return [
      missingNodes(missing_nodes.filter(isMeant), "disks"),
      nodes.some(isMeant) && table([
        { label: "Node", kind: "name", show: (d) => [link("node", d.node_id), d.problem && h("span.warn", ` ${visible(d.problem)}`)] },
        { label: "Messages and entries", show: (d) => bytes(d.table_bytes) },
        { label: "Write-ahead logs", show: (d) => bytes(d.log_bytes) },
        { label: "Preallocated", show: (d) => bytes(d.reserved_bytes) },
        { label: "Ballast", show: (d) => bytes(d.ballast_bytes) },
        { label: "Other", show: (d) => bytes(d.other_bytes) },
        { label: "Free", show: (d) => bytes(d.free_bytes) },
      ], nodes.filter(isMeant), (d) => d.node_id),
      restricted && h("p.faint", "These figures include topics that you may not see."),
    ];
  }, "Measuring…"));

export const clusterPage = () => [
  heading({ title: "Cluster" }),
  loaded(pollStatus(), (status) => {
    const known = status.nodes.filter(({ state }) => state !== "left");
    const down = known.filter((node) => !isUp(node));
    const cuts = cutsOf(status);
    const trips = known.filter((node) => isUp(node) && node.sending?.round_trip_us > 0).map((node) => node.sending.round_trip_us);
    return [
      h("div.picture",
        h("figure", clusterMap(status),
          h("figcaption", known.length > 1 ? `Rings: shards whose replica is in sync. Lines: round trips from node ${visible(status.node.node_id)}, and cut links.` : "This node runs alone.")),
        h("div.figures",
          figure({ label: "Nodes up", value: `${known.length - down.length} of ${known.length}`, remark: down.length > 0 ? `unavailable: ${visible(down.map((n) => n.node_id).join(", "))}` : `cluster ${visible(status.node.cluster_id)}`, tone: down.length > 0 && "bad" }),
          cuts.length > 0 && figure({ label: "Cut links", value: count(cuts.length), valueTone: "bad", remark: visible(cuts.map((pair) => `between ${joined(pair)}`).join("; ")) }),
          replicaFigure(status),
          trips.length > 0 && figure({ label: "Longest round trip", value: milliseconds(Math.max(...trips)), remark: `from node ${visible(status.node.node_id)}` }))),
      section({ id: "nodes", title: "Nodes" }, nodeTable(status)),
      regionSection(status),
      diskSection(),
    ];
  }),
];

const MEMORY_PARTS = [
  ["messages", "Messages", "queued for subscribers and peers, or waiting to be stored"],
  ["in_memory_topics", "In-memory topics", "their messages and entries"],
  ["connections", "Connections", "unsent output and unfinished requests"],
  ["storage", "Storage", "write buffers and caches of persistent topics"],
  ["replication", "Replication", "the heap of the Raft library"],
  ["other", "Other", "subscriptions, topics, and the fixed cost of each connection"],
];

const memorySection = ({ memory_use: use, evictions, recent_evictions: recent }) => section(
  { id: "memory", title: "Memory", remark: evictions > 0 && `${plural(evictions, "client")} evicted since startup` },
  table([
    { label: "Part", kind: "name", show: ([, label]) => label },
    { label: "Size", show: ([field]) => bytes(use[field]) },
    { label: "Holds", kind: "text", show: ([, , text]) => text, tone: () => "faint" },
  ], MEMORY_PARTS, ([field]) => field),
  recent.length > 0 && table([
    { label: "Evicted client", kind: "name", show: (e) => visible(e.client_id || e.address) },
    { label: "User", kind: "text", show: (e) => visible(e.principal) },
    { label: "Held", show: (e) => bytes(e.bytes) },
    { label: "When", show: (e) => `${age(e.age_ms)} ago` },
  ], recent.map((eviction, place) => ({ ...eviction, place })).reverse(), (e) => e.place));

function nodeView(node, status) {
  const { status: own, copies, sending, receiving } = node;
  const isHere = ({ node_id }) => node_id === node.node_id;
  const [sessions, groups] = [status.slowest_sessions.filter(isHere), status.groups.filter(isHere)];
  const sessionShare = status.restricted ? "among those that you may see" : sessions.length < own?.sessions && `${sessions.length} of ${count(own.sessions)}`;
  return [
    node.problem && note(sentence(node.problem), "bad"),
    node.cutFrom.length > 0 && note(`This node has no link to ${visible(joined(node.cutFrom))}.`, "bad"),
    own && h("div.figures",
      figure({ label: "Messages in", value: rate(own.messages_in_per_s), unit: " /s", remark: `${count(own.messages_in)} since startup` }),
      figure({ label: "Deliveries", value: rate(own.deliveries_out_per_s), unit: " /s", remark: `${count(own.dropped)} lost since startup` }),
      figure({ label: "Sessions", value: count(own.sessions), remark: plural(own.subscriptions, "subscription") }),
      figure({ label: "Memory", value: bytes(own.memory_used), remark: own.memory_limit > 0 ? `of ${bytes(own.memory_limit)}` : "no limit" })),
    section({ id: "details", title: "Details" }, facts([
      ["Version", own && `${visible(own.version)}, up ${age(own.uptime_ms)}`],
      ["Reports", own && own.reasons.length + own.warnings.length > 0 && [...own.reasons, ...own.warnings].map((text) => h("div", sentence(text))), "warn"],
      ["Region", visible(node.region)],
      ["Zone", visible(node.zone)],
      ["Client address", visible(node.client_address)],
      ["Peer address", visible(node.peer_address)],
      ["Replicas", copies && `${copies.whole} of ${plural(copies.groups, "shard")} in sync, leader of ${copies.leads}`, copies?.whole < copies?.groups && "warn"],
      ["Store", own && own.store.state !== "none" && `${own.store.state}, ${plural(own.store.topics, "topic")}, ${bytes(own.store.free_bytes)} free in ${visible(own.store.data_dir)}`],
      ["Round trip", isUp(node) && sending && milliseconds(sending.round_trip_us)],
      ["Link out", sending && `${sending.state} for ${age(sending.since_ms)}; ${count(sending.sent)} sent, ${count(sending.queued_messages)} queued, ${count(sending.lost)} lost`],
      ["Link in", receiving && `${receiving.state} for ${age(receiving.since_ms)}; ${count(receiving.received)} received`],
    ])),
    own?.memory_use && memorySection(own),
    sessions.length > 0 && section({ id: "sessions", title: "Clients", remark: sessionShare }, sessionTable(sessions)),
    groups.length > 0 && section({ id: "groups", title: "Consumer groups" }, groupTable(groups.slice(0, 100))),
    isUp(node) && diskSection(node.node_id),
  ];
}

export function nodePage({ name }) {
  const found = pollStatus();
  const node = found.data && nodesOf(found.data).find(({ node_id }) => node_id === name);
  return [
    heading({ parent: ["Cluster", "cluster"], title: name, badges: node && badge(stateText(node), toneOf(node)) }),
    loaded(found, (status) => (node ? nodeView(node, status) : empty("This node knows no node with that name."))),
  ];
}
