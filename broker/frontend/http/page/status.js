// SPDX-License-Identifier: Apache-2.0
// Asks /status.json?cluster once a second and shows it, or one topic or session: "#/topic/NAME", "#/session/ID". Names of
// topics and clients come from strangers: every text is set as text, never as HTML.
"use strict";

const PERIOD_MS = 1000;
const PATIENCE_MS = 5000; // for one answer
const SPAN_MS = 300_000; // of a graph
const ROWS_AT_FIRST = 10; // of a table; the rest shows when asked for

const byId = (id) => document.getElementById(id);
const sum = (items, read) => items.reduce((all, item) => all + read(item), 0);

// ---- how things are written

const whole = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const tenths = new Intl.NumberFormat("en", { minimumFractionDigits: 1, maximumFractionDigits: 1 });
const count = (n) => whole.format(n);
const rate = (n) => (n > 0 && n < 99.95 ? tenths : whole).format(n);
const milliseconds = (us) => `${tenths.format(us / 1000)} ms`;
const plural = (n, noun) => `${count(n)} ${noun}${n === 1 ? "" : "s"}`;
const websockets = (n) => (n > 0 ? `, ${plural(n, "WebSocket")}` : "");

function bytes(n) {
  let unit = 0;
  for (; n >= 1023.95 && unit < 4; ++unit) n /= 1024;
  return `${(unit === 0 ? whole : tenths).format(n)} ${["B", "KiB", "MiB", "GiB", "TiB"][unit]}`;
}

const clock = (ms) => new Date(ms).toLocaleTimeString([], { hour12: false });

function age(ms) {
  const seconds = Math.floor(ms / 1000);
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 86400) return `${Math.floor(seconds / 3600)} h ${Math.floor(seconds / 60) % 60} min`;
  return `${Math.floor(seconds / 86400)} d ${Math.floor(seconds / 3600) % 24} h`;
}

// Characters that show nothing, or that turn the writing around them, become visible.
const visible = (text) =>
  text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, (c) => `\\u{${c.codePointAt(0).toString(16)}}`);

// ---- pieces of the page

function element(tag, name, text) {
  const made = document.createElement(tag);
  if (name) made.className = name;
  if (text !== undefined) made.textContent = text;
  return made;
}

// Only what has changed is touched, so that a reader can select text.
function setText(where, text) {
  if (where.textContent !== text) where.textContent = text;
}
function setClass(where, name) {
  if (where.className !== name) where.className = name;
}
function setChildren(where, wanted) {
  const same = wanted.length === where.children.length && wanted.every((item, i) => item.isEqualNode(where.children[i]));
  if (!same) where.replaceChildren(...wanted);
}

// To the view of one topic or session.
const addressOf = (kind, name) => `#/${kind}/${encodeURIComponent(name)}`;

// What says that there is nothing stands back.
const NOTHING = /^(0|0 B|–)$/;

// A table in a section of the page. Each column: its label, its class, and what it shows of a row; by what the row
// holds, `tone` may give it another class, and `link` an address.
class Table {
  constructor(id, columns) {
    this.section = byId(id);
    this.columns = columns;
    this.table = this.section.querySelector("table");
    this.more = element("button", "more");
    this.more.addEventListener("click", () => {
      this.whole = !this.whole;
      this.show(this.rows, this.total);
    });
    this.table.after(this.more);
    const head = this.table.createTHead().insertRow();
    for (const { label, kind } of columns) {
      const cell = element("th", kind, label);
      cell.scope = "col";
      head.append(cell);
    }
    this.body = this.table.createTBody();
  }

  show(all, total) {
    Object.assign(this, { rows: all, total });
    const rows = this.whole ? all : all.slice(0, ROWS_AT_FIRST);
    this.table.hidden = all.length === 0;
    this.section.querySelector(".empty").hidden = all.length !== 0;
    this.more.hidden = all.length <= ROWS_AT_FIRST;
    setText(this.more, this.whole ? "show fewer" : `show all ${all.length}`);
    setText(this.section.querySelector("h2 small"),
            [rows.length < total ? `${rows.length} of ${this.atMost ? "up to " : ""}${count(total)}` : "", this.remark]
              .filter(Boolean).join(", "));
    while (this.body.rows.length > rows.length) this.body.deleteRow(-1);
    while (this.body.rows.length < rows.length) {
      const row = this.body.insertRow();
      for (const { label, link } of this.columns) {
        const cell = row.insertCell();
        cell.dataset.label = label;
        if (link) cell.append(element("a"));
      }
    }
    rows.forEach((row, i) => this.columns.forEach((column, k) => this.fill(this.body.rows[i].cells[k], column, row)));
  }

  fill(cell, { kind = "", show, tone, link }, row) {
    const text = show(row);
    setText(link ? cell.firstChild : cell, text);
    if (link && cell.firstChild.getAttribute("href") !== link(row)) cell.firstChild.href = link(row);
    setClass(cell, `${kind} ${NOTHING.test(text) ? "none" : tone ? tone(row) : ""}`.trim());
    if (/name|text/.test(kind)) cell.title = text;
  }
}

// One number with what belongs to it.
class Figure {
  constructor(label, unit = "", place = "figures") {
    this.box = element("div", "figure");
    this.value = document.createTextNode("");
    const strong = element("strong");
    strong.append(this.value, element("small", "", unit));
    this.note = element("p");
    this.box.append(element("h2", "", label), strong, this.note);
    byId(place).append(this.box);
  }

  show(value, note, tone = "") {
    if (this.value.data !== value) this.value.data = value;
    setText(this.note, note);
    setClass(this.note, tone);
  }
}

const svg = (tag, name) => {
  const made = document.createElementNS("http://www.w3.org/2000/svg", tag);
  made.setAttribute("class", name);
  return made;
};

// A round number at or above `most`. Units are `step` times the one before.
function scaleOf(most, step) {
  let unit = 1;
  while (most / unit >= step) unit *= step;
  for (let nought = unit; ; nought *= 10) {
    const fits = [1, 1.5, 2, 3, 4, 6, 8].find((digit) => digit * nought >= most);
    if (fits) return fits * nought;
  }
}

// A figure with the last minutes of its value. `write` is how a value is written, with its unit.
class Graph extends Figure {
  constructor(label, unit, write, step = 10) {
    super(label, unit, "graphs");
    Object.assign(this, { write, step });
    this.plot = element("div", "plot");
    this.chart = svg("svg", "chart");
    this.chart.setAttribute("viewBox", "0 0 1000 100");
    this.chart.setAttribute("preserveAspectRatio", "none");
    this.chart.setAttribute("aria-hidden", "true");
    this.area = svg("path", "area");
    this.line = svg("path", "line");
    this.mark = svg("path", "mark");
    this.chart.append(this.area, this.line, this.mark);
    this.top = element("span", "top");
    this.at = element("span", "at");
    this.plot.append(this.chart, this.top, this.at, element("span", "from", "5 min ago"), element("span", "to", "now"));
    this.box.append(this.plot);
    this.plot.addEventListener("pointermove", (event) => this.point(event.offsetX / this.plot.clientWidth));
    this.plot.addEventListener("pointerleave", () => this.point(null));
  }

  // `values` at `times`, both of the same length; `now` in the same milliseconds, which is `clock` by the clock.
  draw(times, values, now, clock) {
    const top = scaleOf(Math.max(1, ...values), this.step);
    const points = values.map((value, i) => ({
      x: 1000 * (1 - (now - times[i]) / SPAN_MS), y: 100 - (98 * value) / top, value, time: clock - (now - times[i]),
    }));
    this.points = points.filter(({ x }) => x >= 0);
    const path = this.points.map(({ x, y }) => `${x.toFixed(1)},${y.toFixed(1)}`).join(" L");
    const [first, last] = [this.points[0], this.points.at(-1)];
    this.line.setAttribute("d", path && `M${path} H1000`);
    this.area.setAttribute("d", path && `M${first.x.toFixed(1)},100 L${path} H1000 V100 Z`);
    setText(this.top, last ? this.write(top) : "");
    this.point(this.pointed);
  }

  // What was there, for who points at it; `part` of the width.
  point(part = null) {
    this.pointed = part;
    const distance = ({ x }) => Math.abs(x - 1000 * part);
    const near = part === null ? undefined : this.points?.reduce((a, b) => (distance(b) < distance(a) ? b : a), this.points[0]);
    this.mark.setAttribute("d", near ? `M${near.x.toFixed(1)},0 V100` : "");
    setText(this.at, near ? `${this.write(near.value)} at ${clock(near.time)}` : "");
  }
}

// ---- what is shown

const perS = (n) => `${rate(n)} /s`;
const figures = {
  in: new Graph("Messages in", " /s", perS),
  out: new Graph("Deliveries", " /s", perS),
  lost: new Graph("Messages lost", " /s", perS),
  memory: new Graph("Memory", "", bytes, 1024),
  sessions: new Figure("Sessions"),
  cpu: new Figure("CPU", " %"),
  store: new Figure("Store"),
  holders: new Figure("Ephemeral key holders"),
};
const sums = {
  in: new Figure("Messages in", " /s", "sums"),
  out: new Figure("Deliveries", " /s", "sums"),
  sessions: new Figure("Sessions", "", "sums"),
  copies: new Figure("Replicas", "", "sums"),
};

const topicName = { label: "Topic", kind: "name", show: (t) => visible(t.topic), link: (t) => addressOf("topic", t.topic) };
const topics = new Table("topics", [
  topicName,
  { label: "Rate", show: (t) => `${rate(t.messages_in_per_s)} /s` },
  { label: "Messages", show: (t) => count(t.messages_in) },
  { label: "Subscribers", show: (t) => count(t.subscribers) },
  { label: "Last publish", kind: "quiet", show: (t) => (t.ago_ms < 3000 ? "now" : `${age(t.ago_ms)} ago`) },
]);

const replay = new Table("replay", [
  topicName,
  { label: "First offset", kind: "offset", show: (t) => count(t.log.floor) },
  { label: "Next offset", kind: "offset", show: (t) => count(t.log.head) },
  { label: "Size", show: (t) => bytes(t.log.bytes) },
  { label: "Replicas", kind: "node", show: (t) => count(Math.max(1, t.settings.replicas)) },
  { label: "Epoch", kind: "code", show: (t) => t.log.epoch },
  { label: "Readers", show: (t) => count(t.log.readers) },
  {
    label: "Slowest reader",
    kind: "text",
    show: ({ log }) =>
      log.slowest ? `${visible(log.slowest.client_id)}, ${count(log.slowest.behind)} behind`
      : log.readers > 0 ? "up to date" : "–",
    tone: ({ log }) => (log.slowest ? "warn" : "quiet"),
  },
]);

const groups = new Table("groups", [
  { label: "Group", kind: "name", show: (g) => visible(g.group) },
  { label: "Filter", kind: "text", show: (g) => visible(g.filter) },
  { label: "Node", kind: "text node", show: (g) => visible(g.node_id) },
  { label: "Workers", show: (g) => count(g.workers_total) },
  { label: "Lag", show: (g) => count(g.lag) },
  { label: "Oldest unacked", show: (g) => (g.lag === 0 ? "–" : age(g.oldest_ms)), tone: (g) => (g.oldest_ms > 60_000 ? "warn" : "") },
  { label: "In flight", show: (g) => count(g.open) },
  { label: "Dead letters", show: (g) => count(g.dead), tone: () => "warn" },
  { label: "Problem", kind: "text", show: (g) => visible(g.problem) || "–", tone: () => "warn" },
]);

const stateOf = (s) => (s.state === "SESSION_STATE_PARKED" ? "awaiting reconnect" : "connected") + (s.slow ? ", slow" : "");
const sessions = new Table("sessions", [
  { label: "Client", kind: "name", show: (s) => visible(s.client_id), link: (s) => addressOf("session", s.session_id) },
  { label: "Node", kind: "text node", show: (s) => visible(s.node_id) },
  { label: "Address", kind: "text", show: (s) => visible(s.address) },
  {
    label: "State",
    kind: "text",
    show: stateOf,
    tone: (s) => (s.slow ? "warn" : ""),
  },
  { label: "Subscriptions", show: (s) => count(s.subscriptions) },
  { label: "Queued", show: (s) => count(s.queued_messages) },
  { label: "Queue size", show: (s) => bytes(s.queued_bytes) },
  { label: "Oldest", show: (s) => (s.queued_messages > 0 ? age(s.oldest_ms) : "–") },
  { label: "Lost", show: (s) => count(s.dropped), tone: (s) => (s.dropped > 0 ? "warn" : "") },
]);

// What another node says of itself, or of the link to it.
const ofLink = (link, read) => (link ? read(link) : "–");
const nodes = new Table("nodes", [
  { label: "Node", kind: "name", show: (n) => visible(n.node_id) },
  { label: "Region", kind: "text place", show: (n) => visible(n.region ?? "") || "–" },
  { label: "Zone", kind: "text place", show: (n) => visible(n.zone ?? "") || "–" },
  {
    label: "State",
    kind: "text",
    show: (n) => (n.state === "self" ? "this node" : n.state),
    tone: (n) => (n.state === "down" || n.state === "joining" ? "warn" : ""),
  },
  { label: "Messages in", show: (n) => ofLink(n.status, (s) => perS(s.messages_in_per_s)) },
  { label: "Deliveries", show: (n) => ofLink(n.status, (s) => perS(s.deliveries_out_per_s)) },
  { label: "Sessions", show: (n) => ofLink(n.status, (s) => count(s.sessions)) },
  { label: "Memory", show: (n) => ofLink(n.status, (s) => bytes(s.memory_used)) },
  {
    label: "Shards in sync",
    show: ({ copies }) => ofLink(copies, ({ whole, groups }) => (whole < groups ? `${whole} of ${groups}` : count(groups))),
    tone: ({ copies }) => (copies?.whole < copies?.groups ? "warn" : ""),
  },
  { label: "Round trip", show: (n) => ofLink(n.sending, (l) => milliseconds(l.round_trip_us)) },
  { label: "Queued", show: (n) => ofLink(n.sending, (l) => count(l.queued_messages)) },
  {
    label: "Lost",
    show: (n) => ofLink(n.sending, (l) => count(l.lost)),
    tone: (n) => (n.sending?.lost > 0 ? "warn" : ""),
  },
  { label: "Problem", kind: "text", show: (n) => visible(n.problem) || "–" },
]);

// The regions of the nodes, as this node sees them; its own comes first. Nodes that have stopped as planned are not missed.
function regionsOf(all) {
  const names = new Set(all.filter((n) => n.region && n.state !== "left").map((n) => n.region));
  return [...names].map((name) => {
    const members = all.filter((n) => n.region === name);
    const up = members.filter((n) => ["self", "up", "drained"].includes(n.state));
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

const regions = new Table("regions", [
  { label: "Region", kind: "name", show: (r) => visible(r.name) },
  {
    label: "State",
    kind: "text",
    show: (r) => (r.own ? "this region" : r.up > 0 ? "up" : "cut off"),
    tone: (r) => (r.up > 0 ? "" : "bad"),
  },
  { label: "Nodes up", show: (r) => `${count(r.up)} of ${count(r.known)}`, tone: (r) => (r.up < r.known ? "warn" : "") },
  { label: "Round trip", show: (r) => (r.round_trip_us > 0 ? milliseconds(r.round_trip_us) : "–") },
  { label: "Before compression", show: (r) => (r.own ? "–" : bytes(r.before)) },
  { label: "After compression", show: (r) => (r.own ? "–" : bytes(r.after)) },
]);
regions.remark = "round trips from this node, and the bytes that it has sent";

// Of a number that rises, in a second, since the look before; 0 if that was of another process.
function perSecond(now, before, read) {
  const ms = before ? now.node.uptime_ms - before.node.uptime_ms : 0;
  return ms > 0 ? Math.max(0, ((read(now.node) - read(before.node)) * 1000) / ms) : 0;
}

function showNode(status, before) {
  const { node } = status;
  document.title = `${visible(node.node_id)} · Belfry`;
  setText(byId("node"), visible(node.node_id));
  const about = [`Belfry ${node.version}`, `up ${age(node.uptime_ms)}`];
  const { region, zone } = status.nodes.find(({ state }) => state === "self") ?? {};
  if (zone) about.splice(1, 0, `zone ${visible(zone)}`);
  if (region) about.splice(1, 0, `region ${visible(region)}`);
  if (node.cluster_id) about.splice(1, 0, `cluster ${visible(node.cluster_id)}`);
  setText(byId("about"), about.join(" · "));

  const { history } = status;
  const draw = (graph, values) => graph.draw(history.uptime_ms, values, node.uptime_ms, status.time_unix_ms);
  figures.in.show(rate(node.messages_in_per_s), `${count(node.messages_in)} since startup`);
  draw(figures.in, history.messages_in_per_s);
  figures.out.show(rate(node.deliveries_out_per_s), `${count(node.deliveries_out)} since startup`);
  draw(figures.out, history.deliveries_out_per_s);
  const lost = history.dropped_per_s.at(-1) ?? 0;
  const gaps = node.dropped > 0 ? `, reported in ${plural(node.gaps_out, "gap")}` : "";
  figures.lost.show(rate(lost), `${count(node.dropped)} since startup${gaps}`, lost > 0 ? "warn" : "");
  draw(figures.lost, history.dropped_per_s);

  const limit = node.memory_limit;
  // From there on queues are shed.
  const full = limit > 0 && node.memory_used >= 0.7 * limit;
  figures.memory.show(bytes(node.memory_used), limit > 0 ? `of ${bytes(limit)}` : "no limit", full ? "warn" : "");
  draw(figures.memory, history.memory_used);

  const parked = node.sessions_parked > 0 ? `, ${count(node.sessions_parked)} awaiting reconnect` : "";
  figures.sessions.show(count(node.sessions), plural(node.subscriptions, "subscription") + websockets(node.websockets) + parked);
  figures.cpu.show(whole.format(perSecond(status, before, (n) => n.cpu_us) / 1e4), `of one CPU core, ${plural(node.reactors, "reactor")}`);
  const { store } = node;
  figures.store.box.hidden = store.state === "none";
  // Topics with copies count on the node that leads them.
  const takes = status.nodes[0]?.copies ? "leader of " : "";
  figures.store.show(store.state, `${takes}${plural(store.topics, "topic")}, ${bytes(store.free_bytes)} free`,
                     store.state === "serving" ? "" : "bad");
  figures.holders.box.hidden = !(store.holders > 0 || store.holders_gone > 0);
  figures.holders.show(count(store.holders), `clients with presence or leases, ${count(store.holders_gone)} timed out`);
}

// What the nodes that answer say, together.
function showSums({ node, nodes, statuses }) {
  const alone = nodes.length < 2;
  byId("own").querySelector("h2").hidden = alone;
  setText(byId("own").querySelector("span"), `Node ${visible(node.node_id)}`);
  byId("all").hidden = alone;
  const across = `across ${plural(statuses.length, "node")}`;
  const show = (figure, write, read, more = "") => figure.show(write(sum(statuses, read)), across + more);
  show(sums.in, rate, (s) => s.messages_in_per_s);
  show(sums.out, rate, (s) => s.deliveries_out_per_s);
  show(sums.sessions, count, (s) => s.sessions, websockets(sum(statuses, (s) => s.websockets ?? 0)));
  const copies = nodes.map((one) => one.copies).filter(Boolean);
  const missing = sum(copies, ({ groups, whole }) => groups - whole);
  sums.copies.box.hidden = copies.length === 0;
  sums.copies.show(missing > 0 ? "degraded" : "in sync",
                   missing > 0 ? `${count(missing)} of ${count(sum(copies, (c) => c.groups))} shard replicas are out of sync` : `on ${plural(copies.length, "node")}`,
                   missing > 0 ? "warn" : "");
}

function showLists(status) {
  for (const section of byId("content").querySelectorAll("section")) section.hidden = status.lists_age_ms === null;
  for (const topic of status.busiest_topics) topic.ago_ms = status.time_unix_ms - topic.last_published_unix_ms;
  // A topic that is published to through several nodes counts for each.
  topics.atMost = status.statuses.length > 1;
  topics.show(status.busiest_topics, status.topics_total);
  const partial = status.replay_incomplete || status.missing_nodes.length > 0;
  replay.remark = groups.remark = partial ? "incomplete: some shards or nodes are unavailable" : "";
  replay.show(status.replay_topics, status.replay_topics_total);
  if (partial) replay.section.querySelector(".empty").hidden = true;
  groups.show(status.groups.sort((a, b) => b.lag - a.lag), status.groups.length);
  groups.section.hidden = status.groups.length === 0;
  sessions.remark = status.slow_sessions_total > 0 ? `${count(status.slow_sessions_total)} slow` : "";
  sessions.show(status.slowest_sessions, sum(status.statuses, (node) => node.sessions));
  for (const node of status.nodes) node.status = status.statuses.find(({ node_id }) => node_id === node.node_id);
  nodes.show(status.nodes, status.nodes.length);
  nodes.section.hidden = status.nodes.length < 2;
  nodes.section.classList.toggle("unlabelled", !status.nodes.some((node) => node.region || node.zone));
  const known = regionsOf(status.nodes);
  regions.show(known, known.length);
  regions.section.hidden = nodes.section.hidden || known.length === 0;
  for (const id of ["replay", "groups", "sessions"]) byId(id).classList.toggle("alone", status.nodes.length < 2);
}

// Sentences above all else: [text, tone].
function showNotices(notices) {
  setChildren(byId("notices"), notices.map(([text, tone]) => element("li", tone, text)));
}

function noticesOf(status) {
  const { node } = status;
  const notices = node.reasons.map((reason) => [visible(reason), node.ready ? "warn" : "bad"]);
  // Those of this node are among its reasons.
  for (const { node_id, store } of status.statuses) {
    if (node_id === node.node_id || !["full", "offline"].includes(store.state)) continue;
    notices.push([`The store of node ${visible(node_id)} is ${store.state}: ${visible(store.reason)}.`, "warn"]);
  }
  if (status.lists_age_ms === null) {
    notices.push(["Topics and sessions are still loading.", "warn"]);
  } else if (status.lists_age_ms > 10_000) {
    const asOf = clock(status.time_unix_ms - status.lists_age_ms);
    notices.push([`Topics and sessions were last updated at ${asOf}: the node has very many of them, or an I/O thread is stuck (see healthz).`, "warn"]);
  }
  for (const { node_id, reason } of status.missing_nodes) {
    notices.push([`The topics and sessions of node ${visible(node_id)} are not shown: ${reason}.`, "warn"]);
  }
  if (status.busiest_topics.some((topic) => topic.incomplete)) {
    notices.push(["A node has more topics than it tracks statistics for. Raise limits.topics to see them all.", "warn"]);
  }
  return notices;
}

// ---- one topic or session, as `belfry topic show` and `belfry session show`: [label, text, tone]

function keepsOf({ settings, settings_from, settings_filter }) {
  const source = {
    configuration: `from the configuration for ${visible(settings_filter)}`,
    run_time_filter: `set for the filter ${visible(settings_filter)}`,
    run_time: "set for this topic",
  };
  const keeps = [settings.replay];
  if (settings.replay === "disk") keeps.push(settings.durability);
  if (settings.replicas > 1) keeps.push(settings.replay === "disk" ? `${settings.replicas} replicas` : `on one of ${settings.replicas} nodes`);
  if (settings.replay !== "none") {
    if (settings.retain_age_ms > 0) keeps.push(`retained for ${age(settings.retain_age_ms)}`);
    if (settings.retain_bytes > 0) keeps.push(`up to ${bytes(settings.retain_bytes)}`);
    if (settings.retain_messages > 0) keeps.push(`up to ${plural(settings.retain_messages, "message")}`);
    if (settings.keys > 0) keeps.push(`key-value store of up to ${plural(settings.keys, "key")}`);
  }
  return [...keeps, source[settings_from] ?? "by default"].join(", ");
}

function linesOfTopic(topic, now) {
  const { log } = topic;
  const ago = age(Math.max(0, now - topic.last_published_unix_ms));
  const published = `${topic.incomplete ? "at least " : ""}${plural(topic.messages_in, "message")}, ${perS(topic.messages_in_per_s)}, most recent ${ago} ago`;
  const lines = [
    ["Subscribers", `${count(topic.subscribers)} on ${plural(topic.nodes, "node")}`],
    ["Published", topic.last_published_unix_ms > 0 ? published : "nothing in the last ten minutes"],
    ["Replay", keepsOf(topic)],
  ];
  if (log) {
    const offsets = log.floor === log.head ? `empty, next offset ${count(log.head)}` : `offsets ${count(log.floor)} to ${count(log.head - 1)}`;
    lines.push(["Log", `epoch ${log.epoch}, ${offsets}, ${bytes(log.bytes)}`]);
    const { keys } = topic.settings;
    if (keys > 0) lines.push(["Entries", `${count(log.values)} of up to ${plural(keys, "key")}`, log.values >= keys ? "warn" : undefined]);
  }
  if (log?.readers > 0) {
    const { slowest } = log;
    lines.push(["Readers", count(log.readers) + (slowest ? "" : ", all up to date")]);
    if (slowest) {
      lines.push(["Slowest reader", `${visible(slowest.client_id)}, ${plural(slowest.behind, "message")} behind`, "warn",
                  addressOf("session", slowest.session_id)]);
    }
  }
  if (topic.owner) lines.push([topic.settings.replicas > 1 ? "Leader" : "Stored on", `node ${visible(topic.owner)}${log ? "" : ", which has no log for this topic yet or is not responding"}`]);
  if (topic.problem) lines.push(["Problem", topic.problem, "bad"]);
  for (const { node_id, reason } of topic.missing_nodes) lines.push(["Not included", `node ${visible(node_id)}: ${reason}`, "warn"]);
  return lines;
}

function linesOfSession(session) {
  const queued = `${plural(session.queued_messages, "message")}, ${bytes(session.queued_bytes)}`;
  return [
    ["Session", session.session_id],
    ["State", stateOf(session), session.slow ? "warn" : ""],
    ["Node", visible(session.node_id)],
    ["Address", visible(session.address)],
    ["Principal", visible(session.principal)],
    ["Library", visible(session.library)],
    ["Incarnation", session.incarnation > 0 ? String(session.incarnation) : ""],
    ["Age", age(session.age_ms) + (session.parked_ms > 0 ? `, disconnected for ${age(session.parked_ms)}` : "")],
    ["Subscriptions", count(session.subscriptions)],
    ["Queued", queued + (session.queued_messages > 0 ? `, oldest ${age(session.oldest_ms)}` : "")],
    ["Unacknowledged", bytes(session.unacknowledged_bytes)],
    ["Delivered", plural(session.delivered, "message")],
    ["Lost", plural(session.dropped, "message"), session.dropped > 0 ? "warn" : ""],
  ].filter(([, text]) => text !== "");
}

// To a topic that is not among those shown.
byId("topics").querySelector("form").addEventListener("submit", (event) => {
  event.preventDefault();
  const { value } = event.target.querySelector("input");
  if (value) location.hash = addressOf("topic", value);
});

// The part of the address that says what is looked at; null: everything.
function viewed() {
  const [, kind, name] = location.hash.match(/^#\/(topic|session)\/(.+)$/) ?? [];
  try {
    return kind ? { kind, name: decodeURIComponent(name) } : null;
  } catch {
    return null;
  }
}

function showOne({ kind, name }, { answer, refusal }, now) {
  const lines = !answer ? [["", refusal || "no response", "bad"]] : kind === "topic" ? linesOfTopic(answer, now) : linesOfSession(answer);
  setText(byId("one").querySelector("h2"), visible(answer?.client_id ?? name));
  setChildren(byId("one").querySelector("dl"), lines.flatMap(([label, text, tone = "", address]) => {
    const value = element("dd", tone, address ? undefined : text);
    if (address) value.append(Object.assign(element("a", "", text), { href: address }));
    return [element("dt", "", label), value];
  }));
}

// ---- again and again

let last = null;

function showStatus(status) {
  setClass(byId("content"), "");
  const { ready, reasons } = status.node;
  setClass(byId("state"), `state ${!ready ? "bad" : reasons.length > 0 ? "warn" : "good"}`);
  setText(byId("state"), ready ? "ready" : "not ready");
  showNode(status, last);
  showSums(status);
  showLists(status);
  showNotices(noticesOf(status));
  setText(byId("time"), `live, updated at ${clock(status.time_unix_ms)}`);
}

// `refusal`: what it said instead; none: nothing.
function showNothingNew(refusal) {
  setClass(byId("content"), "stale");
  setClass(byId("state"), "state bad");
  setText(byId("state"), refusal ? "refused" : "no response");
  const silence = last ? `has not responded since ${clock(last.time_unix_ms)}. This page shows its state at that time.` : "is not responding.";
  showNotices([[refusal || `This node ${silence} Retrying.`, "bad"]]);
  setText(byId("time"), "");
}

// The answer, or why there is none.
async function ask(page) {
  try {
    const response = await fetch(page, { signal: AbortSignal.timeout(PATIENCE_MS) });
    return response.ok ? { answer: await response.json() } : { refusal: (await response.text()).trim() };
  } catch {
    return {};
  }
}

async function look() {
  const { hash } = location;
  const view = viewed();
  const [{ answer: status, refusal }, one] = await Promise.all([
    ask("/status.json?cluster"),
    view && ask(`/${view.kind}.json?${view.kind === "topic" ? "name" : "id"}=${encodeURIComponent(view.name)}`),
  ]);
  // Somewhere else by now.
  if (location.hash !== hash) return look();
  if (status) showStatus(status);
  else showNothingNew(refusal);
  last = status ?? last;
  if (view && status) showOne(view, one, status.time_unix_ms);
  byId("one").hidden = !view;
  byId("content").hidden = Boolean(view) || !last;
}

async function watch() {
  let hurry = () => {};
  for (const change of ["hashchange", "visibilitychange"]) addEventListener(change, () => hurry());
  for (;;) {
    const next = Date.now() + PERIOD_MS;
    // A page that nobody sees asks nothing.
    if (!document.hidden) await look().catch(console.error);
    await new Promise((done) => {
      hurry = done;
      setTimeout(done, Math.max(0, next - Date.now()));
    });
  }
}
watch();
