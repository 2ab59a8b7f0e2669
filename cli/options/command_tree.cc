// SPDX-License-Identifier: Apache-2.0
#include "cli/options/command_tree.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <functional>
#include <memory>
#include <utility>

#include "cli/options/command_options.h"
#include "cli/options/connection_options.h"
#include "cli/options/help_text.h"
#include "cli/options/inspection_commands.h"
#include "cli/options/option_values.h"
#include "cli/options/start_text.h"
#include "cli/text/text.h"
#include "common/help_layout.h"
#include "common/message_id.h"
#include "common/right.h"
#include "common/topic/group_topics.h"
#include "common/version_line.h"

namespace belfry::cli {
namespace {

using Words = std::vector<std::string>;

// As many as a command line can hold.
constexpr int kFiltersMax = 1 << 20;
// What the wire can ask for.
constexpr uint64_t kFetchCountMax = UINT32_MAX;

// `instead` says what to do with a filter.
auto OneTopic(const char* instead) {
  return [instead](const std::string& text, bool literal) {
    return ParseTopic(text, literal, instead);
  };
}

void AddIdempotencyKey(const CommandOptions& options, std::optional<std::string>& key) {
  const auto parse = [](const std::string& text) -> StatusOr<std::string> {
    if (text.empty()) return InvalidArgument("the key is empty; give a key, or omit the option");
    return text;
  };
  options.Add("--idempotency-key", "K", key, parse,
              "store nothing if this key was used in the topic within the last hour");
}

Status CheckPub(const PubCommand& pub) {
  if (pub.lines && pub.payload.value_or("-") != "-") {
    return InvalidArgument("--lines reads messages from standard input; omit PAYLOAD");
  }
  if (pub.lines && pub.count > 1) {
    return InvalidArgument("--lines and --count are mutually exclusive; use only one");
  }
  if (!pub.lines && !pub.payload) {
    return InvalidArgument(
        "no payload specified; pass it after the topic, or use - or --lines to read standard "
        "input");
  }
  return Status();
}

void AddPub(CLI::App& app, Parsed& parsed) {
  const CommandOptions options(app, parsed, "pub", "publish a message", kPubHelp);
  auto& pub = options.Fill<PubCommand>(CheckPub);
  options.AddTopic(pub.topic, "topic to publish to", OneTopic("specify a single topic"));
  options.Add("PAYLOAD", "TEXT", pub.payload, AsItIs,
              "message payload, or - to read it from standard input");
  CLI::Option* lines =
      options.AddFlag("--lines", pub.lines, "publish each line of standard input as a message");
  options.AddFlag("--raw", pub.raw, "with --lines, send the bytes without decoding them as text")
      ->needs(lines);
  options.AddNumber("--count", pub.count, {uint64_t{1}, kCountMax}, "publish the message N times");
  options.Add<Words>("--header", "K=V", pub.headers, ParseHeaders, "add a header (repeatable)")
      ->allow_extra_args(false);
  options.Add("--key", "K", pub.key, AsItIs, "message key");
  AddIdempotencyKey(options, pub.idempotency_key);
  options.AddChoice<AckLevel>(
      "--ack", "LEVEL", pub.ack,
      {{"none", AckLevel::kNone},
       {"accepted", AckLevel::kAccepted},
       {"stored", AckLevel::kStored},
       {"replicated", AckLevel::kReplicated}},
      "acknowledgement to wait for: none, accepted (default), stored or replicated");
}

constexpr char kSkipDamaged[] = "skip corrupt parts of a log";

void AddKeys(const CommandOptions& options, Words& keys, const char* help) {
  const auto as_they_are = [](const Words& given) { return StatusOr<Words>(given); };
  options.Add<Words>("--key", "K", keys, as_they_are, help)->allow_extra_args(false);
}

void AddForm(const CommandOptions& options, MessageForm& form) {
  CLI::Option* const time =
      options.AddFlag("--time", form.time, "begin each line with the time of its message");
  CLI::Option* const offset =
      options.AddFlag("--offsets", form.offset, "begin each line with its message's offset, or -");
  options.AddFlag("--raw", form.raw, "print only the payloads, unescaped, each with a line break")
      ->excludes(time, offset);
}

Status CheckForm(const MessageForm& form, const GlobalOptions& global) {
  if (!form.raw || !global.json) return {};
  return InvalidArgument("--raw and --json are mutually exclusive; use only one");
}

StatusOr<std::string> ParseGroupName(const std::string& name) {
  if (Status valid = ValidateGroupName(name); !valid.ok()) return valid;
  return name;
}

Status NoGroupStart() {
  return InvalidArgument(
      "invalid start position for a consumer group; use --from earliest, now, age:2h or "
      "time:2026-05-01T12:00:00Z");
}

Status CheckGroupStart(const std::optional<Start>& from) {
  const Start::Kind kind = from.value_or(Start::Earliest()).kind();
  const bool valid =
      kind == Start::Kind::kEarliest || kind == Start::Kind::kNow || kind == Start::Kind::kTime;
  return valid ? Status() : NoGroupStart();
}

StatusOr<Start> ParseGroupStart(const std::string& text) {
  StatusOr<Start> start = ParseStart(text);
  // The error of a wrong time or age says more.
  if (!start.ok())
    return text.starts_with("time:") || text.starts_with("age:") ? start : NoGroupStart();
  if (Status valid = CheckGroupStart(*start); !valid.ok()) return valid;
  return start;
}

// `never`: "none", "never" and 0 are allowed, too.
auto Milliseconds(bool never) {
  return [never](const std::string& text) -> StatusOr<std::chrono::milliseconds> {
    if (never && (text == "none" || text == "never" || text == "0" || text == "0s")) {
      return std::chrono::milliseconds(0);
    }
    const StatusOr<Duration> time = ParseDuration(text);
    if (!time.ok()) return time.status();
    return std::chrono::ceil<std::chrono::milliseconds>(*time);
  };
}

CLI::Option* AddExpiry(const CommandOptions& options, GroupSettings& settings) {
  return options.Add("--expire-after", "DUR", settings.expire_after, Milliseconds(true),
                     "delete the group after this long without workers (default: never)");
}

// Only a topic has offsets.
Status CheckSub(SubCommand& sub) {
  if (sub.skip_damaged && sub.from) sub.from = sub.from->SkipDamaged();
  if (sub.group && sub.filters.size() > 1) {
    return InvalidArgument(
        "a consumer group has a single filter; use a wildcard, or one group per filter");
  }
  if (sub.group && sub.caught_up) {
    return InvalidArgument("--caught-up and --group are mutually exclusive; use only one");
  }
  if (sub.group) return CheckGroupStart(sub.from);
  if (!sub.keys.empty() && !sub.filters.empty()) {
    if (sub.filters.size() > 1 || sub.filters.front().kind != FilterKind::kLiteral) {
      return InvalidArgument("--key works on a single topic; specify one topic, without wildcards");
    }
    // Only logs are read by key.
    if (!sub.from) sub.from = Start::Now();
  }
  if (!sub.from) return Status();
  const bool is_offset = sub.from->kind() == Start::Kind::kOffset;
  if (!is_offset && sub.from->kind() != Start::Kind::kLastMatching) return Status();
  for (const Filter& filter : sub.filters) {
    if (filter.kind == FilterKind::kLiteral) continue;
    return InvalidArgument(
        fmt::format("--from {}:N applies to a single topic, but '{}' is a pattern; specify one "
                    "topic, or use last:N, time: or age:",
                    is_offset ? "offset" : "last-matching", TerminalText(filter.text)));
  }
  return Status();
}

void AddSub(CLI::App& app, Parsed& parsed) {
  const CommandOptions options(app, parsed, "sub", "subscribe to topics and print their messages",
                               kSubHelp);
  auto& sub = options.Fill<SubCommand>([&app, &parsed](SubCommand& given) {
    parsed.Note(CheckForm(given.form, parsed.invocation.global));
    given.ends_by_time = app.count("--timeout") > 0;
    return CheckSub(given);
  });
  const auto parse = [options, &parsed](const Words& filters) {
    if (options.IsOn("--literal")) return ParseFilters(filters, FilterKind::kLiteral);
    if (options.IsOn("--glob")) return ParseFilters(filters, FilterKind::kGlob);
    for (const std::string& filter : filters) DoubtWildcard(parsed, filter);
    return ParseFilters(filters, FilterKind::kWildcard);
  };
  // Without "extra args" CLI11 leaves a filter such as "[a,b]" whole; with them it is a list to
  // split. It then takes more filters only while there are fewer than it expects; "take all" makes
  // fewer no mistake.
  options
      .Add<Words>("FILTER", "TEXT", sub.filters, parse,
                  "topic or wildcard: * matches one segment, a trailing > matches one or more")
      ->required()
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll)
      ->expected(kFiltersMax, CLI::detail::expected_max_vector_size)
      ->allow_extra_args(false);
  CLI::Option* from =
      options.Add("--from", "START", sub.from, ParseStart,
                  "replay from: now, earliest, state, last:N, last-matching:N, offset:N, "
                  "time:RFC3339 or age:DUR");
  options.AddFlag("--skip-damaged", sub.skip_damaged, kSkipDamaged)->needs(from);
  options.AddFlag("--caught-up", sub.caught_up, "say when the stored messages have been printed")
      ->needs(from);
  AddKeys(options, sub.keys,
          "receive only messages with this key from a single replay topic (repeatable)");
  CLI::Option* literal = options.AddFlag("--literal", "treat FILTER as a literal topic name");
  options.AddFlag("--glob", "treat FILTER as a glob pattern with *, ? and [a-c]")
      ->excludes(literal);
  options.AddNumber("--count", sub.count, {uint64_t{1}, kCountMax}, "exit after N messages");
  AddForm(options, sub.form);
  options.AddChoice<OverflowPolicy>(
      "--overflow", "POLICY", sub.overflow,
      {{"drop-oldest", OverflowPolicy::kDropOldest},
       {"drop-newest", OverflowPolicy::kDropNewest},
       {"conflate", OverflowPolicy::kConflate},
       {"disconnect", OverflowPolicy::kDisconnect}},
      "slow consumer policy: drop-oldest (default), drop-newest, conflate or disconnect");
  CLI::Option* group = options.Add("--group", "NAME", sub.group, ParseGroupName,
                                   "consume as a worker in this consumer group");
  options.AddFlag("--observe", sub.observe,
                  "count as no subscriber, so that requests do not wait for this command");
  group->excludes("--key", "--literal", "--glob", "--overflow", "--observe");
  AddExpiry(options, sub.group_settings)->needs(group);
}

Status CheckFetch(FetchCommand& fetch) {
  if (fetch.skip_damaged) fetch.from = fetch.from.SkipDamaged();
  if (fetch.from.kind() == Start::Kind::kState && fetch.to_offset != 0) {
    return InvalidArgument("--from state reads the current entries; omit --to");
  }
  const bool offset = fetch.from.kind() == Start::Kind::kOffset;
  if (!offset || fetch.to_offset == 0 || fetch.from.number() <= fetch.to_offset) return Status();
  return InvalidArgument(fmt::format("--from offset:{} is after --to offset:{}; swap them",
                                     fetch.from.number(), fetch.to_offset));
}

void AddFetch(CLI::App& app, Parsed& parsed) {
  const CommandOptions options(app, parsed, "fetch", "print the stored messages of a replay topic",
                               kFetchHelp);
  auto& fetch = options.Fill<FetchCommand>([&parsed](FetchCommand& given) {
    parsed.Note(CheckForm(given.form, parsed.invocation.global));
    return CheckFetch(given);
  });
  options.AddTopic(fetch.topic, "replay topic to read",
                   OneTopic("to read several topics, use belfry sub FILTER --from"));
  CLI::Option* const from = options.Add("--from", "START", fetch.from, ParseStart,
                                        "start at: earliest (default), state, last:N, "
                                        "last-matching:N, offset:N, time:RFC3339, age:DUR or now");
  AddKeys(options, fetch.keys, "print only messages with this key (repeatable)");
  CLI::Option* const skip = options.AddFlag("--skip-damaged", fetch.skip_damaged, kSkipDamaged);
  CLI::Option* const to = options.Add("--to", "END", fetch.to_offset, ParseEnd,
                                      "stop before this offset, written as offset:N");
  options
      .Add("--before", "ID", fetch.before, ParseBeforeId,
           "print the last 50 messages, or --count, before the one with this id")
      ->excludes(from, to, skip);
  options.AddNumber("--count", fetch.count, {uint64_t{1}, kFetchCountMax}, "exit after N messages");
  AddForm(options, fetch.form);
}

Status CheckPut(const PutCommand& put) {
  if (put.value.has_value() + put.add.has_value() + put.remove != 1) {
    return InvalidArgument(
        "specify exactly one of VALUE, --add and --remove; see belfry put --help");
  }
  if (put.remove && put.options.ttl.count() != 0) {
    return InvalidArgument("--ttl and --remove are mutually exclusive; use only one");
  }
  return Status();
}

void AddPut(CLI::App& app, Parsed& parsed) {
  const CommandOptions options(app, parsed, "put", "set, increment or remove a key-value entry",
                               kPutHelp);
  auto& put = options.Fill<PutCommand>(CheckPut);
  options.AddTopic(put.topic, "topic that holds the key-value store",
                   OneTopic("specify a single topic"));
  options.Add("KEY", "TEXT", put.key, AsItIs, "key to write")->required();
  options.Add("VALUE", "TEXT", put.value, AsItIs, "new value, or - to read it from standard input");
  options.Add("--add", "N", put.add, ParseAddend,
              "add the integer N to the value and print the result");
  options.AddFlag("--remove", put.remove, "remove the entry");
  options.Add("--ttl", "DUR", put.options.ttl, Milliseconds(false),
              "expire the entry after this time");
  CLI::Option* absent =
      options.AddFlag("--if-absent", put.options.if_absent, "write only if the key does not exist");
  options
      .Add("--if", "ID", put.options.if_value, ParseValueId,
           "write only if the current value has this id (compare-and-set)")
      ->excludes(absent);
  AddIdempotencyKey(options, put.options.idempotency_key);
  options
      .Add<Words>("--header", "K=V", put.options.headers, ParseHeaders, "add a header (repeatable)")
      ->allow_extra_args(false);
}

constexpr char kNameHolders[] = "name the clients that hold each entry (default on a terminal)";

void AddGet(CLI::App& app, Parsed& parsed) {
  const CommandOptions options(app, parsed, "get", "read key-value entries", kGetHelp);
  auto& get = options.Fill<GetCommand>([](GetCommand& given) {
    return given.key && given.count
               ? InvalidArgument("--count counts all entries in the topic; omit KEY")
               : Status();
  });
  options.AddTopic(get.topic, "topic that holds the key-value store",
                   OneTopic("to read several topics, use belfry sub FILTER --from state"));
  options.Add("KEY", "TEXT", get.key, AsItIs, "key to read (default: all keys)");
  options.AddFlag("--count", get.count, "print only the number of entries");
  options.AddFlag("--holders", get.holders, kNameHolders)->excludes("--count");
}

void AddPresence(CLI::App& app, Parsed& parsed) {
  const CommandOptions list(app, parsed, "members", "list the members present in a topic",
                            kMembersHelp);
  auto& members = list.Fill<MembersCommand>();
  list.AddTopic(members.topic, "topic whose members to list", OneTopic("specify a single topic"));
  list.AddFlag("--watch", members.watch, "keep printing joins and leaves until you press Ctrl-C");
  list.AddFlag("--count", members.count, "print only the number of members");
  list.AddFlag("--holders", members.holders, kNameHolders)->excludes("--count", "--watch");

  const CommandOptions options(app, parsed, "join", "join a topic as a member", kJoinHelp);
  auto& join = options.Fill<JoinCommand>([](JoinCommand& given) {
    if (given.member.empty()) return InvalidArgument("MEMBER is empty; give the member a name");
    const bool valid =
        given.leave_after >= std::chrono::seconds(1) && given.leave_after <= std::chrono::hours(1);
    return valid ? Status() : InvalidArgument("--leave-after is out of range; use 1s to 1h");
  });
  options.AddTopic(join.topic, "topic to join", OneTopic("specify a single topic"));
  options.Add("MEMBER", "TEXT", join.member, AsItIs, "member name")->required();
  options.Add("DATA", "TEXT", join.data, AsItIs,
              "member data that other clients can see (default {})");
  options.Add("--leave-after", "DUR", join.leave_after, ParseDuration,
              "how long the member stays after the connection is lost (default 10s)");
}

void AddRequests(CLI::App& app, Parsed& parsed) {
  const CommandOptions ask(app, parsed, "request", "send a request and print the reply",
                           kRequestHelp);
  auto& request = ask.Fill<RequestCommand>([](RequestCommand& given) {
    return given.all && given.options.replies != 1
               ? InvalidArgument("--all and --replies are mutually exclusive; use only one")
               : Status();
  });
  ask.AddTopic(request.topic, "topic to send the request to", OneTopic("specify a single topic"));
  ask.Add("PAYLOAD", "TEXT", request.payload, AsItIs,
          "request payload, or - to read it from standard input");
  ask.Add("--key", "K", request.options.key, AsItIs,
          "send the request to the clients that hold this ephemeral key");
  ask.AddNumber("--replies", request.options.replies, {uint64_t{1}, kCountMax},
                "wait for N replies (default 1)");
  ask.AddFlag("--all", request.all, "wait for a reply from every subscriber");
  ask.Add<Words>("--header", "K=V", request.options.headers, ParseHeaders,
                 "add a header (repeatable)")
      ->allow_extra_args(false);

  const CommandOptions options(app, parsed, "reply", "reply to requests", kReplyHelp);
  auto& reply = options.Fill<ReplyCommand>();
  const auto parse = [](const std::string& text) -> StatusOr<std::string> {
    const auto filters = ParseFilters({text}, FilterKind::kWildcard);
    if (!filters.ok()) return filters.status();
    return text;
  };
  options.Add("FILTER", "TEXT", reply.filter, parse, "topic or wildcard to receive requests on")
      ->required();
  options.Add("PAYLOAD", "TEXT", reply.payload, AsItIs,
              "reply payload (default: echo the request)");
  options.Add("--group", "NAME", reply.group, ParseGroupName,
              "join this consumer group, so that only one worker gets each request");
}

Status CheckGroupSet(const GroupCommand& set) {
  const GroupSettings& given = set.settings;
  if (set.filter.empty() && !set.skip_damaged && !given.deadline && !given.max_attempts &&
      !given.backoff && !given.dead_letter && !given.order_by_key && !given.expire_after) {
    return InvalidArgument("nothing to set; see belfry group set --help");
  }
  return Status();
}

void AddGroupSettings(const CommandOptions& options, GroupSettings& settings) {
  options.Add("--deadline", "DUR", settings.deadline, Milliseconds(false),
              "redeliver messages that are not acknowledged within this time (default 30s)");
  options.AddNumber(
      "--max-attempts", settings.max_attempts, {uint32_t{0}, UINT32_MAX},
      "delivery attempts before a message is dead-lettered (default 5; 0 for no limit)");
  options.Add("--backoff", "DUR", settings.backoff, Milliseconds(true),
              "wait before the first redelivery; doubles with each attempt (default 1s)");
  const auto parse_topic = [](const std::string& text) -> StatusOr<std::string> {
    if (LooksLikeFilter(text))
      return InvalidArgument("--dead-letter cannot be a filter; specify a single topic");
    return ParseTopic(text, /*literal=*/true, "");
  };
  options.Add("--dead-letter", "TOPIC", settings.dead_letter, parse_topic,
              "replay topic for dead letters (default belfry.dead.NAME)");
  options.AddChoice<bool>("--order", "HOW", settings.order_by_key, {{"key", true}, {"none", false}},
                          "key (one message in flight per topic and key) or none (default)");
  AddExpiry(options, settings);
}

// An offset in the dead-letter topic, or the id of a message there.
// An offset alone has the epoch 0.
std::optional<Position> IdOrOffset(const std::string& text) {
  std::optional<Position> id = ParseMessageId<Position>(text);
  if (!id && (id = ParseMessageId<Position>("1-" + text))) id->epoch = 0;
  return id;
}

StatusOr<Position> ParsePendingId(const std::string& text) {
  if (const std::optional<Position> id = IdOrOffset(text)) return *id;
  return InvalidArgument(fmt::format("'{}' is not an offset; copy one from belfry group pending",
                                     TerminalText(text)));
}

void AddPendingChange(const CommandOptions& options, bool gives_up) {
  auto& change = options.Fill<PendingChangeCommand>();
  change.gives_up = gives_up;
  options.Add("NAME", "TEXT", change.group, ParseGroupName, "consumer group name")->required();
  options.AddTopic(change.topic, "topic of the message", OneTopic("name the topic of the message"));
  options.Add("OFFSET", "TEXT", change.id, ParsePendingId, "offset or id of the message")
      ->required();
}

void AddPending(CLI::App& group, Parsed& parsed) {
  const CommandOptions list(group, parsed, "pending",
                            "list a consumer group's unacknowledged messages", kGroupPendingHelp);
  auto& pending = list.Fill<PendingCommand>();
  list.Add("NAME", "TEXT", pending.group, ParseGroupName, "consumer group name")->required();
  list.Add("--key", "KEY", pending.key, AsItIs, "list only messages with this key");
  list.AddNumber("--limit", pending.limit, {uint32_t{1}, uint32_t{1000}},
                 "list at most N (default 100)");
  AddPendingChange({group, parsed, "redeliver", "deliver a pending message without its backoff",
                    kGroupRedeliverHelp},
                   /*gives_up=*/false);
  AddPendingChange(
      {group, parsed, "give-up", "move a pending message to the dead letters", kGroupGiveUpHelp},
      /*gives_up=*/true);
}

StatusOr<Position> ParseLetterId(const std::string& text) {
  if (const std::optional<Position> id = IdOrOffset(text)) return *id;
  return InvalidArgument(fmt::format("'{}' is not a dead letter; copy one from belfry group dead",
                                     TerminalText(text)));
}

void AddLetters(const CommandOptions& options, GroupCommand& command, const char* description) {
  const auto parse = [](const Words& words) -> StatusOr<std::vector<Position>> {
    std::vector<Position> ids;
    for (const std::string& word : words) {
      const StatusOr<Position> id = ParseLetterId(word);
      if (!id.ok()) return id.status();
      ids.push_back(*id);
    }
    return ids;
  };
  CLI::Option* const ids = options.Add<Words>("ID", "TEXT", command.letters, parse, description);
  options.AddFlag("--all", command.all, "all dead letters that wait")->excludes(ids);
}

Status CheckDiscard(const GroupCommand& discard) {
  if (discard.all || !discard.letters.empty()) return {};
  return InvalidArgument("nothing to discard; name dead letters by their ids, or pass --all");
}

void AddWorkerGroups(CLI::App& app, Parsed& parsed) {
  using Action = GroupCommand::Action;
  CommandOptions(app, parsed, "groups", "list consumer groups and their lag", kGroupsHelp)
      .Fill<GroupsCommand>();
  CLI::App* group = AddGroup(app, "group", "manage a consumer group", kGroupHelp);
  const auto fill = [](const CommandOptions& options, Action action,
                       const std::function<Status(GroupCommand&)>& check) -> GroupCommand& {
    auto& command = options.Fill<GroupCommand>(check);
    command.action = action;
    options.Add("NAME", "TEXT", command.group, ParseGroupName, "consumer group name")->required();
    return command;
  };
  fill(
      {*group, parsed, "show", "show a consumer group's lag, settings and workers", kGroupShowHelp},
      Action::kShow, nullptr);

  const CommandOptions set(*group, parsed, "set", "create a consumer group or change its settings",
                           kGroupSetHelp);
  GroupCommand& changed = fill(set, Action::kSet, CheckGroupSet);
  CLI::Option* filter = set.Add("--filter", "FILTER", changed.filter, ParseWildcard,
                                "topics that a new group consumes");
  set.Add("--from", "START", changed.from, ParseGroupStart,
          "start position of a new group: earliest (default), now, time:RFC3339 or age:DUR")
      ->needs(filter);
  AddGroupSettings(set, changed.settings);
  set.AddFlag("--skip-damaged", changed.skip_damaged, kSkipDamaged);

  const CommandOptions replay(*group, parsed, "replay", "reset a consumer group to a point in time",
                              kGroupReplayHelp);
  GroupCommand& again = fill(replay, Action::kReplay, nullptr);
  replay
      .Add("--from", "START", again.from, ParseGroupStart,
           "new position: earliest, now, time:RFC3339 or age:DUR")
      ->required();
  replay.AddFlag("--yes", again.yes, "skip the confirmation prompt");

  AddPending(*group, parsed);

  const CommandOptions dead(*group, parsed, "dead",
                            "list the dead letters that wait in a consumer group", kGroupDeadHelp);
  auto& letters = dead.Fill<DeadLettersCommand>();
  dead.Add("NAME", "TEXT", letters.group, ParseGroupName, "consumer group name")->required();
  dead.Add("--after", "ID", letters.after, ParseLetterId, "begin after this dead letter");
  dead.AddLimit(letters.limit);

  const CommandOptions retry(*group, parsed, "retry",
                             "deliver a consumer group's dead letters again", kGroupRetryHelp);
  AddLetters(retry, fill(retry, Action::kRetry, nullptr), "dead letters to retry (default: all)");

  const CommandOptions discard(*group, parsed, "discard",
                               "give up on a consumer group's dead letters", kGroupDiscardHelp);
  GroupCommand& discarded = fill(discard, Action::kDiscard, CheckDiscard);
  AddLetters(discard, discarded, "dead letters to discard");
  discard.AddFlag("--yes", discarded.yes, "skip the confirmation prompt of --all");

  const CommandOptions erase(*group, parsed, "delete", "delete a consumer group", kGroupDeleteHelp);
  erase.AddFlag("--yes", fill(erase, Action::kDelete, nullptr).yes, "skip the confirmation prompt");
}

void AddNodes(CLI::App& app, Parsed& parsed) {
  CommandOptions(app, parsed, "status", "show the status of a node", kStatusHelp)
      .Fill<StatusCommand>();
  CLI::App* cluster = AddCommand(
      app, "cluster", "show the cluster's nodes and the links between them", kClusterHelp);
  cluster->callback([&app, &parsed, cluster] {
    parsed.invocation.global.timeout_given = app.count("--timeout") > 0;
    // Those below it have said what they are.
    if (cluster->get_subcommands().empty()) parsed.invocation.command = ClusterCommand();
  });
  const auto add_id = [](const CommandOptions& options, std::string& id) {
    options.Add("ID", "TEXT", id, AsItIs, "node id, as shown by belfry cluster")->required();
  };
  const CommandOptions replace(*cluster, parsed, "replace",
                               "wait until a node with a new disk has rebuilt its replicas",
                               kClusterReplaceHelp);
  add_id(replace, replace.Fill<ClusterReplaceCommand>().node_id);
  const CommandOptions added(*cluster, parsed, "add", "add nodes and move replicas to them",
                             kClusterAddHelp);
  const auto add_ids = [](const CommandOptions& options, std::vector<std::string>& ids) {
    const auto parse = [](const Words& words) -> StatusOr<Words> { return words; };
    options
        .Add<Words>("ID", "TEXT", ids, parse, "one or more node ids, as shown by belfry cluster")
        ->required();
  };
  add_ids(added, added.Fill<ClusterChangeCommand>().node_ids);
  const CommandOptions removed(*cluster, parsed, "remove",
                               "remove nodes and move their replicas to the other nodes",
                               kClusterRemoveHelp);
  auto& removal = removed.Fill<ClusterChangeCommand>();
  removal.remove = true;
  add_ids(removed, removal.node_ids);
  const CommandOptions copies(*cluster, parsed, "replicas",
                              "set the default replication factor for persistent topics",
                              kClusterCopiesHelp);
  copies
      .Add("N", "1|3|5", copies.Fill<ClusterCopiesCommand>().copies, ParseReplicas,
           "replication factor: 1, 3 or 5; each replica is on a different node")
      ->required();
  const CommandOptions balance(*cluster, parsed, "balance",
                               "wait until replicas and leaders are balanced across the nodes",
                               kClusterBalanceHelp);
  balance.AddFlag("--dry-run", balance.Fill<ClusterBalanceCommand>().dry_run,
                  "show the remaining moves without waiting");
  const CommandOptions recover(*cluster, parsed, "recover", "recover topics that have lost quorum",
                               kClusterRecoverHelp);
  auto& recovery = recover.Fill<ClusterRecoverCommand>();
  recover.AddFlag("--yes", recovery.yes, "skip the confirmation prompt");
  recover.AddFlag("--begin-empty", recovery.begin_empty,
                  "also recover topics with no surviving replica, as empty topics");
  CLI::App* node = AddGroup(app, "node", "manage a node", kNodeHelp);
  const CommandOptions show(*node, parsed, "show", "show a node's status and links", kNodeShowHelp);
  add_id(show, show.Fill<NodeShowCommand>().node_id);
  const CommandOptions drain(*node, parsed, "drain", "move a node's clients to the other nodes",
                             kNodeDrainHelp);
  add_id(drain, drain.Fill<NodeDrainCommand>().node_id);
  const CommandOptions undrain(*node, parsed, "undrain", "let a drained node accept clients again",
                               kNodeUndrainHelp);
  auto& undrained = undrain.Fill<NodeDrainCommand>();
  undrained.undrain = true;
  add_id(undrain, undrained.node_id);
}

void AddWait(CLI::App& app, Parsed& parsed) {
  const CommandOptions options(app, parsed, "wait", "wait until the node is ready", kWaitHelp);
  const auto parse = [options](const std::string& text) {
    auto wanted = ParseTopicCount(text);
    if (!wanted.ok()) return wanted;
    const auto topic = ParseTopic(
        wanted->topic, options.IsOn("--literal"),
        "specify a topic that the filter matches, since every matching subscription is counted");
    return topic.ok() ? wanted : topic.status();
  };
  auto& wait = options.Fill<WaitCommand>();
  CLI::Option* subscribers = options.Add("--subscribers", "TOPIC=N", wait.subscribers, parse,
                                         "wait until TOPIC has at least N subscribers");
  options
      .AddFlag("--replicas", wait.copies,
               "also wait until the replicas on every node are in sync")
      ->excludes(subscribers);
  options.AddFlag("--literal", "treat TOPIC as a literal name, even if it contains * or >");
}

void AddTop(CLI::App& app, Parsed& parsed) {
  const CommandOptions options(app, parsed, "top",
                               "monitor message rates, the busiest topics and the slowest sessions",
                               kTopHelp);
  auto& top = options.Fill<TopCommand>();
  options.Add("--interval", "DUR", top.interval, ParseInterval,
              "time between updates (default 1s)");
  options.AddNumber("--count", top.count, {uint64_t{1}, kCountMax}, "exit after N updates");
  options.AddFlag("--cluster", top.cluster, "cover all nodes, not only the one that answers");
}

StatusOr<Duration> FromSeconds(double seconds) {
  return std::chrono::duration_cast<Duration>(std::chrono::duration<double>(seconds));
}

void AddLoad(const CommandOptions& options, BenchCommand::Kind kind, uint32_t subscribers) {
  auto& bench = options.Fill<BenchCommand>();
  bench.kind = kind;
  bench.subscribers = subscribers;
  options.AddNumber("--publishers", bench.publishers, {1, 1000},
                    "number of publishers (default 1)");
  options.AddNumber("--subscribers", bench.subscribers, {1, 10000},
                    fmt::format("number of subscribers (default {})", subscribers));
  options.AddNumber("--topics", bench.topics, {1, 1000000}, "number of topics (default 1)");
  options.Add("--size", "BYTES", bench.payload_bytes, ParsePayloadBytes,
              "payload size in bytes (default 128)");
  options.Add("--rate", "N|max", bench.rate, ParseRate, "total messages per second, or max");
  options
      .Add<double>("--seconds", "S", bench.measured, FromSeconds,
                   "duration of the measurement in seconds (default 5)")
      ->check(CLI::Range(0.1, 86400.0));
  options
      .Add<double>("--warmup", "S", bench.warmup, FromSeconds,
                   "duration of the warm-up in seconds (default 1)")
      ->check(CLI::Range(0.0, 3600.0));
}

void AddReplayBench(CLI::App& group, Parsed& parsed) {
  const CommandOptions options(group, parsed, "replay",
                               "measure write and read throughput of a replay topic",
                               kReplayBenchHelp);
  auto& bench = options.Fill<ReplayBenchCommand>();
  bench::ReplayLoad& load = bench.load;
  options.AddNumber("--messages", load.messages, {uint64_t{1}, uint64_t{1} << 40},
                    "total messages across all publishers (default 100000)");
  options.Add("--size", "BYTES", load.payload_bytes, ParsePayloadBytes,
              "payload size in bytes (default 128)");
  options.AddNumber("--publishers", load.publishers, {1, 1000}, "number of publishers (default 1)");
  options.AddNumber("--readers", load.readers, {0, 10000},
                    "number of readers, each reading the whole topic (default 1)");
  options.AddNumber("--window", load.window, {uint64_t{1}, uint64_t{1} << 20},
                    "maximum number of publishes in flight (default 8192)");
  options.AddChoice<bool>("--ack", "LEVEL", load.stored, {{"stored", true}, {"accepted", false}},
                          "acknowledgement to wait for: stored (default) or accepted");
  options.Add("--topic-prefix", "PREFIX", bench.topic_prefix, ParseTopicPrefix,
              "prefix of the temporary topic (default belfry.bench)");
}

void AddBench(CLI::App& app, Parsed& parsed) {
  CLI::App* bench = AddGroup(app, "bench", "benchmark a running broker", kBenchHelp);
  AddLoad({*bench, parsed, "fanout", "measure fan-out throughput and latency", kFanoutHelp},
          BenchCommand::Kind::kFanout, 10);
  AddLoad({*bench, parsed, "latency", "measure the latency of individual messages", kLatencyHelp},
          BenchCommand::Kind::kLatency, 1);
  AddReplayBench(*bench, parsed);
}

Status CheckRestore(const RestoreCommand& restore) {
  if (restore.data_dir.empty() == restore.filter.empty()) {
    return InvalidArgument(
        "specify either DATA_DIR to restore everything, or --topic to restore topics to a running "
        "broker");
  }
  return Status();
}

void AddBackup(CLI::App& app, Parsed& parsed) {
  const CommandOptions backup(app, parsed, "backup", "back up persistent topics", kBackupHelp);
  auto& to = backup.Fill<BackupCommand>();
  backup.Add("DIR", "DIR", to.folder, ParseFolder, "new directory on this machine")->required();
  backup.AddFlag("--local", to.local, "back up only the unreplicated topics of this node");
  const CommandOptions restore(app, parsed, "restore",
                               "restore a data directory or individual topics from a backup",
                               kRestoreHelp);
  auto& from = restore.Fill<RestoreCommand>(CheckRestore);
  restore.Add("BACKUP", "DIR", from.backup, ParseFolder, "directory created by belfry backup")
      ->required();
  restore.Add("DATA_DIR", "DIR", from.data_dir, ParseFolder, "data directory to create");
  CLI::Option* const topic =
      restore.Add("--topic", "FILTER", from.filter, ParseWildcard,
                  "republish the matching topics to a running broker instead");
  restore
      .AddFlag("--append", from.append,
               "with --topic, also restore to topics that have newer messages")
      ->needs(topic);
  const CommandOptions adopt(app, parsed, "adopt",
                             "keep the epochs of a data directory that was moved", kAdoptHelp);
  auto& moved = adopt.Fill<AdoptCommand>();
  adopt.Add("DATA_DIR", "DIR", moved.data_dir, ParseFolder, "data directory at its new location")
      ->required();
}

StatusOr<CanCommand> ParseCan(const Words& words) {
  if (words.size() < 2)
    return InvalidArgument("specify a permission and a topic; see belfry can --help");
  CanCommand can;
  can.topic = words.back();
  can.right = words[words.size() - 2];
  if (words.size() > 2) can.user = words.front();
  if (RightOf(can.right)) return can;
  return InvalidArgument(fmt::format("'{}' is not a permission; use {}", TerminalText(can.right),
                                     fmt::join(kRightNames, ", ")));
}

void AddRights(CLI::App& app, Parsed& parsed) {
  CommandOptions(app, parsed, "whoami", "show your user and permissions", kWhoAmIHelp)
      .Fill<WhoAmICommand>();
  const CommandOptions options(app, parsed, "can",
                               "check whether a user has a permission, and which rule decides",
                               kCanHelp);
  auto& can = options.Fill<CanCommand>();
  // One option of up to three words, because CLI11 would take the right for the user.
  options
      .Add<Words>("PERMISSION", "TEXT", can, ParseCan,
                  "publish, subscribe, read, operate or administer, followed by a topic or filter")
      ->required()
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll)
      ->type_size(3)
      ->expected(1)
      ->allow_extra_args(false)
      ->option_text("[USER] PERMISSION TOPIC");
}

void AddCompletion(CLI::App& app, Parsed& parsed) {
  const CommandOptions options(app, parsed, "completion", "print a shell completion script",
                               kCompletionHelp);
  auto& completion = options.Fill<CompletionCommand>();
  options
      .AddChoice<std::string>("SHELL", "TEXT", completion.shell,
                              {{"bash", "bash"}, {"zsh", "zsh"}, {"fish", "fish"}},
                              "shell to complete for: bash, zsh or fish")
      ->required();
}

// The innermost command that was given.
const CLI::App* Innermost(const CLI::App* at) {
  while (!at->get_subcommands().empty()) at = at->get_subcommands().front();
  return at;
}

}  // namespace

CommandTree::CommandTree()
    : app_(std::make_unique<CLI::App>("Command-line client for the Belfry broker", "belfry")) {
  app_->formatter(std::make_shared<HelpLayout>());
  app_->require_subcommand(1);
  app_->fallthrough();  // global options may stand after the command, too
  app_->set_version_flag("--version", VersionLine("belfry"), "print the version");
  app_->footer(kExamples);
  AddGlobalOptions(*app_, parsed_);
  AddPub(*app_, parsed_);
  AddSub(*app_, parsed_);
  AddFetch(*app_, parsed_);
  AddPut(*app_, parsed_);
  AddGet(*app_, parsed_);
  AddPresence(*app_, parsed_);
  AddRequests(*app_, parsed_);
  AddWorkerGroups(*app_, parsed_);
  AddTopics(*app_, parsed_);
  AddSessions(*app_, parsed_);
  AddDiagnoses(*app_, parsed_);
  AddNodes(*app_, parsed_);
  AddWait(*app_, parsed_);
  AddTop(*app_, parsed_);
  AddBench(*app_, parsed_);
  AddBackup(*app_, parsed_);
  AddRights(*app_, parsed_);
  AddContexts(*app_, parsed_);
  AddCompletion(*app_, parsed_);
}

CommandTree::~CommandTree() = default;

void CommandTree::Parse(const std::vector<std::string>& words) {
  parsed_.words = words;
  app_->parse(std::vector<std::string>(words.rbegin(), words.rend()));
}

std::string CommandTree::Given() const {
  std::string path;
  const CLI::App* at = app_.get();
  while (!at->get_subcommands().empty()) {
    at = at->get_subcommands().front();
    path += (path.empty() ? "" : " ") + at->get_name();
  }
  return path;
}

bool CommandTree::GivenIsGroup() const {
  return !Innermost(app_.get())->get_subcommands([](const CLI::App*) { return true; }).empty();
}

std::vector<std::string> CommandTree::Commands() const {
  std::vector<std::string> names;
  for (const CLI::App* each :
       Innermost(app_.get())->get_subcommands([](const CLI::App*) { return true; })) {
    names.push_back(each->get_name());
  }
  return names;
}

std::vector<std::string> CommandTree::Options() const {
  std::vector<std::string> names;
  const CLI::App* const belfry = app_.get();
  for (const CLI::App* command : {Innermost(belfry), belfry}) {
    for (const CLI::Option* option : command->get_options()) {
      for (const std::string& name : option->get_lnames()) names.push_back("--" + name);
    }
  }
  return names;
}

bool CommandTree::TakesValue(const std::string& option) const {
  const CLI::Option* const found = std::as_const(*app_).get_option_no_throw(option);
  return found != nullptr && found->get_items_expected_max() > 0;
}

}  // namespace belfry::cli
