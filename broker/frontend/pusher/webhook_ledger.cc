// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/webhook_ledger.h"

#include <algorithm>
#include <utility>

#include "broker/api/messages.h"
#include "broker/auth/digests.h"

namespace belfry::frontend::pusher {
namespace {

using PostedState = WebhookLedger::PostedState;

PostedState PostedStateOf(bool is_present) {
  return is_present ? PostedState::kPresent : PostedState::kAbsent;
}

}  // namespace

WebhookLedger::WebhookLedger(core::Broker& broker, reactor::Reactor& reactor, std::string_view app,
                             std::function<void()> on_news)
    : broker_(broker),
      topic_(std::string(kLedgerPrefix).append(app)),
      on_news_(std::move(on_news)),
      writer_(broker),
      next_write_(reactor, [this] { Write(); }) {}

void WebhookLedger::Load() {
  if (state_ != State::kInMemory) return;
  state_ = State::kLoading;
  for (const auto& [subject, entry] : entries_) changed_.insert(subject);
  history_.emplace(
      broker_, static_cast<core::History::Reader&>(*this),
      core::History::Request{.topic = topic_,
                             .start = {.at = core::ReplayStart::At::kState, .values = true}});
  history_->Begin();
}

void WebhookLedger::OnRecords(std::span<const core::Parcel> records) {
  api::ForEachMessage(records, [this](const wire::MessageView& message, const auto& /*at*/) {
    if (message.payload.empty()) return;
    const bool is_sure = message.payload.front() == '+' && !is_ahead_;
    std::string subject(message.payload.substr(1));
    if (changed_.contains(subject)) return;
    entries_.try_emplace(std::move(subject),
                         Entry{is_sure ? PostedState::kPresent : PostedState::kUnsure});
  });
}

void WebhookLedger::OnEnd(ErrorCode error) {
  state_ = error == ErrorCode::kNone ? State::kLoaded : State::kInMemory;
  if (!loaded()) {
    is_ahead_ = is_ahead_ || !changed_.empty();
    return changed_.clear();
  }
  epoch_ = 0;
  has_doubt_ = true;
  is_ahead_ = false;
  next_write_.StartOnce(Duration(0));
}

PostedState WebhookLedger::ExpectedState(const std::string& subject) const {
  const auto found = entries_.find(subject);
  if (found == entries_.end()) return PostedState::kAbsent;
  return found->second.queued != 0 ? found->second.next : found->second.posted;
}

std::vector<std::string> WebhookLedger::Subjects() const {
  std::vector<std::string> subjects;
  subjects.reserve(entries_.size());
  for (const auto& [subject, entry] : entries_) subjects.push_back(subject);
  return subjects;
}

uint64_t WebhookLedger::Begin(const std::string& subject, bool is_present) {
  Entry& entry = entries_[subject];
  entry.next = PostedStateOf(is_present);
  if (entry.queued++ == 0) Changed(subject);
  return changes_;
}

void WebhookLedger::End(const std::string& subject, std::optional<PostedState> posted) {
  const auto found = entries_.find(subject);
  if (found == entries_.end() || found->second.queued == 0) return;
  Entry& entry = found->second;
  entry.posted = posted.value_or(entry.posted);
  if (--entry.queued != 0) return;
  has_doubt_ = has_doubt_ || entry.posted != entry.next;
  if (entry.posted == PostedState::kAbsent) entries_.erase(found);
  Changed(subject);
}

void WebhookLedger::Assume(const std::string& subject, bool is_present) {
  Begin(subject, is_present);
  End(subject, PostedStateOf(is_present));
}

void WebhookLedger::Forget(const std::string& subject) {
  if (entries_.erase(subject) != 0) Changed(subject);
}

void WebhookLedger::Changed(const std::string& subject) {
  ++changes_;
  if (state_ == State::kInMemory) {
    is_ahead_ = is_ahead_ || !entries_.contains(subject);
    return;
  }
  changed_.insert(subject);
  if (!writer_.busy() && !next_write_.active()) next_write_.StartOnce(Duration(0));
}

void WebhookLedger::Write() {
  constexpr size_t kBatchMax = 1000;
  if (!loaded() || writer_.busy()) return;
  if (round_.empty()) {
    round_.swap(changed_);
    round_changes_ = changes_;
  }
  if (round_.empty()) {
    stored_ = round_changes_;
    return on_news_();
  }
  for (size_t count = 0; count < kBatchMax && !round_.empty(); ++count) {
    const std::string& subject = *round_.begin();
    std::string value;
    if (const auto found = entries_.find(subject); found != entries_.end()) {
      const bool is_sure =
          found->second.queued == 0 && found->second.posted == PostedState::kPresent;
      value.append(is_sure ? "+" : "?").append(subject);
    }
    writer_.Add({.topic = topic_, .payload = value, .key = auth::Md5Hex(subject), .headers = {}},
                core::Publisher::Trusted());
    round_.erase(round_.begin());
  }
  writer_.Send([this](auto outcomes) { OnWritten(outcomes); });
}

void WebhookLedger::OnWritten(std::span<const core::PublishOutcome> outcomes) {
  if (epoch_ == 0) epoch_ = outcomes.front().position.epoch;
  // In another epoch, the topic has lost its entries.
  const auto is_stored = [this](const core::PublishOutcome& outcome) {
    return outcome.ok() && epoch_ != 0 && outcome.position.epoch == epoch_;
  };
  if (!std::ranges::all_of(outcomes, is_stored)) {
    state_ = State::kInMemory;
    is_ahead_ = true;
    changed_.clear();
    return round_.clear();
  }
  if (round_.empty()) stored_ = round_changes_;
  next_write_.StartOnce(Duration(0));
  on_news_();
}

}  // namespace belfry::frontend::pusher
