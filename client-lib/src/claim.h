// SPDX-License-Identifier: Apache-2.0
//
// The state of one call of Join or Acquire, as its Hold reports it, and the application's
// callbacks. HeldValues drives the state changes.
//
// Threads: Thread-safe. Ownership: shared by the Hold and by HeldValues.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "belfry/hold.h"
#include "belfry/subscription.h"
#include "client-lib/src/process_origin.h"
#include "client-lib/src/serving.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::client {

class ClientCore;

class Claim : public std::enable_shared_from_this<Claim> {
 public:
  enum class Kind : uint8_t { kMember, kLease };
  struct Wanted {
    Kind kind = Kind::kMember;
    std::string topic;
    std::string key;
    HoldOptions options{};
    LeaseHeldCallback on_held{};
    LeaseLostCallback on_lost{};
  };

  Claim(std::weak_ptr<ClientCore> core, Wanted wanted)
      : core_(std::move(core)), wanted_(std::move(wanted)) {}
  const Wanted& wanted() const { return wanted_; }

  // ---- for the Hold
  bool WaitUntilHeld(std::chrono::milliseconds timeout) const;
  // The next two methods read the clock, and give up a lease that the broker may soon grant to
  // another client.
  bool held() const;
  std::optional<uint64_t> fencing_token() const;
  Error error() const;
  void Update(std::string data);
  void Release();

  // ---- for HeldValues. The On... methods do nothing if the state does not change.
  // `number` is the fencing token of a lease.
  void OnHeld(uint64_t number);
  void OnLost(const Error& why);
  void OnEnded(const Error& why);
  // Returns true if a lease must be given up after `danger` without contact with its topic's
  // leader.
  bool IsOverdue(Duration danger) const;
  // Waits until no on_lost is pending or running. Returns false on timeout.
  bool AwaitLoss(Instant until) const;
  // Returns a Server that calls HoldOptions::on_request until the claim is released, and for a
  // lease only while it is held.
  Server MakeServer(ClientCore& core);

 private:
  enum class Stage : uint8_t { kWaiting, kHeld, kEnded };

  // Runs `callback` on the executor, in order, unless the claim has been released by then.
  void Call(std::function<void()> callback);
  void CallHeld(uint64_t grant);
  void RunLost(const Error& why);
  // Gives up an overdue lease. Returns false in that case, or if the client is gone.
  bool CheckContact() const;

  const ProcessOrigin origin_;
  const std::weak_ptr<ClientCore> core_;
  const Wanted wanted_;
  std::atomic<bool> released_{false};
  // Held while a callback runs on the executor.
  std::recursive_mutex calling_;
  // Held while on_held or on_lost runs. Lock it after `calling_`.
  std::recursive_mutex announcing_;
  mutable Mutex mutex_;
  mutable Condition changed_;
  Stage stage_ BELFRY_GUARDED_BY(mutex_) = Stage::kWaiting;
  uint64_t number_ BELFRY_GUARDED_BY(mutex_) = 0;
  // How often the claim was granted, and the last grant for which on_held has begun.
  uint64_t grants_ BELFRY_GUARDED_BY(mutex_) = 0;
  uint64_t announced_ BELFRY_GUARDED_BY(mutex_) = 0;
  // Calls of on_lost that have not returned. The next on_held is posted after them.
  int losses_due_ BELFRY_GUARDED_BY(mutex_) = 0;
  Error error_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::client
