// SPDX-License-Identifier: Apache-2.0
#include "cli/options/command_line.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <variant>
#include <vector>

#include "cli/options/command_reference.h"
#include "tests/unit/cli/parsed_line.h"

namespace belfry::cli {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
TEST(CommandLine, GlobalDefaults) {
  const GlobalOptions global = GlobalOf({"status"});
  EXPECT_EQ(global.servers, Words{"127.0.0.1:7450"});
  EXPECT_EQ(global.timeout, seconds(10));
  EXPECT_FALSE(global.json);
  EXPECT_EQ(global.tls_ca, "");
}

TEST(CommandLine, GlobalOptionsStandBeforeOrAfterTheCommand) {
  const Words options = {"--server",  "a:1,[::1]:2", "--tls-ca",  "ca",    "--tls-cert", "cert",
                         "--tls-key", "key",         "--timeout", "250ms", "--json"};
  Words before = options;
  before.push_back("status");
  Words after = {"status"};
  after.insert(after.end(), options.begin(), options.end());
  for (const Words& words : {before, after}) {
    const GlobalOptions global = GlobalOf(words);
    EXPECT_EQ(global.servers, (Words{"a:1", "[::1]:2"}));
    EXPECT_EQ(global.tls_ca, "ca");
    EXPECT_EQ(global.tls_cert, "cert");
    EXPECT_EQ(global.tls_key, "key");
    EXPECT_EQ(global.timeout, milliseconds(250));
    EXPECT_TRUE(global.json);
  }
  EXPECT_EQ(GlobalOf({"bench", "latency", "--timeout", "1s"}).timeout, seconds(1));
}

TEST(CommandLine, TheServerMayComeFromTheEnvironment) {
  ASSERT_EQ(setenv("BELFRY_SERVER", "host:9", 1), 0);
  const char* const words[] = {"belfry", "status"};
  const auto parsed = ParseCommandLine(2, words);
  unsetenv("BELFRY_SERVER");
  EXPECT_EQ(std::get<Invocation>(parsed).global.servers, Words{"host:9"});
}

TEST(CommandLine, SoMayTheFilesOfTls) {
  ASSERT_EQ(setenv("BELFRY_TLS_CA", "ca", 1), 0);
  ASSERT_EQ(setenv("BELFRY_TLS_CERT", "cert", 1), 0);
  ASSERT_EQ(setenv("BELFRY_TLS_KEY", "key", 1), 0);
  const char* const words[] = {"belfry", "status", "--tls-ca", "other"};
  const auto parsed = ParseCommandLine(4, words);
  for (const char* name : {"BELFRY_TLS_CA", "BELFRY_TLS_CERT", "BELFRY_TLS_KEY"}) unsetenv(name);
  const GlobalOptions& global = std::get<Invocation>(parsed).global;
  EXPECT_EQ(global.tls_ca, "other") << "the option wins";
  EXPECT_EQ(global.tls_cert, "cert");
  EXPECT_EQ(global.tls_key, "key");
}

TEST(CommandLine, WhoWeAre) {
  const GlobalOptions user = GlobalOf({"status", "--user", "chat", "--password-file", "-"});
  EXPECT_EQ(user.user, "chat");
  EXPECT_EQ(user.password_file, "-");
  EXPECT_EQ(GlobalOf({"--token-file", "t", "status"}).token_file, "t");
  EXPECT_NE(ErrorOf({"status", "--password-file", "p"}).find("needs --user; "), std::string::npos);
  EXPECT_NE(ErrorOf({"status", "--user", "a", "--token-file", "t"}).find("use only one"),
            std::string::npos);
  for (const char* name : {"", "a:b"}) {
    EXPECT_NE(ErrorOf({"status", "--user", name}).find("is not a valid user name"),
              std::string::npos)
        << name;
  }
  // Others on the machine could read it.
  EXPECT_NE(ErrorOf({"status", "--password", "x"}).find("--password-file"), std::string::npos);
  EXPECT_NE(ErrorOf({"status", "--token=x"}).find("--token-file"), std::string::npos);
}

TEST(CommandLine, WhoWeAreMayComeFromTheEnvironment) {
  ASSERT_EQ(setenv("BELFRY_USER", "chat", 1), 0);
  ASSERT_EQ(setenv("BELFRY_PASSWORD_FILE", "p", 1), 0);
  const char* const words[] = {"belfry", "status"};
  const auto parsed = ParseCommandLine(2, words);
  for (const char* name : {"BELFRY_USER", "BELFRY_PASSWORD_FILE"}) unsetenv(name);
  EXPECT_EQ(std::get<Invocation>(parsed).global.user, "chat");
  EXPECT_EQ(std::get<Invocation>(parsed).global.password_file, "p");
}

TEST(CommandLine, Can) {
  const auto mine = CommandOf<CanCommand>({"can", "publish", "rooms.1"});
  EXPECT_EQ(mine.user, "");
  EXPECT_EQ(mine.right, "publish");
  EXPECT_EQ(mine.topic, "rooms.1");
  const auto theirs = CommandOf<CanCommand>({"can", "chat", "read", "glob:[a,b]*", "--json"});
  EXPECT_EQ(theirs.user, "chat");
  EXPECT_EQ(theirs.right, "read");
  EXPECT_EQ(theirs.topic, "glob:[a,b]*");
  EXPECT_NE(ErrorOf({"can", "publish"}).find("specify a permission and a topic; "),
            std::string::npos);
  EXPECT_NE(ErrorOf({"can", "write", "a"}).find("'write' is not a permission; use publish, "),
            std::string::npos);
  EXPECT_NE(ErrorOf({"can", "chat", "publish", "a", "b"}), "");
}

TEST(CommandLine, Pub) {
  const auto pub =
      CommandOf<PubCommand>({"pub", "town.square", "hello", "--count", "3", "--header", "a=1",
                             "--header", "b=2=3", "--key", "k", "--ack", "none"});
  EXPECT_EQ(pub.topic, "town.square");
  EXPECT_EQ(pub.payload, "hello");
  EXPECT_FALSE(pub.lines);
  EXPECT_EQ(pub.count, 3u);
  ASSERT_EQ(pub.headers.size(), 2u);
  EXPECT_EQ(pub.headers[1].first, "b");
  EXPECT_EQ(pub.headers[1].second, "2=3");
  EXPECT_EQ(pub.key, "k");
  EXPECT_EQ(pub.ack, AckLevel::kNone);
}

TEST(CommandLine, PubTakesItsPayloadFromThreePlaces) {
  EXPECT_EQ(CommandOf<PubCommand>({"pub", "t", "-"}).payload, "-") << "standard input";
  EXPECT_TRUE(CommandOf<PubCommand>({"pub", "t", "--lines"}).lines);
  EXPECT_EQ(CommandOf<PubCommand>({"pub", "t", ""}).payload, "") << "empty, but given";
  EXPECT_EQ(CommandOf<PubCommand>({"pub", "t", "--", "-5"}).payload, "-5");
  EXPECT_NE(ErrorOf({"pub", "t"}).find("no payload"), std::string::npos);
}

TEST(CommandLine, PubLines) {
  EXPECT_FALSE(CommandOf<PubCommand>({"pub", "t", "--lines"}).raw);
  EXPECT_TRUE(CommandOf<PubCommand>({"pub", "t", "--lines", "--raw"}).raw);
  EXPECT_TRUE(CommandOf<PubCommand>({"pub", "t", "-", "--lines"}).lines);
  EXPECT_NE(ErrorOf({"pub", "t", "-", "--raw"}).find("requires --lines; "), std::string::npos);
}

TEST(CommandLine, SubEndsByATimeThatIsGiven) {
  EXPECT_FALSE(CommandOf<SubCommand>({"sub", "a"}).ends_by_time);
  EXPECT_TRUE(CommandOf<SubCommand>({"sub", "a", "--timeout", "5s"}).ends_by_time);
}

TEST(CommandLine, TheWildcardsOfMqttAreDoubted) {
  const auto remark = [](const Words& words) {
    const auto parsed = Parse(words);
    return std::get<Invocation>(parsed).remark;
  };
  EXPECT_EQ(remark({"sub", "log.>"}), "");
  EXPECT_EQ(remark({"sub", "log.#", "--literal"}), "");
  for (const Words& words : std::vector<Words>{{"sub", "a", "log.#"},
                                               {"topics", "log/+/a"},
                                               {"topic", "set", "+.a", "--wildcard", "--reset"}}) {
    EXPECT_NE(remark(words).find("has no wildcard"), std::string::npos) << words[0];
  }
}

TEST(CommandLine, AHeaderDoesNotSwallowThePayload) {
  const auto pub = CommandOf<PubCommand>({"pub", "--header", "a=1", "t", "hello"});
  EXPECT_EQ(pub.topic, "t");
  EXPECT_EQ(pub.payload, "hello");
}

TEST(CommandLine, TopicsAndPayloadsMayBeNamedLikeCommands) {
  const auto pub = CommandOf<PubCommand>({"pub", "status", "wait"});
  EXPECT_EQ(pub.topic, "status");
  EXPECT_EQ(pub.payload, "wait");
  EXPECT_EQ(CommandOf<SubCommand>({"sub", "pub", "bench"}).filters.size(), 2u);
}

TEST(CommandLine, SubFiltersHaveTheKindThatIsSaid) {
  EXPECT_EQ(CommandOf<SubCommand>({"sub", "a.*"}).filters[0], Filter(FilterKind::kWildcard, "a.*"));
  EXPECT_EQ(CommandOf<SubCommand>({"sub", "--literal", "a.*"}).filters[0],
            Filter(FilterKind::kLiteral, "a.*"));
  const SubCommand globs = CommandOf<SubCommand>({"sub", "[a,b]", "--glob", "[c]", "d"});
  EXPECT_EQ(globs.filters, (std::vector<Filter>{{FilterKind::kGlob, "[a,b]"},
                                                {FilterKind::kGlob, "[c]"},
                                                {FilterKind::kGlob, "d"}}));
  EXPECT_EQ(CommandOf<SubCommand>({"sub", "a.[bc]", "--glob"}).filters[0],
            Filter(FilterKind::kGlob, "a.[bc]"));
  EXPECT_FALSE(CommandOf<SubCommand>({"sub", "a"}).count.has_value());
  EXPECT_EQ(CommandOf<SubCommand>({"sub", "a", "--count", "7"}).count, 7u);
}

TEST(CommandLine, SubOverflow) {
  const auto policy = [](const char* text) {
    return CommandOf<SubCommand>({"sub", "a", "--overflow", text}).overflow;
  };
  EXPECT_EQ(CommandOf<SubCommand>({"sub", "a"}).overflow, OverflowPolicy::kDropOldest);
  EXPECT_EQ(policy("drop-oldest"), OverflowPolicy::kDropOldest);
  EXPECT_EQ(policy("drop-newest"), OverflowPolicy::kDropNewest);
  EXPECT_EQ(policy("conflate"), OverflowPolicy::kConflate);
  EXPECT_EQ(policy("disconnect"), OverflowPolicy::kDisconnect);
  EXPECT_NE(ErrorOf({"sub", "a", "--overflow", "wait"}).find("use drop-oldest"), std::string::npos);
}

TEST(CommandLine, Wait) {
  EXPECT_FALSE(CommandOf<WaitCommand>({"wait"}).subscribers.has_value());
  EXPECT_TRUE(CommandOf<WaitCommand>({"wait", "--replicas"}).copies);
  EXPECT_NE(ErrorOf({"wait", "--replicas", "--subscribers", "a=1"}), "");
  const auto wait = CommandOf<WaitCommand>({"wait", "--subscribers", "town.square=2"});
  EXPECT_EQ(wait.subscribers->topic, "town.square");
  EXPECT_EQ(wait.subscribers->count, 2u);
}

TEST(CommandLine, TopicsAndSessions) {
  const std::string id = "00c5a80f3b9e2d17";
  EXPECT_EQ(CommandOf<TopicsCommand>({"topics"}).filter, "");
  EXPECT_EQ(CommandOf<TopicsCommand>({"topics", "town.>"}).filter, "town.>");
  EXPECT_EQ(CommandOf<TopicShowCommand>({"topic", "show", "town.square"}).topic, "town.square");
  EXPECT_EQ(CommandOf<TopicShowCommand>({"topic", "show", "a*"}).topic, "a*")
      << "only a whole segment is a wildcard";
  EXPECT_FALSE(CommandOf<SessionsCommand>({"sessions"}).slow_only);
  EXPECT_TRUE(CommandOf<SessionsCommand>({"sessions", "--slow"}).slow_only);
  EXPECT_EQ(CommandOf<SessionShowCommand>({"session", "show", id}).session_id, id);
  EXPECT_EQ(CommandOf<SessionKickCommand>({"session", "kick", id}).session_id, id);
  EXPECT_TRUE(GlobalOf({"session", "show", id, "--json"}).json);
}

TEST(CommandLine, TopicSet) {
  const auto set = CommandOf<TopicSetCommand>(
      {"topic", "set", "orders.eu", "--replay", "disk", "--durability", "async", "--retain-age",
       "7d", "--retain-bytes", "10GiB", "--retain-messages", "5"});
  EXPECT_EQ(set.topic, "orders.eu");
  EXPECT_EQ(set.replay, ReplayKind::kDisk);
  EXPECT_EQ(set.durability, Durability::kAsync);
  EXPECT_EQ(set.retain_age, Duration(std::chrono::hours(7 * 24)));
  EXPECT_EQ(set.retain_bytes, uint64_t{10} << 30);
  EXPECT_EQ(set.retain_messages, 5u);
  const auto part = CommandOf<TopicSetCommand>({"topic", "set", "a", "--retain-bytes", "none"});
  EXPECT_EQ(part.retain_bytes, 0u);
  EXPECT_FALSE(part.replay || part.durability || part.retain_age || part.retain_messages);
  EXPECT_TRUE(CommandOf<TopicSetCommand>({"topic", "set", "a", "--reset"}).reset);
  EXPECT_TRUE(
      CommandOf<TopicSetCommand>({"topic", "set", "a.>", "--wildcard", "--reset"}).wildcard);
}

TEST(CommandLine, TopicSetSaysWhatIsWrong) {
  const auto error = [](Words more) {
    Words words = {"topic", "set", "a"};
    words.insert(words.end(), more.begin(), more.end());
    return ErrorOf(words);
  };
  EXPECT_NE(error({}).find("nothing to set; pass --replay"), std::string::npos);
  EXPECT_NE(error({"--replay", "tape"}).find("use none, memory or disk"), std::string::npos);
  EXPECT_NE(error({"--durability", "x"}).find("use sync or async"), std::string::npos);
  EXPECT_NE(error({"--retain-age", "7"}), "");
  EXPECT_NE(error({"--retain-age", "5us"}).find("finer than a millisecond"), std::string::npos);
  EXPECT_NE(error({"--retain-messages", "-1"}), "");
  EXPECT_NE(error({"--retain-messages", "1k"}).find("use an integer or none"), std::string::npos);
  EXPECT_NE(error({"--reset", "--replay", "disk"}).find("cannot be combined with settings"),
            std::string::npos);
  EXPECT_EQ(CommandOf<TopicSetCommand>({"topic", "set", "a", "--replicas", "3"}).replicas, 3u);
  EXPECT_NE(error({"--replicas", "2"}).find("use 1, 3 or 5"), std::string::npos);
  EXPECT_FALSE(CommandOf<TopicSetCommand>({"topic", "set", "a", "--reset"}).wildcard);
  EXPECT_TRUE(CommandOf<TopicSetCommand>({"topic", "set", "a.>", "--replicas", "3"}).wildcard);
  EXPECT_FALSE(
      CommandOf<TopicSetCommand>({"topic", "set", "a.>", "--literal", "--reset"}).wildcard);
  EXPECT_NE(ErrorOf({"topic", "set", "a.>.b", "--wildcard", "--replay", "disk"}), "");
}

TEST(CommandLine, TopicDelete) {
  EXPECT_EQ(CommandOf<TopicDeleteCommand>({"topic", "delete", "a"}).topic, "a");
  EXPECT_FALSE(CommandOf<TopicDeleteCommand>({"topic", "delete", "a"}).yes);
  EXPECT_TRUE(CommandOf<TopicDeleteCommand>({"topic", "delete", "a", "--yes"}).yes);
  EXPECT_TRUE(CommandOf<TopicDeleteCommand>({"topic", "delete", "a.>"}).wildcard);
  EXPECT_FALSE(CommandOf<TopicDeleteCommand>({"topic", "delete", "a.>", "--literal"}).wildcard);
}

TEST(CommandLine, Top) {
  EXPECT_EQ(CommandOf<TopCommand>({"top"}).interval, seconds(1));
  EXPECT_FALSE(CommandOf<TopCommand>({"top"}).count.has_value());
  const auto top = CommandOf<TopCommand>({"top", "--interval", "250ms", "--count", "3"});
  EXPECT_EQ(top.interval, milliseconds(250));
  EXPECT_EQ(top.count, 3u);
}

TEST(CommandLine, BenchDefaultsDifferByKind) {
  EXPECT_EQ(CommandOf<BenchCommand>({"bench", "fanout"}).subscribers, 10u);
  EXPECT_EQ(CommandOf<BenchCommand>({"bench", "latency"}).subscribers, 1u);
  EXPECT_EQ(CommandOf<BenchCommand>({"bench", "fanout", "--subscribers", "1"}).subscribers, 1u);
}

TEST(CommandLine, Bench) {
  const auto bench = CommandOf<BenchCommand>(
      {"bench", "fanout", "--publishers", "2", "--subscribers", "30", "--topics", "4", "--size",
       "1KiB", "--rate", "10000", "--seconds", "0.5", "--warmup", "0"});
  EXPECT_EQ(bench.kind, BenchCommand::Kind::kFanout);
  EXPECT_EQ(bench.publishers, 2u);
  EXPECT_EQ(bench.subscribers, 30u);
  EXPECT_EQ(bench.topics, 4u);
  EXPECT_EQ(bench.payload_bytes, 1024u);
  EXPECT_EQ(bench.rate, 10000u);
  EXPECT_EQ(bench.measured, milliseconds(500));
  EXPECT_EQ(bench.warmup, milliseconds(0));
  EXPECT_FALSE(CommandOf<BenchCommand>({"bench", "fanout", "--rate", "max"}).rate.has_value());
}

TEST(CommandLine, ReplayBench) {
  const auto plain = CommandOf<ReplayBenchCommand>({"bench", "replay"});
  EXPECT_EQ(plain.load.messages, 100'000u);
  EXPECT_EQ(plain.topic_prefix, "belfry.bench");
  EXPECT_TRUE(plain.load.stored);
  const auto bench = CommandOf<ReplayBenchCommand>(
      {"bench", "replay", "--messages", "7", "--size", "1KiB", "--publishers", "2", "--readers",
       "0", "--window", "3", "--topic-prefix", "a.b", "--ack", "accepted"});
  EXPECT_EQ(bench.load.messages, 7u);
  EXPECT_EQ(bench.load.payload_bytes, 1024u);
  EXPECT_EQ(bench.load.publishers, 2u);
  EXPECT_EQ(bench.load.readers, 0u);
  EXPECT_EQ(bench.load.window, 3u);
  EXPECT_EQ(bench.topic_prefix, "a.b");
  EXPECT_FALSE(bench.load.stored);
}

TEST(CommandLine, WrongUsageSaysWhatIsWrongAndWhatToDo) {
  for (const Words& words : std::vector<Words>{
           {},
           {"nonsense"},
           {"--nonsense"},
           {"pub"},
           {"pub", "$internal", "x"},
           {"pub", "", "x"},
           {"pub", "t", "x", "y"},
           {"pub", "t", "x", "--lines"},
           {"pub", "t", "--lines", "--count", "2"},
           {"pub", "t", "x", "--count", "0"},
           {"pub", "t", "x", "--count", "-1"},
           {"pub", "t", "x", "--header", "novalue"},
           {"sub"},
           {"sub", "a.>.b"},
           {"sub", "a", "--literal", "--glob"},
           {"sub", "a", "--count", "0"},
           {"status", "extra"},
           {"status", "--timeout", "5"},
           {"status", "--server", "nowhere:x"},
           {"status", "--server", "a:1,,b:2"},
           {"status", "--server", "a:70000"},
           {"status", "--tls-cert", "c"},
           {"status", "--tls-ca", ""},
           {"status", "--tls-ca="},
           {"status", "--tls-cert", "c", "--tls-key", "k"},
           {"wait", "--subscribers", "t"},
           {"wait", "--subscribers", "$t=1"},
           {"wait", "--subscribers", "a.*=1"},
           {"wait", "--subscribers", ">=1"},
           {"topics", "a.>.b"},
           {"topics", ""},
           {"topics", "a", "b"},
           {"topic"},
           {"topic", "show"},
           {"topic", "show", "$t"},
           {"topic", "show", "a.*"},
           {"sessions", "extra"},
           {"session"},
           {"session", "show"},
           {"session", "kick", "00c5a80f3b9e2d1"},
           {"session", "kick", "00c5a80f3b9e2d1X"},
           {"cluster", "extra"},
           {"node"},
           {"node", "show"},
           {"top", "--interval", "99ms"},
           {"top", "--interval", "1"},
           {"top", "--count", "0"},
           {"completion"},
           {"completion", "csh"},
           {"bench"},
           {"bench", "nonsense"},
           {"bench", "fanout", "--size", "8"},
           {"bench", "fanout", "--rate", "0"},
           {"bench", "fanout", "--seconds", "0"},
           {"bench", "fanout", "--subscribers", "0"},
           {"bench", "replay", "--messages", "0"},
           {"bench", "replay", "--size", "8"},
           {"bench", "replay", "--ack", "none"},
           {"bench", "replay", "--topic-prefix", "$a"},
       }) {
    const std::string error = ErrorOf(words);
    const std::string shown = ::testing::PrintToString(words) + " -> " + error;
    EXPECT_EQ(error.rfind("belfry: ", 0), 0u) << shown;
    EXPECT_NE(error.find("; "), std::string::npos) << shown;
    EXPECT_EQ(error.find('\n'), std::string::npos) << shown;
  }
}

TEST(CommandLine, UnknownCommandsAndArgumentsAreNamed) {
  EXPECT_EQ(ErrorOf({"nonsense"}), "belfry: unknown command 'nonsense'; see belfry --help");
  EXPECT_EQ(ErrorOf({"topic", "move", "t"}),
            "belfry: unknown command 'topic move'; the subcommands of belfry topic are show, set, "
            "delete");
  EXPECT_EQ(ErrorOf({"topic", "--nonsense"}),
            "belfry: unknown argument '--nonsense'; see belfry topic --help");
  EXPECT_EQ(ErrorOf({"sub", "a", "--nonsense", "now"}),
            "belfry: unknown argument '--nonsense'; see belfry sub --help");
  EXPECT_EQ(ErrorOf({}), "belfry: no command given; see belfry --help");
}

void ExpectHelpWithAnExample(const CommandReference& command) {
  Words words;
  for (size_t begin = 0; begin < command.path.size();) {
    const size_t end = std::min(command.path.find(' ', begin), command.path.size());
    words.push_back(command.path.substr(begin, end - begin));
    begin = end + 1;
  }
  words.erase(words.begin());  // "belfry"
  words.push_back("--help");
  const auto parsed = Parse(words);
  const Exit* exit = std::get_if<Exit>(&parsed);
  ASSERT_NE(exit, nullptr) << command.path;
  EXPECT_EQ(exit->code, 0);
  EXPECT_EQ(exit->error, "");
  EXPECT_NE(exit->out.find("Example"), std::string::npos) << exit->out;
  EXPECT_FALSE(command.examples.empty()) << command.path;
  for (const std::string& example : command.examples) {
    EXPECT_NE(exit->out.find("\n  " + example), std::string::npos) << exit->out;
  }
  for (const CommandReference& each : command.commands) ExpectHelpWithAnExample(each);
}

TEST(CommandLine, AnEmptyValueNeitherTakesTheNextWordNorConfirms) {
  EXPECT_NE(ErrorOf({"pub", "a", "x", "--key=", "--ack=stored"}).find("--key= has no value"),
            std::string::npos);
  EXPECT_NE(ErrorOf({"topic", "delete", "a", "--yes="}), "");
  EXPECT_EQ(CommandOf<PubCommand>({"pub", "a", "--", "--key="}).payload, "--key=");
  EXPECT_EQ(CommandOf<PubCommand>({"pub", "a", "x", "--key=YQ=="}).key, "YQ==");
}

TEST(CommandLine, AWordThatOnlyBeginsLikeHelpIsAnError) {
  EXPECT_NE(ErrorOf({"pub", "a", "-hello"}).find("'-hello'"), std::string::npos);
  EXPECT_NE(ErrorOf({"-h", "redis", "pub", "a", "x"}).find("--server"), std::string::npos);
  EXPECT_NE(ErrorOf({"pub", "a", "x", "-h", "10.0.0.1"}).find("--server"), std::string::npos);
  for (const Words& words : std::vector<Words>{{"-h"}, {"pub", "a", "-h"}, {"-h", "pub"}}) {
    EXPECT_EQ(std::get<Exit>(Parse(words)).code, 0);
  }
}

TEST(CommandLine, EveryCommandHasHelpWithAnExample) {
  const CommandReference belfry = ReadCommandReference();
  EXPECT_EQ(belfry.commands.size(), 34u);
  ExpectHelpWithAnExample(belfry);
}

TEST(CommandLine, AFormerNameIsRefusedWithTheNewOne) {
  const auto names = [](const std::vector<std::string>& words, std::string_view now) {
    EXPECT_TRUE(ErrorOf(words).contains(now)) << ErrorOf(words);
  };
  names({"wait", "--copies"}, "use --replicas");
  names({"cluster", "copies", "5"}, "use belfry cluster replicas");
  names({"cluster", "confirm-format"}, "use belfry cluster replicas 3");
  names({"group", "set", "g", "--tries", "7"}, "use --max-attempts");
}

TEST(CommandLine, Version) {
  const auto parsed = Parse({"--version"});
  const Exit* exit = std::get_if<Exit>(&parsed);
  ASSERT_NE(exit, nullptr);
  EXPECT_EQ(exit->code, 0);
  EXPECT_EQ(exit->out.rfind("belfry ", 0), 0u);
  EXPECT_EQ(exit->out.back(), '\n');
}

TEST(CommandLine, SubFrom) {
  EXPECT_FALSE(CommandOf<SubCommand>({"sub", "a.>"}).from.has_value());
  const auto kind = [](const char* from) {
    return CommandOf<SubCommand>({"sub", "a.b", "--from", from}).from->kind();
  };
  EXPECT_EQ(kind("now"), Start::Kind::kNow);
  EXPECT_EQ(kind("earliest"), Start::Kind::kEarliest);
  EXPECT_EQ(kind("last:5"), Start::Kind::kLast);
  EXPECT_EQ(kind("offset:0"), Start::Kind::kOffset);
  EXPECT_EQ(kind("time:2026-11-25T20:00:00Z"), Start::Kind::kTime);
  EXPECT_EQ(kind("age:15m"), Start::Kind::kTime);
  // Only a topic has offsets, and one without wildcards is one.
  const auto sub = CommandOf<SubCommand>({"sub", "a.b", "--from", "offset:7"});
  EXPECT_EQ(sub.filters[0].kind, FilterKind::kLiteral);
  EXPECT_EQ(sub.from->number(), 7u);
  EXPECT_EQ(CommandOf<SubCommand>({"sub", "a.>", "--from", "now"}).filters[0].kind,
            FilterKind::kWildcard);
  EXPECT_EQ(CommandOf<SubCommand>({"sub", "a.b"}).filters[0].kind, FilterKind::kLiteral);
  EXPECT_NE(ErrorOf({"sub", "a.>", "--from", "offset:7"}).find("specify one topic"),
            std::string::npos);
  EXPECT_NE(ErrorOf({"sub", "--glob", "a*", "--from", "offset:7"}), "");
  for (const char* wrong : {"yesterday", "last", "last:", "last:0", "last:-1", "last:x", "offset:",
                            "offset:1x", "offset:18446744073709551616", "time:", "time:now",
                            "time:2026-11-25", "age:", "age:5", ":", "now:1"}) {
    const std::string error = ErrorOf({"sub", "a", "--from", wrong});
    EXPECT_NE(error.find("; "), std::string::npos) << wrong << ": " << error;
  }
}

TEST(CommandLine, Fetch) {
  const auto all = CommandOf<FetchCommand>({"fetch", "a.b"});
  EXPECT_EQ(all.topic, "a.b");
  EXPECT_EQ(all.from.kind(), Start::Kind::kEarliest);
  EXPECT_EQ(all.to_offset, 0u);
  EXPECT_FALSE(all.count.has_value());
  const auto some = CommandOf<FetchCommand>(
      {"fetch", "a.b", "--from", "offset:5", "--to", "offset:9", "--count", "3"});
  EXPECT_EQ(some.from.number(), 5u);
  EXPECT_EQ(some.to_offset, 9u);
  EXPECT_EQ(some.count, 3u);
  EXPECT_EQ(CommandOf<FetchCommand>({"fetch", "a", "--to", "9"}).to_offset, 9u);
  for (const Words& wrong : {Words{"fetch"},
                             {"fetch", "a.>"},
                             {"fetch", "$a"},
                             {"fetch", "a", "--to", "0"},
                             {"fetch", "a", "--to", "time:x"},
                             {"fetch", "a", "--from", "offset:3", "--to", "offset:2"},
                             {"fetch", "a", "--from", ""},
                             {"fetch", "a", "--to", ""},
                             {"fetch", "a", "--from", "x"},
                             {"fetch", "a", "--count", "0"},
                             {"fetch", "a", "--count", "5000000000"}}) {
    EXPECT_NE(ErrorOf(wrong).find("; "), std::string::npos) << wrong.back();
  }
}

TEST(CommandLine, TheStateHasNoEnd) {
  EXPECT_NE(ErrorOf({"fetch", "a", "--from", "state", "--to", "offset:1"}), "");
}

TEST(CommandLine, Put) {
  const auto put = CommandOf<PutCommand>({"put", "a.b", "k", "v", "--ttl", "1m", "--if", "7f-12"});
  EXPECT_EQ(put.topic, "a.b");
  EXPECT_EQ(put.key, "k");
  EXPECT_EQ(put.value, "v");
  EXPECT_EQ(put.options.ttl, std::chrono::minutes(1));
  EXPECT_EQ(put.options.if_value, (Position{0x7f, 12}));
  EXPECT_TRUE(CommandOf<PutCommand>({"put", "a", "k", "v", "--if-absent"}).options.if_absent);
  EXPECT_EQ(CommandOf<PutCommand>({"put", "a", "k", "--add", "-5"}).add, -5);
  EXPECT_EQ(CommandOf<PutCommand>({"put", "a", "k", "--add", "+5"}).add, 5);
  EXPECT_TRUE(CommandOf<PutCommand>({"put", "a", "k", "--remove"}).remove);
  // A time that is too short for milliseconds is not none.
  EXPECT_EQ(CommandOf<PutCommand>({"put", "a", "k", "v", "--ttl", "1us"}).options.ttl.count(), 1);
  for (const Words& wrong : {Words{"put", "a"},
                             {"put", "a", "k"},
                             {"put", "a.*", "k", "v"},
                             {"put", "a", "k", "v", "--remove"},
                             {"put", "a", "k", "v", "--add", "1"},
                             {"put", "a", "k", "--add", "1.5"},
                             {"put", "a", "k", "--remove", "--ttl", "1s"},
                             {"put", "a", "k", "v", "--if", "12"},
                             {"put", "a", "k", "v", "--if", "7f-12", "--if-absent"},
                             {"put", "a", "k", "v", "--ttl", "5"}}) {
    EXPECT_NE(ErrorOf(wrong).find("; "), std::string::npos) << wrong.back();
  }
}

TEST(CommandLine, Get) {
  EXPECT_FALSE(CommandOf<GetCommand>({"get", "a"}).key);
  EXPECT_EQ(CommandOf<GetCommand>({"get", "a", "k"}).key, "k");
  EXPECT_EQ(CommandOf<GetCommand>({"get", "a", ""}).key, "");
  EXPECT_TRUE(CommandOf<GetCommand>({"get", "a", "--count"}).count);
  for (const Words& wrong : {Words{"get"}, {"get", "a.*"}, {"get", "a", "k", "--count"}}) {
    EXPECT_NE(ErrorOf(wrong).find("; "), std::string::npos) << wrong.back();
  }
}

TEST(CommandLine, PubAck) {
  EXPECT_EQ(CommandOf<PubCommand>({"pub", "t", "x"}).ack, AckLevel::kAccepted);
  EXPECT_EQ(CommandOf<PubCommand>({"pub", "t", "x", "--ack", "stored"}).ack, AckLevel::kStored);
}

TEST(CommandLine, RestoreOfAllOrSomeTopics) {
  EXPECT_EQ(CommandOf<RestoreCommand>({"restore", "b", "d"}).data_dir, "d");
  const auto some = CommandOf<RestoreCommand>({"restore", "b", "--topic", "log.>", "--append"});
  EXPECT_EQ(some.filter, "log.>");
  EXPECT_TRUE(some.append);
  for (const Words& wrong : {Words{"restore", "b"},
                             {"restore", "b", "d", "--topic", "log.>"},
                             {"restore", "b", "--topic", "log.>.a"},
                             {"restore", "b", "d", "--append"}}) {
    EXPECT_NE(ErrorOf(wrong), "") << wrong.back();
  }
}

}  // namespace
}  // namespace belfry::cli
