// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/publisher_status.h"

#include <algorithm>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "broker/core/publishing/client_host.h"
#include "broker/frontend/admin/session_status.h"
#include "broker/frontend/admin/topic_status.h"
#include "common/client_names.h"
#include "common/duration.h"
#include "common/ranking.h"

namespace belfry::frontend::admin {
namespace {

using core::HostOfClient;
using core::PublisherLedger;
using core::PublisherTally;

constexpr int kPublishersMax = 100;
constexpr int kRefusedMax = 5;

// What is reported of a publisher: all of its messages, or those of one topic.
struct Share {
  const PublisherTally* publisher = nullptr;
  core::PublishCounts::Totals total{};
  PublisherLedger::Rates rates{};
  uint64_t refused = 0;
  const PublisherTally::Refusal* refusal = nullptr;
  // More than 1: the sum of several sessions that have ended.
  uint32_t sessions = 1;
};

void AddTo(Share& sum, const Share& more) {
  sum.total.messages += more.total.messages;
  sum.total.bytes += more.total.bytes;
  sum.rates.messages += more.rates.messages;
  sum.rates.bytes += more.rates.bytes;
  sum.refused += more.refused;
  if (sum.refusal == nullptr || (more.refusal != nullptr && more.refusal->at > sum.refusal->at)) {
    sum.refusal = more.refusal;
  }
  sum.sessions += more.sessions;
}

struct BusierShare {
  bool operator()(const Share& one, const Share& other) const {
    const auto key = [](const Share& share) {
      return std::tuple(share.rates.messages,
                        share.refusal == nullptr ? Instant::min() : share.refusal->at);
    };
    return key(one) > key(other);
  }
};

Share WholeOf(const PublisherLedger& ledger, const PublisherTally& tally, Instant now) {
  return {.publisher = &tally,
          .total = tally.counts.total,
          .rates = ledger.RatesOf(tally.counts, tally.began, now),
          .refused = tally.refused,
          .refusal = tally.refusals.empty() ? nullptr : &tally.refusals.back()};
}

v1::PublishStats StatsOf(const Share& share, Instant now) {
  v1::PublishStats stats;
  stats.set_messages(share.total.messages);
  stats.set_bytes(share.total.bytes);
  stats.set_messages_per_s(share.rates.messages);
  stats.set_bytes_per_s(share.rates.bytes);
  stats.set_refused(share.refused);
  if (share.refusal == nullptr) return stats;
  v1::PublishRefusal& refusal = *stats.mutable_last_refusal();
  refusal.set_topic(ShownName(share.refusal->topic));
  refusal.set_error(std::string(ErrorCodeName(share.refusal->error)));
  refusal.set_explanation(std::string(ErrorCodeText(share.refusal->error)));
  refusal.set_age_ms(ToMilliseconds(now - share.refusal->at));
  return stats;
}

v1::PublisherStatus PublisherStatusOf(const Share& share, Instant now) {
  const core::PublisherName& name = share.publisher->name;
  v1::PublisherStatus status;
  status.set_client_id(ShownName(name.client_id));
  status.set_principal(name.user);
  status.set_address(std::string(share.sessions == 1 ? name.address : HostOfClient(name.address)));
  if (name.session != 0 && share.sessions == 1) status.set_session_id(SessionIdText(name.session));
  *status.mutable_publishes() = StatsOf(share, now);
  return status;
}

// Returns a test of whether the question, a LookPublishers or LookDelivery, is about a publisher.
template <class Question>
auto SelectorOf(const Question& question) {
  const std::string& client = question.request().client();
  return [&question, &client,
          id = ParseSessionId(client).value_or(0)](const core::PublisherName& name) {
    if (!question.sees_others() && name.user != question.user()) return false;
    return client.empty() || (id != 0 && id == name.session) ||
           IsClientCalled(client, name.client_id, name.address, name.user);
  };
}

uint64_t RefusalAgeOf(const v1::PublisherStatus& publisher) {
  const v1::PublishStats& stats = publisher.publishes();
  return stats.has_last_refusal() ? stats.last_refusal().age_ms() : UINT64_MAX;
}

}  // namespace

std::optional<v1::PublishStats> PublishesOf(const core::Session& session, Instant now) {
  const PublisherTally* const tally = session.publishers().OfSession(session.id());
  if (tally == nullptr) return std::nullopt;
  return StatsOf(WholeOf(session.publishers(), *tally, now), now);
}

void AddPublishers(core::Broker& broker, const peer::v1::LookPublishers& question,
                   v1::ListPublishersResponse& list) {
  const std::string& topic = question.request().topic();
  const Instant now = broker.now();
  const PublisherLedger::WatchedTopic* const watched =
      topic.empty() ? nullptr : &broker.WatchPublishers(topic);
  const PublisherLedger& ledger = broker.publishers();
  const auto is_selected = SelectorOf(question);
  // One more than the limit shows that there are more.
  Ranking<Share, BusierShare> busiest(kPublishersMax + 1);
  // A client that connects for each publish is one publisher. By name, user and host.
  std::map<std::tuple<std::string_view, std::string_view, std::string_view>, Share> ended;
  ledger.ForEach([&](const PublisherTally& tally) {
    const core::PublisherName& name = tally.name;
    if (!is_selected(name)) return;
    const bool has_ended = name.session != 0 && broker.FindSession(name.session) == nullptr;
    Share share = {.publisher = &tally};
    if (watched == nullptr) {
      share = WholeOf(ledger, tally, now);
      // Rates add up only if they are over the same time.
      if (has_ended) share.rates = ledger.RatesOf(tally.counts, Instant::min(), now);
    } else {
      share.refusal = tally.RefusalOf(topic);
      if (share.refusal != nullptr) share.refused = share.refusal->count;
      if (const auto counted = watched->shares.find(&tally); counted != watched->shares.end()) {
        share.total = counted->second.counts.total;
        share.rates = ledger.RatesOf(counted->second.counts, watched->began, now);
      }
    }
    if (share.total.messages == 0 && share.refused == 0) return;
    if (!has_ended) return busiest.Add(share);
    const auto [sum, is_first] =
        ended.try_emplace({name.client_id, name.user, HostOfClient(name.address)}, share);
    if (!is_first) AddTo(sum->second, share);
  });
  for (const auto& [name, share] : ended) busiest.Add(share);
  v1::ListPublishersResponse part;
  if (watched != nullptr) part.set_counted_ms(ToMilliseconds(now - watched->began));
  for (const Share& share : busiest.Take()) *part.add_publishers() = PublisherStatusOf(share, now);
  MergePublishers(part, list);
}

void MergePublishers(const v1::ListPublishersResponse& part, v1::ListPublishersResponse& list) {
  Publishers& all = *list.mutable_publishers();
  for (const v1::PublisherStatus& one : part.publishers()) {
    // The connections of a publisher without a session are spread over the reactors.
    const auto same = std::ranges::find_if(all, [&one](const v1::PublisherStatus& other) {
      return one.session_id().empty() && other.session_id().empty() &&
             one.node_id() == other.node_id() && one.client_id() == other.client_id() &&
             one.principal() == other.principal() && one.address() == other.address();
    });
    if (same == all.end()) {
      *all.Add() = one;
      continue;
    }
    const v1::PublishStats& more = one.publishes();
    v1::PublishStats& sum = *same->mutable_publishes();
    sum.set_messages(sum.messages() + more.messages());
    sum.set_bytes(sum.bytes() + more.bytes());
    sum.set_messages_per_s(sum.messages_per_s() + more.messages_per_s());
    sum.set_bytes_per_s(sum.bytes_per_s() + more.bytes_per_s());
    sum.set_refused(sum.refused() + more.refused());
    if (RefusalAgeOf(one) < RefusalAgeOf(*same)) *sum.mutable_last_refusal() = more.last_refusal();
  }
  std::stable_sort(all.pointer_begin(), all.pointer_end(), [](const auto* one, const auto* other) {
    return std::pair(-one->publishes().messages_per_s(), RefusalAgeOf(*one)) <
           std::pair(-other->publishes().messages_per_s(), RefusalAgeOf(*other));
  });
  list.set_more(list.more() || part.more() || all.size() > kPublishersMax);
  list.set_counted_ms(std::max(list.counted_ms(), part.counted_ms()));
  if (all.size() > kPublishersMax) all.DeleteSubrange(kPublishersMax, all.size() - kPublishersMax);
}

void AddRefusedPublishers(const core::Broker& broker, const peer::v1::LookDelivery& question,
                          Publishers& refused) {
  const Instant now = broker.now();
  const auto is_selected = SelectorOf(question);
  const auto is_recent = [now](const PublisherTally::Refusal* refusal) {
    return refusal != nullptr && now - refusal->at < PublisherLedger::kRemembered;
  };
  broker.publishers().ForEach([&](const PublisherTally& tally) {
    if (tally.refusals.empty() || !is_selected(tally.name)) return;
    Share share = WholeOf(broker.publishers(), tally, now);
    const PublisherTally::Refusal* const of_topic = tally.RefusalOf(question.request().topic());
    if (is_recent(of_topic)) share.refusal = of_topic;
    if (!is_recent(share.refusal)) return;
    *refused.Add() = PublisherStatusOf(share, now);
    KeepLatestRefused(refused);
  });
}

void KeepLatestRefused(Publishers& refused) {
  std::stable_sort(
      refused.pointer_begin(), refused.pointer_end(),
      [](const auto* one, const auto* other) { return RefusalAgeOf(*one) < RefusalAgeOf(*other); });
  if (refused.size() > kRefusedMax)
    refused.DeleteSubrange(kRefusedMax, refused.size() - kRefusedMax);
}

}  // namespace belfry::frontend::admin
