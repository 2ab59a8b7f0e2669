// SPDX-License-Identifier: Apache-2.0
#include "cli/options/inspection_commands.h"

#include <fmt/format.h>

#include <string>

#include "cli/options/command_options.h"
#include "cli/options/help_text.h"
#include "cli/options/option_values.h"
#include "cli/text/text.h"
#include "common/topic/rule_filter.h"
#include "common/topic/topic.h"
#include "common/topic/topic_pattern.h"

namespace belfry::cli {
namespace {

constexpr char kLocal[] = "show only this node, not the whole cluster";
constexpr char kAsGlob[] = "treat TOPIC as a Redis pattern with *, ? and [a-c]";
constexpr char kWhichClient[] = "client name, user or session id, as shown by belfry sessions";

// Adds a remark if `text` is valid, but probably meant as an MQTT or RabbitMQ wildcard or as a
// Redis pattern.
void DoubtPattern(Parsed& parsed, const std::string& text, bool is_wildcard) {
  DoubtWildcard(parsed, text);
  const bool has_mark = text.starts_with(kGlobMark);
  if (!has_mark && (is_wildcard || !LooksLikeGlob(text))) return;
  parsed.invocation.remark = fmt::format(
      "# {} is taken as {}, not as a Redis pattern; for all topics that match, write --glob '{}'",
      TerminalText(text), is_wildcard ? "a wildcard filter" : "the name of one topic",
      TerminalText(text.substr(has_mark ? kGlobMark.size() : 0)));
}

StatusOr<std::string> ParseRuleGlob(const std::string& text) {
  if (Status valid = ValidateRuleGlob(text); !valid.ok()) return valid;
  return text;
}

StatusOr<std::string> ParseClient(const std::string& text) {
  if (!text.empty() && IsPlainText(text)) return text;
  return InvalidArgument(
      fmt::format("'{}' is not a client, a user or a session id; copy one from: "
                  "belfry sessions",
                  TerminalText(text)));
}

void AddShownLimit(const CommandOptions& options, uint64_t& limit) {
  options.AddNumber("--limit", limit, {uint64_t{0}, kCountMax},
                    fmt::format("list at most N subscriptions (default {})", kShownSubscriptions));
}

Status CheckTopicSet(const TopicSetCommand& set) {
  const bool any = set.replay || set.durability || set.retain_age || set.retain_bytes ||
                   set.retain_messages || set.replicas || set.keys;
  if (any && set.reset) {
    return InvalidArgument("--reset cannot be combined with settings; use one or the other");
  }
  if (!any && !set.reset) {
    return InvalidArgument(
        "nothing to set; pass --replay, --durability, --retain-age, --retain-bytes, "
        "--retain-messages, --replicas, --keys or --reset (you do not need to create topics)");
  }
  return Status();
}

void AddTopicSet(CLI::App& app, CLI::App& topic, Parsed& parsed) {
  const CommandOptions options(topic, parsed, "set",
                               "change a topic's replay, retention and replication settings",
                               kTopicSetHelp);
  auto& set = options.Fill<TopicSetCommand>([&app, &parsed](TopicSetCommand& given) {
    if (app.count("--timeout") > 0) given.at_most = parsed.invocation.global.timeout;
    return CheckTopicSet(given);
  });
  const auto parse = [options, &parsed, &set](const std::string& text, bool literal) {
    if (options.IsOn("--glob")) return ParseRuleGlob(text);
    set.wildcard = options.IsOn("--wildcard") || (!literal && LooksLikeFilter(text));
    if (!literal) DoubtPattern(parsed, text, set.wildcard);
    return set.wildcard ? ParseWildcard(text) : ParseTopic(text, literal, "");
  };
  CLI::Option* literal = options.AddTopic(set.topic, "topic to change, or a filter", parse);
  CLI::Option* wildcard =
      options
          .AddFlag("--wildcard", set.wildcard,
                   "apply to all topics that match TOPIC (default if a segment is * or >)")
          ->excludes(literal);
  options.AddFlag("--glob", set.glob, kAsGlob)->excludes(literal, wildcard);
  options.AddChoice<ReplayKind>(
      "--replay", "WHERE", set.replay,
      {{"none", ReplayKind::kNone}, {"memory", ReplayKind::kMemory}, {"disk", ReplayKind::kDisk}},
      "where to store messages for replay: none, memory or disk");
  options.AddChoice<Durability>("--durability", "HOW", set.durability,
                                {{"sync", Durability::kSync}, {"async", Durability::kAsync}},
                                "durability of a persistent topic: sync or async");
  options.Add("--retain-age", "DUR", set.retain_age, ParseRetainAge,
              "maximum age of stored messages, or none for no limit");
  options.Add("--retain-bytes", "SIZE", set.retain_bytes, ParseRetainBytes,
              "maximum size of stored messages, or none for no limit");
  options.Add("--retain-messages", "N", set.retain_messages, ParseRetainMessages,
              "maximum number of stored messages, or none for no limit");
  options.Add("--replicas", "N", set.replicas, ParseReplicas, "replication factor: 1, 3 or 5");
  options.Add("--keys", "N", set.keys, ParseKeys,
              "maximum number of keys in the topic's key-value store, or none to disable it");
  options.AddFlag("--reset", set.reset,
                  "remove these settings and revert to the configuration file");
  options.AddFlag("--yes", set.yes, "delete stored messages without asking for confirmation");
}

Status CheckTopicList(const TopicsCommand& topics) {
  if (topics.after.empty() || (topics.order == TopicsCommand::Order::kName && !topics.by_prefix)) {
    return {};
  }
  return InvalidArgument("--after pages through topics by name; omit --sort and --by-prefix");
}

void AddTopicList(CLI::App& app, Parsed& parsed) {
  using Order = TopicsCommand::Order;
  const CommandOptions list(app, parsed, "topics", "list active topics and replay topics",
                            kTopicsHelp);
  auto& topics = list.Fill<TopicsCommand>(CheckTopicList);
  const auto parse = [list, &parsed, &topics](const std::string& text) -> StatusOr<std::string> {
    if (list.IsOn("--glob")) return ParseRuleGlob(text);
    DoubtPattern(parsed, text, LooksLikeFilter(text));
    StatusOr<std::string> filter = ParseWildcard(text);
    if (filter.ok() || !ValidateRuleGlob(text).ok()) return filter;
    if (!text.starts_with(kGlobMark)) {
      return InvalidArgument(MessageOf(filter.status()) + " (for a Redis pattern, add --glob)");
    }
    topics.glob = true;
    parsed.invocation.remark.clear();
    return ParseRuleGlob(text.substr(kGlobMark.size()));
  };
  CLI::Option* const filter = list.Add("FILTER", "TEXT", topics.filter, parse,
                                       "list only topics that match this wildcard filter");
  list.AddFlag("--glob", topics.glob, "treat FILTER as a Redis pattern with *, ? and [a-c]")
      ->needs(filter);
  list.AddFlag("--local", topics.local, kLocal);
  list.AddChoice<Order>("--sort", "BY", topics.order, {kTopicSorts.begin(), kTopicSorts.end()},
                        "order by name (default), or by size, rate, subscribers or idle, the "
                        "greatest first");
  CLI::Option* const by_prefix =
      list.AddFlag("--by-prefix", topics.by_prefix, "add up the topics that begin alike");
  list.AddNumber("--depth", topics.depth, {uint32_t{1}, uint32_t{kWildcardSegmentsMax}},
                 "parts in a prefix, each ended by . : or / (default 1)")
      ->needs(by_prefix);
  list.Add("--after", "TOPIC", topics.after, AsItIs, "begin after this topic");
  list.AddLimit(topics.limit);
}

}  // namespace

void AddTopics(CLI::App& app, Parsed& parsed) {
  AddTopicList(app, parsed);
  CLI::App* topic = AddGroup(app, "topic", "manage a topic", kTopicHelp);
  const CommandOptions show(*topic, parsed, "show",
                            "show a topic's subscribers, traffic and stored messages",
                            kTopicShowHelp);
  auto& shown = show.Fill<TopicShowCommand>();
  show.AddTopic(shown.topic, "topic to show", ParseShownTopic);
  AddShownLimit(show, shown.limit);
  AddTopicSet(app, *topic, parsed);
  const CommandOptions erase(*topic, parsed, "delete",
                             "delete a topic's stored messages and settings", kTopicDeleteHelp);
  auto& erased = erase.Fill<TopicDeleteCommand>();
  const auto parse = [erase, &parsed, &erased](const std::string& text, bool literal) {
    if (erase.IsOn("--glob")) return ParseRuleGlob(text);
    erased.wildcard = !literal && LooksLikeFilter(text);
    if (!literal) DoubtPattern(parsed, text, erased.wildcard);
    return erased.wildcard ? ParseWildcard(text) : ParseTopic(text, literal, "");
  };
  CLI::Option* const literal = erase.AddTopic(erased.topic, "topic to delete, or a filter", parse);
  erase.AddFlag("--glob", erased.glob, kAsGlob)->excludes(literal);
  erase.AddFlag("--yes", erased.yes, "skip the confirmation prompt");
  const CommandOptions rules(app, parsed, "rules", "list the rules that give topics their settings",
                             kRulesHelp);
  rules.AddLimit(rules.Fill<RulesCommand>().limit);
}

void AddSessions(CLI::App& app, Parsed& parsed) {
  const CommandOptions list(app, parsed, "sessions",
                            "list client sessions with their queues and lost messages",
                            kSessionsHelp);
  auto& sessions = list.Fill<SessionsCommand>();
  list.AddFlag("--slow", sessions.slow_only, "list only slow consumers");
  list.Add("--client", "NAME", sessions.client, ParseClient,
           "list only the sessions of this client or user");
  list.AddFlag("--local", sessions.local, kLocal);
  list.AddChoice<SessionSort>("--sort", "BY", sessions.order,
                              {kSessionSorts.begin(), kSessionSorts.end()},
                              "order by name, or by rate, queued, lost, subscriptions or age, the "
                              "greatest first");
  list.AddLimit(sessions.limit);
  CLI::App* session = AddGroup(app, "session", "manage a client session", kSessionHelp);
  const CommandOptions show(*session, parsed, "show", "show a session and its subscriptions",
                            kSessionShowHelp);
  auto& shown = show.Fill<SessionShowCommand>();
  show.Add("ID", "TEXT", shown.session_id, ParseClient, kWhichClient)->required();
  AddShownLimit(show, shown.limit);
  const CommandOptions kick(*session, parsed, "kick", "end a session and disconnect its client",
                            kSessionKickHelp);
  kick.Add("ID", "TEXT", kick.Fill<SessionKickCommand>().session_id, ParseSessionId,
           "session id, as shown by belfry sessions")
      ->required();
}

void AddDiagnoses(CLI::App& app, Parsed& parsed) {
  const CommandOptions list(app, parsed, "subscriptions", "list who subscribes to what",
                            kSubscriptionsHelp);
  auto& subscriptions = list.Fill<SubscriptionsCommand>();
  list.AddTopic(subscriptions.topic, "list only subscriptions that match this topic",
                ParseShownTopic, /*required=*/false);
  list.Add("--client", "NAME", subscriptions.client, ParseClient, kWhichClient);
  list.AddLimit(subscriptions.limit);
  const CommandOptions busiest(app, parsed, "publishers",
                               "list the busiest publishers and their refusals", kPublishersHelp);
  auto& publishers = busiest.Fill<PublishersCommand>();
  busiest.AddTopic(publishers.topic, "count only the messages to this topic", ParseShownTopic,
                   /*required=*/false);
  busiest.Add("--client", "NAME", publishers.client, ParseClient, kWhichClient);
  const CommandOptions options(
      app, parsed, "why", "say whether a topic's messages reach a client, and why not", kWhyHelp);
  auto& why = options.Fill<WhyCommand>();
  options.Add("CLIENT", "TEXT", why.client, ParseClient, kWhichClient)->required();
  options.AddTopic(why.topic, "topic that the message is published to", ParseShownTopic);
  CommandOptions(app, parsed, "disk", "show what takes up the nodes' disks", kDiskHelp)
      .Fill<DiskCommand>();
}

}  // namespace belfry::cli
