// SPDX-License-Identifier: Apache-2.0
#include "broker/core/commit_dispatcher.h"

#include <future>
#include <memory>
#include <span>
#include <utility>

#include "broker/core/broker.h"
#include "broker/core/node_news.h"
#include "broker/core/routing_fence.h"
#include "common/check.h"
#include "common/topic/topic.h"

namespace belfry::core {
namespace {

void WaitForRoom(Destination& destination) {
  const auto room = std::make_shared<std::promise<void>>();
  destination.NotifyWhenRoom([room] { room->set_value(); });
  room->get_future().wait();
}

void OfferMarker(Destination& destination, const Ref<const Marker>& marker) {
  RoutedParcel routed{.parcel = {}, .marker = marker};
  if (destination.Offer({&routed, 1}) != 0) return;
  destination.NotifyWhenRoom([&destination, marker] { OfferMarker(destination, marker); });
}

}  // namespace

CommitDispatcher::Period::~Period() {
  if (on_end) on_end();
}

void CommitDispatcher::SendMarker(Ref<const Marker> marker, DestinationSet destinations) {
  const auto next = std::make_shared<Period>();
  std::shared_ptr<Period> last;
  {
    const MutexLock lock(mutex_);
    last = std::exchange(period_, next);
  }
  last->next = next;
  last->on_end = [this, marker = std::move(marker), destinations] {
    destinations.ForEach([&](DestinationId id) {
      if (id >= destinations_.size() || destinations_[id] == nullptr) return;
      marker->Expect();
      OfferMarker(*destinations_[id], marker);
    });
    marker->Arrive();
  };
}

void CommitDispatcher::AwaitDelivery(const std::function<void()>& done) {
  node_.control(0, [&node = node_, done](Broker&) {
    node.peers == nullptr ? AwaitRouted(node, {}, done) : node.peers->AwaitDelivery(done);
  });
}

void CommitDispatcher::OnDeleted(const std::string& topic) {
  if (node_.interest.Find(topic, TopicHash(topic)).destinations.empty()) return;
  node_.control(0, [&node = node_, topic](Broker&) {
    TellLogDeleted(node, topic);
    if (node.peers != nullptr) node.peers->SendLogDeleted(topic);
  });
}

void CommitDispatcher::Connect(DestinationId id, Destination& destination) {
  if (destinations_.size() <= id) destinations_.resize(id + size_t{1});
  destinations_[id] = &destination;
}

void CommitDispatcher::OnCommits(std::vector<Commit> commits) {
  if (const auto rest = BeginCommits(std::move(commits))) rest();
}

std::function<void()> CommitDispatcher::BeginCommits(std::vector<Commit> commits) {
  std::shared_ptr<Period> period;
  {
    const MutexLock lock(mutex_);
    period = period_;
  }
  auto ways = std::make_shared<std::vector<Way>>(destinations_.size());
  for (Commit& commit : commits) Take(commit, *ways);
  bool all_taken = true;
  for (DestinationId id = 0; id < ways->size(); ++id) {
    Way& way = (*ways)[id];
    if (!way.records.empty()) way.taken = destinations_[id]->Offer(way.records);
    all_taken = all_taken && way.taken == way.records.size();
    if (way.settled.empty()) continue;
    node_.control(id, [settled = std::move(way.settled)](Broker& broker) {
      for (const SettledAppend& one : settled) broker.OnSettled(one);
    });
  }
  if (all_taken) return {};
  return [this, ways, period = std::move(period)]() mutable {
    Finish(*ways);
    period.reset();
  };
}

void CommitDispatcher::Finish(std::vector<Way>& ways) const {
  for (DestinationId id = 0; id < ways.size(); ++id) {
    Way& way = ways[id];
    const std::span<RoutedParcel> records = way.records;
    while (way.taken < records.size()) {
      WaitForRoom(*destinations_[id]);
      way.taken += destinations_[id]->Offer(records.subspan(way.taken));
    }
  }
}

void CommitDispatcher::Take(Commit& commit, std::vector<Way>& ways) const {
  InterestTable::Match match;
  if (!commit.records.empty()) {
    // A leader removes expired entries by itself.
    node_.NotePublish();
    const std::string& topic = commit.topic->name();
    // Before the match, as in Router::Publish.
    const Cut cut = node_.cut.Get();
    match = node_.interest.Find(topic, TopicHash(topic));
    match.destinations.ForEach([&](DestinationId id) {
      // A peer of a node that shares no logs.
      if (id >= ways.size()) return;
      BELFRY_CHECK(destinations_[id] != nullptr);
      for (const Ref<const Record>& record : commit.records) {
        ways[id].records.push_back({record, match.version, cut});
      }
    });
  }
  for (Settled& settled : commit.settled) {
    // The log may have fewer replicas than the publisher is promised.
    if (settled.owner.waiter != 0 && node_.replay != nullptr &&
        !node_.replay->IsDecided(commit.topic->name())) {
      for (AppendPart& part : settled.parts) {
        if (part.error == ErrorCode::kNone) part.error = ErrorCode::kOwnerLost;
      }
    }
    ways[settled.owner.reactor].settled.push_back({.waiter = settled.owner.waiter,
                                                   .bytes = settled.owner.bytes,
                                                   .epoch = commit.topic->epoch(),
                                                   .stored = commit.stored,
                                                   .subscribers = match.subscribers,
                                                   .nodes = match.nodes,
                                                   .parts = std::move(settled.parts),
                                                   .topic = commit.topic});
  }
}

}  // namespace belfry::core
