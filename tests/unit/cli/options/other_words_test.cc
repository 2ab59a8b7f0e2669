// SPDX-License-Identifier: Apache-2.0
#include "cli/options/other_words.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "cli/options/command_tree.h"
#include "tests/unit/cli/parsed_line.h"

namespace belfry::cli {
namespace {

Words Ours(const Words& words) {
  return InOurWords(words, [](const std::string& option) { return option == "--server"; });
}

TEST(OtherWords, AliasesBecomeBelfryCommands) {
  EXPECT_EQ(Ours({"publish", "a", "hi"}), (Words{"pub", "a", "hi"}));
  EXPECT_EQ(Ours({"psubscribe", "a*"}), (Words{"sub", "--glob", "a*"}));
  EXPECT_EQ(Ours({"topic", "list", "--json"}), (Words{"topics", "--json"}));
  EXPECT_EQ(Ours({"--server", "a:1", "topic", "--json", "rm", "x"}),
            (Words{"--server", "a:1", "topic", "delete", "--json", "x"}));
  EXPECT_EQ(Ours({"version"}), Words{"--version"});
}

TEST(OtherWords, HelpAppliesToTheCommandThatFollows) {
  EXPECT_EQ(Ours({"help"}), Words{"--help"});
  EXPECT_EQ(Ours({"help", "topic", "set"}), (Words{"topic", "set", "--help"}));
  EXPECT_EQ(Ours({"help", "subscribe"}), (Words{"sub", "--help"}));
}

TEST(OtherWords, ArgumentsAreNotTranslated) {
  for (const Words& ours : std::vector<Words>{{},
                                              {"pub", "publish", "help"},
                                              {"topics", "list"},
                                              {"sub", "info"},
                                              {"--", "publish"},
                                              {"--server", "publish", "status"},
                                              {"--server"}}) {
    EXPECT_EQ(Ours(ours), ours);
  }
}

TEST(OtherWords, NoAliasShadowsACommand) {
  const CommandTree tree;
  for (const std::string& ours : tree.Commands()) {
    // Without a topic, "members" is an alias that lists the nodes.
    if (ours == "members") continue;
    EXPECT_EQ(OurCommand(ours), ours);
    for (const std::string& theirs : OtherWordsIn("")) EXPECT_NE(theirs, ours);
  }
}

TEST(OtherWords, ErrorsNameWhatWasProbablyMeant) {
  for (const auto& [words, instead] : std::vector<std::pair<Words, std::string>>{
           {{"clusters"}, "did you mean belfry cluster?"},
           {{"subscirbe", "a"}, "did you mean belfry sub?"},
           {{"topic", "shwo", "a"}, "did you mean belfry topic show?"},
           {{"topic", "lsit"}, "did you mean belfry topics?"},
           {{"session", "purge"}, "the subcommands of belfry session are show, kick"},
           {{"topic", "purge", "a"}, "belfry topic delete TOPIC deletes"},
           {{"monitor"}, "belfry sub '>' prints every message"},
           {{"sub", "a", "--form", "now"}, "did you mean --from?"},
           {{"sub", "a", "--sever=a:1"}, "did you mean --server?"},
           {{"sub", "a", "--since", "1h"}, "use --from age:DUR"},
           {{"sub", "a", "--from-beginning"}, "use --from earliest"}}) {
    const std::string error = ErrorOf(words);
    EXPECT_NE(error.find("; " + instead), std::string::npos) << error;
  }
}

// The commands that users of nats, redis-cli and the Kafka tools type.
TEST(OtherWords, WordsOfOtherToolsWork) {
  const std::string id = "00c5a80f3b9e2d17";
  EXPECT_EQ(CommandOf<PubCommand>({"publish", "t", "hi"}).payload, "hi");
  EXPECT_EQ(CommandOf<PubCommand>({"--timeout", "1s", "produce", "t", "hi"}).topic, "t");
  EXPECT_EQ(CommandOf<SubCommand>({"subscribe", "a", "b"}).filters.size(), 2u);
  EXPECT_EQ(CommandOf<SubCommand>({"psubscribe", "a*"}).filters[0].kind, FilterKind::kGlob);
  EXPECT_EQ(CommandOf<FetchCommand>({"history", "a"}).topic, "a");
  EXPECT_EQ(CommandOf<TopicsCommand>({"topic", "list"}).filter, "");
  EXPECT_EQ(CommandOf<TopicShowCommand>({"topic", "describe", "a"}).topic, "a");
  EXPECT_EQ(CommandOf<TopicSetCommand>({"topic", "create", "a", "--replay", "disk"}).topic, "a");
  EXPECT_EQ(CommandOf<TopicDeleteCommand>({"topic", "rm", "a"}).topic, "a");
  EXPECT_EQ(CommandOf<SessionKickCommand>({"client", "kill", id}).session_id, id);
  CommandOf<SessionsCommand>({"client", "list"});
  CommandOf<StatusCommand>({"info"});
  CommandOf<StatusCommand>({"ping"});
  CommandOf<ClusterCommand>({"cluster", "nodes"});
}

// Each pair is an alias and the Belfry command that it must become.
TEST(OtherWords, ResourcesAndActionsHaveAliasesInEitherOrder) {
  for (const auto& [theirs, ours] : std::vector<std::pair<Words, Words>>{
           {{"drain", "a"}, {"node", "drain", "a"}},
           {{"uncordon", "a"}, {"node", "undrain", "a"}},
           {{"nodes", "drain", "a"}, {"node", "drain", "a"}},
           {{"drain", "node", "a"}, {"node", "drain", "a"}},
           {{"describe", "node", "a"}, {"node", "show", "a"}},
           {{"get", "nodes"}, {"cluster"}},
           {{"list", "brokers"}, {"cluster"}},
           {{"show", "cluster"}, {"cluster"}},
           {{"node", "add", "d"}, {"cluster", "add", "d"}},
           {{"remove", "node", "d"}, {"cluster", "remove", "d"}},
           {{"get", "topics"}, {"topics"}},
           {{"get", "topic"}, {"topics"}},
           {{"list", "topics", "--json"}, {"topics", "--json"}},
           {{"get", "topic", "a"}, {"topic", "show", "a"}},
           {{"topics", "show", "a"}, {"topic", "show", "a"}},
           {{"topics", "delete", "a"}, {"topic", "delete", "a"}},
           {{"delete", "topic", "a", "--yes"}, {"topic", "delete", "a", "--yes"}},
           {{"create", "stream", "a", "--replay", "disk"},
            {"topic", "set", "a", "--replay", "disk"}},
           {{"kill", "session", "0"}, {"session", "kick", "0"}},
           {{"close", "connection", "0"}, {"session", "kick", "0"}},
           {{"show", "sessions"}, {"sessions"}},
           {{"sessions", "kick", "0"}, {"session", "kick", "0"}},
           {{"topic", "produce", "a", "hi"}, {"pub", "a", "hi"}},
           // The syntax of kafka-topics.
           {{"topics", "--list"}, {"topics"}},
           {{"topics", "--describe", "--topic", "a"}, {"topic", "show", "a"}},
           {{"topics", "--delete", "--topic", "a"}, {"topic", "delete", "a"}},
           // The syntax of rabbitmqctl.
           {{"list_queues"}, {"topics"}},
           {{"list_connections"}, {"sessions"}},
           {{"cluster_status"}, {"cluster"}},
           {{"delete_queue", "a"}, {"topic", "delete", "a"}},
           // The syntax of redis-cli.
           {{"PUBLISH", "A", "HI"}, {"pub", "A", "HI"}},
           {{"CLIENT", "LIST"}, {"sessions"}},
           {{"-h", "10.0.0.1", "-p", "7451", "ping"}, {"--server", "10.0.0.1:7451", "status"}},
           {{"--server", "a:1", "-p", "7451", "ping"},
            {"--server", "a:1", "--server", "127.0.0.1:7451", "status"}},
           {{"-p", "7451", "ping"}, {"--server", "127.0.0.1:7451", "status"}},
           {{"-h", "localhost", "ping"}, {"--server", "localhost:7450", "status"}},
           {{"-h", "::1", "-p", "7451", "ping"}, {"--server", "[::1]:7451", "status"}}}) {
    EXPECT_EQ(Ours(theirs), ours);
  }
  EXPECT_EQ(Ours({"-h"}), Words{"-h"});
  EXPECT_EQ(Ours({"topics", "show"}), (Words{"topics", "show"})) << "a filter";
}

TEST(OtherWords, KeyValueAliasesBecomeGetAndPut) {
  EXPECT_EQ(Ours({"kv", "put", "a", "k", "v"}), (Words{"put", "a", "k", "v"}));
  EXPECT_EQ(Ours({"HGETALL", "a"}), (Words{"get", "a"}));
  EXPECT_EQ(CommandOf<GetCommand>({"get", "a", "nodes"}).key, "nodes");
  EXPECT_EQ(CommandOf<GetCommand>({"get", "sessions", "ann", "--literal"}).topic, "sessions");
  CommandOf<SessionsCommand>({"get", "sessions"});
  EXPECT_EQ(CommandOf<GetCommand>({"get", "cluster", "balance"}).key, "balance");
}

TEST(OtherWords, ACommandMayComeAsOneWord) {
  for (const Words& words : std::vector<Words>{{"topic delete", "a", "--yes"},
                                               {"topic delete a --yes"},
                                               {"topic", "delete a", "--yes"},
                                               {"--json", " topic  rm 'a'", "--yes"}}) {
    const TopicDeleteCommand erase = CommandOf<TopicDeleteCommand>(words);
    EXPECT_EQ(erase.topic, "a");
    EXPECT_TRUE(erase.yes);
  }
  EXPECT_EQ(CommandOf<PubCommand>({"pub a 'two loaves'"}).payload, "two loaves");
  // Topics and messages are not split.
  EXPECT_EQ(CommandOf<PubCommand>({"pub", "a b", "c d"}).topic, "a b");
  EXPECT_EQ(CommandOf<TopicsCommand>({"topics", "a b"}).filter, "a b");
  EXPECT_EQ(CommandOf<TopicShowCommand>({"topic", "show", "a b"}).topic, "a b");
  EXPECT_EQ(ErrorOf({" "}), ErrorOf({}));
}

TEST(OtherWords, ARemarkNamesTheCommandBehindARiskyAlias) {
  const auto remark = [](const Words& words) {
    const auto parsed = Parse(words);
    return std::get<Invocation>(parsed).remark;
  };
  EXPECT_EQ(remark({"drain", "a"}), "# alias for belfry node drain");
  EXPECT_EQ(remark({"rm", "topic", "a"}), "# alias for belfry topic delete");
  EXPECT_EQ(remark({"node", "drain", "a"}), "");
  EXPECT_EQ(remark({"topic delete", "a"}), "");
  EXPECT_EQ(remark({"get", "nodes"}), "");
  EXPECT_EQ(remark({"get", "queue", "depth"}),
            "# alias for belfry topic show; to read the topic queue, add --literal");
}

TEST(OtherWords, UnsupportedCommandsGetAHint) {
  for (const Words& words :
       std::vector<Words>{{"logs"},
                          {"logs", "a", "-f"},
                          {"events"},
                          {"monitor"},
                          {"config", "get", "*"},
                          {"apply", "-f", "belfry.toml"},
                          {"restart"},
                          {"shutdown"},
                          {"consumer", "ls"},
                          {"consumer-groups", "--list"},
                          {"purge", "a"},
                          {"purge_queue", "a"},
                          {"list_users"},
                          {"add_user", "a"},
                          {"kv", "ls"},
                          {"set", "a", "1"},
                          {"flushall"},
                          {"lag"},
                          {"rtt"},
                          {"account", "info"},
                          {"slowlog"},
                          {"topics", "--create", "--topic", "a", "--partitions", "3"},
                          {"topics", "--create", "--topic", "a", "--replication-factor", "3"},
                          {"ping", "--host", "a"},
                          {"ping", "-u", "redis://a"},
                          {"sub", "a", "-n", "1"}}) {
    const std::string error = ErrorOf(words);
    const std::string shown = ::testing::PrintToString(words) + " -> " + error;
    EXPECT_NE(error, "") << shown;
    EXPECT_EQ(error.find("; see belfry"), std::string::npos) << shown;
  }
}

TEST(OtherWords, HelpAndVersionAreCommandsToo) {
  const auto out = [](const Words& words) {
    const auto parsed = Parse(words);
    const Exit* const exit = std::get_if<Exit>(&parsed);
    return exit == nullptr ? "" : exit->out;
  };
  EXPECT_EQ(out({"help"}), out({"--help"}));
  EXPECT_EQ(out({"help", "topic", "set"}), out({"topic", "set", "--help"}));
  EXPECT_EQ(out({"version"}), out({"--version"}));
  EXPECT_NE(out({"help"}), "");
  EXPECT_EQ(ErrorOf({"help", "monitor"}), ErrorOf({"monitor"}));
  EXPECT_EQ(ErrorOf({"topic", "nonsense", "--help"}), ErrorOf({"topic", "nonsense"}));
}

}  // namespace
}  // namespace belfry::cli
