// SPDX-License-Identifier: Apache-2.0
//
// A lane of a session, as far as the fan-out knows it: its number, its policy, and the memory of
// the last fan-out, so that a message that matches several of its subscriptions comes once.
//
//     0 … 3   LiveLane: live messages, one lane for each overflow policy in use
//     4 …     ReplayLane: one for each subscription with a start
//
// Threads: Confined to its session's reactor. Ownership: by its session.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "broker/core/node/mutant.h"
#include "broker/core/node/session_directory.h"
#include "broker/core/routing/delivery.h"
#include "broker/core/routing/overflow_policy.h"
#include "broker/core/routing/subscription.h"
#include "common/clock.h"

namespace belfry::core {

// The first number of a replay lane.
inline constexpr uint32_t kLiveLanes = kOverflowPolicies;

class Lane {
 public:
  virtual ~Lane() = default;
  Lane(const Lane&) = delete;
  Lane& operator=(const Lane&) = delete;

  // Unless the lane is closed:
  // The subscription is in the fan-out, and all peers know it.
  virtual void OnJoined(const Subscription& subscription) = 0;
  // These messages match one of its subscriptions, or several.
  virtual void Deliver(const Delivery& delivery, Instant now) = 0;
  // So many messages of the topic, which matches, were lost on the link of a peer.
  virtual void OnLoss(std::string_view topic, uint64_t count, uint64_t fanout_number) = 0;
  // 0: it is one of the broker's own.
  virtual SessionId session() const = 0;

  uint32_t id() const { return id_; }
  OverflowPolicy policy() const { return policy_; }
  bool is_replay() const { return id_ >= kLiveLanes; }

  // The version of the interest table that first knew the youngest subscription that ever joined
  // the lane; 0: none has.
  uint64_t youngest_since() const { return youngest_since_; }
  void NoteJoined(uint64_t since) { youngest_since_ = std::max(youngest_since_, since); }

  // True once for the fan-out with this number: a message that matches several subscriptions of the
  // lane is queued once.
  bool FirstMatch(uint64_t fanout_number) {
    if (last_fanout_ >= fanout_number && (closed() || !Mutated(Mutant::kDoubleOnOverlap))) {
      return false;
    }
    last_fanout_ = fanout_number;
    return true;
  }
  // Its session is gone: nothing comes any more.
  void Close() { last_fanout_ = kClosed; }
  bool closed() const { return last_fanout_ == kClosed; }
  // Of a KeyedLane: it has skipped the whole of its last delivery, or its keys are not indexed yet.
  bool idle() const { return idle_; }

 protected:
  Lane(uint32_t id, OverflowPolicy policy) : id_(id), policy_(policy) {}
  void set_idle(bool idle) { idle_ = idle; }

 private:
  // Fan-outs count up from 1, and never get there.
  static constexpr uint64_t kClosed = UINT64_MAX;

  uint64_t last_fanout_ = 0;
  uint64_t youngest_since_ = 0;
  const uint32_t id_;
  const OverflowPolicy policy_;
  bool idle_ = false;
};

}  // namespace belfry::core
