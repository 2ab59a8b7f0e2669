// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/replay_progress.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace belfry::client {
namespace {

int64_t UnixMicros(Start::Time time) {
  return std::chrono::duration_cast<std::chrono::microseconds>(time.time_since_epoch()).count();
}

uint64_t MicrosSince(std::chrono::steady_clock::time_point begin) {
  const auto age = std::chrono::steady_clock::now() - begin;
  const auto micros = std::chrono::duration_cast<std::chrono::microseconds>(age).count();
  return static_cast<uint64_t>(std::max<int64_t>(micros, 1));
}

// Topics that are created after the start are read from their beginning, unless it was "now".
bool OthersFromEarliest(const Start& start) {
  if (start.kind() == Start::Kind::kResume) return start.positions().others_from_earliest;
  return start.kind() != Start::Kind::kNow;
}

void FillResume(v1::Resume* resume, bool others_from_earliest,
                const std::vector<StorePosition>& others_after) {
  resume->set_others_from_earliest(others_from_earliest);
  for (const StorePosition& after : others_after) {
    v1::StorePosition* wire = resume->add_others_after();
    wire->set_store(after.store);
    wire->set_sequence(after.sequence);
  }
}

}  // namespace

ReplayProgress::ReplayProgress(Start start)
    : start_(std::move(start)),
      others_from_earliest_(OthersFromEarliest(start_)),
      others_after_(start_.positions().others_after),
      handled_after_(others_after_) {
  for (const auto& [topic, next] : start_.positions().topics) topics_[topic] = {next, next};
}

v1::Start ReplayProgress::NextStart() const {
  v1::Start wire;
  wire.set_skip_damaged(start_.skips_damaged());
  // An offset without a log yet is still that offset. "Now" and "earliest" are what they were when
  // they were accepted, and so are the last ones if they were all there were.
  const bool resume = start_.kind() == Start::Kind::kResume || !topics_.empty() ||
                      checkpoints_ != 0 || (accepted_ && start_.kind() == Start::Kind::kNow) ||
                      (accepted_ && start_.kind() == Start::Kind::kEarliest) ||
                      (accepted_ && start_.kind() == Start::Kind::kState) ||
                      (took_all_ && counts_back());
  if (resume) {
    v1::Resume* at = wire.mutable_resume();
    for (const auto& [topic, progress] : topics_) {
      if (progress.forgotten_by != 0) continue;
      // Values that changed while they were read are still to come from the log. A topic that is
      // not named begins with all of them again.
      if (progress.values_end != 0 && progress.received.offset >= progress.values_end) continue;
      v1::TopicPosition* position = at->add_topics();
      position->set_topic(topic);
      position->mutable_next()->set_epoch(progress.received.epoch);
      position->mutable_next()->set_offset(progress.received.offset);
      if (progress.received.offset < progress.values_end) {
        position->set_values_end(progress.values_end);
      }
    }
    FillResume(at, others_from_earliest_, others_after_);
    at->set_state(start_.with_values());
    return wire;
  }
  switch (start_.kind()) {
    case Start::Kind::kNow:
    case Start::Kind::kResume:
      wire.set_now(true);
      break;
    case Start::Kind::kEarliest:
      wire.set_earliest(true);
      break;
    case Start::Kind::kState:
      wire.set_state(true);
      break;
    case Start::Kind::kLast:
      wire.set_last_n(start_.number());
      break;
    case Start::Kind::kLastMatching:
      wire.set_last_matching(start_.number());
      break;
    case Start::Kind::kOffset:
      wire.set_offset(start_.number());
      break;
    case Start::Kind::kTime:
      wire.set_time_unix_us(UnixMicros(start_.time()));
      if (start_.since()) wire.set_age_us(MicrosSince(*start_.since()));
      break;
  }
  return wire;
}

Positions ReplayProgress::Handled() const {
  Positions positions;
  for (const auto& [topic, progress] : topics_) {
    // Another process begins with the values again.
    if (!progress.values_due) positions.topics[topic] = progress.handled;
  }
  positions.others_from_earliest = others_from_earliest_;
  positions.others_after = handled_after_;
  return positions;
}

void ReplayProgress::OnResult(std::vector<StorePosition> as_of, bool nothing_left_out,
                              uint32_t topics_with_values) {
  ++results_;
  topics_due_ = topics_with_values;
  loading_.clear();
  accepted_ = news_ = true;
  took_all_ = took_all_ || nothing_left_out;
  if (!as_of.empty()) others_after_ = std::move(as_of);
  if (checkpoints_ == 0) handled_after_ = others_after_;
}

uint32_t ReplayProgress::OnCheckpoint(const v1::Checkpoint& checkpoint) {
  ++checkpoints_;
  others_after_.clear();
  for (const v1::StorePosition& position : checkpoint.as_of()) {
    others_after_.push_back({position.store(), position.sequence()});
  }
  for (const std::string& topic : checkpoint.forgotten()) {
    if (Progress* const known = Find(topic)) known->forgotten_by = checkpoints_;
  }
  return checkpoints_;
}

void ReplayProgress::CheckpointHandled(uint32_t number, std::vector<StorePosition> as_of) {
  news_ = news_ || as_of != handled_after_;
  handled_after_ = std::move(as_of);
  const auto is_forgotten = [number](const auto& topic) {
    return topic.second.forgotten_by != 0 && topic.second.forgotten_by <= number;
  };
  if (std::erase_if(topics_, is_forgotten) == 0) return;
  news_ = true;
  last_ = nullptr;
}

ReplayProgress::Progress* ReplayProgress::Find(std::string_view topic) {
  if (last_ != nullptr && topic == last_topic_) return last_;
  const auto found = topics_.find(topic);
  if (found == topics_.end()) return nullptr;
  last_topic_ = found->first;
  return last_ = &found->second;
}

void ReplayProgress::OnAttached(const TopicAttached& attached) {
  news_ = true;
  const Position& next = attached.next;
  // The log is gone, and there is no other.
  if (next.epoch == 0) {
    topics_.erase(attached.topic);
    last_ = nullptr;
    return;
  }
  // Nothing below is wanted of a topic that was not known.
  Progress& progress = topics_.try_emplace(attached.topic, Progress{next, next}).first->second;
  progress.received = next;
  progress.snapshot = snapshots_;
  progress.forgotten_by = 0;
  if (!start_.with_values() || attached.verdict == Verdict::kResumed) return;
  progress.values_end = attached.head;
  progress.values_due = attached.head > 0;
  if (progress.values_due && topics_due_ != 0) loading_.insert(attached.topic);
}

std::vector<TopicAttached> ReplayProgress::GoneSinceEarlierSnapshots() const {
  std::vector<TopicAttached> gone;
  if (snapshots_ < 2) return gone;
  for (const auto& [topic, progress] : topics_) {
    if (progress.snapshot == snapshots_ || progress.forgotten_by != 0) continue;
    gone.emplace_back().topic = topic;
    gone.back().verdict = Verdict::kReset;
  }
  return gone;
}

ReplayProgress::Arrival ReplayProgress::Look(std::string_view topic, const Position& position) {
  if (Find(topic) == nullptr) {
    topics_[std::string(topic)] = {position, position};
    Find(topic);
    return Arrival::kNext;
  }
  const Position& wanted = last_->received;
  if (wanted.epoch != position.epoch) return Arrival::kOtherLog;
  if (position.offset == wanted.offset) return Arrival::kNext;
  return position.offset < wanted.offset ? Arrival::kRepeated : Arrival::kHole;
}

void ReplayProgress::OnGap(const TopicGap& gap) {
  Progress* known = Find(gap.topic);
  if (known == nullptr || known->received.epoch != gap.epoch) return;
  known->received.offset = std::max(known->received.offset, gap.to_offset);
}

void ReplayProgress::OnPassed(std::string_view topic, const Position& next) {
  Progress* known = Find(topic);
  if (known == nullptr || known->received.epoch != next.epoch) return;
  const bool idle = known->handled == known->received;
  known->received.offset = std::max(known->received.offset, next.offset);
  if (!idle) return;
  known->handled = known->received;
  news_ = true;
}

bool ReplayProgress::OnValuesSent(const TopicAttached& sent) {
  OnPassed(sent.topic, sent.next);
  Progress* known = Find(sent.topic);
  // If retention overtakes the subscription, they come more than once.
  if (known != nullptr) known->values_end = 0;
  const bool first = known != nullptr && std::exchange(known->complete_since, results_) != results_;
  if (first && topics_due_ > 0) --topics_due_;
  loading_.erase(sent.topic);
  return topics_due_ == 0 && loading_.empty();
}

void ReplayProgress::MessageHandled(std::string_view topic, const Position& position) {
  news_ = true;
  if (Progress* known = Find(topic)) known->handled = {position.epoch, position.offset + 1};
}

void ReplayProgress::GapHandled(const Gap& gap) {
  for (const TopicGap& lost : gap.topics) {
    Progress* known = Find(lost.topic);
    if (known == nullptr || known->handled.epoch != lost.epoch) continue;
    news_ = true;
    known->handled.offset = std::max(known->handled.offset, lost.to_offset);
  }
}

void ReplayProgress::AttachedHandled(const TopicAttached& attached) {
  Progress* known = Find(attached.topic);
  if (known == nullptr || known->handled.epoch == attached.next.epoch) return;
  news_ = true;
  known->handled = attached.next;
}

void ReplayProgress::ValuesHandled(const TopicAttached& sent) {
  Progress* known = Find(sent.topic);
  if (known == nullptr || known->received.epoch != sent.next.epoch) return;
  news_ = true;
  known->values_due = false;
  known->handled = sent.next;
}

}  // namespace belfry::client
