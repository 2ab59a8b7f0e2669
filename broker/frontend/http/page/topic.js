// SPDX-License-Identifier: Apache-2.0
// The page of one topic: what belfry topic show prints, and tabs for its messages.
import { call, get, pollList } from "./api.js";
import { subscriptionTable } from "./clients.js";
import { ask } from "./dialog.js";
import { h } from "./dom.js";
import { bytes, count, plural, rate, visible } from "./format.js";
import { entriesView, historyView } from "./history.js";
import {
  badge, button, empty, facts, field, figure, form, growingLimit, hasFullAccess, hasUsers, heading, ifFullAccess, loaded, missingNodes, note, section,
  tabs, textInput,
} from "./parts.js";
import { addressOf, filterLink, go, link } from "./routes.js";
import { editSettings, replayText, retentionText } from "./settings.js";
import { publishView, tailView } from "./tail.js";
import { lastPublish } from "./topics.js";
import { poll } from "./watch.js";

const PROBLEMS = { OWNER_AWAY: ", because it has no leader that this node can reach", STORE_OFFLINE: ", because its store is offline" };

function sourceOf({ settings_from, settings_filter }) {
  const rule = settings_filter.startsWith("glob:") ? filterLink(settings_filter.slice(5), "glob") : filterLink(settings_filter, "wildcard");
  const source = {
    configuration: ["the configuration, for ", rule],
    run_time_filter: ["set at run time for ", rule],
    run_time: "set at run time for this topic",
  };
  return [source[settings_from] ?? "the defaults, because no rule matches", " (", h("a", { href: addressOf("rules") }, "all rules"), ")"];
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
    ["Published", topic.last_published_unix_ms > 0 ? published : "nothing in the last ten minutes"],
    ["Log", log && `${offsets}, epoch ${log.epoch}`],
    ["Entries", log && settings.keys > 0 && `${count(log.values)} of up to ${plural(settings.keys, "key")}`, log?.values >= settings.keys && "warn"],
    ["Readers", log?.readers > 0 && count(log.readers) + (log.slowest ? "" : ", all up to date")],
    ["Slowest reader", log?.slowest && [link("session", log.slowest.session_id, log.slowest.client_id), `, ${plural(log.slowest.behind, "message")} behind`], "warn"],
    [settings.replicas > 1 ? "Leader" : "Stored on", owner && ["node ", link("node", owner), !log && !topic.problem && ", which has no log for this topic yet"]],
  ]);
}

function subscribersOf(topic) {
  const { limit, more } = growingLimit(["subscribers", topic], 50);
  const why = form("filters", ({ client }) => go(addressOf("client", client, { topic })),
    field("Is a client missing? Ask why", textInput("client", { required: true, placeholder: "client, user or session" })), h("button", "Ask"));
  return section({ id: "subscribers", title: "Subscribers" },
    loaded(pollList("ListSubscriptions", { topic }, { limit }), (found) => [
      missingNodes(found.missing, "subscribers"),
      found.items.length > 0 ? subscriptionTable(found.items, { topic }) : empty(`No client${hasUsers() ? " that you may see" : ""} subscribes to this topic.`),
      found.more && more,
    ]),
    why);
}

function summaryOf(topic) {
  const { log } = topic;
  return [
    h("div.figures",
      figure({ label: "Rate", value: rate(topic.messages_in_per_s), unit: " /s", remark: "over the last 10 seconds" }),
      figure({ label: "Subscribers", value: count(topic.subscribers), remark: `on ${plural(topic.nodes, "node")}` }),
      log && figure({ label: "Stored messages", value: count(log.head - log.floor), remark: replayText(topic.settings) }),
      log && figure({ label: "Size", value: bytes(log.bytes), remark: topic.settings.replicas > 1 ? "of each replica" : "of the retained messages" })),
    h("div.columns",
      section({ id: "activity", title: "Activity" }, stateOf(topic)),
      section({ id: "settings", title: "Settings", actions: hasFullAccess() && button("Change…", () => editSettings(topic), "plain") }, settingsOf(topic))),
    subscribersOf(topic.topic),
  ];
}

function deleteTopic({ topic, log, settings, settings_from, subscribers }) {
  const goes = [
    log && `its ${plural(log.head - log.floor, "stored message")} (${bytes(log.bytes)})${settings.replicas > 1 ? `, on all ${settings.replicas} replicas` : ""}`,
    topic.startsWith("belfry.group.") ? "the consumer group that it stores, with its position"
      : log?.values > 0 && `its ${plural(log.values, "entry", "entries")}, including members and leases`,
    settings_from === "run_time" && "its own settings",
  ];
  ask({
    title: "Delete this topic?",
    body: [
      h("p", "Deleting ", h("bdi.name", visible(topic)), " removes:"),
      h("ul", goes.filter(Boolean).map((text) => h("li", text))),
      h("p", subscribers > 0 && `It has ${plural(subscribers, "subscriber")}. `, "Only a backup can bring the messages back."),
    ],
    action: "Delete topic",
    destroys: true,
    run: async () => {
      const { log: deleted } = await call("DeleteTopic", { topic });
      return `Deleted ${visible(topic)}${deleted ? ` with ${plural(deleted.head - deleted.floor, "message")}` : ""}.`;
    },
  });
}

const noHistory = (topic) => h("div.empty", h("strong", "This topic has no history"),
  h("p", "It is live, so messages go only to the clients that are subscribed at that moment. Its settings are ", sourceOf(topic), "."),
  hasFullAccess() && button("Change settings…", () => editSettings(topic)));

function tabOf(topic, parameters) {
  const replays = topic.settings.replay !== "none";
  if (parameters.tab && topic.topic.startsWith("$")) return empty("Only Redis clients can use this channel, so the console cannot show its messages.");
  switch (parameters.tab) {
    case "live":
      return ifFullAccess("Reading and publishing messages need", () => h("div.columns.wide", tailView(topic.topic), publishView(topic)));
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
  const tab = (text, id = "") => [text, addressOf("topic", name, { tab: id }), id === (parameters.tab ?? "")];
  const canDelete = hasFullAccess() && (topic?.log || topic?.settings_from === "run_time");
  return h("div", { id: "one" },
    heading({
      parent: ["Topics", "topics"],
      title: name,
      badges: topic && [badge(topic.settings.replay === "none" ? "live" : `replay ${replayText(topic.settings)}`), topic.settings.keys > 0 && badge("key-value")],
      actions: canDelete && button("Delete…", () => deleteTopic(topic), "danger"),
    }),
    tabs("Topic", [tab("Summary"), tab("Live", "live"), tab("History", "history"), tab("Entries", "entries")]),
    loaded(found, () => [
      topic.problem && note(`The topic's log is unavailable${PROBLEMS[topic.problem] ?? ""} (${topic.problem}).`, "bad"),
      /^\$.*%[0-9A-F]{2}/.test(name) && note("The name of this Redis channel has bytes that are not text, so only the list of topics has its figures.", "warn"),
      missingNodes(topic.missing_nodes, "publishes"),
      tabOf(topic, parameters),
    ]));
}
