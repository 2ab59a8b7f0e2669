// SPDX-License-Identifier: Apache-2.0
//
// Tracks each user's connections, subscriptions and publish rates on this node, over all its
// connections, and enforces the user's configured limits.
//
// Threads: Thread-safe, but for a Share, which is confined to its reactor.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "broker/config/config.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/topic/topic_map.h"

namespace belfry::rights {

class Login;

// In the order of config::UserLimits.
enum class Limit : uint8_t { kConnections, kSubscriptions, kPublishes, kBytes };
inline constexpr std::array<std::string_view, 4> kLimitNames = {
    "connections", "subscriptions", "publishes_per_second", "bytes_per_second"};

// A token bucket that refills at `per_second`, and holds one second's worth of tokens.
class Rate {
 public:
  // Returns false if fewer than `amount` tokens are left. An amount above the capacity passes when
  // the bucket is full.
  [[nodiscard]] bool Take(uint64_t amount, uint64_t per_second, Instant now);
  // Refunds tokens that were taken but not used.
  void Return(uint64_t amount, uint64_t per_second);

 private:
  // The rate of the last Take. A new rate starts with a full bucket.
  std::atomic<uint64_t> per_second_{0};
  // When the bucket will be full again, in nanoseconds of the clock.
  std::atomic<int64_t> refilled_at_{0};
};

// The usage of one user.
struct Usage {
  std::atomic<uint64_t> connections{0};
  std::atomic<uint64_t> subscriptions{0};
  Rate publishes{};
  Rate bytes{};
};

class UsageTable {
 public:
  std::shared_ptr<Usage> Of(std::string_view user);

 private:
  static constexpr size_t kPruneThresholdMin = 1024;

  Mutex mutex_;
  TopicMap<std::shared_ptr<Usage>> users_ BELFRY_GUARDED_BY(mutex_);
  size_t prune_threshold_ BELFRY_GUARDED_BY(mutex_) = kPruneThresholdMin;
};

// The connections or subscriptions of one session or connection. They count toward the user's limit
// until they are returned or this object is destroyed.
class Share {
 public:
  explicit Share(Limit limit) : limit_(limit) {}
  ~Share() { Clear(); }
  Share(const Share&) = delete;
  Share& operator=(const Share&) = delete;

  // Transfers the count to the login's current user. A null login has no limits.
  void Follow(const std::shared_ptr<const Login>& login);
  // Counts one more for the login's user, regardless of the limit.
  void Add(const std::shared_ptr<const Login>& login);
  // Like Add, but returns false, and reports it, if the user is at its limit.
  [[nodiscard]] bool TryAdd(const std::shared_ptr<const Login>& login);
  bool empty() const { return count_ == 0; }
  void Return() { Return(1); }
  void Clear() { Return(count_); }

 private:
  void Return(uint64_t count);
  std::atomic<uint64_t>& counter() const {
    return limit_ == Limit::kConnections ? usage_->connections : usage_->subscriptions;
  }

  const Limit limit_;
  uint64_t count_ = 0;
  // The usage that `count_` is charged to, or null.
  std::shared_ptr<Usage> usage_;
};

}  // namespace belfry::rights
