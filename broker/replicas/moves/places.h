// SPDX-License-Identifier: Apache-2.0
//
// The interface through which the code that moves and serves logs reaches its node. A place
// (ShardMap::PlaceOf) is where a topic's log is stored: a shard, or the own store of a home.
// ReplicaHost implements the interface for the broker; the simulation uses its own network.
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

  // Returns the shards that this node has started.
  virtual std::vector<uint32_t> Groups() const = 0;
  // Returns this node's replica of the shard, or null if the shard has not started here.
  virtual ReplicaStore* FindReplica(uint32_t group) const = 0;
  // See ReplicaStore::led.
  std::shared_ptr<store::TopicStore> LedLog(uint32_t group) const {
    const ReplicaStore* const copy = FindReplica(group);
    return copy == nullptr ? nullptr : copy->led();
  }
  // Returns false after this node has stalled for so long that other nodes may lead its shards.
  virtual bool sure_of_leadership() const = 0;
  // Asks a quorum whether this node still leads the shard. If so, its replica has every write that
  // was acknowledged before the call. `done` runs on any thread.
  virtual void ConfirmLeadership(uint32_t group, std::function<void(bool)> done) = 0;
  // Returns the place's name for log lines and errors.
  virtual std::string NameOf(uint32_t place) const = 0;

  // Returns true if all connected nodes have the same settings as this node.
  virtual bool agreed() const = 0;
  // See SettingsExchange.
  virtual ReplicaCount ReplicasOf(std::string_view topic) const = 0;
  virtual bool decided() const = 0;

  // Asks the node that serves `place` for logs. `done` gets null if no node answers.
  virtual void Ask(uint32_t place, const peer::v1::LookLeaving& question, const Answered& done) = 0;
  // Returns a handle whose appends go to the leader of the topic's shard, on any node.
  virtual Ref<const core::ReplayTopic> HandleAtLeader(std::string_view topic,
                                                      uint64_t replicas) = 0;
  // Called when ArrivingLogs::served has changed for the place.
  virtual void OnServed(uint32_t place) = 0;

 protected:
  ~Places() = default;
};

}  // namespace belfry::replicas
