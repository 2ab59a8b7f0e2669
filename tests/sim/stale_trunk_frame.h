// SPDX-License-Identifier: Apache-2.0
//
// A case that random lives hardly meet: an entry node still holds a frame when its sender has
// restarted, and numbers its records anew.
#pragma once

#include <string>
#include <vector>

#include "tests/support/hand_driven_cluster.h"

namespace belfry::sim {

// What a subscriber behind the entry node gets.
inline std::vector<std::string> EventsAfterAStaleTrunkFrame() {
  using cluster::PeerStream;
  test::HandDrivenCluster town;
  town.regions = {{"a", "ams"}, {"b", "syd"}, {"c", "syd"}};
  town.StartTogether({"a", "b", "c"});
  const std::string behind = town.nodes["a"]->mesh->Peers().front().entry == "b" ? "c" : "b";
  test::HandDrivenCluster::Client client(town.nodes[behind]->core.broker());
  client.Subscribe(1, {FilterKind::kLiteral, "t"});
  town.Settle();
  client.sink.Take();

  town.nodes["a"]->Publish("t", "old");
  town.nodes["a"]->Turn();
  town.network.Deliver(PeerStream::kTrunk);
  town.Kill("a");
  town.Start("a");
  for (int step = 0; step < 100; ++step) {
    for (auto& [id, node] : town.nodes) {
      node->core.clock.Advance(std::chrono::milliseconds(10));
      node->mesh->Tick();
      node->Turn();
    }
    town.network.Deliver(PeerStream::kControl);
  }
  town.Settle();
  town.nodes["a"]->Publish("t", "new");
  town.Run(std::chrono::seconds(1));
  return client.sink.Take();
}

}  // namespace belfry::sim
