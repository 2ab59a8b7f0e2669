// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <string>

#include "cli/output/node_report.h"
#include "cli/output/pub_summary.h"
#include "tests/unit/cli/from_text.h"

namespace belfry::cli {
namespace {

PublishResult Outcome(PublishResult::Kind kind, std::string text) {
  PublishResult outcome;
  outcome.kind = kind;
  outcome.error.text = std::move(text);
  return outcome;
}

TEST(PubSummary, AllOk) {
  PubSummary summary;
  for (int i = 0; i < 3; ++i) summary.Add(Outcome(PublishResult::Kind::kOk, ""));
  EXPECT_TRUE(summary.all_ok());
  EXPECT_EQ(SummaryProblem(summary), "");
  EXPECT_EQ(SummaryJson(summary),
            R"({"outcome":"ok","achieved":null,"epoch":null,"offset":null,"subscribers":null,)"
            R"("nodes":null,"error":null,"messages":3,"ok":3,"failed":0,"unknown":0,)"
            R"("seconds":0.000})");
}

TEST(PubSummary, WhatWasAchievedIsToldOnlyIfItIsTheSameForAll) {
  using Kind = PublishResult::Kind;
  PublishResult accepted = Outcome(Kind::kOk, "");
  accepted.achieved = AckLevel::kAccepted;
  PublishResult stored = accepted;
  stored.achieved = AckLevel::kStored;
  for (const auto& [others, told] :
       {std::pair(accepted, R"("achieved":"accepted",)"), std::pair(stored, R"("achieved":null,)"),
        std::pair(Outcome(Kind::kFailed, "too large"), R"("achieved":null,)")}) {
    PubSummary summary;
    summary.Add(accepted);
    summary.Add(others);
    summary.Add(accepted);
    EXPECT_NE(SummaryJson(summary).find(told), std::string::npos) << SummaryJson(summary);
  }
}

TEST(PubSummary, TellsTheFirstProblemAndTheLeastCertainOutcome) {
  PubSummary summary;
  summary.Add(Outcome(PublishResult::Kind::kOk, ""));
  summary.Add(Outcome(PublishResult::Kind::kFailed, "too large"));
  summary.Add(Outcome(PublishResult::Kind::kUnknown, "broken"));
  EXPECT_FALSE(summary.all_ok());
  EXPECT_EQ(SummaryJson(summary),
            R"({"outcome":"unknown","achieved":null,"epoch":null,"offset":null,"subscribers":null,)"
            R"("nodes":null,"error":"too large","messages":3,"ok":1,"failed":1,"unknown":1,)"
            R"("seconds":0.000})");
  EXPECT_EQ(SummaryProblem(summary),
            "2 of 3 messages were not confirmed, first error: not published: too large; correct "
            "the message");
}

TEST(PubSummary, WhatFailedForCertainIsNotCalledUncertain) {
  PubSummary summary;
  summary.Add(Outcome(PublishResult::Kind::kOk, ""));
  summary.Add(Outcome(PublishResult::Kind::kFailed, "too large"));
  EXPECT_EQ(SummaryProblem(summary),
            "1 of 2 messages were not published, first error: too large; correct the message");
}

TEST(NodeReport, Json) {
  const auto node = FromText<v1::NodeStatus>(
      R"(node_id: "n1" ready: true reasons: ["a", "b\""] messages_in_per_s: 12.34)");
  const std::string json = NodeJson(node, "host:1");
  EXPECT_NE(json.find(R"("node":"n1")"), std::string::npos) << json;
  EXPECT_NE(json.find(R"("server":"host:1")"), std::string::npos) << json;
  EXPECT_NE(json.find(R"("ready":true,"reasons":["a","b\""])"), std::string::npos) << json;
  EXPECT_NE(json.find(R"("messages_in_per_s":12.3)"), std::string::npos) << json;
}

TEST(NodeReport, AllThatIsKnownIsShown) {
  auto node = FromText<v1::NodeStatus>(R"(
      sessions_parked: 11 sessions_resumed: 12 dropped: 13 shed: 14 conflated: 15
      memory_used: 16777216 memory_limit: 67108864 topics_tracked: 17 messages_untracked: 18)");
  const std::string json = NodeJson(node, "");
  for (const char* const part :
       {R"("sessions_parked":11)", R"("sessions_resumed":12)", R"("dropped":13)", R"("shed":14)",
        R"("conflated":15)", R"("memory_used":16777216)", R"("memory_limit":67108864)",
        R"("topics_tracked":17)", R"("messages_untracked":18)"}) {
    EXPECT_NE(json.find(part), std::string::npos) << part << " in " << json;
  }
  const std::string text = NodeText(node, "", Style());
  for (const char* const part : {"11 waiting for their client, 12 resumed", "13 lost, 15 replaced",
                                 "17 tracked, 18 messages to untracked topics",
                                 "16.0 MiB of 64.0 MiB (25 %), 14 messages shed"}) {
    EXPECT_NE(text.find(part), std::string::npos) << part << " in " << text;
  }
  node.set_memory_limit(0);
  EXPECT_EQ(MemoryText(node), "16.0 MiB, no limit");
}

TEST(NodeReport, TheStoreIsShown) {
  v1::NodeStatus node;
  EXPECT_NE(NodeText(node, "", Style()).find("store         not in use\n"), std::string::npos);
  *node.mutable_store() = FromText<v1::StoreStatus>(R"(
      state: "full" reason: "no room" data_dir: "./d" free_bytes: 1048576 commits: 1 messages: 2
      bytes: 3 topics: 4 queued_bytes: 5)");
  EXPECT_NE(NodeText(node, "", Style())
                .find("store         full in ./d, 1.0 MiB free, 4 topics\n"
                      "written       2 messages in 1 commit since startup, 3 B, 5 B queued\n"
                      "reason        no room\n"),
            std::string::npos)
      << NodeText(node, "", Style());
  EXPECT_NE(
      NodeJson(node, "").find(R"("store":{"state":"full","reason":"no room","data_dir":"./d",)"
                              R"("free_bytes":1048576,"commits":1,"messages":2,"bytes":3,)"
                              R"("topics":4,"queued_bytes":5,"holders":0,"holders_gone":0,)"
                              R"("created":false})"),
      std::string::npos)
      << NodeJson(node, "");
}

TEST(NodeReport, CopiesOfTopicsAreShownIfTheyAreKnown) {
  const auto copies = FromText<v1::NodeCopies>("groups: 16 whole: 13 leads: 5");
  EXPECT_NE(NodeText({}, "", Style(), &copies)
                .find("replicas      13 of 16 in sync, leads 5 (counted in shards)\n"),
            std::string::npos);
  EXPECT_NE(NodeJson({}, "", &copies).find(R"("copies":{"groups":16,"whole":13,"leads":5,)"),
            std::string::npos);
  EXPECT_EQ(NodeJson({}, "").find("copies"), std::string::npos);
}

TEST(NodeReport, TextSaysWhyItIsNotReady) {
  const auto node = FromText<v1::NodeStatus>(R"(reasons: "draining" uptime_ms: 3661000)");
  const std::string text = NodeText(node, "", Style());
  EXPECT_NE(text.find("not ready, up 1 h 1 min"), std::string::npos) << text;
  EXPECT_NE(text.find("reason        draining"), std::string::npos) << text;
}

}  // namespace
}  // namespace belfry::cli
