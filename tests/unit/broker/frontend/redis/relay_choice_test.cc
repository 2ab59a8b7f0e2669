// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/redis/relay_choice.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

namespace belfry::frontend::redis {
namespace {

using cluster::RelayState;

constexpr RelayState kStandby;
constexpr RelayState kConnecting = {.chosen = true};
constexpr RelayState kWorking = {.chosen = true, .working = true};

std::vector<cluster::PeerStatus> Peer(const std::string& node_id, RelayState relay,
                                      bool takes_clients = true) {
  cluster::PeerStatus peer;
  peer.node_id = node_id;
  peer.sending = peer.receiving = cluster::LinkState::kUp;
  peer.can_relay = true;
  peer.takes_clients = takes_clients;
  peer.relay = relay;
  return {peer};
}

TEST(RelayChoice, TheFirstIdBegins) {
  EXPECT_TRUE(ShouldRelay({"a", true, kStandby}, Peer("b", kStandby)));
  EXPECT_FALSE(ShouldRelay({"b", true, kStandby}, Peer("a", kStandby)));
  EXPECT_FALSE(ShouldRelay({"a", false, kStandby}, {}));
}

TEST(RelayChoice, ANodeThatReturnsDoesNotDisplaceTheRelay) {
  EXPECT_FALSE(ShouldRelay({"a", true, kStandby}, Peer("b", kWorking)));
  EXPECT_TRUE(ShouldRelay({"b", true, kWorking}, Peer("a", kStandby)));
  EXPECT_EQ(OtherRelay(Peer("b", kWorking)), "b");
}

TEST(RelayChoice, ARelayWhoseConnectionHangsDoesNotWork) {
  constexpr RelayState kHanging = {.chosen = true, .working = true, .upstream_away = true};
  EXPECT_TRUE(OtherRelayWorks(Peer("b", kWorking, /*takes_clients=*/false)));
  EXPECT_FALSE(OtherRelayWorks(Peer("b", kHanging)));
  EXPECT_FALSE(OtherRelayWorks(Peer("b", kConnecting)));
}

TEST(RelayChoice, OfTwoRelaysOneStops) {
  EXPECT_TRUE(ShouldRelay({"a", true, kWorking}, Peer("b", kWorking)));
  EXPECT_FALSE(ShouldRelay({"b", true, kWorking}, Peer("a", kWorking)));
}

TEST(RelayChoice, ARelayThatStopsGoesOnUntilItsSuccessorWorks) {
  EXPECT_TRUE(ShouldRelay({"b", true, kStandby}, Peer("a", kWorking, /*takes_clients=*/false)));
  EXPECT_TRUE(ShouldRelay({"a", false, kWorking}, Peer("b", kConnecting)));
  EXPECT_FALSE(ShouldRelay({"a", false, kWorking}, Peer("b", kWorking)));
  EXPECT_TRUE(HasSuccessor(Peer("b", kStandby)));
  EXPECT_FALSE(HasSuccessor(Peer("b", RelayState{.upstream_away = true})));
}

TEST(RelayChoice, ANodeWithoutItsUpstreamGivesWayUnlessAllLackIt) {
  constexpr RelayState kCutOff = {.chosen = true, .upstream_away = true};
  EXPECT_TRUE(ShouldRelay({"b", true, kStandby}, Peer("a", kCutOff)));
  EXPECT_FALSE(ShouldRelay({"a", true, kCutOff}, Peer("b", kStandby)));
  EXPECT_TRUE(ShouldRelay({"a", true, kCutOff}, Peer("b", RelayState{.upstream_away = true})));
}

}  // namespace
}  // namespace belfry::frontend::redis
