// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/session_moves/live_truth.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <limits>
#include <sstream>
#include <utility>

#include "common/check.h"
#include "common/wire/message_view.h"

namespace belfry::sim {
namespace {

std::string StreamOf(const LiveTruth::Message& message) {
  if (message.publisher.empty()) return "the log of " + message.topic;
  return fmt::format("{}/{} on {}", message.publisher, message.session, message.topic);
}

}  // namespace

LiveTruth::Message LiveTruth::Message::Of(const core::Record& record) {
  Message message{std::string(record.topic()), "", 0, record.position().offset};
  if (record.has_position()) return message;
  wire::MessageView view;
  BELFRY_CHECK(wire::MessageView::Parse(record.bytes(), &view));
  std::istringstream(std::string(view.payload)) >> message.publisher >> message.session >>
      message.number;
  return message;
}

void LiveTruth::Fail(const std::string& what) {
  Note(what);
  if (problem_.empty()) problem_ = what;
}

void LiveTruth::Note(const std::string& what) {
  static const bool kPrints = std::getenv("BELFRY_SIM_LOG") != nullptr;
  if (kPrints) fmt::print(stderr, "{}\n", what);
}

std::string LiveTruth::Publish(const std::string& publisher, uint64_t session,
                               const std::string& topic) {
  Stream& stream = streams_[StreamOf({topic, publisher, session})];
  stream.topic = topic;
  return fmt::format("{} {} {}", publisher, session, stream.published++);
}

uint64_t LiveTruth::Commit(const std::string& topic) {
  Stream& stream = streams_[StreamOf({topic, ""})];
  stream.topic = topic;
  return stream.published++;
}

void LiveTruth::SetServed(const std::string& topic, bool is_served) {
  served_.erase(topic);
  if (is_served) served_.insert(topic);
}

void LiveTruth::OnCounted(const std::string& topic, uint32_t subscribers) {
  if (is_calm_ && subscribers == 0 && served_.contains(topic)) Fail("nobody there: on " + topic);
}

void LiveTruth::Reader::OnConfirmed() {
  if (std::exchange(is_confirmed_, true)) return;
  for (const auto& [name, stream] : truth_->streams_) places_[name].earlier = stream.published;
}

void LiveTruth::Reader::OnMessage(const Message& message) {
  ++truth_->delivered_;
  const std::string stream = StreamOf(message);
  Place& place = places_[stream];
  const auto seen = [&] {
    return fmt::format("{} gets {} of {}, and expects {}", name_, message.number, stream,
                       place.next);
  };
  Note(seen());
  const bool is_unknown_log = !place.has_any && !truth_->streams_.contains(stream);
  if (place.has_any && message.number < place.next) truth_->Fail("repeat: " + seen());
  if (!is_unknown_log && message.number > std::max({place.next, place.covered, place.earlier})) {
    if (!message.publisher.empty() || truth_->is_calm_) truth_->Fail("silent loss: " + seen());
    awaited_gap_ = seen();
  }
  place = {.next = message.number + 1,
           .covered = message.number < place.earlier ? place.covered : 0,
           .earlier = place.earlier,
           .has_any = true};
  uint64_t& last_session = last_sessions_[message.publisher + " " + message.topic];
  if (std::exchange(last_session, message.session) > message.session && truth_->is_calm_) {
    truth_->Fail("reordering: " + seen());
  }
}

void LiveTruth::Reader::OnGap() {
  ++truth_->gaps_;
  if (truth_->is_calm_) truth_->Fail("needless gap: for " + name_);
  awaited_gap_.clear();
  for (auto& [name, place] : places_) place.covered = std::numeric_limits<uint64_t>::max();
  for (const auto& [name, stream] : truth_->streams_) places_[name].covered = stream.published;
}

void LiveTruth::Reader::CheckEnd() {
  if (!is_confirmed_) return truth_->Fail("stuck: no confirmation for " + name_);
  if (!awaited_gap_.empty()) truth_->Fail("silent loss: " + awaited_gap_);
  for (const auto& [name, stream] : truth_->streams_) {
    const Place& place = places_[name];
    if (!Matches(filter_, stream.topic) ||
        std::max({place.next, place.covered, place.earlier}) >= stream.published) {
      continue;
    }
    truth_->Fail(fmt::format("silent loss: {} lacks {} from {} on", name_, name, place.next));
  }
}

}  // namespace belfry::sim
