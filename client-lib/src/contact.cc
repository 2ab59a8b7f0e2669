// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/contact.h"

#include <algorithm>
#include <utility>

namespace belfry::client {
namespace {

// The broker drops a session after three silent heartbeat intervals. The broker last heard from
// this client at most one interval before this client last heard from the broker.
constexpr int kConfirmedIntervals = 2;
constexpr Duration kMovePatienceMax = std::chrono::minutes(5);
// Limits for one ping: the protocol's maximum number of topics, and a size that any broker accepts.
constexpr size_t kQuestionsMax = 1000;
constexpr size_t kQuestionBytesMax = size_t{32} << 10;

}  // namespace

std::vector<Contact::Danger> Contact::InDanger(Instant now) const {
  std::vector<Danger> found;
  if (now < danger_) return found;
  for (const auto& [topic, danger] : topics_) {
    if (now >= danger) found.push_back({topic, now - std::max(danger, danger_)});
  }
  return found;
}

Duration Contact::DangerOf(const std::string& topic, Instant now) const {
  const auto found = topics_.find(topic);
  if (found == topics_.end()) return Duration(0);
  return std::max(now - std::max(found->second, danger_), Duration(0));
}

void Contact::Add(const std::string& topic) {
  if (topics_.try_emplace(topic).second && partitioned()) to_ask_.push_back(topic);
}

void Contact::Remove(const std::string& topic) {
  topics_.erase(topic);
  if (topics_.empty()) OnAllConfirmed();
}

// ---- the session

void Contact::OnWelcome(Instant now, Duration heartbeat, bool partitioned) {
  confirmed_for_ = kConfirmedIntervals * heartbeat;
  SetPartitioned(now, partitioned);
}

void Contact::OnHeartbeat(Instant now, const v1::Heartbeat& heartbeat) {
  SetPartitioned(now, heartbeat.partitioned());
  auto asked = asked_.extract(heartbeat.nonce());
  if (asked.empty()) return;
  std::vector<std::string>& topics = asked.mapped();
  for (const uint32_t index : heartbeat.unreachable()) {
    if (index < topics.size()) topics[index].clear();
  }
  for (const std::string& topic : topics) Confirm(topic, now);
}

void Contact::SetPartitioned(Instant now, bool partitioned) {
  const State next = partitioned ? State::kPartitioned : State::kConnected;
  if (std::exchange(state_, next) != next) AskAgain();
  OnFrame(now);
}

void Contact::OnFrame(Instant now) {
  if (state_ == State::kConnected) danger_ = now + confirmed_for_;
}

void Contact::Confirm(const std::string& topic, Instant now) {
  const auto found = topics_.find(topic);
  if (found != topics_.end() && partitioned()) found->second = now + confirmed_for_;
}

void Contact::OnEnd(Instant now) {
  state_ = State::kDisconnected;
  danger_seen_.reset();
  to_ask_.clear();
  asked_.clear();
  danger_ = std::min(danger_, now);
  for (auto& [topic, danger] : topics_) danger = std::min(danger, now);
}

// ---- pings

void Contact::AskAgain() {
  to_ask_.clear();
  if (!partitioned()) return;
  for (const auto& [topic, danger] : topics_) to_ask_.push_back(topic);
}

void Contact::AddQuestions(v1::Ping& ping) {
  if (to_ask_.empty()) return;
  std::vector<std::string>& asked = asked_[ping.nonce()];
  for (size_t bytes = 0;
       !to_ask_.empty() && asked.size() < kQuestionsMax && bytes < kQuestionBytesMax;) {
    bytes += to_ask_.back().size();
    ping.add_topics(to_ask_.back());
    asked.push_back(std::move(to_ask_.back()));
    to_ask_.pop_back();
  }
}

// ---- moving

std::optional<std::string> Contact::CheckMove(Instant now) {
  if (state_ == State::kDisconnected) return std::nullopt;
  std::vector<Danger> in_danger = InDanger(now);
  if (in_danger.empty()) {
    OnAllConfirmed();
    return std::nullopt;
  }
  if (!danger_seen_) danger_seen_ = now;
  if (now - *danger_seen_ < patience_) return std::nullopt;
  return std::move(in_danger.front().topic);
}

void Contact::OnMove() { patience_ = std::min(2 * patience_, kMovePatienceMax); }

void Contact::OnAllConfirmed() {
  danger_seen_.reset();
  patience_ = kFirstPatience;
}

}  // namespace belfry::client
