// SPDX-License-Identifier: Apache-2.0
#include "cli/output/cluster_report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cli/output/node_report.h"
#include "tests/unit/cli/from_text.h"

namespace belfry::cli {
namespace {

using testing::HasSubstr;
using testing::Not;

v1::ClusterNode Self() {
  return FromText<v1::ClusterNode>(R"(
      node_id: "bell-1" state: "self" peer_address: "127.0.0.1:7451"
      client_address: "127.0.0.1:7450")");
}

v1::ClusterNode Other() {
  return FromText<v1::ClusterNode>(R"(
      node_id: "bell-2" state: "joining" peer_address: "127.0.0.1:7461"
      problem: "connection refused"
      sending {
        state: "up" since_ms: 3000 round_trip_us: 250 queued_messages: 11 queued_bytes: 12
        unacknowledged: 13 sent: 14 lost: 15 filters: 16
      }
      receiving { state: "down" since_ms: 4000 received: 17 interest_lag_ms: 18 }
      copies { groups: 16 whole: 13 leads: 5 })");
}

TEST(ClusterReport, Json) {
  EXPECT_EQ(ClusterNodeJson(Self()),
            R"({"node":"bell-1","state":"self","peer_address":"127.0.0.1:7451",)"
            R"("client_address":"127.0.0.1:7450","problem":null,"sending":null,"receiving":null,)"
            R"("copies":null,"region":null,"zone":null,"unlinked_nodes":[]})");
  EXPECT_EQ(ClusterNodeJson(Other()),
            R"({"node":"bell-2","state":"joining","peer_address":"127.0.0.1:7461",)"
            R"("client_address":null,"problem":"connection refused",)"
            R"("sending":{"state":"up","since_ms":3000,"round_trip_us":250,"queued_messages":11,)"
            R"("queued_bytes":12,"unacknowledged":13,"sent":14,"lost":15,"filters":16,)"
            R"("uncompressed_bytes":0,"compressed_bytes":0,"entry_node":null},)"
            R"("receiving":{"state":"down","since_ms":4000,"received":17,"interest_lag_ms":18},)"
            R"("copies":{"groups":16,"whole":13,"leads":5,"leaves":0,"to_lead":0},)"
            R"("region":null,"zone":null,"unlinked_nodes":[]})");
  EXPECT_THAT(NodeShowJson(Self(), NodeJson({}, "")), HasSubstr(R"("status":{"node":)"));
  EXPECT_THAT(NodeShowJson(Other(), ""), HasSubstr(R"("status":null})"));
}

TEST(ClusterReport, NamesTheNodesThatAreAbsent) {
  v1::ListNodesResponse cluster;
  *cluster.add_nodes() = Self();
  *cluster.add_nodes() = Other();
  EXPECT_THAT(AbsentNodes(cluster, {}), testing::ElementsAre("bell-2"));
  EXPECT_THAT(AbsentNodes(cluster, {"bell-1", "bell-3"}), testing::ElementsAre("bell-2", "bell-3"));
  cluster.mutable_nodes(1)->set_state("up");
  EXPECT_THAT(AbsentNodes(cluster, {"bell-1", "bell-2"}), testing::IsEmpty());
  cluster.mutable_nodes(1)->set_state("left");
  EXPECT_THAT(AbsentNodes(cluster, {}), testing::IsEmpty()) << "it has nothing that is missed";
  EXPECT_THAT(AbsentNodes(cluster, {"bell-2"}), testing::ElementsAre("bell-2"));
}

TEST(ClusterReport, Table) {
  Table table(ClusterColumns(), Style());
  AddTo(table, Self());
  AddTo(table, Other());
  const std::vector<std::string> lines = table.Take();
  ASSERT_EQ(lines.size(), 3u);
  for (const char* part : {"bell-1", "self", "127.0.0.1:7450"}) {
    EXPECT_THAT(lines[1], HasSubstr(part));
  }
  for (const char* part : {"bell-2", "joining", "3.0 s", "0.2 ms", "14", "11", "15", "17",
                           "18 ms behind", "127.0.0.1:7461", "connection refused"}) {
    EXPECT_THAT(lines[2], HasSubstr(part));
  }
}

TEST(ClusterReport, OneNodeWithItsLinks) {
  const std::string own = NodeText(FromText<v1::NodeStatus>(R"(node_id: "bell-2" ready: true)"),
                                   "127.0.0.1:7460", Style());
  const std::string text = NodeShowText(Other(), own, "bell-1", Style());
  for (const char* part :
       {"node          bell-2 at 127.0.0.1:7460", "state         ready",
        "addresses     - for clients, 127.0.0.1:7461 for peers",
        "in cluster    joining, as seen by bell-1", "reason        connection refused",
        "link out      up for 3.0 s, round trip 0.2 ms, subscribed to 16 filters",
        "sent          14 messages, 11 queued (12 B), 15 lost",
        "link in       down for 4.0 s, 17 messages received, new subscriptions not acknowledged "
        "for 18 ms"}) {
    EXPECT_THAT(text, HasSubstr(part));
  }
  EXPECT_THAT(NodeShowText(Other(), "", "bell-1", Style()), HasSubstr("bell-2, not responding"));
  EXPECT_THAT(NodeShowText(Self(), own, "bell-1", Style()), Not(HasSubstr("in cluster")));
}

TEST(NodeReport, NamesTheClusterAndHowMuchOfItIsUp) {
  v1::NodeStatus node;
  node.set_cluster_id("town");
  node.set_cluster_nodes(1);
  node.set_cluster_nodes_up(1);
  EXPECT_THAT(NodeText(node, "", Style()), HasSubstr("cluster       town, single node\n"));
  EXPECT_THAT(NodeJson(node, ""), HasSubstr(R"("cluster_nodes":1,"cluster_nodes_up":1)"));
  node.set_cluster_nodes(3);
  node.set_cluster_nodes_up(2);
  EXPECT_THAT(NodeText(node, "", Style()), HasSubstr("cluster       town, 2 of 3 nodes up\n"));
  EXPECT_THAT(NodeJson(node, ""), HasSubstr(R"("cluster_nodes":3,"cluster_nodes_up":2)"));
}

TEST(ClusterReport, ACutCountsBetweenNodesThatAreUpAndFromEitherEnd) {
  v1::ListNodesResponse cluster;
  for (const auto& [node_id, state] :
       {std::pair("a", "self"), {"b", "up"}, {"c", "drained"}, {"d", "down"}}) {
    v1::ClusterNode& node = *cluster.add_nodes();
    node.set_node_id(node_id);
    node.set_state(state);
  }
  v1::Overview overview;
  v1::NodeStatus& b = *overview.add_statuses();
  b.set_node_id("b");
  b.add_unlinked_nodes("c");
  b.add_unlinked_nodes("d");
  EXPECT_EQ(LinksBetweenOthers(cluster, overview), (MissingLinks{{"b", {"c"}}, {"c", {"b"}}}));
}

}  // namespace
}  // namespace belfry::cli
