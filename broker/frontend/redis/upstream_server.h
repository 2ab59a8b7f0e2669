// SPDX-License-Identifier: Apache-2.0
//
// The upstream: the Redis behind this node, which does what Belfry does not. How to reach it, and
// what all connections to it have found out, for operators.
//
// Threads: Thread-safe; the options are immutable. Ownership: the log and the clock outlive it.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/frontend/redis/upstream.h"
#include "broker/observability/logging.h"
#include "broker/observability/repeated_warning.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "net/rpc/tls_context.h"

namespace belfry::frontend::redis {

// The publisher of messages that come from there.
inline constexpr std::string_view kUpstreamPrincipal = "redis.upstream";
// By which the connections of the relay are known there.
inline constexpr std::string_view kRelayName = "belfry-relay";

class UpstreamServer {
 public:
  struct Options {
    // "10.0.0.5:6379", "[::1]:6379" or "redis.example:6379".
    std::string address{};
    // Empty: the default user.
    std::string user{};
    // Where connections begin.
    int64_t database = 0;
    // By which this node and its cluster are known, should they be at the other end.
    std::string node_id{};
    std::string cluster_id{};
    // None, or an empty one: it wants none.
    std::function<std::string()> password{};
    // None: plaintext.
    std::function<std::shared_ptr<SSL_CTX>()> tls_context{};
  };

  UpstreamServer(Options options, observability::Log& log, const Clock& clock)
      : options_(std::move(options)),
        log_(log),
        clock_(clock),
        losses_(log, clock),
        cuts_(log, clock),
        unheard_(log, clock),
        unsent_(log, clock) {}

  const Options& options() const { return options_; }

  // A connection is open, to a Redis of that version (empty: it does not say), and no more.
  void NoteOpen(std::string_view version);
  void NoteClosed() { connections_.fetch_sub(1, std::memory_order_relaxed); }
  // None could be opened, or one broke.
  void NoteLoss(const UpstreamLoss& loss);
  // It has been away so shortly that it may just restart.
  bool MayBeBack() const;
  // A client was disconnected, because its connection there broke.
  void NoteCut(std::string_view why);
  // Whether it is a replica, which takes no writes.
  void NoteReplica(bool is_replica);
  // Whether this node relays what is published there, and why it cannot; empty: it can.
  void NoteRelay(bool active, std::string_view problem);
  // The upstream has refused a subscription, so the relay stays subscribed to all channels.
  void NoteCountsRelay(std::string_view why);
  // A message that was published there was published here, or was not taken.
  void NoteHeard() { heard_count_.fetch_add(1, std::memory_order_relaxed); }
  void NoteUnheard(std::string_view why);
  // The same of what was published here, and there.
  void NoteSent() { sent_count_.fetch_add(1, std::memory_order_relaxed); }
  void NoteUnsent(std::string_view why, uint64_t messages);

  uint64_t connections() const { return connections_.load(std::memory_order_relaxed); }
  uint64_t lost() const { return lost_count_.load(std::memory_order_relaxed); }
  uint64_t heard() const { return heard_count_.load(std::memory_order_relaxed); }
  uint64_t unheard() const { return unheard_count_.load(std::memory_order_relaxed); }
  uint64_t sent() const { return sent_count_.load(std::memory_order_relaxed); }
  uint64_t unsent() const { return unsent_count_.load(std::memory_order_relaxed); }
  bool relays() const;
  // As far as it is known.
  std::string version() const;
  // For /readyz: none of it keeps clients away.
  void AddProblems(std::vector<std::string>& reasons) const;

 private:
  const Options options_;
  observability::Log& log_;
  const Clock& clock_;
  observability::RepeatedWarning losses_;
  observability::RepeatedWarning cuts_;
  observability::RepeatedWarning unheard_;
  observability::RepeatedWarning unsent_;
  std::atomic<uint64_t> connections_{0};
  std::atomic<uint64_t> lost_count_{0};
  std::atomic<uint64_t> heard_count_{0};
  std::atomic<uint64_t> unheard_count_{0};
  std::atomic<uint64_t> sent_count_{0};
  std::atomic<uint64_t> unsent_count_{0};
  mutable Mutex mutex_;
  std::string version_ BELFRY_GUARDED_BY(mutex_);
  std::string problem_ BELFRY_GUARDED_BY(mutex_);
  // None: it is there, as far as it is known.
  std::optional<Instant> away_since_ BELFRY_GUARDED_BY(mutex_);
  bool is_replica_ BELFRY_GUARDED_BY(mutex_) = false;
  bool relays_ BELFRY_GUARDED_BY(mutex_) = false;
  std::string relay_problem_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::frontend::redis
