// SPDX-License-Identifier: Apache-2.0
//
// What everybody in a replay run has said about positions: the first word counts, and whoever says
// otherwise breaks an invariant. The first violation of the run is kept.
//
// Threads: Confined to its run.
#pragma once

#include <charconv>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "broker/core/message/position.h"
#include "common/wire/message_view.h"

namespace belfry::sim {

class ReplayTruth {
 public:
  void Fail(const std::string& what) {
    if (!violation_) violation_ = what;
  }
  const std::optional<std::string>& violation() const { return violation_; }

  // The message with this label (each is unique in the run) stands there.
  void Says(const std::string& topic, const core::Position& at, std::string_view bytes) {
    const std::string payload = Brief(bytes);
    const auto [place, is_new] = payloads_.emplace(std::tuple(topic, at.epoch, at.offset), payload);
    if (!is_new && place->second != payload) {
      Fail("I3: " + Name(topic, at) + " is '" + place->second + "' and '" + payload + "'");
    }
    const auto [known, first] = positions_.emplace(std::pair(payload, at.epoch), at.offset);
    if (!first && known->second != at.offset) {
      Fail("I4: '" + payload + "' stands twice in " + topic + ", at " +
           std::to_string(known->second) + " and " + std::to_string(at.offset));
    }
  }
  // What is known of this log from that offset on: visit(core::Offset, const std::string& key).
  template <class Visit>
  void ForEach(const std::string& topic, core::Epoch epoch, core::Offset from,
               Visit&& visit) const {
    for (auto at = payloads_.lower_bound(std::tuple(topic, epoch, from)); at != payloads_.end();
         ++at) {
      const auto& [name, log, offset] = at->first;
      if (name != topic || log != epoch) return;
      visit(offset, KeyOf(at->second));
    }
  }
  static constexpr std::string_view kLabelHeader = "label";
  static constexpr std::string_view kExpiryLabel = "expiry";
  // What identifies a message: its payload, or a header if the payload is a sum or empty. The log's
  // own removals of expired values have neither.
  static std::string LabelOf(const wire::MessageView& message, const core::Position& at) {
    std::string label(message.payload);
    message.headers.ForEach([&](const wire::HeaderView& header) {
      if (header.key == kLabelHeader) label = header.value;
    });
    if (!label.empty()) return label;
    return std::string(kExpiryLabel) + std::to_string(at.offset) + "." + std::string(message.key);
  }
  // Each label has the number of its publisher, a dot, and its own: "1.42".
  static std::string KeyOf(std::string_view payload) {
    constexpr unsigned kKeys = 4;
    unsigned number = 0;
    const std::string_view digits = payload.substr(payload.find('.') + 1);
    std::from_chars(digits.data(), digits.data() + digits.size(), number);
    return std::to_string(number % kKeys);
  }
  static std::string Name(const std::string& topic, const core::Position& at) {
    return topic + "@" + std::to_string(at.epoch) + ":" + std::to_string(at.offset);
  }

 private:
  // Long payloads fill queues; kept as they are, they would take most of a run's time.
  static std::string Brief(std::string_view payload) {
    constexpr size_t kKept = 32;
    if (payload.size() <= kKept) return std::string(payload);
    return std::string(payload.substr(0, kKept)) + "... of " + std::to_string(payload.size()) +
           " bytes, hash " + std::to_string(std::hash<std::string_view>()(payload));
  }

  std::optional<std::string> violation_;
  std::map<std::tuple<std::string, core::Epoch, core::Offset>, std::string> payloads_;
  std::map<std::pair<std::string, core::Epoch>, core::Offset> positions_;
};

}  // namespace belfry::sim
