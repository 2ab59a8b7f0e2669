// SPDX-License-Identifier: Apache-2.0
//
// N12: the network loses large packets and says nothing, as a tunnel with a smaller MTU does behind
// a firewall that drops ICMP. Heartbeats pass; messages have to, too.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "tests/fault/replay_traffic.h"
#include "tests/fault/town.h"
#include "tests/fault/town_traffic.h"
#include "tests/fault/traffic.h"

namespace belfry::test {
namespace {

constexpr int kPacketBytesMax = 1'300;
// Several packets each, and few enough that no queue is full before the loss is found.
const TownPlan kLargeMessages = {
    .burst = 1, .pause = std::chrono::milliseconds(50), .payload_bytes = 5'000};

// `metric`: by which the broker says that it has found the loss.
void MessagesPass(void (Town::*lose)(int bytes), const std::string& what,
                  const std::string& metric) {
  Town town;
  ASSERT_TRUE(town.WaitUntilJoined());
  TownTraffic traffic(town, kLargeMessages);
  ASSERT_TRUE(traffic.Start());
  (town.*lose)(kPacketBytesMax);
  ASSERT_TRUE(traffic.Flows());
  town.Heal();
  EXPECT_GT(town.Metric(0, metric), 0);
  traffic.Finish("N12", "large packets " + what + " lost", RunSeed());
  EXPECT_EQ(traffic.gaps(), 0u);
}

TEST(N12LargePackets, LinksSendSmallOnes) {
  MessagesPass(&Town::LoseLarge, "between brokers", "belfry_cluster_small_packets");
}

TEST(N12LargePackets, ACutIsNotTakenForASmallMtu) {
  Town town;
  ASSERT_TRUE(town.WaitUntilJoined());
  TownTraffic traffic(town, kLargeMessages);
  ASSERT_TRUE(traffic.Start());
  town.CutOneWay(0, 1);
  ASSERT_TRUE(town.WaitUntilParted(0, 1));
  town.Heal();
  ASSERT_TRUE(town.WaitUntilJoined());
  ASSERT_TRUE(traffic.Flows());
  for (int node = 0; node < town.size(); ++node) {
    EXPECT_EQ(town.Metric(node, "belfry_cluster_small_packets"), 0) << node;
  }
  traffic.Finish("N12", "a cut in one direction", RunSeed());
}

// First of the two: clients of this process remember what they find out.
TEST(N12LargePackets, BrokersSendSmallOnesToClients) {
  MessagesPass(&Town::LoseLargeToClients, "to clients", "belfry_small_packets_total");
}

TEST(N12LargePackets, ClientsAndBrokersSendSmallOnes) {
  MessagesPass(&Town::LoseLargeOfClients, "of clients", "belfry_small_packets_total");
}

}  // namespace
}  // namespace belfry::test
