// SPDX-License-Identifier: Apache-2.0
//
// Who a client is, for as long as it is connected, and what it may do at the moment: a reload may
// change that.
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

// Learns of everything that was refused.
class RefusalObserver {
 public:
  virtual void OnRefused(const Login& login, std::string_view user, Right right, FilterView what,
                         const Decision& decision) = 0;
  // The user has reached this limit, and wanted more.
  virtual void OnLimited(std::string_view user, Limit limit, uint64_t most) = 0;

 protected:
  ~RefusalObserver() = default;
};

class UsersInForce {
 public:
  explicit UsersInForce(RefusalObserver* observer = nullptr) : observer_(observer) {}

  void Set(std::shared_ptr<const Users> users);
  std::shared_ptr<const Users> Get() const;
  // Another one after each Set.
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
  // Its token has ended.
  bool Ended(const Clock& clock) const {
    return identity_.expires_unix_us != 0 && identity_.expires_unix_us <= clock.WallUnixMicros();
  }
  // Never null: who is nobody any more may do nothing.
  std::shared_ptr<const Access> Current() const;
  // Of the user that it is now. Null: it may do everything, or nothing.
  std::shared_ptr<Usage> CurrentUsage() const;
  // To the observer: this user wanted more than it may have.
  void ReportLimited(std::string_view user, Limit limit, uint64_t most) const;

 private:
  const UsersInForce& users_;
  const Identity identity_;
  // What Current found last, and in which version: the rules of an issuer are made for each of its
  // users.
  mutable Mutex mutex_;
  mutable uint64_t version_ BELFRY_GUARDED_BY(mutex_) = 0;
  mutable std::shared_ptr<const Access> access_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::rights
