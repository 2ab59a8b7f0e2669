// SPDX-License-Identifier: Apache-2.0
//
// The target node's side of one session's move (ADR 0042).
//
//     standby ─▶ released ─▶ claimed ─▶ an ordinary session
//
// A standby has a *placeholder* for each subscription of the image, which collects the messages
// after the cut in the session's lanes. Once the client has claimed the session, each subscription
// that it repeats replaces its placeholder. The lanes send nothing until then, because a client
// library drops the messages of an unconfirmed subscription.
//
// Threads: Confined to the session's reactor. Ownership: by its session.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/flat_hash_map.h>

#include <array>
#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "broker/core/routing/lane.h"
#include "broker/core/routing/subscription.h"
#include "broker/core/session/session_image.h"
#include "broker/rights/usage.h"
#include "common/clock.h"

namespace belfry::core {

class Session;
class Standbys;

class MoveIn {
 public:
  MoveIn(Session& session, Standbys& standbys);
  ~MoveIn();
  MoveIn(const MoveIn&) = delete;
  MoveIn& operator=(const MoveIn&) = delete;

  // ---- for Standbys

  // Returns false if the session would exceed a limit of its user or of this node.
  [[nodiscard]] bool Begin(SessionImage image);
  // Returns true once every peer routes messages to all placeholders.
  bool is_known() const { return unknown_ == 0; }
  // Returns true if messages are missing or out of order, on an unknown side of the cut.
  bool is_spoiled() const { return is_spoiled_; }
  // Call when all messages before the cut have passed this reactor.
  void Release(std::span<const uint32_t> unsubscribed);
  // Sets whether the placeholders count as subscribers.
  void SetCounted(bool is_counted);
  // Call once the session has its client's login. Returns false unless the login permits every
  // placeholder.
  [[nodiscard]] bool Claim();
  void Tick(Instant now);

  // ---- for the session

  // Returns false if the subscription has no placeholder, and is yet to be added to the router.
  bool Repeat(Subscription& subscription);
  // Call when a replay subscription has its result or has ended.
  void OnResolved(uint32_t id) { unresolved_.erase(id); }
  // May be called within a fan-out.
  void Spoil() { is_spoiled_ = is_spoiled_ || !is_released_; }
  // Returns true when the lanes may send. The session then destroys this object.
  bool Finish(Instant now);

 private:
  class PlaceholderLane;
  using Placeholder = SubscriptionSet::iterator;

  PlaceholderLane& LaneFor(OverflowPolicy policy, bool is_replay);
  static bool IsReplayPlaceholder(const Subscription& placeholder);
  static uint64_t KeyOf(const Subscription& placeholder);
  void Forget(Placeholder placeholder);
  Instant deadline() const;

  Session& session_;
  Standbys& standbys_;
  // For each policy, one for live and one for replay subscriptions.
  std::array<std::unique_ptr<PlaceholderLane>, 2 * kLiveLanes> lanes_;
  // Keyed by the previous session's subscription ids, which the client need not reuse.
  SubscriptionSet placeholders_;
  absl::btree_multimap<uint64_t, uint32_t> ids_by_key_;
  // The replay subscriptions that wait for their results, with their policies.
  absl::flat_hash_map<uint32_t, OverflowPolicy> unresolved_;
  rights::Share connection_{rights::Limit::kConnections};
  rights::Share subscriptions_{rights::Limit::kSubscriptions};
  size_t unknown_ = 0;
  bool is_spoiled_ = false;
  bool is_released_ = false;
  bool is_counted_ = false;
  bool keeps_ids_ = false;
  // Each time is Instant::max() until its event occurs.
  Instant claimed_at_ = Instant::max();
  Instant repeated_at_ = Instant::max();
};

}  // namespace belfry::core
