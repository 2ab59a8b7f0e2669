// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/session_moves/moving_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/core/session/standbys.h"

namespace belfry::sim {

bool MovingClient::is_idle() const {
  return phase_ == Phase::kLive && up_.empty() && down_.empty() &&
         std::ranges::all_of(wanted_, [](const auto& each) { return each.second.is_confirmed; });
}

// ---- the application

uint32_t MovingClient::Subscribe(Filter filter, core::OverflowPolicy policy) {
  const std::string name = fmt::format("{} on {}", name_, filter.text);
  wanted_.emplace(++last_id_, Wanted{{truth_, name, std::move(filter)}, policy});
  if (phase_ == Phase::kLive) SendSubscribe(last_id_);
  return last_id_;
}

void MovingClient::Unsubscribe(uint32_t id) {
  wanted_.erase(id);
  if (phase_ == Phase::kLive) up_.emplace_back([this, id] { session_->Unsubscribe(id); });
}

void MovingClient::Publish(const std::string& topic) {
  if (phase_ != Phase::kLive) return;
  up_.emplace_back([this, topic, number = sessions_, sequence = ++sequence_] {
    const std::string payload = truth_.Publish(name_, number, topic);
    truth_.OnCounted(topic, session_->Publish(test::Message(topic, payload), sequence).subscribers);
  });
}

void MovingClient::CheckEnd() {
  for (auto& [id, wanted] : wanted_) wanted.reader.CheckEnd();
}

// ---- the network

bool MovingClient::StepUp() {
  if (phase_ == Phase::kAway) return dials_ && Dial();
  if (up_.empty() || on_release_ != nullptr) return false;
  const Frame frame = std::move(up_.front());
  up_.pop_front();
  const bool has_ended = phase_ != Phase::kOpening && (session_ == nullptr || session_->retired());
  if (!has_ended) frame();
  return true;
}

bool MovingClient::StepDown() {
  if (down_.empty()) return false;
  const Frame frame = std::move(down_.front());
  down_.pop_front();
  if (session_ != nullptr) session_->Touch();
  frame();
  return true;
}

void MovingClient::Break(bool parks) {
  if (phase_ == Phase::kAway) return;
  if (parks && session_ != nullptr) broker_->Park(std::move(session_));
  if (phase_ != Phase::kLeaving && random_.OneIn(2)) preferred_ = node_id_;
  OnEnd();
}

// ---- the library's end

bool MovingClient::Dial() {
  std::vector<std::string> serving;
  for (const auto& [id, node] : cluster_.nodes) {
    const bool is_preferred = id == preferred_ && node->mesh->ready();
    if (is_preferred) serving = {id};
    if (is_preferred) break;
    if (node->mesh->membership().service().clients()) serving.push_back(id);
  }
  if (serving.empty()) return false;
  node_id_ = serving[random_.Below(serving.size())];
  preferred_.clear();
  phase_ = Phase::kOpening;
  up_.emplace_back([this, token = token_, frames = frames_] { OnHello(token, frames); });
  return true;
}

void MovingClient::OnWelcome(bool is_resumed, std::string token) {
  LiveTruth::Note(fmt::format("{} {} at {}", name_, is_resumed ? "resumes" : "begins", node_id_));
  phase_ = Phase::kLive;
  token_ = std::move(token);
  if (!is_resumed) {
    frames_ = 0;
    ++sessions_;
  }
  for (auto& [id, wanted] : wanted_) {
    wanted.is_confirmed = wanted.is_confirmed && is_resumed;
    if (!wanted.is_confirmed) SendSubscribe(id);
  }
}

void MovingClient::SendSubscribe(uint32_t id) {
  const Wanted& wanted = wanted_.at(id);
  up_.emplace_back([this, id, filter = wanted.reader.filter(), policy = wanted.policy] {
    session_->Subscribe(id, filter, policy);
  });
}

void MovingClient::OnSubscribed(uint32_t id) {
  const auto found = wanted_.find(id);
  if (found == wanted_.end()) return;
  Wanted& wanted = found->second;
  LiveTruth::Note(fmt::format("{} on {} is confirmed", name_, wanted.reader.filter().text));
  wanted.is_confirmed = true;
  // What was lost before its first confirmation does not concern a subscription.
  if (std::exchange(wanted.is_owed_gap, false) && wanted.since != 0) wanted.reader.OnGap();
  if (wanted.since == 0) wanted.since = sessions_;
  wanted.reader.OnConfirmed();
  if (wanted.reader.filter().text == name_) truth_.SetServed(name_, true);
}

void MovingClient::OnMessage(uint32_t lane, const LiveTruth::Message& message) {
  for (auto& [id, wanted] : wanted_) {
    const bool is_in_lane = wanted.is_confirmed && static_cast<uint32_t>(wanted.policy) == lane;
    if (is_in_lane && Matches(wanted.reader.filter(), message.topic))
      wanted.reader.OnMessage(message);
  }
}

void MovingClient::OnGap(uint32_t lane, const core::Gap& gap) {
  LiveTruth::Note(fmt::format("{} gets a gap of cause {} in lane {}", name_,
                              static_cast<int>(gap.cause), lane));
  for (auto& [id, wanted] : wanted_) {
    const auto matches = [&filter = wanted.reader.filter()](const core::TopicGap& lost) {
      return Matches(filter, lost.topic);
    };
    if (static_cast<uint32_t>(wanted.policy) != lane) continue;
    if (!gap.topics.empty() && std::ranges::none_of(gap.topics, matches)) continue;
    if (!wanted.is_confirmed) {
      wanted.is_owed_gap = true;
    } else if (gap.cause != core::GapCause::kReconnect || wanted.since != sessions_) {
      wanted.reader.OnGap();
    }
  }
}

void MovingClient::OnGoAway(const std::string& address) {
  LiveTruth::Note(fmt::format("{} is sent to '{}'", name_, address));
  if (phase_ != Phase::kLive || std::exchange(ignores_go_away_, false)) return;
  phase_ = Phase::kLeaving;
  PreferAddress(address);
  if (std::exchange(misses_target_, false)) preferred_.clear();
  up_.emplace_back([this] {
    session_.reset();
    down_.emplace_back([this] { OnEnd(); });
  });
}

void MovingClient::PreferAddress(const std::string& address) {
  for (const auto& [id, node] : cluster_.nodes) {
    if (node->address == address) preferred_ = id;
  }
}

void MovingClient::OnEnd() {
  session_.reset();
  on_release_.reset();
  up_.clear();
  down_.clear();
  node_id_.clear();
  phase_ = Phase::kAway;
}

// ---- the broker's end

void MovingClient::OnHello(const std::string& token, uint64_t frames) {
  test::HandDrivenNode& node = cluster_.nodes.at(node_id_)->core;
  const core::SessionDirectory::Client client{"", name_, 1, token};
  const auto place = token.empty() ? std::nullopt : node.node.sessions.FindToResume(client);
  broker_ = &node.broker(place           ? place->reactor
                         : token.empty() ? random_.Below(node.brokers.size())
                                         : core::Standbys::ReactorOf(node.node, token, false));
  on_release_ = std::make_shared<std::function<void()>>([=, this] { OnHello(token, frames); });
  if (!place && broker_->standbys().Await(client, on_release_)) return;
  on_release_.reset();
  if (place) session_ = broker_->Claim(place->session, frames);
  const bool is_resumed = session_ != nullptr;
  if (!is_resumed) {
    ErrorCode refused = ErrorCode::kNone;
    session_ = broker_->Open(*this,
                             {.client_id = name_,
                              .incarnation = 1,
                              .resume_token = fmt::format("{} {}", name_, ++tokens_),
                              .reconnected = !token.empty(),
                              .cuts_through = tokens_ % 2 == 0,
                              .last_token = token,
                              .last_frames = frames},
                             &refused);
    BELFRY_CHECK(session_ != nullptr);
  }
  down_.emplace_back(
      [this, is_resumed, next = session_->options().resume_token] { OnWelcome(is_resumed, next); });
  if (is_resumed) session_->Attach(*this, frames, broker_->now());
  if (broker_->leaving() != ErrorCode::kNone) broker_->AskToLeave(*session_);
}

void MovingClient::SendNumbered(Frame frame) {
  down_.emplace_back([this, frame = std::move(frame)] {
    ++frames_;
    frame();
  });
}

void MovingClient::SendSubscribeResults(std::span<const core::SubscribeResult> results) {
  SendNumbered([this, all = std::vector(results.begin(), results.end())] {
    for (const core::SubscribeResult& result : all) {
      if (result.error != ErrorCode::kNone) truth_.Fail("stuck: a subscription is refused");
      if (result.verdict != core::Verdict::kRemoved) OnSubscribed(result.id);
    }
  });
}

void MovingClient::SendDeliver(uint32_t lane, std::span<const core::Parcel> parcels) {
  std::vector<LiveTruth::Message> messages;
  core::ForEachRecord(parcels, [&messages](const core::Record& record) {
    messages.push_back(LiveTruth::Message::Of(record));
  });
  SendNumbered([this, lane, messages] {
    for (const LiveTruth::Message& message : messages) OnMessage(lane, message);
  });
}

void MovingClient::SendGap(uint32_t lane, const core::Gap& gap) {
  SendNumbered([this, lane, gap] { OnGap(lane, gap); });
}

void MovingClient::SendAwayTo(ErrorCode /*reason*/, const std::string& address) {
  if (std::exchange(loses_last_frames_, false)) {
    down_.emplace_front([this, address] {
      PreferAddress(address);
      OnEnd();
    });
  }
  down_.emplace_back([this, address] { OnGoAway(address); });
}

void MovingClient::Close(ErrorCode /*reason*/) {
  down_.emplace_back([this] { OnEnd(); });
}

}  // namespace belfry::sim
