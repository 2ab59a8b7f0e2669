// SPDX-License-Identifier: Apache-2.0
#include "broker/core/node_news.h"

#include <bit>

#include "broker/core/broker.h"
#include "broker/core/node/mutant.h"
#include "broker/core/routing_fence.h"

namespace belfry::core {
namespace {

// `waiting` is a bit mask of reactors.
void WakeSubscriptions(Node& node, uint64_t waiting) {
  if (Mutated(Mutant::kWaitersNotWoken)) return;
  for (; waiting != 0; waiting &= waiting - 1) {
    node.control(static_cast<DestinationId>(std::countr_zero(waiting)),
                 [](Broker& broker) { broker.OnInterestKnown(); });
  }
}

}  // namespace

void SetKnownInterest(Node& node, uint64_t version) {
  WakeSubscriptions(node, node.known_interest.Set(version));
}

void SetRelayedInterest(Node& node, uint64_t version) {
  WakeSubscriptions(node, node.known_interest.SetRelayed(version));
}

void TellLogsBack(const Node& node, const std::string& node_id) {
  for (DestinationId reactor = 0; reactor < node.interest.reactors(); ++reactor) {
    node.control(reactor, [node_id](Broker& broker) { broker.OnLogsBack(node_id); });
  }
}

void TellLogsAway(const Node& node, const std::string& node_id) {
  for (DestinationId reactor = 0; reactor < node.interest.reactors(); ++reactor) {
    node.control(reactor, [node_id](Broker& broker) { broker.OnLogsAway(node_id); });
  }
}

void TellLogDeleted(Node& node, const std::string& topic) {
  AwaitRouted(node, {}, [&node, topic] {
    for (DestinationId reactor = 0; reactor < node.interest.reactors(); ++reactor) {
      node.control(reactor, [topic](Broker& broker) { broker.OnLogDeleted(topic); });
    }
  });
}

void TellEndpointsChanged(const Node& node) {
  for (DestinationId reactor = 0; reactor < node.interest.reactors(); ++reactor) {
    node.control(reactor, [](Broker& broker) {
      for (Session* const session : broker.sessions()) {
        if (session->attended() && !session->retired()) session->sink().OnEndpointsChanged();
      }
    });
  }
}

}  // namespace belfry::core
