// SPDX-License-Identifier: Apache-2.0
#include "cli/output/topic_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "cli/output/event_format.h"
#include "cli/text/amount_text.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"
#include "common/admin/topic_size.h"
#include "common/quantity.h"

namespace belfry::cli {
namespace {

// Their clocks may differ: what is ahead of ours was just now.
std::string LastText(const v1::TopicStatus& topic, int64_t now_unix_ms) {
  if (topic.last_published_unix_ms() == 0) return "-";
  const int64_t age = std::max<int64_t>(now_unix_ms - topic.last_published_unix_ms(), 0);
  return AgeText(static_cast<uint64_t>(age)) + " ago";
}

std::string SourceText(const v1::TopicStatus& topic) {
  const std::string filter = TerminalText(topic.settings_filter());
  if (topic.settings_from() == "configuration") return "from the configuration for " + filter;
  if (topic.settings_from() == "run_time_filter") return "set for the filter " + filter;
  if (topic.settings_from() == "run_time") return "set for this topic";
  return "by default";
}

std::string LogText(const v1::TopicLog& log) {
  const std::string offsets = log.floor() == log.head()
                                  ? fmt::format("empty, the next offset is {}", log.head())
                                  : fmt::format("offsets {} to {}", log.floor(), log.head() - 1);
  return fmt::format("epoch {}, {}, {}", TerminalText(log.epoch()), offsets,
                     BytesText(log.bytes()));
}

std::string ReadersText(const v1::TopicLog& log) {
  if (log.slowest().behind() == 0) return fmt::format("{}, none behind", log.readers());
  return fmt::format("{}, the slowest {} behind: client {}, session {}", log.readers(),
                     Plural(log.slowest().behind(), "message"),
                     TerminalText(log.slowest().client_id()),
                     TerminalText(log.slowest().session_id()));
}

// A node that says nothing keeps nothing.
std::string ReplayOf(const v1::TopicSettings& settings) {
  return settings.has_replay() ? settings.replay() : "none";
}
std::string DurabilityOf(const v1::TopicSettings& settings) {
  return settings.has_durability() ? settings.durability() : "sync";
}

JsonObject& AddKeeps(JsonObject& json, const v1::TopicSettings& settings) {
  return json.Text("replay", ReplayOf(settings))
      .Text("durability", DurabilityOf(settings))
      .Number("retain_age_ms", settings.retain_age_ms())
      .Number("retain_bytes", settings.retain_bytes())
      .Number("retain_messages", settings.retain_messages())
      .Number("keys", settings.keys());
}

uint32_t ReplicasOf(const v1::TopicSettings& settings) {
  return std::max<uint32_t>(settings.replicas(), 1);
}
bool IsReplicated(const v1::TopicStatus& topic) { return topic.settings().replicas() > 1; }

void AddReaders(JsonObject& json, const v1::TopicLog& log) {
  if (!log.has_readers()) {
    json.Null("readers").Null("slowest_behind");
  } else {
    json.Number("readers", log.readers()).Number("slowest_behind", log.slowest().behind());
  }
  if (log.slowest().behind() == 0) {
    json.Null("slowest_session").Null("slowest_client");
  } else {
    json.Text("slowest_session", log.slowest().session_id())
        .Text("slowest_client", log.slowest().client_id());
  }
}

}  // namespace

const char kTopicsIncomplete[] =
    "# incomplete: more topics received messages in the last ten minutes than the node can track; "
    "raise limits.topics";

std::vector<Table::Column> TopicColumns() {
  return {{"SUBSCRIBERS", true}, {"NODES", true}, {"MESSAGES", true}, {"RATE/S", true},
          {"LAST", true},        {"EPOCH"},       {"OLDEST", true},   {"NEXT", true},
          {"BYTES", true},       {"TOPIC"}};
}

void AddTo(Table& table, const v1::TopicStatus& topic, int64_t now_unix_ms) {
  const bool kept = topic.has_log();
  const v1::TopicLog& log = topic.log();
  table.Add({fmt::format("{}", topic.subscribers()), fmt::format("{}", topic.nodes()),
             fmt::format("{}", topic.messages_in()),
             fmt::format("{:.1f}", topic.messages_in_per_s()), LastText(topic, now_unix_ms),
             kept ? TerminalText(log.epoch()) : "-", kept ? fmt::format("{}", log.floor()) : "-",
             kept ? fmt::format("{}", log.head()) : "-", 
             kept || topic.has_unserved() ? BytesText(SizeOf(topic)) : "-",
             TerminalText(topic.topic()) + (topic.has_unserved() ? " (log not served)" : "")},
            topic.has_unserved());
}

std::string TopicText(const v1::TopicStatus& topic, int64_t now_unix_ms, const Style& style) {
  std::string text = fmt::format("topic        {}\n", style.Bold(TerminalText(topic.topic())));
  text +=
      fmt::format("subscribers  {} on {}\n", topic.subscribers(), Plural(topic.nodes(), "node"));
  if (topic.last_published_unix_ms() == 0) {
    text += "published    nothing in the last ten minutes\n";
  } else {
    text +=
        fmt::format("published    {}{} ({:.1f}/s), most recently {}\n",
                    topic.incomplete() ? "at least " : "", Plural(topic.messages_in(), "message"),
                    topic.messages_in_per_s(), LastText(topic, now_unix_ms));
  }
  text += fmt::format("replay       {}, {}\n", KeepsText(topic.settings()), SourceText(topic));
  if (topic.has_log()) text += fmt::format("log          {}\n", LogText(topic.log()));
  if (topic.settings().keys() != 0 && (topic.has_log() || topic.problem().empty())) {
    text += fmt::format("entries      {} (at most {} keys), {}\n", topic.log().values(),
                        topic.settings().keys(), BytesText(topic.log().entry_bytes()));
  }
  if (topic.has_unserved()) {
    text += fmt::format(
        "not served   {} on node {}, because the topic no longer has replay = \"disk\"; belfry "
        "topic delete frees the space\n",
        style.Yellow(ContentsText(topic.unserved().log())), TerminalText(topic.unserved().node_id()));
  }
  if (topic.log().readers() != 0) {
    text += fmt::format("readers      {}\n", ReadersText(topic.log()));
  }
  if (!topic.owner().empty()) {
    text += fmt::format("{}node {}{}\n", IsReplicated(topic) ? "leader       " : "owner        ",
                        TerminalText(topic.owner()),
                        topic.has_log()            ? ""
                        : !topic.problem().empty() ? (IsReplicated(topic) ? " (last known)" : "")
                        : IsReplicated(topic)
                            ? ", which has no log for this topic or is not responding"
                            : ", which has no log for this topic yet or is not responding");
  }
  if (!topic.problem().empty()) {
    text += fmt::format("problem      {}\n", style.Red(TerminalText(topic.problem())));
  }
  return text;
}

std::string KeepsText(const v1::TopicSettings& settings) {
  const std::string replay = ReplayOf(settings);
  if (replay == "none") return "none";
  std::string text = TerminalText(replay);
  if (replay == "disk") text += ", " + TerminalText(DurabilityOf(settings));
  if (settings.replicas() > 1) {
    text += fmt::format(", {}{}", replay == "disk" ? "" : "on one of ", settings.replicas());
    text += replay == "disk" ? " replicas" : " nodes";
  }
  if (settings.retain_age_ms() != 0) {
    text += ", for " + FormatDuration(std::chrono::milliseconds(settings.retain_age_ms()));
  }
  if (settings.retain_bytes() != 0) text += ", up to " + BytesText(settings.retain_bytes());
  if (settings.retain_messages() != 0) {
    text += ", up to " + Plural(settings.retain_messages(), "message");
  }
  if (settings.keys() != 0) text += ", key-value with at most " + Plural(settings.keys(), "key");
  return text;
}

std::string KeepsJson(const std::string& topic, const v1::TopicSettings& settings) {
  JsonObject json;
  json.Text("topic", topic);
  AddKeeps(json, settings).Number("replicas", ReplicasOf(settings));
  if (settings.unconfirmed()) json.Bool("unconfirmed", true);
  return json.Line();
}

std::string TopicJson(const v1::TopicStatus& topic) {
  JsonObject json;
  json.Text("topic", topic.topic())
      .Number("subscribers", topic.subscribers())
      .Number("nodes", topic.nodes())
      .Number("messages_in", topic.messages_in())
      .Decimal("messages_in_per_s", topic.messages_in_per_s(), 1);
  if (topic.last_published_unix_ms() == 0) {
    json.Null("last_published");
  } else {
    json.Text("last_published", Rfc3339(topic.last_published_unix_ms() * 1000));
  }
  json.Bool("incomplete", topic.incomplete());
  AddKeeps(json, topic.settings())
      .Text("settings_from", topic.settings_from())
      .TextOrNull("settings_filter", topic.settings_filter());
  if (topic.has_log()) {
    json.Text("epoch", topic.log().epoch())
        .Number("floor", topic.log().floor())
        .Number("head", topic.log().head())
        .Number("bytes", topic.log().bytes())
        .Number("values", topic.log().values())
        .Number("entry_bytes", topic.log().entry_bytes());
  } else {
    json.Null("epoch").Null("floor").Null("head").Null("bytes").Null("values").Null("entry_bytes");
  }
  json.Number("unserved_bytes", SizeOf(topic.unserved().log())).Number("total_bytes", SizeOf(topic));
  AddReaders(json, topic.log());
  return json.TextOrNull("problem", topic.problem())
      .TextOrNull("owner", topic.owner())
      .Number("replicas", ReplicasOf(topic.settings()))
      .TextOrNull("leader", IsReplicated(topic) ? topic.owner() : "")
      .Line();
}

std::vector<Table::Column> RuleColumns() { return {{"MATCH"}, {"KIND"}, {"FROM"}, {"SETTINGS"}}; }

void AddTo(Table& table, const v1::TopicRuleStatus& rule) {
  const v1::TopicSettings& set = rule.settings();
  const bool is_live = set.replay() == "none";
  // A rule with all fields has most of them at their defaults.
  const bool is_whole = set.has_replay() && set.has_retain_bytes() && set.has_keys();
  std::string text = set.has_replay() ? "replay=" + TerminalText(set.replay()) : "";
  const auto add = [&](const char* name, bool is_set, bool is_default, const std::string& value) {
    if (is_live || !is_set || (is_whole && is_default)) return;
    text += fmt::format("{}{}={}", text.empty() ? "" : " ", name, value);
  };
  const auto add_limit = [&](const char* name, bool is_set, uint64_t limit, std::string value) {
    add(name, is_set, limit == 0, limit == 0 ? "none" : std::move(value));
  };
  add("durability", set.has_durability() && set.replay() != "memory", set.durability() == "sync",
      TerminalText(set.durability()));
  add("replicas", set.has_replicas(), set.replicas() <= 1, fmt::format("{}", set.replicas()));
  add_limit("retain_age", set.has_retain_age_ms(), set.retain_age_ms(),
            FormatDuration(std::chrono::milliseconds(set.retain_age_ms())));
  add_limit("retain_bytes", set.has_retain_bytes(), set.retain_bytes(),
            FormatSize(set.retain_bytes()));
  add_limit("retain_messages", set.has_retain_messages(), set.retain_messages(),
            fmt::format("{}", set.retain_messages()));
  add_limit("keys", set.has_keys(), set.keys(), fmt::format("{}", set.keys()));
  table.Add({TerminalText(rule.filter()),
             rule.kind() == "literal" ? "topic" : TerminalText(rule.kind()),
             rule.source() == "configuration" ? "configuration" : "run time", text});
}

std::string RuleJson(const v1::TopicRuleStatus& rule) {
  const v1::TopicSettings& set = rule.settings();
  const auto given = [](bool is_set, uint64_t number) {
    return is_set ? std::optional(number) : std::nullopt;
  };
  return JsonObject()
      .Text("filter", rule.filter())
      .Text("kind", rule.kind())
      .Text("source", rule.source())
      .TextOrNull("replay", set.replay())
      .TextOrNull("durability", set.durability())
      .OptionalNumber("retain_age_ms", given(set.has_retain_age_ms(), set.retain_age_ms()))
      .OptionalNumber("retain_bytes", given(set.has_retain_bytes(), set.retain_bytes()))
      .OptionalNumber("retain_messages", given(set.has_retain_messages(), set.retain_messages()))
      .OptionalNumber("replicas", given(set.has_replicas(), set.replicas()))
      .OptionalNumber("keys", given(set.has_keys(), set.keys()))
      .Line();
}

std::string ContentsText(const v1::TopicLog& log) {
  return fmt::format("{}, {}{}", Plural(log.head() - log.floor(), "message"),
                     BytesText(SizeOf(log)),
                     log.values() == 0 ? "" : ", " + Plural(log.values(), "key"));
}

}  // namespace belfry::cli
