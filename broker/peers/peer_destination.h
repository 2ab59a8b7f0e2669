// SPDX-License-Identifier: Apache-2.0
//
// core::Destination over the way to one peer: the mesh lives on reactor 0, so records of its broker
// go straight there, and those of others through an inbox, as to another reactor.
//
// Threads: Offer and NotifyWhenRoom on the producer's reactor. The inbox calls back on reactor 0,
// so the callback is posted home. Ownership: mesh and inbox outlive it.
#pragma once

#include <functional>
#include <span>
#include <utility>
#include <vector>

#include "broker/cluster/mesh.h"
#include "broker/core/node/destination.h"
#include "broker/reactors/reactor_destination.h"
#include "common/check.h"
#include "net/reactor/inbox.h"
#include "net/reactor/reactor.h"

namespace belfry::peers {

struct RecordToPeer {
  core::DestinationId peer = 0;
  core::RoutedParcel routed;

  size_t messages() const { return routed.messages(); }
};
using PeerInbox = reactor::Inbox<RecordToPeer, reactors::WeighMessages>;

// As Destination::Offer. `offering` is room for it, and is empty afterwards.
inline size_t OfferTo(PeerInbox& inbox, core::DestinationId peer,
                      std::span<core::RoutedParcel> records, std::vector<RecordToPeer>& offering,
                      reactor::Reactor* from = nullptr) {
  for (core::RoutedParcel& routed : records) offering.push_back({peer, std::move(routed)});
  const size_t taken = inbox.Offer(offering, from);
  for (size_t i = taken; i < records.size(); ++i) records[i] = std::move(offering[i].routed);
  offering.clear();
  return taken;
}

class PeerDestination final : public core::Destination {
 public:
  PeerDestination(core::DestinationId peer, reactor::Reactor& producer, PeerInbox& inbox)
      : peer_(peer), producer_(producer), inbox_(inbox) {}

  size_t Offer(std::span<core::RoutedParcel> records) override {
    return OfferTo(inbox_, peer_, records, offering_, reactors::ServerOf(records, producer_));
  }
  void NotifyWhenRoom(std::function<void()> callback) override {
    inbox_.NotifyWhenRoom(
        [&producer = producer_, callback = std::move(callback)] { producer.Post(callback); });
  }

 private:
  const core::DestinationId peer_;
  reactor::Reactor& producer_;
  PeerInbox& inbox_;
  std::vector<RecordToPeer> offering_;  // kept for its capacity
};

// Of the dispatcher of commits, which is no reactor: Thread-safe, and called back on reactor 0.
class PeerDispatchDestination final : public core::Destination {
 public:
  PeerDispatchDestination(core::DestinationId peer, PeerInbox& inbox)
      : peer_(peer), inbox_(inbox) {}

  size_t Offer(std::span<core::RoutedParcel> records) override {
    std::vector<RecordToPeer> offering;
    return OfferTo(inbox_, peer_, records, offering);
  }
  void NotifyWhenRoom(std::function<void()> callback) override {
    inbox_.NotifyWhenRoom(std::move(callback));
  }

 private:
  const core::DestinationId peer_;
  PeerInbox& inbox_;
};

// Of the broker on reactor 0.
class NearPeerDestination final : public core::Destination {
 public:
  NearPeerDestination(core::DestinationId peer, cluster::Mesh& mesh) : peer_(peer), mesh_(mesh) {}

  size_t Offer(std::span<core::RoutedParcel> records) override {
    mesh_.Send(peer_, records);
    return records.size();
  }
  // It takes all.
  void NotifyWhenRoom(std::function<void()>) override { BELFRY_CHECK(false); }

 private:
  const core::DestinationId peer_;
  cluster::Mesh& mesh_;
};

}  // namespace belfry::peers
