// SPDX-License-Identifier: Apache-2.0
//
// Closes the node's largest accounts while memory is short
// (docs/internals/adr/0040-the-largest-account-pays.md). A round surveys all reactors, ranks their
// accounts together, and then lets each reactor free its share. Connections go first. Sessions go,
// for their subscriptions and cursors, only if that frees nothing.
//
// Threads: Confined to one thread that is no reactor's. Ownership: the budget and the reactors
// outlive it, and the reactors run during each round.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "broker/reactors/broker_reactor.h"

namespace belfry::reactors {

struct Eviction {
  std::string address;
  // Empty unless the connection has exactly one session.
  std::string client_id{};
  std::string user{};
  size_t bytes = 0;
};

// An account, as a survey has found it.
struct Claim {
  size_t reactor = 0;
  size_t bytes = 0;
  // The highest is evicted first; 0 is not evicted.
  uint64_t rank = 0;
};
// Returns the bytes that each reactor must free. Together they cover `excess`, unless the accounts
// would then hold less than `guaranteed`.
std::vector<size_t> QuotasFor(std::vector<Claim> claims, size_t reactors, size_t excess,
                              size_t guaranteed);

class Evictor {
 public:
  // Runs on the account's reactor, before the eviction.
  using Observer = std::function<void(const Eviction&)>;

  Evictor(const core::MemoryBudget& budget, std::vector<BrokerReactor*> reactors, Observer observer)
      : budget_(budget), reactors_(std::move(reactors)), observer_(std::move(observer)) {}

  // Call after each observation of the budget. Blocks until all reactors have done their part.
  // Returns true if it has evicted anything.
  bool Run();

 private:
  using Work = std::function<void(size_t index, BrokerReactor& reactor)>;
  using Survey = std::function<std::vector<Claim>(size_t index, BrokerReactor& reactor)>;

  bool EvictConnections(bool is_urgent);
  bool EvictSessions();
  std::vector<Claim> SurveyAll(const Survey& survey);
  // See core::ReadGate::Throttle.
  void ThrottleReads(bool is_throttled);
  // `evict` frees a reactor's quota.
  bool Round(std::vector<Claim> claims,
             const std::function<void(BrokerReactor&, size_t quota)>& evict);
  // Runs `work` on all reactors at once, and waits for them.
  void OnEach(const Work& work);
  void Pause(reactor::Accounts::Paused paused);
  void Announce(BrokerReactor& reactor, const Eviction& eviction);

  const core::MemoryBudget& budget_;
  const std::vector<BrokerReactor*> reactors_;
  const Observer observer_;
  bool is_calm_ = true;
  bool throttles_reads_ = false;
};

}  // namespace belfry::reactors
