// SPDX-License-Identifier: Apache-2.0
#include "cli/command_tree.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <functional>
#include <utility>

#include "cli/command_options.h"
#include "cli/help_text.h"
#include "cli/option_values.h"
#include "cli/start_text.h"
#include "cli/text.h"
#include "common/right.h"
#include "common/topic/group_topics.h"
#include "common/topic/mqtt_wildcard.h"

namespace belfry::cli {
namespace {

using Words = std::vector<std::string>;

constexpr char kLocal[] = "only this node, not the whole cluster";

// As many as a command line can hold.
constexpr int kFiltersMax = 1 << 20;
// More than anybody waits for; above it stands what a negative number would be taken for.
constexpr uint64_t kCountMax = 1'000'000'000'000;
// What the wire can ask for.
constexpr uint64_t kFetchCountMax = UINT32_MAX;

CLI::App* AddGroup(CLI::App& app, const char* name, const char* description, const char* help) {
  CLI::App* group = AddCommand(app, name, description, help);
  group->require_subcommand(1);
  return group;
}

// Allowed, and probably not what is meant.
void DoubtWildcard(Parsed& parsed, const std::string& filter) {
  if (!parsed.invocation.remark.empty() || !HasMqttWildcard(filter)) return;
  parsed.invocation.remark =
      fmt::format("# {} has no wildcard: {}", TerminalText(filter), kMqttWildcardAdvice);
}

// `instead` says what to do with a filter.
auto OneTopic(const char* instead) {
  return [instead](const std::string& text, bool literal) {
    return ParseTopic(text, literal, instead);
  };
}

Status CheckTls(const GlobalOptions& global) {
  if (global.tls_cert.empty() != global.tls_key.empty()) {
    return InvalidArgument("--tls-cert and --tls-key belong together; give both or neither");
  }
  if (global.tls_ca.empty() && !global.tls_cert.empty()) {
    return InvalidArgument("--tls-cert needs --tls-ca, the certificates to trust; give it too");
  }
  return Status();
}

Status CheckLogin(const GlobalOptions& global) {
  if (!global.user.empty() && !global.token_file.empty()) {
    return InvalidArgument(
        "--user and --token-file exclude each other, also as BELFRY_USER and BELFRY_TOKEN_FILE; "
        "leave out one");
  }
  if (global.user.empty() && !global.password_file.empty()) {
    return InvalidArgument("--password-file needs --user; give it too");
  }
  return Status();
}

void AddGlobalOptions(CLI::App& app, Parsed& parsed) {
  const CommandOptions options(app, parsed);
  GlobalOptions& global = parsed.invocation.global;
  app.callback([&parsed] {
    parsed.Note(CheckTls(parsed.invocation.global));
    parsed.Note(CheckLogin(parsed.invocation.global));
  });
  options
      .Add("--server", "ADDRESS", global.servers, ParseServers,
           "HOST:PORT[,HOST:PORT] of the cluster (127.0.0.1:7450)")
      ->envname("BELFRY_SERVER");
  const auto add_file = [&app](const char* name, std::string& file, const char* variable,
                               const char* description) {
    // An empty name must not switch TLS or the login off.
    const auto check = [](const std::string& text) { return text.empty() ? "no file named" : ""; };
    app.add_option(name, file, description)
        ->check(CLI::Validator(check, ""))
        ->envname(variable)
        ->type_name("FILE");
  };
  add_file("--tls-ca", global.tls_ca, "BELFRY_TLS_CA", "trusted certificates; turns TLS on");
  add_file("--tls-cert", global.tls_cert, "BELFRY_TLS_CERT", "client certificate");
  add_file("--tls-key", global.tls_key, "BELFRY_TLS_KEY", "private key of the client certificate");
  options.Add("--user", "NAME", global.user, ParseUser, "log in as this user")
      ->envname("BELFRY_USER");
  add_file(
      "--password-file", global.password_file, "BELFRY_PASSWORD_FILE",
      "file with the password in its first line, - for standard input; otherwise you are asked");
  add_file("--token-file", global.token_file, "BELFRY_TOKEN_FILE",
           "file with a token in its first line; read again for each connection");
  options.Add("--timeout", "DUR", global.timeout, ParseDuration,
              "how long to wait for an answer (10s)");
  options.AddFlag("--json", global.json, "print one JSON object per line");
}

Status CheckPub(const PubCommand& pub) {
  if (pub.lines && pub.payload.value_or("-") != "-") {
    return InvalidArgument("--lines takes the messages from standard input; leave out PAYLOAD");
  }
  if (pub.lines && pub.count > 1) {
    return InvalidArgument("--lines and --count exclude each other; leave out one");
  }
  if (!pub.lines && !pub.payload) {
    return InvalidArgument(
        "no payload given; write it after the topic, or - or --lines for standard input");
  }
  return Status();
}

void AddPub(CLI::App& app, Parsed& parsed) {
  const CommandOptions options(app, parsed, "pub", "publish a message", kPubHelp);
  auto& pub = options.Fill<PubCommand>(CheckPub);
  options.AddTopic(pub.topic, "the topic", OneTopic("name a single topic"));
  options.Add("PAYLOAD", "TEXT", pub.payload, AsItIs,
              "the message; - reads it from standard input");
  CLI::Option* lines = options.AddFlag("--lines", pub.lines, "publish each line of standard input");
  options.AddFlag("--raw", pub.raw, "with --lines: byte by byte, however the text is saved")
      ->needs(lines);
  options.AddNumber("--count", pub.count, {uint64_t{1}, kCountMax}, "publish it this many times");
  options.Add<Words>("--header", "K=V", pub.headers, ParseHeaders, "add a header; may be repeated")
      ->allow_extra_args(false);
  options.Add("--key", "K", pub.key, AsItIs, "key within the topic");
  options.AddChoice<AckLevel>("--ack", "LEVEL", pub.ack,
                              {{"none", AckLevel::kNone},
                               {"accepted", AckLevel::kAccepted},
                               {"stored", AckLevel::kStored},
                               {"replicated", AckLevel::kReplicated}},
                              "wait for: none, accepted (the default), stored, replicated");
}

constexpr char kSkipDamaged[] = "pass over parts of a log that are damaged";

void AddKeys(const CommandOptions& options, Words& keys, const char* help) {
  const auto as_they_are = [](const Words& given) { return StatusOr<Words>(given); };
  options.Add<Words>("--key", "K", keys, as_they_are, help)->allow_extra_args(false);
}

StatusOr<std::string> ParseGroupName(const std::string& name) {
  if (Status valid = ValidateGroupName(name); !valid.ok()) return valid;
  return name;
}

Status NoGroupStart() {
  return InvalidArgument(
      "a group cannot begin there; use --from earliest, now, age:2h or time:2026-05-01T12:00:00Z");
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
                     "delete the group when it has had no worker for so long (never)");
}

// Only a topic has offsets.
Status CheckSub(SubCommand& sub) {
  if (sub.skip_damaged && sub.from) sub.from = sub.from->SkipDamaged();
  if (sub.group && sub.filters.size() > 1) {
    return InvalidArgument("a group reads one filter; use a wildcard, or a group for each");
  }
  if (sub.group) return CheckGroupStart(sub.from);
  if (!sub.keys.empty() && !sub.filters.empty()) {
    if (sub.filters.size() > 1 || sub.filters.front().kind != FilterKind::kLiteral) {
      return InvalidArgument("--key selects messages of one topic; name one, without wildcards");
    }
    // Only logs are read by key.
    if (!sub.from) sub.from = Start::Now();
  }
  if (!sub.from || sub.from->kind() != Start::Kind::kOffset) return Status();
  for (const Filter& filter : sub.filters) {
    if (filter.kind == FilterKind::kLiteral) continue;
    return InvalidArgument(fmt::format(
        "--from offset:N is a place in one topic, and '{}' matches many; name one topic, or use "
        "last:N, time: or age:",
        TerminalText(filter.text)));
  }
  return Status();
}

void AddSub(CLI::App& app, Parsed& parsed) {
  const CommandOptions options(app, parsed, "sub", "print messages", kSubHelp);
  auto& sub = options.Fill<SubCommand>([&app](SubCommand& given) {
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
                  "wildcard: * is one segment, a last > one or more")
      ->required()
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll)
      ->expected(kFiltersMax, CLI::detail::expected_max_vector_size)
      ->allow_extra_args(false)
      ->option_text("TEXT ... REQUIRED");
  CLI::Option* from =
      options.Add("--from", "START", sub.from, ParseStart,
                  "with history, from: now, earliest, state, last:N, offset:N, time:RFC3339, age:DUR");
  options.AddFlag("--skip-damaged", sub.skip_damaged, kSkipDamaged)->needs(from);
  AddKeys(options, sub.keys, "only messages with this key, of one topic with replay; may be repeated");
  CLI::Option* literal = options.AddFlag("--literal", "FILTER is a topic, as it stands");
  options.AddFlag("--glob", "FILTER is a pattern with * ? [a-c]")->excludes(literal);
  options.AddNumber("--count", sub.count, {uint64_t{1}, kCountMax}, "end after this many messages");
  options.AddChoice<OverflowPolicy>(
      "--overflow", "POLICY", sub.overflow,
      {{"drop-oldest", OverflowPolicy::kDropOldest},
       {"drop-newest", OverflowPolicy::kDropNewest},
       {"conflate", OverflowPolicy::kConflate},
       {"disconnect", OverflowPolicy::kDisconnect}},
      "when too slow: drop-oldest (the default), drop-newest, conflate, disconnect");
  CLI::Option* group = options.Add("--group", "NAME", sub.group, ParseGroupName,
                                   "share the messages with the other workers of this group");
  group->excludes("--key", "--literal", "--glob", "--overflow");
  AddExpiry(options, sub.group_settings)->needs(group);
}

Status CheckFetch(FetchCommand& fetch) {
  if (fetch.skip_damaged) fetch.from = fetch.from.SkipDamaged();
  const bool offset = fetch.from.kind() == Start::Kind::kOffset;
  if (!offset || fetch.to_offset == 0 || fetch.from.number() <= fetch.to_offset) return Status();
  return InvalidArgument(fmt::format("--from offset:{} is behind --to offset:{}; exchange them",
                                     fetch.from.number(), fetch.to_offset));
}

void AddFetch(CLI::App& app, Parsed& parsed) {
  const CommandOptions options(app, parsed, "fetch", "print a topic's history", kFetchHelp);
  auto& fetch = options.Fill<FetchCommand>(CheckFetch);
  options.AddTopic(fetch.topic, "the topic",
                   OneTopic("read several with: belfry sub FILTER --from"));
  options.Add("--from", "START", fetch.from, ParseStart,
              "earliest (the default), state, last:N, offset:N, time:RFC3339, age:DUR, now");
  AddKeys(options, fetch.keys, "only messages with this key; may be repeated");
  options.AddFlag("--skip-damaged", fetch.skip_damaged, kSkipDamaged);
  options.Add("--to", "END", fetch.to_offset, ParseEnd, "stop before this offset: offset:N");
  options.AddNumber("--count", fetch.count, {uint64_t{1}, kFetchCountMax},
                    "end after this many messages");
}

Status CheckPut(const PutCommand& put) {
  if (put.value.has_value() + put.add.has_value() + put.remove != 1) {
    return InvalidArgument("give either VALUE, --add or --remove; see belfry put --help");
  }
  if (put.remove && put.options.ttl.count() != 0) {
    return InvalidArgument("--ttl has no meaning with --remove; leave out one");
  }
  return Status();
}

void AddPut(CLI::App& app, Parsed& parsed) {
  const CommandOptions options(app, parsed, "put", "set the value of a key", kPutHelp);
  auto& put = options.Fill<PutCommand>(CheckPut);
  options.AddTopic(put.topic, "the topic", OneTopic("name a single topic"));
  options.Add("KEY", "TEXT", put.key, AsItIs, "the key")->required();
  options.Add("VALUE", "TEXT", put.value, AsItIs, "its value; - reads it from standard input");
  options.Add("--add", "N", put.add, ParseAddend,
              "add to the value, a whole number, and print the sum");
  options.AddFlag("--remove", put.remove, "remove the value");
  options.Add("--ttl", "DUR", put.options.ttl, Milliseconds(false),
              "remove the value after this time");
  CLI::Option* absent =
      options.AddFlag("--if-absent", put.options.if_absent, "only if the key has no value");
  options
      .Add("--if", "ID", put.options.if_value, ParseValueId,
           "only if the value still is the one with this id")
      ->excludes(absent);
  options
      .Add<Words>("--header", "K=V", put.options.headers, ParseHeaders,
                  "add a header; may be repeated")
      ->allow_extra_args(false);
}

void AddGet(CLI::App& app, Parsed& parsed) {
  const CommandOptions options(app, parsed, "get", "print the values of keys", kGetHelp);
  auto& get = options.Fill<GetCommand>([](GetCommand& given) {
    return given.key && given.count
               ? InvalidArgument("--count counts all keys that have a value; leave out KEY")
               : Status();
  });
  options.AddTopic(get.topic, "the topic",
                   OneTopic("read several with: belfry sub FILTER --from state"));
  options.Add("KEY", "TEXT", get.key, AsItIs, "only the value of this key");
  options.AddFlag("--count", get.count, "print how many keys have a value");
}

void AddPresence(CLI::App& app, Parsed& parsed) {
  const CommandOptions list(app, parsed, "members", "print who is in a topic", kMembersHelp);
  auto& members = list.Fill<MembersCommand>();
  list.AddTopic(members.topic, "the topic", OneTopic("name a single topic"));
  list.AddFlag("--watch", members.watch, "go on with each join and leave, until Ctrl-C");
  list.AddFlag("--count", members.count, "print only how many there are");

  const CommandOptions options(app, parsed, "join", "be a member of a topic", kJoinHelp);
  auto& join = options.Fill<JoinCommand>([](JoinCommand& given) {
    if (given.member.empty()) return InvalidArgument("MEMBER is empty; give the member a name");
    const bool valid =
        given.leave_after >= std::chrono::seconds(1) && given.leave_after <= std::chrono::hours(1);
    return valid ? Status() : InvalidArgument("--leave-after is out of range; use 1s to 1h");
  });
  options.AddTopic(join.topic, "the topic", OneTopic("name a single topic"));
  options.Add("MEMBER", "TEXT", join.member, AsItIs, "its name")->required();
  options.Add("DATA", "TEXT", join.data, AsItIs, "what others see of it ({})");
  options.Add("--leave-after", "DUR", join.leave_after, ParseDuration,
              "leave so long after this command has lost its connection (10s)");
}

void AddRequests(CLI::App& app, Parsed& parsed) {
  const CommandOptions ask(app, parsed, "request", "ask, and print the reply", kRequestHelp);
  auto& request = ask.Fill<RequestCommand>([](RequestCommand& given) {
    return given.all && given.options.replies != 1
               ? InvalidArgument("--all and --replies exclude each other; leave out one")
               : Status();
  });
  ask.AddTopic(request.topic, "the topic", OneTopic("name a single topic"));
  ask.Add("PAYLOAD", "TEXT", request.payload, AsItIs, "the request; - reads standard input");
  ask.Add("--key", "K", request.options.key, AsItIs, "ask the clients that hold this key");
  ask.AddNumber("--replies", request.options.replies, {uint64_t{1}, kCountMax},
                "wait for this many replies (1)");
  ask.AddFlag("--all", request.all, "wait for a reply of each subscriber");
  ask.Add<Words>("--header", "K=V", request.options.headers, ParseHeaders,
                 "add a header; may be repeated")
      ->allow_extra_args(false);

  const CommandOptions options(app, parsed, "reply", "answer requests", kReplyHelp);
  auto& reply = options.Fill<ReplyCommand>();
  const auto parse = [](const std::string& text) -> StatusOr<std::string> {
    const auto filters = ParseFilters({text}, FilterKind::kWildcard);
    if (!filters.ok()) return filters.status();
    return text;
  };
  options.Add("FILTER", "TEXT", reply.filter, parse, "a topic, or a wildcard")->required();
  options.Add("PAYLOAD", "TEXT", reply.payload, AsItIs, "the reply; without it, the request's");
  options.Add("--group", "NAME", reply.group, ParseGroupName,
              "each request goes to only one worker of this group");
}

Status CheckGroupSet(const GroupCommand& set) {
  const GroupSettings& given = set.settings;
  if (set.filter.empty() && !set.skip_damaged && !given.deadline && !given.tries &&
      !given.backoff && !given.dead_letter && !given.order_by_key && !given.expire_after) {
    return InvalidArgument("nothing to set; see belfry group set --help");
  }
  return Status();
}

void AddGroupSettings(const CommandOptions& options, GroupSettings& settings) {
  options.Add("--deadline", "DUR", settings.deadline, Milliseconds(false),
              "a message that is not done after this time comes again (30s)");
  options.AddNumber("--tries", settings.tries, {uint32_t{0}, UINT32_MAX},
                    "then a message goes to the dead letters (5); 0 for no limit");
  options.Add("--backoff", "DUR", settings.backoff, Milliseconds(true),
              "pause before the second try; doubles with each further one (1s)");
  const auto parse_topic = [](const std::string& text) -> StatusOr<std::string> {
    if (LooksLikeFilter(text))
      return InvalidArgument("--dead-letter is a filter; name a single topic");
    return ParseTopic(text, /*literal=*/true, "");
  };
  options.Add("--dead-letter", "TOPIC", settings.dead_letter, parse_topic,
              "a topic with replay (belfry.dead.NAME)");
  options.AddChoice<bool>("--order", "HOW", settings.order_by_key, {{"key", true}, {"none", false}},
                          "key: one message of each topic and key at a time; none (the default)");
  AddExpiry(options, settings);
}

void AddWorkerGroups(CLI::App& app, Parsed& parsed) {
  using Action = GroupCommand::Action;
  CommandOptions(app, parsed, "groups", "list groups of workers and their lag", kGroupsHelp)
      .Fill<GroupsCommand>();
  CLI::App* group = AddGroup(app, "group", "one group of workers", kGroupHelp);
  const auto fill = [](const CommandOptions& options, Action action,
                       const std::function<Status(GroupCommand&)>& check) -> GroupCommand& {
    auto& command = options.Fill<GroupCommand>(check);
    command.action = action;
    options.Add("NAME", "TEXT", command.group, ParseGroupName, "the group")->required();
    return command;
  };
  fill({*group, parsed, "show", "show its lag, settings and workers", kGroupShowHelp},
       Action::kShow, nullptr);

  const CommandOptions set(*group, parsed, "set", "change its settings, or create it",
                           kGroupSetHelp);
  GroupCommand& changed = fill(set, Action::kSet, CheckGroupSet);
  CLI::Option* filter =
      set.Add("--filter", "FILTER", changed.filter, ParseWildcard, "the topics of a new group");
  set.Add("--from", "START", changed.from, ParseGroupStart,
          "where a new group begins: earliest (the default), now, time:RFC3339, age:DUR")
      ->needs(filter);
  AddGroupSettings(set, changed.settings);
  set.AddFlag("--skip-damaged", changed.skip_damaged, kSkipDamaged);

  const CommandOptions replay(*group, parsed, "replay", "begin again, from a time",
                              kGroupReplayHelp);
  GroupCommand& again = fill(replay, Action::kReplay, nullptr);
  replay
      .Add("--from", "START", again.from, ParseGroupStart, "earliest, now, time:RFC3339, age:DUR")
      ->required();
  replay.AddFlag("--yes", again.yes, "do not ask");

  const CommandOptions erase(*group, parsed, "delete", "delete it", kGroupDeleteHelp);
  erase.AddFlag("--yes", fill(erase, Action::kDelete, nullptr).yes, "do not ask");
}

Status CheckTopicSet(const TopicSetCommand& set) {
  const bool any = set.replay || set.durability || set.retain_age || set.retain_bytes ||
                   set.retain_messages || set.replicas || set.keys;
  if (any && set.reset) {
    return InvalidArgument("--reset takes no settings; give one or the other");
  }
  if (!any && !set.reset) {
    return InvalidArgument(
        "nothing to set; give --replay, --durability, --retain-age, --retain-bytes, "
        "--retain-messages, --replicas, --keys or --reset (a topic need not be created)");
  }
  return Status();
}

void AddTopicSet(CLI::App& app, CLI::App& topic, Parsed& parsed) {
  const CommandOptions options(topic, parsed, "set", "change what it keeps", kTopicSetHelp);
  auto& set = options.Fill<TopicSetCommand>([&app, &parsed](TopicSetCommand& given) {
    if (app.count("--timeout") > 0) given.at_most = parsed.invocation.global.timeout;
    return CheckTopicSet(given);
  });
  const auto parse = [options, &parsed, &set](const std::string& text, bool literal) {
    set.wildcard = options.IsOn("--wildcard") || (!literal && LooksLikeFilter(text));
    if (!set.wildcard) return ParseTopic(text, literal, "");
    DoubtWildcard(parsed, text);
    return ParseWildcard(text);
  };
  CLI::Option* literal = options.AddTopic(set.topic, "the topic; with --wildcard a filter", parse);
  options
      .AddFlag("--wildcard", set.wildcard,
               "TOPIC is a filter, for all topics that match; the default if it has * or >")
      ->excludes(literal);
  options.AddChoice<ReplayKind>(
      "--replay", "WHERE", set.replay,
      {{"none", ReplayKind::kNone}, {"memory", ReplayKind::kMemory}, {"disk", ReplayKind::kDisk}},
      "where to keep messages: none, memory, disk");
  options.AddChoice<Durability>("--durability", "HOW", set.durability,
                                {{"sync", Durability::kSync}, {"async", Durability::kAsync}},
                                "for disk: sync, async");
  options.Add("--retain-age", "DUR", set.retain_age, ParseRetainAge,
              "how long to keep messages, or none for no limit");
  options.Add("--retain-bytes", "SIZE", set.retain_bytes, ParseRetainBytes,
              "how many bytes to keep, or none for no limit");
  options.Add("--retain-messages", "N", set.retain_messages, ParseRetainMessages,
              "how many messages to keep, or none for no limit");
  options.Add("--replicas", "N", set.replicas, ParseReplicas,
              "how many nodes keep a copy: 1, 3 or 5");
  options.Add("--keys", "N", set.keys, ParseKeys,
              "how many keys may have a value (their latest message), or none");
  options.AddFlag("--reset", set.reset,
                  "remove these settings; the configuration file applies again");
  options.AddFlag("--yes", set.yes, "do not ask before a log is deleted");
}

void AddTopics(CLI::App& app, Parsed& parsed) {
  const CommandOptions list(app, parsed, "topics",
                            "list topics in use and topics that keep messages", kTopicsHelp);
  const auto parse = [&parsed](const std::string& filter) {
    DoubtWildcard(parsed, filter);
    return ParseWildcard(filter);
  };
  auto& topics = list.Fill<TopicsCommand>();
  list.Add("FILTER", "TEXT", topics.filter, parse, "only topics that match this wildcard filter");
  list.AddFlag("--local", topics.local, kLocal);
  CLI::App* topic = AddGroup(app, "topic", "one topic", kTopicHelp);
  const CommandOptions show(*topic, parsed, "show",
                            "show its subscribers, traffic and stored messages", kTopicShowHelp);
  show.AddTopic(show.Fill<TopicShowCommand>().topic, "the topic", ParseShownTopic);
  AddTopicSet(app, *topic, parsed);
  const CommandOptions erase(*topic, parsed, "delete", "delete the messages it keeps",
                             kTopicDeleteHelp);
  auto& erased = erase.Fill<TopicDeleteCommand>();
  erase.AddTopic(erased.topic, "the topic", OneTopic("delete one after the other"));
  erase.AddFlag("--yes", erased.yes, "do not ask");
}

void AddSessions(CLI::App& app, Parsed& parsed) {
  const CommandOptions list(app, parsed, "sessions",
                            "list connected clients, their queues and losses", kSessionsHelp);
  auto& sessions = list.Fill<SessionsCommand>();
  list.AddFlag("--slow", sessions.slow_only, "only clients that do not keep up");
  list.AddFlag("--local", sessions.local, kLocal);
  CLI::App* session = AddGroup(app, "session", "one session", kSessionHelp);
  const auto add_id = [](const CommandOptions& options, std::string& id) {
    options.Add("ID", "TEXT", id, ParseSessionId, "an id from belfry sessions")->required();
  };
  const CommandOptions show(*session, parsed, "show", "show its details", kSessionShowHelp);
  add_id(show, show.Fill<SessionShowCommand>().session_id);
  const CommandOptions kick(*session, parsed, "kick", "end it", kSessionKickHelp);
  add_id(kick, kick.Fill<SessionKickCommand>().session_id);
}

void AddNodes(CLI::App& app, Parsed& parsed) {
  CommandOptions(app, parsed, "status", "show the state of the node", kStatusHelp)
      .Fill<StatusCommand>();
  CLI::App* cluster = AddCommand(
      app, "cluster", "show the nodes of the cluster and the links between them", kClusterHelp);
  cluster->callback([&app, &parsed, cluster] {
    parsed.invocation.global.timeout_given = app.count("--timeout") > 0;
    // Those below it have said what they are.
    if (cluster->get_subcommands().empty()) parsed.invocation.command = ClusterCommand();
  });
  const auto add_id = [](const CommandOptions& options, std::string& id) {
    options.Add("ID", "TEXT", id, AsItIs, "a node from belfry cluster")->required();
  };
  const CommandOptions replace(*cluster, parsed, "replace",
                               "wait until a node with a new disk has all messages again",
                               kClusterReplaceHelp);
  add_id(replace, replace.Fill<ClusterReplaceCommand>().node_id);
  const CommandOptions added(*cluster, parsed, "add", "let another node keep copies of topics",
                             kClusterAddHelp);
  const auto add_ids = [](const CommandOptions& options, std::vector<std::string>& ids) {
    const auto parse = [](const Words& words) -> StatusOr<Words> { return words; };
    options.Add<Words>("ID", "TEXT", ids, parse, "one or more nodes from belfry cluster")
        ->required();
  };
  add_ids(added, added.Fill<ClusterChangeCommand>().node_ids);
  const CommandOptions removed(*cluster, parsed, "remove", "move its copies to the other nodes",
                               kClusterRemoveHelp);
  auto& removal = removed.Fill<ClusterChangeCommand>();
  removal.remove = true;
  add_ids(removed, removal.node_ids);
  const CommandOptions copies(*cluster, parsed, "copies", "say how many copies topics on disk have",
                              kClusterCopiesHelp);
  copies
      .Add("N", "1|3|5", copies.Fill<ClusterCopiesCommand>().copies, ParseReplicas,
           "1, 3 or 5, each on a node of its own")
      ->required();
  const CommandOptions confirm(*cluster, parsed, "confirm-format", "the same as copies 3",
                               kClusterConfirmHelp);
  confirm.Fill<ClusterCopiesCommand>();
  const CommandOptions balance(*cluster, parsed, "balance",
                               "wait until copies and leaders are spread over the nodes",
                               kClusterBalanceHelp);
  balance.AddFlag("--dry-run", balance.Fill<ClusterBalanceCommand>().dry_run,
                  "only show what still has to move");
  const CommandOptions recover(*cluster, parsed, "recover",
                               "save topics that have lost a majority of their copies",
                               kClusterRecoverHelp);
  auto& recovery = recover.Fill<ClusterRecoverCommand>();
  recover.AddFlag("--yes", recovery.yes, "do not ask");
  recover.AddFlag("--begin-empty", recovery.begin_empty,
                  "also topics of which no copy is left: they begin again without messages");
  CLI::App* node = AddGroup(app, "node", "one node of the cluster", kNodeHelp);
  const CommandOptions show(*node, parsed, "show", "show its state and links", kNodeShowHelp);
  add_id(show, show.Fill<NodeShowCommand>().node_id);
  const CommandOptions drain(*node, parsed, "drain", "send its clients to the other nodes",
                             kNodeDrainHelp);
  add_id(drain, drain.Fill<NodeDrainCommand>().node_id);
  const CommandOptions undrain(*node, parsed, "undrain", "let it serve clients again",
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
    const auto topic =
        ParseTopic(wanted->topic, options.IsOn("--literal"),
                   "name a topic that it matches: every subscription counts that matches");
    return topic.ok() ? wanted : topic.status();
  };
  auto& wait = options.Fill<WaitCommand>();
  CLI::Option* subscribers = options.Add("--subscribers", "TOPIC=N", wait.subscribers, parse,
                                         "until a topic has N subscribers");
  options
      .AddFlag("--copies", wait.copies, "also until no node of the cluster lacks copies of topics")
      ->excludes(subscribers);
  options.AddFlag("--literal", "treat TOPIC literally, also with * or >");
}

void AddTop(CLI::App& app, Parsed& parsed) {
  const CommandOptions options(
      app, parsed, "top", "watch rates, the busiest topics and the slowest sessions", kTopHelp);
  auto& top = options.Fill<TopCommand>();
  options.Add("--interval", "DUR", top.interval, ParseInterval, "time between updates (1s)");
  options.AddNumber("--count", top.count, {uint64_t{1}, kCountMax}, "end after this many updates");
}

StatusOr<Duration> FromSeconds(double seconds) {
  return std::chrono::duration_cast<Duration>(std::chrono::duration<double>(seconds));
}

void AddLoad(const CommandOptions& options, BenchCommand::Kind kind, uint32_t subscribers) {
  auto& bench = options.Fill<BenchCommand>();
  bench.kind = kind;
  bench.subscribers = subscribers;
  options.AddNumber("--publishers", bench.publishers, {1, 1000}, "publishing clients (1)");
  options.AddNumber("--subscribers", bench.subscribers, {1, 10000},
                    fmt::format("subscribing clients ({})", subscribers));
  options.AddNumber("--topics", bench.topics, {1, 1000000}, "topics (1)");
  options.Add("--size", "BYTES", bench.payload_bytes, ParsePayloadBytes,
              "bytes of a payload (128)");
  options.Add("--rate", "N|max", bench.rate, ParseRate, "messages a second in total, or max");
  options.Add<double>("--seconds", "S", bench.measured, FromSeconds, "how long to measure (5)")
      ->check(CLI::Range(0.1, 86400.0));
  options
      .Add<double>("--warmup", "S", bench.warmup, FromSeconds,
                   "how long to publish before that (1)")
      ->check(CLI::Range(0.0, 3600.0));
}

void AddReplayBench(CLI::App& group, Parsed& parsed) {
  const CommandOptions options(group, parsed, "replay",
                               "measure storing messages, then reading them", kReplayBenchHelp);
  auto& bench = options.Fill<ReplayBenchCommand>();
  bench::ReplayLoad& load = bench.load;
  options.AddNumber("--messages", load.messages, {uint64_t{1}, uint64_t{1} << 40},
                    "of all publishers together (100000)");
  options.Add("--size", "BYTES", load.payload_bytes, ParsePayloadBytes, "bytes of a payload (128)");
  options.AddNumber("--publishers", load.publishers, {1, 1000}, "publishing clients (1)");
  options.AddNumber("--readers", load.readers, {0, 10000}, "clients that read everything (1)");
  options.AddNumber("--window", load.window, {uint64_t{1}, uint64_t{1} << 20},
                    "messages without an outcome at a time (8192)");
  options.AddChoice<bool>("--ack", "LEVEL", load.stored, {{"stored", true}, {"accepted", false}},
                          "what an outcome waits for: stored, accepted");
  options.Add("--topic-prefix", "PREFIX", bench.topic_prefix, ParseTopicPrefix,
              "a topic of its own below it (belfry.bench)");
}

void AddBench(CLI::App& app, Parsed& parsed) {
  CLI::App* bench = AddGroup(app, "bench", "put a running broker under load", kBenchHelp);
  AddLoad({*bench, parsed, "fanout", "measure deliveries per second and their delay", kFanoutHelp},
          BenchCommand::Kind::kFanout, 10);
  AddLoad({*bench, parsed, "latency", "measure the delay of single messages", kLatencyHelp},
          BenchCommand::Kind::kLatency, 1);
  AddReplayBench(*bench, parsed);
}

Status CheckRestore(const RestoreCommand& restore) {
  if (restore.data_dir.empty() == restore.filter.empty()) {
    return InvalidArgument(
        "give either DATA_DIR, for all topics, or --topic, for some of a running broker");
  }
  return Status();
}

void AddBackup(CLI::App& app, Parsed& parsed) {
  const CommandOptions backup(app, parsed, "backup", "copy the topics that are kept on disk",
                              kBackupHelp);
  auto& to = backup.Fill<BackupCommand>();
  backup.Add("FOLDER", "FOLDER", to.folder, ParseFolder, "a new folder on this machine")
      ->required();
  backup.AddFlag("--local", to.local, "only topics that this node alone keeps");
  const CommandOptions restore(app, parsed, "restore", "create a data directory from a backup, or bring topics back",
                               kRestoreHelp);
  auto& from = restore.Fill<RestoreCommand>(CheckRestore);
  restore.Add("BACKUP", "FOLDER", from.backup, ParseFolder, "a folder written by belfry backup")
      ->required();
  restore.Add("DATA_DIR", "FOLDER", from.data_dir, ParseFolder, "the new data directory");
  CLI::Option* const topic =
      restore.Add("--topic", "FILTER", from.filter, ParseWildcard,
                  "publish the messages of these topics to a running broker instead");
  restore
      .AddFlag("--append", from.append, "with --topic: also to topics that have new messages")
      ->needs(topic);
}

StatusOr<CanCommand> ParseCan(const Words& words) {
  if (words.size() < 2) return InvalidArgument("give a right and a topic; see belfry can --help");
  CanCommand can;
  can.topic = words.back();
  can.right = words[words.size() - 2];
  if (words.size() > 2) can.user = words.front();
  if (RightOf(can.right)) return can;
  return InvalidArgument(fmt::format("'{}' is no right; use {}", TerminalText(can.right),
                                     fmt::join(kRightNames, ", ")));
}

void AddRights(CLI::App& app, Parsed& parsed) {
  CommandOptions(app, parsed, "whoami", "show your user and its rights", kWhoAmIHelp)
      .Fill<WhoAmICommand>();
  const CommandOptions options(app, parsed, "can", "check whether a user may do something, and why",
                               kCanHelp);
  auto& can = options.Fill<CanCommand>();
  // One option of up to three words, because CLI11 would take the right for the user.
  options
      .Add<Words>("[USER] RIGHT TOPIC", "TEXT", can, ParseCan,
                  "publish, subscribe, read, operate or administer, and a topic or filter")
      ->required()
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll)
      ->type_size(3)
      ->expected(1)
      ->allow_extra_args(false)
      ->option_text("REQUIRED");
}

void AddCompletion(CLI::App& app, Parsed& parsed) {
  const CommandOptions options(app, parsed, "completion", "print a script that completes commands",
                               kCompletionHelp);
  auto& completion = options.Fill<CompletionCommand>();
  options.AddChoice<std::string>("SHELL", "TEXT", completion.shell, {{"bash", "bash"}}, "bash")
      ->required();
}

// The innermost command that was given.
const CLI::App* Innermost(const CLI::App* at) {
  while (!at->get_subcommands().empty()) at = at->get_subcommands().front();
  return at;
}

}  // namespace

CommandTree::CommandTree()
    : app_(std::make_unique<CLI::App>("Talks to a Belfry broker", "belfry")) {
  app_->require_subcommand(1);
  app_->fallthrough();  // global options may stand after the command, too
  app_->set_version_flag("--version", "belfry " BELFRY_VERSION, "print the version");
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
  AddNodes(*app_, parsed_);
  AddWait(*app_, parsed_);
  AddTop(*app_, parsed_);
  AddBench(*app_, parsed_);
  AddBackup(*app_, parsed_);
  AddRights(*app_, parsed_);
  AddCompletion(*app_, parsed_);
}

CommandTree::~CommandTree() = default;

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
