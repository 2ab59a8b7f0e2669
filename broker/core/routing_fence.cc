// SPDX-License-Identifier: Apache-2.0
#include "broker/core/routing_fence.h"

#include <utility>

#include "broker/core/broker.h"
#include "broker/core/commit_dispatcher.h"

namespace belfry::core {

void AwaitRouted(Node& node, DestinationSet peers, std::function<void()> done) {
  const DestinationId reactors = node.interest.reactors();
  DestinationSet destinations = peers;
  for (DestinationId reactor = 0; reactor < reactors; ++reactor) destinations.Add(reactor);
  const size_t senders = reactors + (node.commits == nullptr ? 0 : 1);
  const auto marker = Ref<const Marker>::Adopt(new Marker(
      senders, [&node, done = std::move(done)] { node.control(0, [done](Broker&) { done(); }); }));
  for (DestinationId reactor = 0; reactor < reactors; ++reactor) {
    node.control(reactor, [marker, destinations](Broker& broker) {
      broker.SendMarker(marker, destinations);
    });
  }
  if (node.commits != nullptr) node.commits->SendMarker(marker, destinations);
}

}  // namespace belfry::core
