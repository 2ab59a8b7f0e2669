// SPDX-License-Identifier: Apache-2.0
#include "broker/store/entries/holder_watch.h"

#include <algorithm>
#include <future>
#include <memory>
#include <utility>

#include "broker/core/message/message_id.h"
#include "broker/core/node/mutant.h"
#include "common/headers.h"
#include "common/wire/header_block.h"

namespace belfry::store {
namespace {

using core::Offset;

constexpr Duration kSweepEvery = std::chrono::milliseconds(200);
// Caps the time counted between two sweeps, because a stalled node may have missed updates.
constexpr Duration kElapsedMax = std::chrono::seconds(1);
// For this long after a link breaks, the node at its other end may still tell its clients that it
// can reach the leaders.
constexpr Duration kPartitionDetectionTime = std::chrono::seconds(2);

struct HeldValue {
  Offset offset = 0;
  std::string_view key;
  core::Hold hold;
};

// Calls visit(std::vector<HeldValue>) for each chunk of the topic's entries. An ephemeral key
// appears once for each of its holders.
template <class Visit>
ErrorCode ForEachHeld(const HolderWatch::Topic& topic, Visit&& visit) {
  // Reread the head each time, because an entry that changes meanwhile moves to the end of the log.
  for (Offset next = 0; next < topic->head();) {
    const auto read = std::make_shared<std::promise<core::ReadAnswer>>();
    topic->log().Read({.topic = topic, .from = next, .values = true},
                      [read](core::ReadAnswer answer) { read->set_value(std::move(answer)); });
    const core::ReadAnswer answer = read->get_future().get();
    if (!answer.chunk) return answer.error;
    std::vector<HeldValue> held;
    size_t index = 0;
    core::ForEachFramedRecord(answer.chunk->bytes(), [&](std::string_view bytes) {
      wire::MessageView message;
      const Offset offset = answer.offsets[index++];
      if (!wire::MessageView::Parse(bytes, &message)) return true;
      for (const core::Hold& hold : core::HoldsOf(message.headers)) {
        held.push_back({offset, message.key, hold});
      }
      return true;
    });
    visit(held);
    next = answer.through;
  }
  return ErrorCode::kNone;
}

}  // namespace

// ---- the thread

void HolderWatch::Start() {
  MutexLock lock(mutex_);
  if (thread_ != Thread::kNotStarted) return;
  thread_ = Thread::kIdle;
  Wake();
}

void HolderWatch::Stop() {
  {
    MutexLock lock(mutex_);
    thread_ = Thread::kStopped;
  }
  stopping_.notify_all();
  worker_.Stop();
}

void HolderWatch::Wake() {
  if (thread_ != Thread::kIdle || (holders_.empty() && undiscovered_.empty())) return;
  thread_ = Thread::kRunning;
  worker_.Post([this] { Run(); });
}

void HolderWatch::Run() {
  while (true) {
    Sweep();
    MutexLock lock(mutex_);
    if (thread_ == Thread::kRunning) stopping_.wait_for(lock, kSweepEvery);
    if (thread_ == Thread::kRunning && holders_.empty() && undiscovered_.empty()) {
      thread_ = Thread::kIdle;
    }
    if (thread_ != Thread::kRunning) return;
  }
}

// ---- tracking holders

void HolderWatch::Note(const core::Hold& hold, const Topic& topic, Offset offset) {
  MutexLock lock(mutex_);
  auto found = holders_.find(hold.text);
  if (found == holders_.end()) {
    found = holders_.emplace(hold.text, Holder{std::string(hold.holder), hold.leave_after}).first;
    Wake();
  }
  Holder& holder = found->second;
  holder.seen = true;
  if (!core::Mutated(core::Mutant::kHolderStaysGone)) holder.state = Holder::State::kPresent;
  holder.topics[topic.get()] = {topic, offset};
  if (holder.topics.size() < holder.prune_at) return;
  // Prune deleted and empty topics, because a long-running holder may have written to many.
  std::erase_if(holder.topics, [](const auto& entry) {
    const auto& [log, last] = entry.second;
    return log->dead() || (log->head() > last && log->values() == 0);
  });
  holder.prune_at = 2 * holder.topics.size() + 64;
}

void HolderWatch::Discover(const Topic& topic) {
  if (core::Mutated(core::Mutant::kHoldersNotDiscovered)) return;
  MutexLock lock(mutex_);
  undiscovered_.push_back(topic);
  Wake();
}

void HolderWatch::FindHolders(const Topic& topic) {
  ForEachHeld(topic, [&](const std::vector<HeldValue>& values) {
    MutexLock lock(mutex_);
    for (const HeldValue& value : values) {
      const core::Hold& hold = value.hold;
      Holder& holder = holders_
                           .try_emplace(std::string(hold.text),
                                        Holder{std::string(hold.holder), hold.leave_after})
                           .first->second;
      // Note() may already have recorded a later offset.
      HeldIn& in = holder.topics[topic.get()];
      in = {topic, std::max(in.offset, value.offset)};
    }
  });
}

uint64_t HolderWatch::holders() const {
  MutexLock lock(mutex_);
  return holders_.size();
}

// ---- detecting absent holders

void HolderWatch::Observe(Holder& holder, Duration elapsed) const {
  using State = Holder::State;
  const core::InterestTable::Subscribers subscribers = interest_.SubscribersOf(holder.name);
  if (subscribers.active != 0) {
    holder.state = State::kPresent;
    holder.seen = true;
    holder.stale_sessions = subscribers.away;
    return;
  }
  const bool may_be_away = !holder.seen || subscribers.away > holder.stale_sessions;
  if (holder.state == State::kPresent) {
    holder.state = may_be_away ? State::kUnreachable : State::kAbsent;
    holder.absent_since = swept_;
    holder.absent_for = Duration(0);
    holder.counted_as_gone = false;
    return;
  }
  holder.absent_for += elapsed;
  // The holder's node is back and reports it absent. The holder may have only just left, so restart
  // the timer.
  if (holder.state == State::kUnreachable && !may_be_away && holder.absent_for < failover_) {
    holder.state = State::kAbsent;
    holder.absent_for = Duration(0);
  }
  const Instant broke_at = interest_.link_broke_at();
  if (holder.state == State::kAbsent && broke_at != Instant() &&
      broke_at + kPartitionDetectionTime >= holder.absent_since) {
    holder.state = State::kMayBeStranded;
    holder.absent_for = std::min(holder.absent_for, swept_ - std::min(broke_at, swept_));
  }
  const bool may_be_cut_off =
      holder.state == State::kUnreachable || holder.state == State::kMayBeStranded;
  const Duration extra = may_be_cut_off ? failover_ : Duration(0);
  if (holder.absent_for >= holder.leave_after + extra) holder.state = State::kGone;
}

void HolderWatch::Sweep() {
  const Instant now = clock_.Now();
  const Duration elapsed = std::min(now - std::exchange(swept_, now), kElapsedMax);
  std::vector<Topic> undiscovered;
  {
    MutexLock lock(mutex_);
    undiscovered.swap(undiscovered_);
  }
  for (const Topic& topic : undiscovered) FindHolders(topic);
  // Each topic is read once, however many of its holders are gone.
  std::map<const core::ReplayTopic*, std::pair<Topic, Gone>> due;
  {
    MutexLock lock(mutex_);
    std::erase_if(holders_, [](const auto& entry) { return entry.second.topics.empty(); });
    for (auto& [hold, holder] : holders_) {
      Observe(holder, elapsed);
      if (holder.state != Holder::State::kGone) continue;
      for (const auto& [log, in] : holder.topics) {
        due[log].first = in.topic;
        due[log].second.insert(hold);
      }
    }
  }
  for (const auto& [log, work] : due) Release(work.first, work.second);
}

void HolderWatch::Release(const Topic& topic, const Gone& gone) {
  const Offset head = topic->head();
  Gone without_values = gone;
  const ErrorCode error = ForEachHeld(topic, [&](const std::vector<HeldValue>& values) {
    core::Append releases{.topic = topic, .removes_values = true};
    {
      // Check the state after the read, because a holder that has just written an entry is not
      // gone.
      MutexLock lock(mutex_);
      for (const HeldValue& value : values) {
        if (!gone.contains(value.hold.text)) continue;
        without_values.erase(std::string(value.hold.text));
        Holder& holder = holders_.find(value.hold.text)->second;
        if (holder.state != Holder::State::kGone) continue;
        if (!std::exchange(holder.counted_as_gone, true)) ++gone_total_;
        wire::HeaderBlock headers;
        if (!core::Mutated(core::Mutant::kReleasedWithoutCondition)) {
          headers.Add(kValueIfHeader, core::IdOf({topic->epoch(), value.offset}));
        }
        headers.Add(kHoldHeader, value.hold.text);
        headers.Add(kRemovedHeader, "gone");
        releases.records.push_back(core::Record::Encode(
            {.topic = topic->name(), .payload = {}, .key = value.key, .headers = headers.view()},
            {.time_unix_us = clock_.WallUnixMicros()}));
      }
    }
    if (releases.records.empty()) return;
    releases.sequences = {{.first = 1, .count = static_cast<uint32_t>(releases.records.size())}};
    topic->log().Append(std::move(releases));
  });
  // The next sweep checks that the releases were stored. An error means that the log is deleted,
  // has another leader that watches its holders, or has entries that are permanently unreadable.
  MutexLock lock(mutex_);
  for (const std::string& hold : error == ErrorCode::kNone ? without_values : gone) {
    Holder& holder = holders_.find(hold)->second;
    const auto in = holder.topics.find(topic.get());
    if (in == holder.topics.end()) continue;
    const bool was_read = in->second.offset < head || error != ErrorCode::kNone || topic->dead();
    if (holder.state == Holder::State::kGone && was_read) holder.topics.erase(in);
  }
}

}  // namespace belfry::store
