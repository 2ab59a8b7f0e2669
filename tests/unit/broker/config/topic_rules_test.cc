// SPDX-License-Identifier: Apache-2.0
//
// [[topics]] from the file to the Config, and back.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/config/load.h"
#include "broker/config/print.h"
#include "broker/config/reload.h"
#include "broker/config/validate.h"

namespace belfry::config {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::StartsWith;

std::string RuleErrorOf(std::string_view text, std::vector<std::string> sets = {}) {
  const StatusOr<Config> config = LoadText(text, "belfry.toml", sets);
  return config.ok() ? "no error" : MessageOf(config.status());
}

constexpr std::string_view kThreeRules = R"(
[[topics]]
match = "orders.eu"
[io]
threads = 2
[[topics]]
match = "orders.>"
replay = "disk"
durability = "async"
retain_age = "7d"
retain_bytes = "10GiB"
retain_messages = 1000000
[[topics]]
replay = "memory"
match = "status"
)";

TEST(TopicRules, AreReadInTheirOrder) {
  const StatusOr<Config> config = LoadText(kThreeRules, "belfry.toml", {});
  ASSERT_TRUE(config.ok()) << config.status();
  const TopicSettings disk = {.replay = ReplayKind::kDisk,
                              .durability = Durability::kAsync,
                              .retain_age = std::chrono::hours(7 * 24),
                              .retain_bytes = uint64_t{10} << 30,
                              .retain_messages = 1'000'000};
  EXPECT_THAT(config->topics, ElementsAre(TopicRule{"orders.eu", {}}, TopicRule{"orders.>", disk},
                                          TopicRule{"status", {.replay = ReplayKind::kMemory}}));
  EXPECT_EQ(config->io.threads, 2u);
}

TEST(TopicRules, MayBeWrittenInOneLine) {
  const StatusOr<Config> config =
      LoadText("topics = [{replay = \"disk\", match = \"a\"}, {match = \"b\"}]", "belfry.toml", {});
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_THAT(config->topics,
              ElementsAre(TopicRule{"a", {.replay = ReplayKind::kDisk}}, TopicRule{"b", {}}));
}

TEST(TopicRules, SurvivePrinting) {
  const StatusOr<Config> config = LoadText(kThreeRules, "belfry.toml", {});
  ASSERT_TRUE(config.ok()) << config.status();
  const StatusOr<Config> again = LoadText(Print(*config), "printed.toml", {});
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ(again->topics, config->topics);
  EXPECT_THAT(Print(*config), HasSubstr("\n[[topics]]\nmatch = \"orders.>\"\nglob = \"\"\n"
 "replay = \"disk\"\ndurability = \"async\"\nretain_age = \"7d\"\n"));
}

TEST(TopicRules, ErrorsNameTheLine) {
  EXPECT_EQ(
      RuleErrorOf("[[topics]]\nmatch = \"a\"\n[[topics]]\nmatch = \"b\"\nreplica = 3\n"),
      "belfry.toml:5: unknown key \"topics.replica\"; the nearest known key is topics.replicas");
  EXPECT_THAT(RuleErrorOf("[[topics]]\nmatch = \"a\"\nretain_bites = 1\n"),
              HasSubstr("nearest known key is topics.retain_bytes"));
  EXPECT_EQ(RuleErrorOf("\n[[topics]]\nreplay = \"disk\"\n"),
            "belfry.toml:2: [[topics]] has no match; write match = \"orders.>\" or another filter");
  EXPECT_THAT(RuleErrorOf("[[topics]]\n"), HasSubstr("belfry.toml:1: [[topics]] has no match"));
  EXPECT_THAT(RuleErrorOf("[[topics]]\nmatch = \"a.>.b\"\n"),
              AllOf(StartsWith("belfry.toml:2: topics.match = \"a.>.b\" is not allowed"),
                    HasSubstr("wildcard filter")));
  EXPECT_THAT(RuleErrorOf("[[topics]]\nmatch = \"\"\n"), HasSubstr("has no match"));
  EXPECT_THAT(RuleErrorOf("[[topics]]\nmatch = \"a\"\nglob = \"a*\"\n"), HasSubstr("has both"));
  EXPECT_THAT(RuleErrorOf("[[topics]]\nmatch = \"chat:*\"\n"), HasSubstr("as glob ="));
  EXPECT_THAT(
      RuleErrorOf("[[topics]]\nmatch = \"a\"\nreplay = \"tape\"\n"),
      AllOf(StartsWith("belfry.toml:3:"), HasSubstr("one of \"none\", \"memory\", \"disk\"")));
  EXPECT_THAT(RuleErrorOf("[[topics]]\nmatch = \"a\"\n[[topics]]\nmatch = \"a\"\n"),
              AllOf(StartsWith("belfry.toml:3:"), HasSubstr("already appears on line 1")));
  EXPECT_THAT(RuleErrorOf("[[topics]]\nmatch = \"a.>\"\n[[topics]]\nmatch = \"a.b.*\"\n"),
              AllOf(StartsWith("belfry.toml:3:"), HasSubstr("put the narrower table first")));
  EXPECT_EQ(RuleErrorOf("[[topics]]\nmatch = \"a.*\"\n[[topics]]\nmatch = \"*.b\"\n"), "no error");
}

TEST(TopicRules, CopiesNeedNodesAndADisk) {
  const std::string nodes = "[cluster]\nnodes = [\"a\", \"b\", \"c\"]\n[[topics]]\nmatch = \"a\"\n";
  EXPECT_EQ(RuleErrorOf(nodes + "replay = \"disk\"\nreplicas = 3"), "no error");
  // More may have been added since the cluster began.
  EXPECT_EQ(RuleErrorOf(nodes + "replay = \"disk\"\nreplicas = 5"), "no error");
  EXPECT_THAT(RuleErrorOf("[[topics]]\nmatch = \"a\"\nreplay = \"disk\"\nreplicas = 3"),
              HasSubstr("asks for 3 replicas, but cluster.seeds is empty"));
  EXPECT_THAT(RuleErrorOf(nodes + "replay = \"disk\"\nreplicas = 2"), HasSubstr("not 1, 3 or 5"));
  EXPECT_EQ(RuleErrorOf(nodes + "replay = \"memory\"\nreplicas = 3"), "no error");
  for (const char* rest : {"replay = \"disk\"\ndurability = \"async\"", ""}) {
    EXPECT_THAT(RuleErrorOf(nodes + "replicas = 3\n" + rest), HasSubstr("replicas "));
  }
}

TEST(TopicRules, WhatHasNoEffectIsAnError) {
  for (const char* rest : {"durability = \"async\"", "replay = \"memory\"\ndurability = \"async\"",
                           "retain_age = \"1s\"", "retain_bytes = 1", "retain_messages = 1"}) {
    EXPECT_THAT(
        RuleErrorOf(std::string("[[topics]]\nmatch = \"a\"\n") + rest),
        AllOf(StartsWith("belfry.toml:1: [[topics]] match = \"a\": "), HasSubstr("no meaning")))
        << rest;
  }
  for (const char* rest : {"durability = \"sync\"", "retain_age = \"0s\"", "retain_bytes = 0"}) {
    EXPECT_EQ(RuleErrorOf(std::string("[[topics]]\nmatch = \"a\"\n") + rest), "no error") << rest;
  }
}

TEST(TopicRules, AreAListOfTables) {
  for (const char* text : {"[topics]", "[topics]\nmatch = \"a\"", "topics = 1", "topics = [1]",
                           "topics = [{match = \"a\"}, 1]", "topics.match = \"a\""}) {
    EXPECT_THAT(RuleErrorOf(text), HasSubstr("write [[topics]] and its keys below")) << text;
  }
}

TEST(TopicRules, CannotBeSetOnTheCommandLine) {
  for (const char* set : {"topics=x", "topics.match=x", "topics[0].match=x"}) {
    EXPECT_THAT(RuleErrorOf("", {set}), HasSubstr("put them in a file and pass it with --config"))
        << set;
  }
  EXPECT_THAT(RuleErrorOf("", {"topicsx=1"}), HasSubstr("unknown key"));
}

TEST(TopicRules, AreTakenOverByAReloadAsAWhole) {
  Config loaded;
  loaded.topics = {TopicRule{"a", {.replay = ReplayKind::kMemory}}};
  const StatusOr<ReloadPlan> plan = PlanReload(Config{}, loaded);
  ASSERT_TRUE(plan.ok());
  EXPECT_THAT(plan->changed, ElementsAre("topics"));
  EXPECT_EQ(plan->config.topics, loaded.topics);

  const StatusOr<ReloadPlan> same = PlanReload(loaded, loaded);
  ASSERT_TRUE(same.ok());
  EXPECT_THAT(same->changed, testing::IsEmpty());
}

TEST(TopicRules, ATableInTheSingularIsNamed) {
  EXPECT_THAT(RuleErrorOf("[[topic]]\nmatch = \"a\"\n"),
              HasSubstr("unknown key \"topic\"; the nearest known key is topics"));
}

TEST(TopicRules, TheWildcardsOfMqttAreDoubted) {
  const StatusOr<Config> config =
      LoadText("[[topics]]\nmatch = \"log.#\"\n[[topics]]\nmatch = \"log.>\"\n", "belfry.toml", {});
  ASSERT_TRUE(config.ok()) << config.status();
  EXPECT_THAT(DoubtsAbout(*config),
              ElementsAre(AllOf(HasSubstr("match = \"log.#\" has no wildcard"),
                                HasSubstr("a final > for one or more"))));
}

}  // namespace
}  // namespace belfry::config
