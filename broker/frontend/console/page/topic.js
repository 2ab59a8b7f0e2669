// SPDX-License-Identifier: Apache-2.0
// The page of one topic: what belfry topic show prints, and tabs for its messages.
import { call, get, pollList } from "./api.js";
import { noClient, subscriptionTable } from "./clients.js";
import { act, ask } from "./dialog.js";
import { h } from "./dom.js";
import { count, plural, rate, visible } from "./format.js";
import { entriesView, historyView } from "./history.js";
import { doubtAbout, listing, storeDoubt, unknown } from "./incomplete.js";
import {
  badge, button, empty, facts, field, figure, form, growingLimit, hasFullAccess, heading, ifFullAccess, loaded, missingNodes, note, section, tabs, textInput,
} from "./parts.js";
import { topicPublishers } from "./publishers.js";
import { aboutTopic, addressOf, filterLink, go, link, topicAddress } from "./routes.js";
import { editSettings, replayText, retentionText } from "./settings.js";
import { contentsText, entriesText, messageCount, messagesText, sizeOf, sizeParts } from "./size.js";
import { publishView, tailView } from "./tail.js";
import { doubtNote, lastPublish, unservedBadge } from "./topics.js";
import { poll } from "./watch.js";
import { isFilter, matches } from "./wildcards.js";

const PROBLEMS = { OWNER_AWAY: ", because it has no leader that this node can reach", STORE_OFFLINE: ", because its store is offline" };

function sourceOf({ settings_from, settings_filter }) {
  const rule = settings_filter.startsWith("glob:") ? filterLink(settings_filter.slice(5), "glob") : filterLink(settings_filter, "wildcard");
  const source = {
    configuration: ["the configuration, for ", rule],
    run_time_filter: ["set at run time for ", rule],
    run_time: "set at run time for this topic",
  };
  return [source[settings_from] ?? (storeDoubt() ? `the defaults, while ${storeDoubt()}` : "the defaults, because no rule matches"), " (", h("a", { href: addressOf("rules") }, "all rules"), ")"];
}

function settingsOf(topic) {
  const { settings } = topic;
  const replays = settings.replay !== "none";
  return facts([
    ["Replay", replayText(settings)],
    ["Durability", settings.replay === "disk" && settings.durability],
    ["Replicas", replays && (settings.replay === "disk" || settings.replicas <= 1 ? count(Math.max(1, settings.replicas)) : `on one of ${settings.replicas} nodes`)],
    ["Retention", replays && (retentionText(settings) || "no limit")],
    ["Key-value store", replays && settings.keys > 0 && `up to ${plural(settings.keys, "key")}`],
    ["Source", sourceOf(topic)],
  ]);
}

function stateOf(topic) {
  const { log, owner, settings } = topic;
  const published = `${topic.incomplete ? "at least " : ""}${plural(topic.messages_in, "message")}, the last ${lastPublish(topic).replace("now", "just now")}`;
  const offsets = log && (log.floor === log.head ? `empty, next offset ${count(log.head)}` : `offsets ${count(log.floor)} to ${count(log.head - 1)}`);
  return facts([
    ["Published", topic.last_published_unix_ms > 0 ? published
      : doubtAbout({ missing: topic.missing_nodes }) ? "unknown, because some nodes did not report" : "nothing in the last ten minutes"],
    ["Log", log && `${offsets}, epoch ${log.epoch}`],
    ["Entries", log && settings.keys > 0 && `${count(log.values)} of up to ${plural(settings.keys, "key")}`, log?.values >= settings.keys && "warn"],
    ["Readers", log?.readers > 0 && count(log.readers) + (log.slowest ? "" : ", all up to date")],
    ["Slowest reader", log?.slowest && [link("session", log.slowest.session_id, log.slowest.client_id), `, ${plural(log.slowest.behind, "message")} behind`], "warn"],
    [settings.replicas > 1 ? (topic.problem ? "Last known leader" : "Leader") : "Stored on", owner && ["node ", link("node", owner), !log && !topic.problem && ", which has no log for this topic yet"]],
  ]);
}

function subscribersOf(topic) {
  const { limit, more } = growingLimit(["subscribers", topic], 50);
  const why = form("filters", ({ client }) => go(addressOf("client", client, aboutTopic(topic))),
    field("Is a client missing? Ask why", textInput("client", { required: true, placeholder: "client, user or session" })), h("button", "Ask"));
  return section({ id: "subscribers", title: "Subscribers" },
    loaded(pollList("ListSubscriptions", { topic }, { limit }), (found) => [
      // Consumer groups subscribe too, and need their shards.
      listing({ rows: found.items, missing: found.missing, stored: true, whether: "this topic has subscribers", nothing: `${noClient()} subscribes to this topic.` },
        (rows) => subscriptionTable(rows, { topic })),
      found.more && more,
    ]),
    why);
}

function summaryOf(topic) {
  const { log, problem, settings } = topic;
  const isPartial = doubtAbout({ missing: topic.missing_nodes }) !== "";
  const partial = { remark: "on the nodes that have reported", tone: "warn" };
  return [
    h("div.figures",
      figure({ label: "Rate", value: rate(topic.messages_in_per_s), unit: " /s", remark: "over the last 10 seconds", ...(isPartial && partial) }),
      figure({ label: "Subscribers", value: count(topic.subscribers), remark: `on ${plural(topic.nodes, "node")}`, ...(isPartial && partial) }),
      (log || problem) && figure({ label: "Stored messages", value: log ? count(messageCount(log)) : "unknown", remark: replayText(settings) }),
      sizeOf(topic) && figure({ label: settings.replicas > 1 ? "Size of each replica" : "Size", value: sizeOf(topic), remark: sizeParts(topic) })),
    h("div.columns",
      section({ id: "activity", title: "Activity" }, stateOf(topic)),
      section({ id: "settings", title: "Settings", actions: hasFullAccess() && button("Change…", () => editSettings(topic), "plain") }, settingsOf(topic))),
    topicPublishers(topic.topic),
    subscribersOf(topic.topic),
  ];
}

// What consumer groups still have to do with the topic's messages, as items of a list.
async function waitingIn(topic) {
  const { groups } = await get("status.json", { cluster: "" }, new AbortController().signal);
  const readers = groups.filter(({ filter }) => matches(filter, topic) && (filter.startsWith("belfry.") || !topic.startsWith("belfry.")));
  const owner = /^belfry\.(dead|group)\.(.+)/.exec(topic);
  const [own, ...others] = await Promise.all([owner?.[2], ...readers.map(({ group }) => group)].map((group) =>
    group && call("GetGroup", { group }).catch((error) => (error.code === "NOT_FOUND" ? null : Promise.reject(error)))));
  const jobsOf = (group, isExact) => group?.lag > 0 && `${isExact ? "" : "up to "}${plural(group.lag, "job")} that the consumer group ${visible(group.group)} has not finished`;
  return [
    ...others.map((group) => jobsOf(group, group?.filter === topic)),
    own && owner[1] === "group" && jobsOf(own, true),
    own && owner[1] === "dead" && own.dead_waiting !== 0 &&
      `${own.dead_waiting === null ? "the dead letters" : plural(own.dead_waiting, "dead letter")} of the consumer group ${visible(own.group)}, neither retried nor discarded`,
  ];
}

const deleteTopic = (status) => act(async () => {
  const unknownJobs = () => ["the jobs and dead letters that wait in it, whose number is unknown while a consumer group is unavailable"];
  askToDelete(status, status.settings.replay === "none" && !status.unserved ? [] : await waitingIn(status.topic).catch(unknownJobs));
});

function askToDelete(status, waiting) {
  const { topic, log, unserved, problem, settings, settings_from, subscribers } = status;
  const onReplicas = (replicas) => (replicas > 1 ? `, on all ${replicas} replicas` : "");
  const goes = [
    log && `its ${messagesText(log)}${settings.replay === "disk" ? onReplicas(settings.replicas) : ""}`,
    !log && problem && "its messages and entries, whose number is unknown while its log is unavailable",
    topic.startsWith("belfry.group.") ? "the consumer group that it stores, with its position"
      : log?.values > 0 && `its ${entriesText(log)}, including members and leases`,
    ...waiting,
    unserved && `its unserved log, with ${contentsText(unserved.log)}${onReplicas(unserved.replicas)}`,
    settings_from === "run_time" && "its own settings",
  ];
  ask({
    title: "Delete this topic?",
    body: [
      h("p", "Deleting ", h("bdi.name", visible(topic)), sizeOf(status) && ` (${sizeOf(status)})`, " removes:"),
      h("ul", goes.filter(Boolean).map((text) => h("li", text))),
      h("p", subscribers > 0 && `It has ${plural(subscribers, "subscriber")}. `, "Only a backup can bring the messages back."),
    ],
    action: "Delete topic",
    destroys: true,
    run: async () => {
      const { log: deleted } = await call("DeleteTopic", { topic });
      return `Deleted ${visible(topic)}${deleted ? ` with ${plural(messageCount(deleted), "message")}` : ""}.`;
    },
  });
}

function unservedNote(topic) {
  const { log, node_id, replicas } = topic.unserved;
  return h("p.note.warn", { id: "unserved" },
    `An unserved log with ${contentsText(log)} stays on the disk of `, replicas > 1 ? `${replicas} nodes` : node_id ? ["node ", link("node", node_id)] : "this node",
    ". The topic's settings no longer have replay on disk, so no client can read the log, and retention does not apply to it. ",
    'To keep it, see "A topic lost its log after a restart" in the troubleshooting guide before you change the settings. ',
    hasFullAccess() && button("Delete the log…", deleteTopic(topic), "plain"));
}

const noHistory = (topic) => h("div.empty", h("strong", "This topic has no history"),
  h("p", "It is live, so messages go only to the clients that are subscribed at that moment. Its settings are ", sourceOf(topic), "."),
  hasFullAccess() && button("Change settings…", () => editSettings(topic)));

function tabOf(topic, parameters) {
  const replays = topic.settings.replay !== "none";
  if (parameters.tab && topic.topic.startsWith("$")) return empty("Only Redis clients can use this channel, so the console cannot show its messages.");
  // Run-time settings are in the store.
  if (["history", "entries"].includes(parameters.tab) && !replays && storeDoubt()) return unknown(`this topic has ${parameters.tab}`, storeDoubt());
  switch (parameters.tab) {
    case "live":
      return ifFullAccess("Reading and publishing messages need", () => h("div.columns.wide", tailView({ text: topic.topic }), publishView(topic)));
    case "history":
      return replays ? ifFullAccess("Reading messages needs", () => historyView(topic, parameters)) : noHistory(topic);
    case "entries":
      return replays && topic.settings.keys > 0 ? ifFullAccess("Reading entries needs", () => entriesView(topic, parameters))
        : empty("This topic is not a key-value store, so it has no entries, members or leases. Its setting for maximum keys makes it one.");
    default:
      return summaryOf(topic);
  }
}

export function topicPage({ name, parameters }) {
  const found = poll(["topic", name], (signal) => get("topic.json", { name }, signal), { periodMs: 1000 });
  const topic = found.data;
  const tab = (text, id = "") => [text, topicAddress(name, { tab: id }), id === (parameters.tab ?? "")];
  const canDelete = hasFullAccess() && (topic?.log || topic?.unserved || topic?.settings_from === "run_time");
  return h("div", { id: "one" },
    heading({
      parent: ["Topics", "topics"],
      title: name,
      badges: topic && [badge(topic.settings.replay === "none" ? "live" : `replay ${replayText(topic.settings)}`), topic.settings.keys > 0 && badge("key-value"), unservedBadge(topic)],
      actions: canDelete && button("Delete…", deleteTopic(topic), "danger"),
    }),
    tabs("Topic", [tab("Summary"), tab("Live", "live"), tab("History", "history"), tab("Entries", "entries")]),
    loaded(found, () => [
      topic.problem && note(`The topic's log is unavailable${PROBLEMS[topic.problem] ?? ""} (${topic.problem}).`, "bad"),
      /^\$.*%[0-9A-F]{2}/.test(name) && note("The name of this Redis channel has bytes that are not text, so only the list of topics has its figures.", "warn"),
      isFilter(name) ? note(["This is the one topic with this literal name. For all topics that match, open the wildcard filter ", filterLink(name, "wildcard"), "."])
        : !topic.log && topic.last_published_unix_ms === 0 && doubtNote(name),
      topic.unserved && unservedNote(topic),
      missingNodes(topic.missing_nodes, "publishes"),
      tabOf(topic, parameters),
    ]));
}
