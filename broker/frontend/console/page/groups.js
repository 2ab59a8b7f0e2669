// SPDX-License-Identifier: Apache-2.0
// Consumer groups: what belfry groups and belfry group show print.
import { pollCall, pollStatus } from "./api.js";
import { nodeColumn } from "./clients.js";
import { deadLetterSection } from "./dead_letters.js";
import { h } from "./dom.js";
import { age, count, duration, plural, sentence, visible } from "./format.js";
import { graph } from "./graph.js";
import { doubtAbout, listing, unknown } from "./incomplete.js";
import { badge, code, empty, facts, figure, growingLimit, hasUsers, heading, loaded, note, section, table } from "./parts.js";
import { pendingSection } from "./pending.js";
import { filterLink, link } from "./routes.js";

const WORKER_STATES = { working: "working", silent: "unresponsive", overdue: "past its deadline", pulled: "pulls over HTTP" };

const groupBadges = ({ stuck, recent_loss }) => [recent_loss && badge("lost messages", "bad"), stuck > 0 && badge(`${count(stuck)} stuck`, "warn")];

/** Both complete a sentence whose subject is the group. */
export const stuckText = ({ stuck }) => `has ${plural(stuck, "stuck message")}, with three or more failed delivery attempts`;
export const lossText = ({ lost }) => `has recently lost messages before its workers processed them${lost > 0 ? ` (${count(lost)} in total)` : ""}`;

/** `isBrief`: for half of the page's width. */
export const groupTable = (groups, { isBrief } = {}) => table([
  { label: "Group", kind: "name", show: (g) => link("group", g.group) },
  groups.some((g) => g.stuck > 0 || g.recent_loss) && { label: "Attention", kind: "text", show: (g) => (g.stuck > 0 || g.recent_loss) && groupBadges(g) },
  !isBrief && { label: "Filter", kind: "text", show: (g) => filterLink(g.filter, "wildcard") },
  !isBrief && nodeColumn(),
  { label: "Workers", show: (g) => count(g.workers_total) },
  { label: "Lag", show: (g) => count(g.lag) },
  !isBrief && { label: "Oldest unacked", show: (g) => g.lag > 0 && age(g.oldest_ms), tone: (g) => g.oldest_ms > 60_000 && "warn" },
  !isBrief && { label: "In flight", show: (g) => count(g.open) },
  { label: "Dead letters", show: (g) => (g.dead_waiting === null ? "unknown" : count(g.dead_waiting)), tone: () => "warn" },
  !isBrief && groups.some((g) => g.problem) && { label: "Problem", kind: "text", show: (g) => visible(g.problem), tone: () => "warn" },
], groups, (g) => g.group);

const needsAttention = ({ stuck, recent_loss, problem }) => stuck > 0 || recent_loss || problem !== "";
export const byUrgency = (groups) => [...groups].sort((a, b) => needsAttention(b) - needsAttention(a) || b.lag - a.lag);

export const noGroups = () => (hasUsers() ? "There are no consumer groups that you may see."
  : ["There are no consumer groups yet. To start one: ", code("belfry sub 'orders.>' --group billing")]);

export function groupsPage() {
  const { limit, more } = growingLimit("groups", 100);
  return [
    heading({ title: "Consumer groups" }),
    h("div", { id: "list" }, loaded(pollStatus(), (status) => [
      status.lists_age_ms === null ? empty("Loading…")
        : listing({ rows: byUrgency(status.groups).slice(0, limit), stored: true, whether: "there are consumer groups", nothing: noGroups() }, groupTable),
      status.groups.length > limit && more,
    ])),
  ];
}

function groupView(group) {
  const { settings, dead_waiting } = group;
  const samples = [...group.lag_history.map(({ age_ms, lag }) => ({ ageMs: age_ms, value: lag })), { ageMs: 0, value: group.lag }];
  const hasLetters = dead_waiting !== 0;
  return [
    group.problem && note(sentence(group.problem), "bad"),
    group.recent_loss && note(`This group ${lossText(group)}. Usually retention has removed them first: check the settings of its topics, and its workers.`, "bad"),
    group.stuck > 0 && note(`This group ${stuckText(group)}. See its pending messages below.`, "warn"),
    h("div.graphs",
      graph({ label: "Lag", value: count(group.lag), remark: group.lag > 0 ? `oldest unacknowledged for ${age(group.oldest_ms)}` : "all acknowledged", samples, nowMs: Date.now(), write: count }),
      h("div.figures",
        figure({ label: "In flight", value: count(group.open), remark: `${count(group.retrying)} awaiting redelivery` }),
        figure({ label: "Acknowledged", value: count(group.done), remark: plural(group.failed, "failed attempt") }),
        figure({ label: "Dead letters", value: dead_waiting === null ? "unknown" : count(dead_waiting), remark: `${count(group.dead_retrying)} being retried`, valueTone: hasLetters && "warn" }),
        figure({ label: "Lost", value: group.lost === 0 && group.gaps > 0 ? "some" : count(group.lost), remark: `in ${plural(group.gaps, "gap")}`, valueTone: group.recent_loss && "bad", tone: group.gaps > 0 && "warn" }))),
    pendingSection(group),
    deadLetterSection(group),
    h("div.columns.wide",
      section({ id: "workers", title: "Workers", remark: group.workers_total > group.workers.length ? `${group.workers.length} of ${count(group.workers_total)}` : "" },
        group.workers.length === 0 ? empty("No worker is connected, so messages wait.") : table([
          { label: "Worker", kind: "name", show: (w) => link("client", w.name) },
          { label: "State", kind: "text", show: (w) => WORKER_STATES[w.state] ?? w.state, tone: (w) => ["silent", "overdue"].includes(w.state) && "warn" },
          { label: "In flight", show: (w) => count(w.open) },
          { label: "Oldest", show: (w) => w.open > 0 && age(w.oldest_open_ms) },
          { label: "Acknowledged", show: (w) => count(w.done) },
          { label: "Failed", show: (w) => count(w.failed), tone: () => "warn" },
        ], group.workers, (w) => w.name)),
      section({ id: "settings", title: "Settings" }, facts([
        ["Filter", filterLink(group.filter, "wildcard")],
        ["Runs on", link("node", group.node_id)],
        ["Deadline", duration(settings.deadline_ms)],
        ["Attempts", settings.tries > 0 ? `at most ${count(settings.tries)}` : "no limit"],
        ["Backoff", duration(settings.backoff_ms)],
        ["Order", settings.order_by_key && "by key"],
        ["Expires", settings.expire_after_ms > 0 && `after ${duration(settings.expire_after_ms)} without workers`],
        ["Dead letters", settings.dead_letter && link("topic", settings.dead_letter)],
      ]))),
  ];
}

export function groupPage({ name }) {
  const found = pollCall("GetGroup", { group: name }, { periodMs: 1000 });
  const doubt = doubtAbout({ stored: true });
  return [
    heading({ parent: ["Consumer groups", "groups"], title: name, badges: found.data && [badge(plural(found.data.workers_total, "worker")), groupBadges(found.data)] }),
    found.error?.code !== "NOT_FOUND" ? loaded(found, groupView, doubt ? `Waiting for the group: ${doubt}…` : undefined)
      : doubt ? unknown("this group exists", doubt) : empty(sentence(found.error.message)),
  ];
}
