// SPDX-License-Identifier: Apache-2.0
#include "broker/peers/clock_problems.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace belfry::peers {
namespace {

using cluster::LinkState;
using cluster::PeerStatus;
using std::chrono::hours;
using std::chrono::seconds;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::StartsWith;

PeerStatus Peer(Duration ahead, LinkState state = LinkState::kUp) {
  PeerStatus peer;
  peer.sending = peer.receiving = state;
  peer.clock_ahead = ahead;
  return peer;
}

TEST(ClockProblems, NamesTheNodeThatDiffersFromTheOthers) {
  const ClockProblems found =
      FindClockProblems({Peer(seconds(1)), Peer(-hours(2) - seconds(3)), Peer({})});
  EXPECT_EQ(found.own, "");
  EXPECT_THAT(found.peers, ElementsAre("", StartsWith("its clock is 2h behind this node's; "), ""));
}

TEST(ClockProblems, NamesThisNodeWhereMostOthersDiffer) {
  const ClockProblems found = FindClockProblems({Peer(seconds(90)), Peer(seconds(90))});
  EXPECT_THAT(found.own,
              StartsWith("this node's clock is 90s behind the clocks of most other nodes; "));
  EXPECT_THAT(found.peers, ElementsAre("", ""));
}

TEST(ClockProblems, OfTwoNodesNobodyKnows) {
  const ClockProblems found = FindClockProblems({Peer(hours(1000))});
  EXPECT_EQ(found.own, "");
  EXPECT_THAT(found.peers, ElementsAre(StartsWith("its clock is 42d ahead of this node's; ")));
}

TEST(ClockProblems, FewSecondsAndNodesThatAreAwayAreNone) {
  const ClockProblems found =
      FindClockProblems({Peer(seconds(5)), Peer(hours(1), LinkState::kDown)});
  EXPECT_EQ(found.own, "");
  EXPECT_THAT(found.peers, ElementsAre("", ""));
  EXPECT_THAT(FindClockProblems({}).peers, IsEmpty());
}

}  // namespace
}  // namespace belfry::peers
