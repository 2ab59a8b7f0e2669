// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/resume/loss_ledger.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace belfry::sim {
namespace {

std::string TextOfGap(const core::Gap& gap) {
  std::string text = fmt::format("a gap of cause {}", static_cast<int>(gap.cause));
  for (const core::TopicGap& lost : gap.topics) {
    text += fmt::format(" in {} [{}, {})", lost.topic, lost.from, lost.to);
  }
  return text;
}

bool Concerns(const core::Gap& gap, const std::string& topic) {
  return gap.topics.empty() || std::ranges::count(gap.topics, topic, &core::TopicGap::topic) != 0;
}

}  // namespace

// ---- what was published

PublishHistory::PublishHistory(const Clock& clock, std::vector<store::FilterSettings> rules,
                               std::vector<std::string> topics)
    : clock_(clock), prints_(std::getenv("BELFRY_SIM_LOG") != nullptr), topics_(std::move(topics)) {
  rules_.SetConfiguration(std::move(rules));
}

void PublishHistory::Fail(const std::string& what) {
  Note(what);
  if (problem_.empty()) problem_ = what;
}

void PublishHistory::Note(std::string_view what) const {
  if (!prints_) return;
  const std::chrono::duration<double> time = now().time_since_epoch();
  fmt::print(stderr, "{:7.2f} {}\n", time.count(), what);
}

bool PublishHistory::LostCommits(const std::string& topic, bool ever) const {
  return (ever ? lost_ever_ : lost_in_round_).contains(topic);
}

size_t PublishHistory::OnPublished(const std::string& topic) {
  Message& message = messages_.emplace_back(Message{topic, now()});
  const Duration age = SettingsOf(topic).retain_age;
  if (age != Duration(0)) message.losable = now() + age;
  return messages_.size() - 1;
}

void PublishHistory::OnAcknowledged(size_t number, const core::Position& position) {
  Message& message = messages_[number];
  message.acknowledged = now();
  message.position = position;
  Note(fmt::format("message {} is at {} {:x}-{}", number, message.topic, position.epoch,
                   position.offset));
  if (!positions_.emplace(message.topic, position.epoch, position.offset).second) {
    Fail(fmt::format("L3: message {} has the position of an earlier one", number));
  }
  if (SettingsOf(message.topic).replay != ReplayKind::kDisk) return;
  if (lost_in_round_.contains(message.topic)) return;
  if (epochs_.emplace(message.topic, position.epoch).first->second != position.epoch) {
    Fail(fmt::format("L3: {} has a new epoch at message {}", message.topic, number));
  }
}

void PublishHistory::Excuse(const Affects& affects) {
  for (const std::string& topic : topics_) {
    if (!affects(SettingsOf(topic))) continue;
    lost_in_round_.insert(topic);
    lost_ever_.insert(topic);
    epochs_.erase(topic);
  }
}

void PublishHistory::OnCommitsLost(const Affects& affects) {
  Excuse(affects);
  for (Message& message : messages_) {
    if (affects(SettingsOf(message.topic))) message.losable = std::min(message.losable, now());
  }
}

void PublishHistory::BeginRound() {
  Note("a round begins");
  round_begin_ = messages_.size();
  lost_in_round_.clear();
  had_absent_store_ = false;
}

// ---- what a reader has got

LossLedger::LossLedger(PublishHistory& history, Reader reader)
    : history_(history), reader_(std::move(reader)) {}

void LossLedger::OnOpened() {
  history_.Note(reader_.name + " subscribes");
  returned_at_ = history_.messages().size();
}

void LossLedger::OnConfirmed() {
  if (!confirmed_) confirmed_ = history_.now();
}

void LossLedger::OnMessage(std::string_view payload) {
  const size_t number = std::stoul(std::string(payload));
  history_.Note(fmt::format("{} gets message {}", reader_.name, number));
  delivered_.insert(number);
  if (reader_.acknowledges && history_.messages()[number].losable <= history_.now()) {
    expired_unacknowledged_.insert(number);
  }
  if (returned_at_ && number >= *returned_at_) returned_at_.reset();
}

void LossLedger::OnGap(const core::Gap& gap) {
  history_.Note(fmt::format("{} gets {}", reader_.name, TextOfGap(gap)));
  gaps_.emplace_back(history_.now(), gap);
  if (IsExplained(gap)) return;
  history_.Fail(fmt::format("L2: {} lost nothing, and gets {}", reader_.name, TextOfGap(gap)));
}

bool LossLedger::IsExplained(const core::Gap& gap) const {
  if (resumes_by_time_) return true;
  const bool ever = !reader_.takes_checkpoints;
  const auto concerns = [&](const std::string& topic) {
    return Matches(reader_.filter, topic) && Concerns(gap, topic);
  };
  for (const std::string& topic : history_.topics()) {
    if (concerns(topic) && history_.LostCommits(topic, ever)) return true;
  }
  const auto& messages = history_.messages();
  for (size_t number = 0; number < messages.size(); ++number) {
    const PublishHistory::Message& message = messages[number];
    if (!concerns(message.topic) || message.losable > history_.now()) continue;
    const bool is_recent = ever || number >= history_.round_begin();
    const bool is_lost = !delivered_.contains(number) || expired_unacknowledged_.contains(number);
    if (is_recent && (is_lost || dropped_offsets_)) return true;
    // A forgotten in-memory topic leaves only a summary, which an offset cannot be compared with.
    const bool may_be_forgotten = history_.SettingsOf(message.topic).replay == ReplayKind::kMemory;
    const bool may_be_told = is_recent || awaits_checkpoint_ || !gap.topics.empty();
    if (may_be_forgotten && returned_at_ && may_be_told) return true;
    // A store that the checkpoint lacks cannot tell which of its forgotten topics the reader had.
    if (history_.had_absent_store() && reader_.filter.kind == FilterKind::kWildcard &&
        gap.cause == core::GapCause::kRetention && gap.topics.empty()) {
      return true;
    }
  }
  return false;
}

bool LossLedger::IsOwed(const PublishHistory::Message& message) const {
  if (!message.acknowledged || !Matches(reader_.filter, message.topic)) return false;
  return (reader_.from_earliest ? message.losable : message.published) > *confirmed_;
}

bool LossLedger::IsCovered(const PublishHistory::Message& message) const {
  return std::ranges::any_of(gaps_, [&](const auto& told) {
    const core::Gap& gap = told.second;
    if (told.first < message.losable) return false;
    return gap.topics.empty() || std::ranges::any_of(gap.topics, [&](const core::TopicGap& lost) {
             const core::Position& at = message.position;
             // A group merges the gaps that wait for a worker, and their ranges with them.
             const bool is_range = gap.cause == core::GapCause::kRetention && lost.count != 0 &&
                                   lost.count == lost.to - lost.from;
             const bool is_within =
                 lost.epoch == at.epoch && lost.from <= at.offset && at.offset < lost.to;
             return lost.topic == message.topic && (!is_range || is_within);
           });
  });
}

std::string LossLedger::Lacks() const {
  if (!confirmed_) return fmt::format("L1: the subscription of {} is not confirmed", reader_.name);
  const auto& messages = history_.messages();
  for (size_t number = history_.round_begin(); number < messages.size(); ++number) {
    const PublishHistory::Message& message = messages[number];
    if (!IsOwed(message) || delivered_.contains(number) || IsCovered(message)) continue;
    return fmt::format("L1: {} has neither message {} of {} nor a gap", reader_.name, number,
                       message.topic);
  }
  return "";
}

}  // namespace belfry::sim
