// SPDX-License-Identifier: Apache-2.0
// Topic settings: as text, in a dialog that changes them, and as the list of rules (belfry rules).
import { call, list, pollList } from "./api.js";
import { act, ask } from "./dialog.js";
import { h } from "./dom.js";
import { count, plural, sentence, visible } from "./format.js";
import { listing } from "./incomplete.js";
import { button, field, growingLimit, hasFullAccess, hasUsers, heading, loaded, table, textInput } from "./parts.js";
import { countText, durationText, parseCount, parseDuration, parseSize, sizeText } from "./quantity.js";
import { filterLink } from "./routes.js";
import { topicTabs } from "./topics.js";
import { doubtOf, isFilter } from "./wildcards.js";

const REPLAY = { none: "none (live)", memory: "in memory", disk: "on disk" };
const KINDS = { wildcard: "wildcard filter", glob: "Redis pattern", literal: "one topic" };
// `name` is the field of TopicSettings, and `most` its limit in common/topic/topic_settings.h.
const LIMITS = [
  { name: "retain_age_ms", label: "Retain for", example: "7d", parse: parseDuration, write: durationText, most: 3650 * 86_400_000, none: "no age limit" },
  { name: "retain_bytes", label: "Retain up to (size)", example: "10GiB", parse: parseSize, write: sizeText, most: 2 ** 50, none: "no size limit" },
  { name: "retain_messages", label: "Retain up to (messages)", example: "1000000", parse: parseCount, write: countText, most: 1e15, none: "no message limit" },
  { name: "keys", label: "Maximum keys", example: "1000", parse: parseCount, write: countText, most: 1e8, none: "no key-value store" },
];

/** Of TopicSettings, whose absent fields are null. */
export function retentionText({ retain_age_ms, retain_bytes, retain_messages }) {
  return [
    retain_age_ms > 0 && `for ${durationText(retain_age_ms)}`,
    retain_bytes > 0 && `up to ${sizeText(retain_bytes)}`,
    retain_messages > 0 && `up to ${plural(retain_messages, "message")}`,
  ].filter(Boolean).join(", ");
}

export const replayText = ({ replay }) => REPLAY[replay];

/** The fields that TopicSettings has. Of the limits that are 0, it names those in `changes`. */
export function settingsText(settings, changes = settings) {
  const { replay, durability, replicas, keys } = settings;
  return [
    replay && `replay ${replayText(settings)}`,
    changes.durability && durability,
    changes.replicas && plural(replicas, "replica"),
    retentionText(settings) && `retained ${retentionText(settings)}`,
    keys > 0 && `up to ${count(keys)} keys`,
    ...LIMITS.map(({ name, none }) => settings[name] === 0 && changes[name] === 0 && none),
  ].filter(Boolean).join(", ");
}

const nameOf = ({ filter, kind }) => h("span", kind === "literal" ? "the topic " : "the topics that match ", h("bdi.name", visible(filter)));

// `rule`: { filter, kind }. Without `settings`, it removes the rule.
async function setTopic(rule, settings) {
  const { filter, kind } = rule;
  const request = { ...(kind === "glob" ? { glob: filter } : { topic: filter, wildcard: kind === "wildcard" }), settings, reset: !settings, protect_messages: true };
  const send = async (delete_messages) => {
    const saved = await call("SetTopic", { ...request, delete_messages });
    return [
      settings ? `Saved for ${visible(filter)}: ${settingsText(saved, settings)}.` : `Removed the rule for ${visible(filter)}.`,
      saved.unconfirmed && "A majority of the storage nodes has not confirmed the change.",
      settings && kind === "wildcard" && doubtOf(filter)?.text,
    ].filter(Boolean).join(" ");
  };
  try {
    return await send(false);
  } catch (error) {
    if (error.code !== "ABORTED") throw error;
    ask({
      title: "This change deletes messages",
      body: [
        h("p", settings ? ["New settings for ", nameOf(rule), `: ${settingsText(settings)}.`] : ["Removing the rule for ", nameOf(rule), "."]),
        h("p", sentence(error.message.replace(/; set delete_messages.*/, "")), " Only a backup can bring them back."),
      ],
      action: "Delete messages",
      destroys: true,
      run: () => send(true),
    });
    return null;
  }
}

const inputOf = (settings, { name, write }) => (settings[name] === null || settings[name] === undefined ? "" : write(settings[name]));

const settingFields = (settings) => [
  field("Replay", h("select", { name: "replay", value: settings.replay ?? "" },
    !settings.replay && h("option", { value: "" }, "unchanged"), Object.entries(REPLAY).map(([value, text]) => h("option", { value }, text)))),
  h("div.pair", LIMITS.map((limit) => field(limit.label, textInput(limit.name, { value: inputOf(settings, limit), placeholder: `such as ${limit.example}` })))),
  h("p.faint", "Units are those of the configuration file: 90m, 12h, 7d; 500MiB, 10GiB. Write none for no retention limit, or for no keys. A topic with keys is a key-value store."),
];

// Only what the user has changed, so that the rest keeps its source.
function changesOf(settings, values) {
  const changes = values.replay && values.replay !== settings.replay ? { replay: values.replay } : {};
  for (const limit of LIMITS) {
    const text = values[limit.name].trim();
    if (text === inputOf(settings, limit)) continue;
    if (text === "") throw new Error(`${limit.label} is empty; write a value such as ${limit.example}, or none`);
    try {
      changes[limit.name] = limit.parse(text, limit.most);
    } catch (error) {
      throw new Error(`${limit.label}: ${error.message}`, { cause: error });
    }
  }
  if (Object.keys(changes).length === 0) throw new Error("no setting is changed");
  return changes;
}

const edit = (title, rule, settings) => ask({
  title,
  body: [h("p", "For ", nameOf(rule)), settingFields(settings)],
  action: "Save",
  run: (values) => setTopic(rule, changesOf(settings, values)),
});

export const editSettings = ({ topic, settings }) => edit("Topic settings", { filter: topic, kind: "literal" }, { ...settings, keys: settings.keys ?? 0 });

function ruleWarning({ filter, kind }) {
  if (kind === "literal" && isFilter(filter)) return `This rule is for the one topic that is literally named ${visible(filter)}. For all topics that match, choose the kind "wildcard filter".`;
  const doubt = kind !== "glob" && doubtOf(filter);
  return doubt && `${doubt.text}${doubt.glob ? ' For all topics that match, choose the kind "Redis pattern".' : ""}`;
}

const addRule = () => ask({
  title: "Add a rule",
  body: [
    h("div.pair",
      field("Match", textInput("filter", { required: true, placeholder: "orders.>" })),
      field("Kind", h("select", { name: "kind" }, Object.entries(KINDS).map(([value, text]) => h("option", { value }, text))))),
    settingFields({}),
  ],
  action: "Add rule",
  warning: ruleWarning,
  run: (values) => setTopic(values, changesOf({}, values)),
});

const keyOf = ({ source, kind, filter }) => `${source} ${kind} ${filter}`;

// The broker lists a filter once for each change whose fields still count, the latest first.
const wholeRules = (parts) => [...Map.groupBy(parts, keyOf).values()].map((same) => ({
  ...same[0],
  settings: Object.fromEntries(Object.keys(same[0].settings).map((name) => [name, same.map(({ settings }) => settings[name]).find((value) => value !== null) ?? null])),
}));

// The page may show only the first rules, or be out of date.
const withAllFields = (open) => (shown) => act(async () => {
  const rule = wholeRules((await list("ListTopicRules", {})).items).find((each) => keyOf(each) === keyOf(shown));
  if (!rule) throw new Error("the rule no longer exists");
  open(rule);
});

const changeRule = withAllFields((rule) => edit("Change the rule", rule, rule.settings));

const removeRule = withAllFields((rule) => ask({
  title: "Remove this rule?",
  body: [
    h("p", "These settings no longer apply to ", nameOf(rule), ":"),
    h("p.quote", settingsText(rule.settings)),
    rule.settings.replay && rule.settings.replay !== "none" && h("p", "This turns storage off: new messages are no longer stored, unless another rule has replay."),
    h("p", "The other rules apply instead. If that would delete messages, you are asked again."),
  ],
  action: "Remove rule",
  destroys: true,
  run: () => setTopic(rule),
}));

const ruleButtons = (rule) => rule.source !== "configuration" && !rule.filter.startsWith("belfry.group.") &&
  [button("Change…", changeRule(rule), "plain"), button("Remove…", removeRule(rule), "plain")];

export function rulesPage() {
  const { limit, more } = growingLimit("rules", 200);
  const columns = [
    { label: "Match", kind: "name", show: ({ filter, kind }) => filterLink(filter, kind) },
    { label: "Kind", kind: "text", show: ({ kind }) => KINDS[kind] },
    { label: "From", kind: "text", show: ({ source }) => (source === "configuration" ? "configuration" : "run time") },
    { label: "Settings", kind: "text long", show: ({ settings }) => settingsText(settings) },
    hasFullAccess() && { label: "", kind: "buttons", show: ruleButtons },
  ];
  const nothing = hasUsers() ? "There are no rules that you may see." : "There are no rules, so all topics are live.";
  return [
    heading({ title: "Topics", actions: hasFullAccess() && button("Add a rule…", addRule) }),
    topicTabs("rules"),
    h("p.faint", "A topic takes each setting from the first rule that matches it and sets it."),
    loaded(pollList("ListTopicRules", {}, { limit }, { periodMs: 5000 }), (rules) => [
      listing({ rows: wholeRules(rules.items), missing: rules.missing, stored: true, whether: "there are rules", nothing },
        (rows) => table(columns, rows, keyOf)),
      rules.more && more,
    ]),
  ];
}
