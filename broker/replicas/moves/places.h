// SPDX-License-Identifier: Apache-2.0
//
// What the code that moves and serves logs needs from its node. A place (ShardMap::PlaceOf) is
// where a topic's log is kept: a group of nodes, or the own store of a shard's home node.
// ReplicaHost implements this for the broker; the simulation has a network of its own behind it.
//
// Threads: Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/replicas/disk/replica_store.h"
#include "broker/replicas/settings/replica_count.h"

namespace belfry::replicas {

class Places {
 public:
  using Answered = std::function<void(const peer::v1::LeavingLogs*)>;

  // The groups that this node has started.
  virtual std::vector<uint32_t> Groups() const = 0;
  // This node's copy of the group; null: the group has not started here.
  virtual ReplicaStore* CopyOf(uint32_t group) const = 0;
  // See ReplicaStore::led.
  std::shared_ptr<store::TopicStore> LedLog(uint32_t group) const {
    const ReplicaStore* const copy = CopyOf(group);
    return copy == nullptr ? nullptr : copy->led();
  }
  // False after this node stood still for so long that other nodes may lead its groups.
  virtual bool sure_of_leadership() const = 0;
  // Asks a majority of the group whether this node still leads it. If so, its copy has all that was
  // acknowledged before the call. `done` on any thread.
  virtual void ConfirmLeadership(uint32_t group, std::function<void(bool)> done) = 0;
  // The place, as messages name it.
  virtual std::string NameOf(uint32_t place) const = 0;

  // All connected nodes have the settings of this one.
  virtual bool agreed() const = 0;
  // See SettingsExchange.
  virtual ReplicaCount ReplicasOf(std::string_view topic) const = 0;
  virtual bool decided() const = 0;

  // Asks the node that serves `place` for logs. `done` gets null if no node answers.
  virtual void Ask(uint32_t place, const peer::v1::LookLeaving& question, const Answered& done) = 0;
  // Appends to the handle go to the leader of the topic's group, on whichever node.
  virtual Ref<const core::ReplayTopic> HandleAtLeader(std::string_view topic,
                                                      uint64_t replicas) = 0;
  // ArrivingLogs::served of the place has changed.
  virtual void OnServed(uint32_t place) = 0;

 protected:
  ~Places() = default;
};

}  // namespace belfry::replicas
