// SPDX-License-Identifier: Apache-2.0
//
// What the brokers of one node share: who wants what and how far its peers know that, who is here,
// how much memory is left, how many topics are tracked, and the control lane between reactors.
//
// Threads: each part is Thread-safe; `control` is set before the first broker runs. Ownership: by
// the application (or a test), outlives its brokers.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>

#include "broker/core/message/cut.h"
#include "broker/core/message/delivery_timer.h"
#include "broker/core/message/memory_budget.h"
#include "broker/core/node/destination.h"
#include "broker/core/node/interest_table.h"
#include "broker/core/node/known_interest.h"
#include "broker/core/node/session_directory.h"
#include "broker/core/node/session_moves.h"
#include "common/check.h"
#include "common/clock.h"
#include "common/wall_history.h"

namespace belfry::rights {
class UsersInForce;
}  // namespace belfry::rights

namespace belfry::core {

class Broker;
class CommitDispatcher;
class GroupRequests;
class PeerNews;
class ReplayCatalog;

struct Node {
  Node(DestinationId reactors, size_t memory_limit, SessionId first_session_id,
       size_t memory_granularity = MemoryBudget::kGranularity)
      : interest(reactors), sessions(first_session_id), memory(memory_limit, memory_granularity) {
    BELFRY_CHECK(reactors <= MemoryBudget::kReactorsMax);
  }

  // Before a message is accepted, stored or delivered. Thread-safe.
  void NotePublish() const {
    if (is_quiet.load(std::memory_order_relaxed)) end_quiet();
  }
  // No topic gets replay without this node knowing of it.
  bool IsInformed(const Clock& clock) const {
    const Duration until = informed_until.load(std::memory_order_relaxed);
    return until == Duration::max() || clock.SinceBoot() < until;
  }

  InterestTable interest;
  KnownInterest known_interest;
  SessionDirectory sessions;
  SessionMoves moves;
  CutNumber cut;
  MemoryBudget memory;
  DeliveryDelays delivery_delays;
  // The daemon calls Look regularly.
  WallHistory wall_history;
  // Topics in the ledgers of all its brokers (topic_ledger.h).
  std::atomic<size_t> topics_tracked{0};
  // Numbers the requests to logs, so that they keep their order when a log moves (RemoteLog).
  std::atomic<uint64_t> log_requests{0};
  // The bytes of its clients' publishes that wait for their logs.
  std::atomic<size_t> pending_append_bytes{0};
  // See ReplayPace.
  std::atomic<Instant> live_at{};
  // For a second or more, this node has not reached the leaders of some replay topics.
  std::atomic<bool> partitioned{false};
  // Until this time (Clock::SinceBoot), no topic gets replay without this node knowing of it.
  std::atomic<Duration> informed_until{Duration::max()};
  // This node belongs to a cluster that stores topics.
  std::atomic<bool> knows_storage_nodes{false};
  // A peer runs release 0.6, and knows the messages of a series only as KEY:N.
  std::atomic<bool> numbers_series{false};
  // This node reaches no storage node, or has yet to take over the settings of one.
  std::atomic<bool> lacks_settings{false};
  // This node tells its peers that it has published nothing, so that its death costs their
  // subscribers no gap. `end_quiet` returns when it has taken that back, which may take a turn of
  // reactor 0. Both are set before the first broker runs.
  std::atomic<bool> is_quiet{false};
  std::function<void()> end_quiet;
  // None: this node has no peers. Confined to reactor 0.
  PeerNews* peers = nullptr;
  // None: this node has no replay topics. Set before the first broker runs.
  ReplayCatalog* replay = nullptr;
  // None: this node has no groups. Set before the first broker runs.
  GroupRequests* groups = nullptr;
  // None: nothing is committed here. Set before the first broker runs.
  CommitDispatcher* commits = nullptr;
  // For standby sessions. None: nobody has to log in. Set before the first broker runs.
  const rights::UsersInForce* users = nullptr;
  // Runs the function on that reactor, with its broker: soon, in order, never refused. Never within
  // the call.
  std::function<void(DestinationId reactor, std::function<void(Broker&)> function)> control;
};

}  // namespace belfry::core
