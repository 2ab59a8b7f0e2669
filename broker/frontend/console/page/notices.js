// SPDX-License-Identifier: Apache-2.0
// The banner above every page: what needs attention, the worst first. The nodes word their own problems.
import { cutsOf } from "./cluster_map.js";
import { h } from "./dom.js";
import { clock, plural, sentence, sum, visible } from "./format.js";
import { lossText, stuckText } from "./groups.js";
import { button } from "./parts.js";
import { addressOf } from "./routes.js";
import { redraw, refresh, watch } from "./watch.js";

// Fewer on a phone.
const shownAtFirst = () => (innerWidth < 640 ? 1 : 3);
const LISTS_AGE_MAX_MS = 10_000;
const LARGEST = ["Largest topics", addressOf("topics", "", { sort: "size" })];

const hasStoreProblem = ({ store }) => ["full", "offline"].includes(store.state);

// A notice is { text, tone, to }, where `to` is [text, address] of the page with the details.
function ofNodes({ node, statuses }) {
  const notices = [];
  // Nodes report the same problem with their own numbers.
  const seen = new Set();
  const isNew = (text) => seen.size < seen.add(text.replace(/[\d.]+/g, "")).size;
  for (const one of [node, ...statuses.filter(({ node_id }) => node_id !== node.node_id)]) {
    const name = visible(one.node_id);
    const isAboutStore = (text) => hasStoreProblem(one) && text.includes(one.store.reason);
    if (hasStoreProblem(one)) notices.push({ text: `The store of node ${name} is ${one.store.state}: ${visible(one.store.reason)}.`, tone: "bad", to: LARGEST });
    for (const text of [...one.reasons, ...one.warnings].filter((text) => !isAboutStore(text) && isNew(text))) {
      const isReason = one.reasons.includes(text);
      notices.push({
        text: one === node ? sentence(text) : `Node ${name}: ${visible(text)}.`,
        tone: (isReason && !one.ready) || /quorum is lost|has expired/.test(text) ? "bad" : "warn",
        to: isReason && statuses.length + node.cluster_nodes > 2 && ["Cluster", addressOf("cluster")],
      });
    }
  }
  return notices;
}

const ofCuts = (status) => cutsOf(status).map(([one, other]) => ({
  text: `Nodes ${visible(one)} and ${visible(other)} have no link to each other.`, to: ["Cluster", addressOf("cluster")],
}));

function ofGroup(group) {
  const about = (words, tone) => ({ text: `Consumer group ${visible(group.group)}${words}.`, tone, to: ["Group", addressOf("group", group.group)] });
  return [
    group.recent_loss && about(` ${lossText(group)}`, "bad"),
    group.problem && about(`: ${visible(group.problem)}`),
    group.stuck > 0 && about(` ${stuckText(group)}`),
  ];
}

function ofLists(status) {
  const { lists_age_ms: ageMs, groups } = status;
  const withLetters = groups.filter((group) => group.dead_waiting > 0);
  return [
    ageMs > LISTS_AGE_MAX_MS && {
      text: `The overview's lists were last updated at ${clock(status.time_unix_ms - ageMs)}: the node has very many topics or sessions, or an I/O thread is stuck (see healthz).`,
    },
    ...status.missing_nodes.map(({ node_id, reason }) => ({ text: `The topics and sessions of node ${visible(node_id)} are not shown: ${visible(reason)}.` })),
    status.busiest_topics.some((topic) => topic.incomplete) && { text: "A node has more topics than it tracks statistics for. Raise limits.topics to see them all." },
    status.slow_sessions_total > 0 && {
      text: `${plural(status.slow_sessions_total, "client is", "clients are")} slow or losing messages.`, to: ["Slow clients", addressOf("clients", "", { slow: 1 })],
    },
    ...groups.flatMap(ofGroup),
    withLetters.length > 0 && {
      text: `${plural(sum(withLetters, (group) => group.dead_waiting), "dead letter is", "dead letters are")} waiting.`,
      to: withLetters.length === 1 ? [visible(withLetters[0].group), addressOf("group", withLetters[0].group)] : ["Consumer groups", addressOf("groups")],
    },
  ].filter(Boolean);
}

function ofSilence(last, error) {
  if (error.code !== "NO_RESPONSE") return { text: [sentence(error.message), " ", button("Try again", refresh, "plain")], tone: "bad" };
  const silence = last ? `has not responded since ${clock(last.time_unix_ms)}. This page shows its state at that time.` : "is not responding.";
  return { text: `This node ${silence} Retrying.`, tone: "bad" };
}

/** For the poll of the cluster's status. */
export function banner({ data, error }) {
  const state = watch("banner");
  const notices = error ? [ofSilence(data, error)] : data ? [...ofCuts(data), ...ofNodes(data), ...ofLists(data)] : [];
  notices.sort((a, b) => (b.tone === "bad") - (a.tone === "bad"));
  const hidden = notices.length - shownAtFirst();
  const toggle = () => {
    state.all = !state.all;
    redraw();
  };
  return h("div", { id: "banner", role: "status" }, h("ul", { id: "notices", "data-list": true },
    (state.all || hidden < 2 ? notices : notices.slice(0, shownAtFirst())).map(({ text, tone = "warn", to }) =>
      h("li", { key: `${String(text).replace(/\d[\d,.:]*/g, "")} ${to?.[1]}`, class: tone }, h("span", text), to && to[1] !== location.hash && h("a", { href: to[1] }, to[0])))),
  hidden > 1 && h("p.fold", button(state.all ? "Show fewer" : `Show ${hidden} more`, toggle, "plain")));
}
