// SPDX-License-Identifier: Apache-2.0
//
// A client's identity, which is fixed for the connection, and its current permissions, which a
// reload may change.
//
//     Identity ─▶ Login ─▶ UsersInForce ─▶ Users ─▶ Access      (asked by Guard)
//
// Threads: Thread-safe. Ownership: shared by the calls and sessions of a client; the users in force
// outlive them.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "broker/rights/access.h"
#include "broker/rights/usage.h"
#include "broker/rights/users.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/topic/filter.h"

namespace belfry::rights {

class Login;

// Is notified of every refusal.
class RefusalObserver {
 public:
  virtual void OnRefused(const Login& login, std::string_view user, Right right, FilterView what,
                         const Decision& decision) = 0;
  // Called when a request would exceed the user's `limit`, whose value is `most`.
  virtual void OnLimited(std::string_view user, Limit limit, uint64_t most) = 0;

 protected:
  ~RefusalObserver() = default;
};

class UsersInForce {
 public:
  explicit UsersInForce(RefusalObserver* observer = nullptr) : observer_(observer) {}

  void Set(std::shared_ptr<const Users> users);
  std::shared_ptr<const Users> Get() const;
  // Increases with each Set.
  uint64_t version() const { return version_.load(std::memory_order_acquire); }
  RefusalObserver* observer() const { return observer_; }
  UsageTable& usage() const { return usage_; }

 private:
  RefusalObserver* const observer_;
  std::atomic<uint64_t> version_{1};
  mutable Mutex mutex_;
  std::shared_ptr<const Users> users_ BELFRY_GUARDED_BY(mutex_) = std::make_shared<Users>();
  mutable UsageTable usage_;
};

class Login {
 public:
  Login(const UsersInForce& users, Identity identity)
      : users_(users), identity_(std::move(identity)) {}

  const Identity& identity() const { return identity_; }
  const UsersInForce& users() const { return users_; }
  // Returns true if the token has expired.
  bool Ended(const Clock& clock) const {
    return identity_.expires_unix_us != 0 && identity_.expires_unix_us <= clock.WallUnixMicros();
  }
  // Returns the current permissions, never null. An identity that matches no user may do nothing.
  std::shared_ptr<const Access> Current() const;
  // Returns the usage of the current user, or null if the client may do everything or nothing.
  std::shared_ptr<Usage> CurrentUsage() const;
  // Tells the observer that the user has hit a limit.
  void ReportLimited(std::string_view user, Limit limit, uint64_t most) const;

 private:
  const UsersInForce& users_;
  const Identity identity_;
  // Caches the result of Current and its version, because an issuer's rules are built for each of
  // its users.
  mutable Mutex mutex_;
  mutable uint64_t version_ BELFRY_GUARDED_BY(mutex_) = 0;
  mutable std::shared_ptr<const Access> access_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::rights
