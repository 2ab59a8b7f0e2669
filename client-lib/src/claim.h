// SPDX-License-Identifier: Apache-2.0
//
// One call of Join or Acquire: what a Hold shows of it, and the application's callbacks.
// HeldValues decides, and reports here.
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
  // These two read the clock, and give a lease up that the broker may soon grant to another client.
  bool held() const;
  std::optional<uint64_t> lease_number() const;
  Error error() const;
  void Update(std::string data);
  void Release();

  // ---- for HeldValues. Each does nothing if there is no news.
  // `number`: of a lease.
  void OnHeld(uint64_t number);
  void OnLost(const Error& why);
  void OnEnded(const Error& why);
  // Whether a lease must be given up after so long without contact to its topic's leader.
  bool IsOverdue(Duration danger) const;
  // Waits until no on_lost is due or running. False: `until` came first.
  bool AwaitLoss(Instant until) const;
  // HoldOptions::on_request, for as long as the claim has not ended.
  Server MakeServer(ClientCore& core);

 private:
  enum class Stage : uint8_t { kWaiting, kHeld, kEnded };

  // On the executor, in order, unless the claim has been released by then.
  void Call(std::function<void()> callback);
  void CallHeld(uint64_t grant);
  void RunLost(const Error& why);
  // False: it has given the lease up.
  bool CheckContact() const;

  const ProcessOrigin origin_;
  const std::weak_ptr<ClientCore> core_;
  const Wanted wanted_;
  std::atomic<bool> released_{false};
  // Held while a callback runs on the executor.
  std::recursive_mutex calling_;
  // Held while on_held or on_lost runs; after calling_.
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
