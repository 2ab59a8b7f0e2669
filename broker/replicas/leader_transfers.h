// SPDX-License-Identifier: Apache-2.0
//
// Quiesces a shard before its leadership is transferred, so that no publish has an unknown outcome,
// no subscriber gets a gap, and no job runs twice:
//
//     save its consumer groups ─▶ refuse appends, commit the others ─▶ await peers ─▶ transfer
//
// Requesters send refused appends to the next leader (LogRequests::OnPaused). No step waits for
// long: a transfer that is not clean is still better than an election.
//
// Threads: Confined to reactor 0. Ownership: `shards` outlives the object.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "common/clock.h"

namespace belfry::replicas {

class LeaderTransfers {
 public:
  // Each `done` runs on reactor 0, possibly at once.
  class Shards {
   public:
    virtual void SaveConsumerGroups(uint32_t group, const std::string& node_id,
                                    std::function<void()> done) = 0;
    // Refuses appends for `time`, or until this node loses the leadership.
    virtual void PauseAppends(uint32_t group, Duration time) = 0;
    virtual bool HasAppendsInFlight(uint32_t group) const = 0;
    // Waits until peers know of the pause, and have all messages that this node has committed.
    virtual void AwaitPeers(std::function<void()> done) = 0;
    virtual void Transfer(uint32_t group, const std::string& node_id) = 0;
    virtual bool Leads(uint32_t group) const = 0;

   protected:
    ~Shards() = default;
  };

  static constexpr Duration kStepPatience = std::chrono::milliseconds(500);
  // Covers two steps and Raft's own timeout for a transfer.
  static constexpr Duration kPause = 3 * kStepPatience;

  explicit LeaderTransfers(Shards& shards) : shards_(shards) {}

  // If the shard is being transferred already, only updates its destination.
  void Begin(uint32_t group, const std::string& node_id, Instant now);
  // Call after each turn of the reactor, unless empty().
  void Advance(Instant now);
  bool empty() const { return transfers_.empty(); }

 private:
  enum class Step : uint8_t { kSaving, kCommitting, kAwaitingPeers, kTransferring };
  struct Transfer {
    std::string node_id;
    Step step = Step::kSaving;
    Instant step_until{};
    Instant paused_until{};
    // Shared with the callback of the current step.
    std::shared_ptr<bool> step_is_done{};

    // Returns the callback that ends the step.
    std::function<void()> Enter(Step next, Instant now);
  };

  // Returns false once the transfer has succeeded or may be tried again.
  bool Advance(uint32_t group, Transfer& transfer, Instant now);

  Shards& shards_;
  std::map<uint32_t, Transfer> transfers_;
};

}  // namespace belfry::replicas
