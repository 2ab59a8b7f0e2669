// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/contact.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

namespace belfry::client {
namespace {

class ContactTest : public testing::Test {
 protected:
  static Instant At(int ms) { return Instant() + std::chrono::milliseconds(ms); }

  ContactTest() {
    contact_.Add("a");
    contact_.Add("b");
    contact_.OnWelcome(At(0), std::chrono::seconds(1), /*partitioned=*/false);
  }
  void HearPartitioned(int ms) {
    v1::Heartbeat heartbeat;
    heartbeat.set_partitioned(true);
    contact_.OnHeartbeat(At(ms), heartbeat);
  }
  std::vector<std::string> InDanger(int ms) const {
    std::vector<std::string> topics;
    for (const Contact::Danger& danger : contact_.InDanger(At(ms))) topics.push_back(danger.topic);
    return topics;
  }

  Contact contact_;
};

TEST_F(ContactTest, FramesOfAPartitionedNodeConfirmNothing) {
  contact_.OnFrame(At(1000));
  HearPartitioned(1500);
  contact_.OnFrame(At(2900));
  EXPECT_THAT(InDanger(2999), testing::IsEmpty());
  EXPECT_THAT(InDanger(3000), testing::ElementsAre("a", "b"));
}

TEST_F(ContactTest, OnlyTopicsWhoseLeaderIsOutOfReachAreInDanger) {
  HearPartitioned(500);
  v1::Ping ping;
  ping.set_nonce(7);
  contact_.AddQuestions(ping);
  ASSERT_EQ(ping.topics_size(), 2);
  v1::Heartbeat answer;
  answer.set_nonce(7);
  answer.set_partitioned(true);
  answer.add_unreachable(1);
  contact_.OnHeartbeat(At(1500), answer);
  EXPECT_THAT(InDanger(3000), testing::ElementsAre(ping.topics(1)));
}

TEST_F(ContactTest, ABrokenConnectionEndangersAllAtOnce) {
  contact_.OnEnd(At(100));
  EXPECT_THAT(InDanger(100), testing::ElementsAre("a", "b"));
}

TEST_F(ContactTest, EachMoveThatDoesNotHelpDoublesTheWait) {
  HearPartitioned(0);
  EXPECT_FALSE(contact_.CheckMove(At(2000)));
  EXPECT_TRUE(contact_.CheckMove(At(2500)));
  contact_.OnMove();
  contact_.OnEnd(At(2500));
  contact_.OnWelcome(At(3000), std::chrono::seconds(1), /*partitioned=*/true);
  EXPECT_FALSE(contact_.CheckMove(At(3000)));
  EXPECT_FALSE(contact_.CheckMove(At(3999)));
  EXPECT_TRUE(contact_.CheckMove(At(4000)));
}

}  // namespace
}  // namespace belfry::client
