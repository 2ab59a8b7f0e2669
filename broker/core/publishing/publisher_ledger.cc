// SPDX-License-Identifier: Apache-2.0
#include "broker/core/publishing/publisher_ledger.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "broker/core/publishing/client_host.h"
#include "common/topic/topic.h"

namespace belfry::core {
namespace {

constexpr Duration kPeriod = std::chrono::seconds(5);
// Over a shorter time, a publisher's first message would look like a flood.
constexpr Duration kRateTimeMin = std::chrono::seconds(1);
constexpr size_t kRefusedTopicsMax = 4;
constexpr size_t kWatchedTopicsMax = 64;
// A flooding publisher is among the first to be counted.
constexpr size_t kSharesMax = 1000;

// Returns whether the publisher has published in the period that ends.
bool EndPeriod(PublishCounts& counts) {
  counts.before_last_period = std::exchange(counts.before_period, counts.total);
  return counts.total.messages != counts.before_last_period.messages;
}

}  // namespace

void PublisherTally::NoteRefusal(std::string_view topic, ErrorCode error, Instant now,
                                 uint64_t count) {
  topic = topic.substr(0, kTopicBytesMax);
  refused += count;
  active_at = now;
  auto known = std::ranges::find(refusals, topic, &Refusal::topic);
  if (known == refusals.end()) {
    if (refusals.size() == kRefusedTopicsMax) refusals.erase(refusals.begin());
    known = refusals.insert(refusals.end(), {.topic = std::string(topic), .at = now});
  }
  std::rotate(known, known + 1, refusals.end());
  Refusal& last = refusals.back();
  last.error = error;
  last.at = now;
  last.count += count;
}

const PublisherTally::Refusal* PublisherTally::RefusalOf(std::string_view topic) const {
  const auto found = std::ranges::find(refusals, topic, &Refusal::topic);
  return found == refusals.end() ? nullptr : &*found;
}

void PublisherLedger::WatchedTopic::Add(const PublisherTally& publisher, size_t payload_bytes) {
  auto share = shares.find(&publisher);
  if (share == shares.end()) {
    if (shares.size() == kSharesMax) return;
    share = shares.emplace(&publisher, Share{publisher.shared_from_this()}).first;
  }
  share->second.counts.Add(payload_bytes);
}

size_t PublisherLedger::NameHash::operator()(const PublisherName& name) const {
  return 31 * (31 * TopicHash(name.client_id) + TopicHash(name.user)) + TopicHash(name.address);
}

std::shared_ptr<PublisherTally> PublisherLedger::Open(PublisherName name, Instant now) {
  if (name.session == 0) name.address.resize(HostOfClient(name.address).size());
  std::shared_ptr<PublisherTally>& tally =
      name.session != 0 ? by_session_[name.session] : by_name_[name];
  if (tally == nullptr) {
    tally = std::make_shared<PublisherTally>();
    tally->began = tally->active_at = now;
  }
  tally->name = std::move(name);
  return tally;
}

const PublisherTally* PublisherLedger::OfSession(SessionId session) const {
  const auto found = by_session_.find(session);
  return found == by_session_.end() ? nullptr : found->second.get();
}

PublisherLedger::Rates PublisherLedger::RatesOf(const PublishCounts& counts, Instant began,
                                                Instant now) const {
  const std::chrono::duration<double> time =
      std::max(kRateTimeMin, now - std::max(began, last_period_began_));
  const PublishCounts::Totals& before = counts.before_last_period;
  return {.messages = static_cast<double>(counts.total.messages - before.messages) / time.count(),
          .bytes = static_cast<double>(counts.total.bytes - before.bytes) / time.count()};
}

const PublisherLedger::WatchedTopic& PublisherLedger::Watch(std::string_view topic, Instant now) {
  if (watched_.size() == kWatchedTopicsMax && !watched_.contains(topic)) {
    watched_.erase(
        std::ranges::min_element(watched_, {}, [](const auto& one) { return one.second.until; }));
  }
  const auto [place, is_new] = watched_.try_emplace(std::string(topic));
  WatchedTopic& watched = place->second;
  if (is_new) watched.began = now;
  watched.until = now + kWatchedFor;
  return watched;
}

void PublisherLedger::Tick(Instant now) {
  if (now - period_began_ < kPeriod) return;
  last_period_began_ = std::exchange(period_began_, now);
  std::erase_if(watched_, [now](const auto& one) { return now >= one.second.until; });
  for (auto& [topic, watched] : watched_) {
    const bool is_full = watched.shares.size() == kSharesMax;
    for (auto next = watched.shares.begin(); next != watched.shares.end();) {
      const auto share = next++;
      const PublishCounts& counts = share->second.counts;
      // Occasional publishers make room for others.
      const bool is_quiet = counts.total.messages - counts.before_period.messages <= 1;
      EndPeriod(share->second.counts);
      if (is_full && is_quiet) watched.shares.erase(share);
    }
  }
  ForgetGone(now);
}

void PublisherLedger::ForgetGone(Instant now) {
  std::vector<const PublisherTally*> gone;
  const auto look = [&](const std::shared_ptr<PublisherTally>& tally) {
    if (EndPeriod(tally->counts)) tally->active_at = now;
    if (tally.use_count() == 1) gone.push_back(tally.get());
  };
  for (const auto& [session, tally] : by_session_) look(tally);
  for (const auto& [name, tally] : by_name_) look(tally);
  std::ranges::sort(gone, std::greater(), &PublisherTally::active_at);
  for (size_t i = 0; i < gone.size(); ++i) {
    if (i < kGoneMax && now - gone[i]->active_at < kRemembered) continue;
    const PublisherName name = gone[i]->name;
    name.session != 0 ? by_session_.erase(name.session) : by_name_.erase(name);
  }
  // A hash table does not shrink by itself.
  if (by_session_.size() < by_session_.capacity() / 16) by_session_.rehash(0);
  if (by_name_.size() < by_name_.capacity() / 16) by_name_.rehash(0);
}

}  // namespace belfry::core
