// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/delivery_explanation.h"

#include <gtest/gtest.h>

namespace belfry::frontend::admin {
namespace {

// The client is on node c, which has lost its link with b. Node a reaches both.
class CutBetweenOthers : public testing::Test {
 protected:
  CutBetweenOthers() {
    nodes_.answers = {{"a", {}}, {"c", {}}};
    of_a().add_linked("b");
    of_a().add_linked("c");
    of_c().add_linked("a");
    of_c().add_unlinked("b");
    of_c().add_sessions()->mutable_session()->set_client_id("web");
  }

  peer::v1::DeliveryFacts& of_a() { return *nodes_.answers.front().second.mutable_delivery(); }
  peer::v1::DeliveryFacts& of_c() { return *nodes_.answers.back().second.mutable_delivery(); }
  v1::DeliveryVerdict Verdict() {
    Permission all(nullptr);
    return Explain({}, nodes_, all).verdicts(0);
  }

 private:
  OtherAnswers nodes_;
};

TEST_F(CutBetweenOthers, ALiveMessageMayBeLost) {
  EXPECT_EQ(Verdict().reason(), "cut_off");
  EXPECT_TRUE(Verdict().uncertain());
}

TEST_F(CutBetweenOthers, AStoredMessageComesThroughItsLeader) {
  of_c().set_leader("a");
  EXPECT_EQ(Verdict().reason(), "");
  EXPECT_EQ(Verdict().notes_size(), 1);
  of_c().set_leader("b");
  EXPECT_EQ(Verdict().reason(), "cut_off");
  of_c().set_lacks_leader(true);
  EXPECT_FALSE(Verdict().uncertain());
}

TEST_F(CutBetweenOthers, AClientWithOtherSubscriptionsMayWorkInAGroupThatRunsNowhere) {
  v1::DeliveryVerdict& verdict = *of_c().mutable_sessions(0);
  verdict.set_reason("no_subscription");
  verdict.add_nearest()->set_filter("other");
  of_a().set_partitioned(true);
  EXPECT_EQ(Verdict().reason(), "no_subscription");
  verdict.set_has_mailbox(true);
  EXPECT_EQ(Verdict().reason(), "unknown");
}

}  // namespace
}  // namespace belfry::frontend::admin
