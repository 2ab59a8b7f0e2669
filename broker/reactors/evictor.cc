// SPDX-License-Identifier: Apache-2.0
#include "broker/reactors/evictor.h"

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <memory>

namespace belfry::reactors {
namespace {

using core::MemoryLevel;
using reactor::Accounts;
using Paused = Accounts::Paused;

// Until memory is very short, a connection that is making progress is spared.
constexpr Duration kStalledAfter = std::chrono::seconds(1);
// A reactor that is busy for longer does not keep the others from serving their small accounts.
// Large ones wait for it: nobody observes the budget meanwhile, and uploads would fill the node.
constexpr Duration kPauseMax = std::chrono::milliseconds(100);
// Of the limit: what a round frees beyond the excess, so that the next one is not due at once.
constexpr size_t kMarginShare = 32;
// Of the limit. Smaller sessions are ordinary clients: a full node refuses more, and keeps these.
constexpr size_t kLargeSessionShare = 256;

bool MayEvict(const Accounts::Holding& holding, bool is_urgent) {
  return is_urgent || holding.stalled >= kStalledAfter;
}

size_t BytesOf(const std::vector<Claim>& claims) {
  size_t bytes = 0;
  for (const Claim& claim : claims) bytes += claim.bytes;
  return bytes;
}

// By the client's address. Sessions that share one, as behind a proxy, stay unnamed.
absl::flat_hash_map<std::string, Eviction> ClientsOf(const core::Broker& broker) {
  absl::flat_hash_map<std::string, Eviction> clients;
  for (const core::Session* const session : broker.sessions()) {
    if (!session->attended() || session->retired()) continue;
    const std::string& address = session->options().address;
    const auto [client, is_first] =
        clients.try_emplace(address, Eviction{address, session->client_id(), session->user()});
    if (!is_first) client->second = {address};
  }
  return clients;
}

// The largest first.
std::vector<std::pair<size_t, core::SessionId>> LargeSessionsOf(const core::Broker& broker,
                                                                size_t bytes_min) {
  std::vector<std::pair<size_t, core::SessionId>> large;
  for (const core::Session* const session : broker.sessions()) {
    if (session->options().internal || session->retired()) continue;
    const size_t bytes = session->state_bytes();
    if (bytes >= bytes_min) large.emplace_back(bytes, session->id());
  }
  std::ranges::sort(large, std::greater());
  return large;
}

}  // namespace

std::vector<size_t> QuotasFor(std::vector<Claim> claims, size_t reactors, size_t excess,
                              size_t guaranteed) {
  const size_t held = BytesOf(claims);
  std::ranges::sort(claims, std::greater(), &Claim::rank);
  std::vector<size_t> quotas(reactors);
  size_t freed = 0;
  for (const Claim& claim : claims) {
    if (claim.rank == 0 || freed >= excess || held - freed <= guaranteed) break;
    // Of a connection with many streams, a part may suffice.
    quotas.at(claim.reactor) += std::min(claim.bytes, excess - freed);
    freed += claim.bytes;
  }
  return quotas;
}

bool Evictor::Run() {
  const MemoryLevel level = budget_.level();
  const bool was_calm = std::exchange(is_calm_, level == MemoryLevel::kCalm);
  // Until a survey has shown who holds the memory, which takes busy reactors several turns.
  if (is_calm_ || was_calm) ThrottleReads(!is_calm_);
  if (is_calm_) return false;
  // Below kEvict a round evicts nothing, but it gives each reactor a turn, which ends with
  // shedding.
  const bool is_urgent = level >= MemoryLevel::kRefuseSubscribers;
  const bool has_evicted = EvictConnections(is_urgent) || (is_urgent && EvictSessions());
  Pause(Paused::kNone);
  return has_evicted;
}

bool Evictor::EvictConnections(bool is_urgent) {
  std::vector<Claim> claims = SurveyAll([is_urgent](size_t index, BrokerReactor& own) {
    std::vector<Claim> found;
    for (const Accounts::Holding& one : own.reactor().accounts().Survey(own.reactor().now())) {
      found.push_back({index, one.bytes, MayEvict(one, is_urgent) ? one.rank() : 0});
    }
    return found;
  });
  ThrottleReads(BytesOf(claims) > budget_.guaranteed());
  return Round(std::move(claims), [this, is_urgent](BrokerReactor& own, size_t quota) {
    std::vector<Accounts::Holding> holdings = own.reactor().accounts().Survey(own.reactor().now());
    std::erase_if(holdings, [is_urgent](const auto& one) { return !MayEvict(one, is_urgent); });
    const auto clients = ClientsOf(own.broker());
    Accounts::Evict(std::move(holdings), quota, [&](const Accounts::Holding& holding) {
      const std::string& address = holding.account->peer_address();
      const auto client = clients.find(address);
      Eviction eviction = client == clients.end() ? Eviction{address} : client->second;
      eviction.bytes = holding.bytes;
      Announce(own, eviction);
    });
  });
}

bool Evictor::EvictSessions() {
  const size_t bytes_min = budget_.limit() / kLargeSessionShare;
  const auto survey = [bytes_min](size_t index, BrokerReactor& own) {
    std::vector<Claim> claims;
    for (const auto& [bytes, id] : LargeSessionsOf(own.broker(), bytes_min)) {
      claims.push_back({index, bytes, bytes});
    }
    return claims;
  };
  return Round(SurveyAll(survey), [this, bytes_min](BrokerReactor& own, size_t quota) {
    for (const auto& [bytes, id] : LargeSessionsOf(own.broker(), bytes_min)) {
      const core::Session* const session = own.broker().FindSession(id);
      if (session == nullptr) continue;
      Announce(own, {session->options().address, session->client_id(), session->user(), bytes});
      own.broker().EndSession(id, ErrorCode::kNodeMemory);
      if (bytes >= quota) return;
      quota -= bytes;
    }
  });
}

std::vector<Claim> Evictor::SurveyAll(const Survey& survey) {
  std::vector<std::vector<Claim>> surveys(reactors_.size());
  OnEach([&](size_t index, BrokerReactor& own) { surveys[index] = survey(index, own); });
  std::vector<Claim> claims;
  for (const std::vector<Claim>& some : surveys) {
    claims.insert(claims.end(), some.begin(), some.end());
  }
  return claims;
}

void Evictor::ThrottleReads(bool is_throttled) {
  if (std::exchange(throttles_reads_, is_throttled) == is_throttled) return;
  for (BrokerReactor* const own : reactors_) {
    own->reactor().Post([own, is_throttled] { own->broker().read_gate().Throttle(is_throttled); });
  }
}

bool Evictor::Round(std::vector<Claim> claims,
                    const std::function<void(BrokerReactor&, size_t quota)>& evict) {
  const size_t excess = budget_.excess(MemoryLevel::kEvict);
  if (excess == 0) return false;
  const std::vector<size_t> quotas =
      QuotasFor(std::move(claims), reactors_.size(), excess + budget_.limit() / kMarginShare,
                budget_.guaranteed());
  if (std::ranges::max(quotas) == 0) return false;
  OnEach([&](size_t index, BrokerReactor& own) {
    if (quotas[index] != 0) evict(own, quotas[index]);
  });
  // An evicted connection frees its buffers at the end of that turn.
  OnEach([](size_t /*index*/, BrokerReactor& /*own*/) {});
  return true;
}

void Evictor::OnEach(const Work& work) {
  // Also those that an earlier step has let go on, which would otherwise grow until the round ends.
  Pause(Paused::kAll);
  std::vector<std::future<void>> results;
  for (size_t index = 0; index < reactors_.size(); ++index) {
    const auto done = std::make_shared<std::promise<void>>();
    results.push_back(done->get_future());
    reactors_[index]->reactor().Post([&work, index, &own = *reactors_[index], done] {
      work(index, own);
      done->set_value();
    });
  }
  for (const std::future<void>& result : results) {
    if (result.wait_for(kPauseMax) == std::future_status::ready) continue;
    for (size_t index = 0; index < results.size(); ++index) {
      const bool is_done = results[index].wait_for(Duration(0)) == std::future_status::ready;
      if (is_done) reactors_[index]->reactor().accounts().Pause(Paused::kLarge);
    }
    result.wait();
  }
}

void Evictor::Pause(Paused paused) {
  for (BrokerReactor* const reactor : reactors_) reactor->reactor().accounts().Pause(paused);
}

void Evictor::Announce(BrokerReactor& reactor, const Eviction& eviction) {
  reactor.broker().counters().evictions.Add();
  observer_(eviction);
}

}  // namespace belfry::reactors
