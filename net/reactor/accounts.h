// SPDX-License-Identifier: Apache-2.0
//
// Tracks the memory that a reactor's client connections hold. Bytes are not counted as they come
// and go; instead, a survey polls each connection.
//
// Threads: Confined to the reactor, except for Pause. Ownership: an account removes itself before
// it is destroyed. Units: bytes.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "common/clock.h"

namespace belfry::reactor {

class Account {
 public:
  // Returns the size of unsent output and incomplete requests. Shared buffers count in full.
  virtual size_t held_bytes() const = 0;
  virtual const std::string& peer_address() const = 0;
  // Ends the connection, or its largest stream, with NODE_MEMORY. Returns the bytes still held. If
  // the result is 0, the account may have been destroyed.
  virtual size_t Evict() = 0;

 protected:
  ~Account() = default;

 private:
  friend class Accounts;

  size_t slot_ = 0;
  // The bytes held at the last survey, and the time since which that number has not decreased.
  size_t surveyed_bytes_ = 0;
  Instant stalled_since_{};
};

class Accounts {
 public:
  // An account that holds less is left out of surveys, and is never evicted.
  static constexpr size_t kSmallBytes = 4 << 10;

  struct Holding {
    Account* account = nullptr;
    size_t bytes = 0;
    // How long the account has freed nothing, according to the surveys.
    Duration stalled{0};

    // The highest rank is evicted first.
    uint64_t rank() const;
  };

  void Add(Account& account);
  void Remove(Account& account);

  size_t size() const { return accounts_.size(); }
  size_t held_bytes() const;
  // Returns the accounts that hold at least kSmallBytes. Call it several times a second while
  // memory is short, because only surveys detect stalls.
  std::vector<Holding> Survey(Instant now);
  // Evicts these accounts by rank until `bytes` are freed. `announce` runs before each eviction.
  static void Evict(std::vector<Holding> holdings, size_t bytes,
                    const std::function<void(const Holding&)>& announce);

  // Which connections read nothing, so that they do not grow faster than they are evicted.
  enum class Paused : uint8_t {
    kNone,
    // Those that hold at least kSmallBytes.
    kLarge,
    kAll,
  };
  // Thread-safe.
  void Pause(Paused paused) { paused_.store(paused, std::memory_order_relaxed); }
  Paused paused() const { return paused_.load(std::memory_order_relaxed); }
  bool IsPaused(const Account& account) const {
    const Paused now = paused();
    return now != Paused::kNone && (now == Paused::kAll || account.held_bytes() >= kSmallBytes);
  }

 private:
  std::vector<Account*> accounts_;
  Instant surveyed_at_{};
  std::atomic<Paused> paused_{Paused::kNone};
};

}  // namespace belfry::reactor
