// SPDX-License-Identifier: Apache-2.0
// Topic settings: as text, in a dialog that changes them, and as the list of rules (belfry rules).
import { call, pollList } from "./api.js";
import { ask } from "./dialog.js";
import { h } from "./dom.js";
import { bytes, count, duration, plural, sentence, visible } from "./format.js";
import { button, empty, field, growingLimit, hasFullAccess, hasUsers, heading, loaded, missingNodes, table, textInput } from "./parts.js";
import { filterLink } from "./routes.js";
import { topicTabs } from "./topics.js";

const REPLAY = { none: "none (live)", memory: "in memory", disk: "on disk" };
// [field of TopicSettings, label, the field's units in one of the input]
const LIMITS = [
  ["retain_age_ms", "Retain for (hours)", 3_600_000],
  ["retain_bytes", "Retain up to (MiB)", 1 << 20],
  ["retain_messages", "Retain up to (messages)", 1],
  ["keys", "Maximum keys", 1],
];

/** Of TopicSettings, whose absent fields are null. */
export function retentionText({ retain_age_ms, retain_bytes, retain_messages }) {
  return [
    retain_age_ms > 0 && `for ${duration(retain_age_ms)}`,
    retain_bytes > 0 && `up to ${bytes(retain_bytes)}`,
    retain_messages > 0 && `up to ${plural(retain_messages, "message")}`,
  ].filter(Boolean).join(", ");
}

export const replayText = ({ replay }) => REPLAY[replay];

// `target`: the fields of a SetTopicRequest that name the topics.
async function setTopic(target, change, name) {
  const send = async (delete_messages) => {
    const { unconfirmed } = await call("SetTopic", { ...target, ...change, protect_messages: true, delete_messages });
    return `Changed the settings of ${visible(name)}${unconfirmed ? ", but a majority of the storage nodes has not confirmed it" : ""}.`;
  };
  try {
    return await send(false);
  } catch (error) {
    if (error.code !== "ABORTED") throw error;
    ask({ title: "This change deletes messages", body: h("p", sentence(error.message.replace(/; set delete_messages.*/, ""))), action: "Delete messages", destroys: true, run: () => send(true) });
    return null;
  }
}

const inputOf = (settings, [name, , unit]) => (settings[name] === null || settings[name] === undefined ? "" : String(+(settings[name] / unit).toPrecision(6)));

const settingFields = (settings) => [
  field("Replay", h("select", { name: "replay", value: settings.replay ?? "" },
    !settings.replay && h("option", { value: "" }, "unchanged"), Object.entries(REPLAY).map(([value, text]) => h("option", { value }, text)))),
  h("div.pair", LIMITS.map((limit) =>
    field(limit[1], h("input", { name: limit[0], type: "number", min: 0, max: 2 ** 31, step: limit[2] === 1 ? 1 : "any", value: inputOf(settings, limit) })))),
  h("p.faint", "A retention limit of 0 means no limit. A topic with keys is a key-value store."),
];

// Only what the user has changed, so that the rest keeps its source.
function changesOf(settings, values) {
  const changes = values.replay && values.replay !== settings.replay ? { replay: values.replay } : {};
  for (const limit of LIMITS) {
    const [name, , unit] = limit;
    // An emptied field is 0.
    if (values[name] !== inputOf(settings, limit)) changes[name] = Math.ceil(values[name] * unit);
  }
  if (Object.keys(changes).length === 0) throw new Error("no setting is changed");
  return changes;
}

export const editSettings = ({ topic, settings }) => ask({
  title: "Topic settings",
  body: [h("p", h("bdi.name", visible(topic))), settingFields(settings)],
  action: "Save",
  run: (values) => setTopic({ topic }, { settings: changesOf(settings, values) }, topic),
});

const targetOf = (filter, kind) => (kind === "glob" ? { glob: filter } : { topic: filter, wildcard: kind === "wildcard" });

const addRule = () => ask({
  title: "Add a rule",
  body: [
    h("div.pair",
      field("Match", textInput("filter", { required: true, placeholder: "orders.>" })),
      field("Kind", h("select", { name: "kind" }, h("option", { value: "wildcard" }, "wildcard filter"),
        h("option", { value: "glob" }, "Redis pattern"), h("option", { value: "literal" }, "one topic")))),
    settingFields({}),
  ],
  action: "Add rule",
  run: (values) => setTopic(targetOf(values.filter, values.kind), { settings: changesOf({}, values) }, values.filter),
});

const removeRule = ({ filter, kind }) => ask({
  title: "Remove this rule?",
  body: h("p", "The topics that ", h("bdi.name", visible(filter)), " matches get their settings from the other rules. If that would delete messages, you are asked again."),
  action: "Remove rule",
  destroys: true,
  run: () => setTopic(targetOf(filter, kind), { reset: true }, filter),
});

function ruleText({ settings }) {
  const { replay, durability, replicas, keys, retain_age_ms, retain_bytes, retain_messages } = settings;
  const retains = [retain_age_ms, retain_bytes, retain_messages].some((limit) => limit !== null);
  return [
    replay && `replay ${replayText(settings)}`,
    durability,
    replicas && plural(replicas, "replica"),
    retains && `retained ${retentionText(settings) || "without limit"}`,
    keys > 0 && `up to ${count(keys)} keys`,
  ].filter(Boolean).join(", ");
}

export function rulesPage() {
  const { limit, more } = growingLimit("rules", 200);
  const columns = [
    { label: "Match", kind: "name", show: ({ filter, kind }) => filterLink(filter, kind) },
    { label: "Kind", kind: "text", show: ({ kind }) => ({ literal: "one topic", wildcard: "wildcard filter", glob: "Redis pattern" })[kind] },
    { label: "From", kind: "text", show: ({ source }) => (source === "configuration" ? "configuration" : "run time") },
    { label: "Settings", kind: "text long", show: ruleText },
    hasFullAccess() && { label: "", kind: "buttons", show: (rule) => rule.source !== "configuration" && !rule.filter.startsWith("belfry.group.") && button("Remove…", () => removeRule(rule), "plain") },
  ];
  return [
    heading({ title: "Topics", actions: hasFullAccess() && button("Add a rule…", addRule) }),
    topicTabs("rules"),
    h("p.faint", "A topic takes each setting from the first rule that matches it and sets it."),
    loaded(pollList("ListTopicRules", {}, { limit }, { periodMs: 5000 }), (rules) => [
      missingNodes(rules.missing, "latest changes"),
      rules.items.length === 0 ? empty(hasUsers() ? "There are no rules that you may see." : "There are no rules, so all topics are live.") : table(columns, rules.items),
      rules.more && more,
    ]),
  ];
}
