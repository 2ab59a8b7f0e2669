// SPDX-License-Identifier: Apache-2.0
// The cluster as a picture: its nodes on a circle, those of a region side by side in one area. A node's ring is its replicas
// that are in sync, and the lines are the links of the node that serves this page, and the cuts between other nodes.
import { h } from "./dom.js";
import { milliseconds, visible } from "./format.js";
import { addressOf } from "./routes.js";

const NODE_RADIUS = 30;
// Around the nodes of a region.
const MARGIN = 58;
// Along the circle, for each node and its labels.
const ROOM = 150;
const LABEL_CHARACTERS_MAX = 16;

export const isUp = ({ state }) => ["self", "up", "drained"].includes(state);
export const toneOf = (node) => (node.state === "left" ? "faint" : node.state === "down" ? "bad"
  : !isUp(node) || node.state === "drained" || node.copies?.whole < node.copies?.groups ? "warn" : "good");

/** The pairs of node ids that have no link to each other, although the node that serves this page reaches both. */
export function cutsOf({ nodes, statuses }) {
  const reached = new Set(nodes.filter((node) => isUp(node) && node.state !== "self").map(({ node_id }) => node_id));
  const pairs = statuses.flatMap(({ node_id, unlinked_nodes }) => unlinked_nodes.map((other) => [node_id, other].sort()));
  return [...new Map(pairs.filter((pair) => pair.every((id) => reached.has(id))).map((pair) => [JSON.stringify(pair), pair])).values()];
}

// Names of machines differ at their end.
const shortened = (name) => visible(name.length > LABEL_CHARACTERS_MAX ? `…${name.slice(1 - LABEL_CHARACTERS_MAX)}` : name);
const at = (radius, angle) => ({ x: radius * Math.sin(angle), y: -radius * Math.cos(angle) });
const text = (kind, { x, y }, words) => h("text", { class: kind, x, y }, words);

function nodeMark(node) {
  const { copies, place: { x, y } } = node;
  const inSync = copies?.groups > 0 ? copies.whole / copies.groups : Number(isUp(node));
  const detail = !isUp(node) || node.state === "drained" ? node.state : copies ? `leads ${copies.leads}` : node.state === "self" ? "this node" : "up";
  return h("a.member", { key: node.node_id, href: addressOf("node", node.node_id), class: toneOf(node), "aria-label": `Node ${visible(node.node_id)}, ${detail}` },
    h("circle.disc", { cx: x, cy: y, r: NODE_RADIUS }),
    inSync > 0 && h("circle.ring", { cx: x, cy: y, r: NODE_RADIUS, pathLength: 1, "stroke-dasharray": `${inSync} 1`, transform: `rotate(-90 ${x} ${y})` }),
    text("shards", { x, y: y - 1 }, copies ? `${copies.whole}/${copies.groups}` : "–"),
    text("detail", { x, y: y + 13 }, detail),
    text("label", { x, y: y < -1 ? y - NODE_RADIUS - 9 : y + NODE_RADIUS + 17 }, shortened(node.node_id)));
}

function linkMark(from, node, isLinked) {
  const [a, b] = [from.place, node.place];
  const trip = node.sending?.round_trip_us;
  const words = !isLinked ? "no link" : trip > 0 ? milliseconds(trip) : "…";
  // Near the far end, where the lines have fanned out.
  const part = Math.max(0.5, 1 - 80 / Math.hypot(b.x - a.x, b.y - a.y));
  const [x, y] = [a.x + part * (b.x - a.x), a.y + part * (b.y - a.y)];
  return h("g.link", { key: `${from.node_id} ${node.node_id}`, class: isLinked ? "" : "broken" },
    h("title", `${visible(from.node_id)} to ${visible(node.node_id)}: ${words}`),
    h("line", { x1: a.x, y1: a.y, x2: b.x, y2: b.y }),
    h("rect", { x: x - 28, y: y - 9, width: 56, height: 18, rx: 9 }),
    text("trip", { x, y: y + 3.5 }, words));
}

// Outside the region's area: above it in the upper half of the picture, and otherwise below.
function labelPlace(members) {
  const ys = members.map(({ place }) => place.y);
  const isUpper = Math.max(...ys) < -1;
  const edge = isUpper ? Math.min(...ys) : Math.max(...ys);
  const xs = members.filter(({ place }) => Math.abs(place.y - edge) < 1).map(({ place }) => place.x);
  return { x: (Math.min(...xs) + Math.max(...xs)) / 2, y: isUpper ? edge - MARGIN - 7 : edge + MARGIN + 16 };
}

const regionMark = (name, members) => h("g.region", { key: name, class: members.some(isUp) ? "" : "broken" },
  h("path", { d: `M${members.map(({ place }) => `${place.x},${place.y}`).join(" L")} Z`, "stroke-width": 2 * MARGIN }),
  text("label", labelPlace(members), shortened(name)));

/** For an Overview. */
export function clusterMap(status) {
  const { nodes } = status;
  const regions = [...new Set(nodes.map(({ region }) => region))];
  const radius = nodes.length === 1 ? 0 : Math.max(115, (nodes.length * ROOM) / (2 * Math.PI));
  const placed = regions.flatMap((name) => nodes.filter(({ region }) => region === name)).map((node, i) => {
    // Two nodes stand side by side.
    const angle = (2 * Math.PI * i) / nodes.length - (nodes.length === 2 ? Math.PI / 2 : 0);
    return { ...node, place: at(radius, angle) };
  });
  const self = placed.find(({ state }) => state === "self");
  const margin = regions.some(Boolean) ? MARGIN + 24 : MARGIN;
  const ys = placed.map(({ place }) => place.y);
  const [top, width, height] = [Math.min(...ys) - margin, 2 * (radius + MARGIN + 10), Math.max(...ys) - Math.min(...ys) + 2 * margin];
  return h("svg.map", { viewBox: `${-width / 2} ${top} ${width} ${height}`, width: width * 1.15, role: "group", "aria-label": "The nodes of the cluster" },
    regions.filter(Boolean).map((name) => regionMark(name, placed.filter(({ region }) => region === name))),
    placed.filter((node) => node !== self && node.state !== "left").map((node) => linkMark(self, node, isUp(node))),
    cutsOf(status).map((pair) => linkMark(...pair.map((id) => placed.find(({ node_id }) => node_id === id)), false)),
    placed.map(nodeMark));
}
