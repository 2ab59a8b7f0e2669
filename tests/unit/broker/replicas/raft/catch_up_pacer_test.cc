// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/raft/catch_up_pacer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace belfry::replicas {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class CatchUpPacerTest : public testing::Test {
 protected:
  using Kind = RaftOutput::Message::Kind;

  // The two messages with which a lagging follower answers a heartbeat.
  void AnswerHeartbeat(GroupId group) {
    pacer_.Pace(group, {.to = 1, .kind = Kind::kLaggingHeartbeatResponse, .bytes = "response"});
    pacer_.Pace(group, {.to = 1, .kind = Kind::kKeepAlive, .bytes = "alive"});
  }
  std::vector<std::string> TakeSent() { return std::exchange(sent_, {}); }

  std::vector<std::string> sent_;
  CatchUpPacer pacer_{1, [this](GroupId group, MemberId /*to*/, std::string_view message) {
                        sent_.push_back(std::to_string(group) + " " + std::string(message));
                      }};
};

TEST_F(CatchUpPacerTest, OnlyAWaitingShardSendsKeepAlives) {
  AnswerHeartbeat(1);
  AnswerHeartbeat(2);
  AnswerHeartbeat(2);
  EXPECT_THAT(TakeSent(), ElementsAre("1 response", "2 alive", "2 alive"));

  pacer_.Forget(1);
  EXPECT_THAT(TakeSent(), ElementsAre("2 response"));
}

TEST_F(CatchUpPacerTest, ATurnWithoutEntriesEnds) {
  AnswerHeartbeat(1);
  AnswerHeartbeat(2);
  TakeSent();
  for (int i = 0; i < CatchUpPacer::kTurnTicks; ++i) pacer_.Tick();
  EXPECT_THAT(TakeSent(), IsEmpty());
  pacer_.Tick();
  EXPECT_THAT(TakeSent(), ElementsAre("2 response"));
}

}  // namespace
}  // namespace belfry::replicas
