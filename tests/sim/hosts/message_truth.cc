// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/hosts/message_truth.h"

#include <algorithm>

namespace belfry::sim {

MessageTruth::Id MessageTruth::Id::Parse(std::string_view text) {
  const size_t space = text.find(' ');
  return {std::string(text.substr(0, space)), std::stoull(std::string(text.substr(space + 1)))};
}

void MessageTruth::NoteAcknowledged(const Id& id, bool replicated) {
  acknowledged_.insert(id);
  if (replicated || !all_replicated_) return;
  Fail(fmt::format("message {} is acknowledged from one disk", id.Text()));
}

void MessageTruth::NoteFailed(const Id& id) {
  failed_.insert(id);
  if (stored_.contains(id)) Fail(fmt::format("message {} has failed, and is stored", id.Text()));
}

void MessageTruth::NoteRead(const std::string& topic, uint64_t offset, const Id& id) {
  std::vector<Id>& log = logs_[topic];
  if (offset < log.size()) {
    if (log[offset] == id) return;
    return Fail(fmt::format("readers get the messages {} and {} at offset {} of {}",
                            log[offset].Text(), id.Text(), offset, topic));
  }
  if (!stored_.insert(id).second) Fail(fmt::format("message {} is stored twice", id.Text()));
  if (failed_.contains(id)) NoteFailed(id);
  const auto is_later = [&](const Id& other) { return other.client == id.client && other > id; };
  if (std::ranges::any_of(log, is_later)) {
    Fail(fmt::format("message {} is stored behind a later one in {}", id.Text(), topic));
  }
  log.push_back(id);
}

std::string MessageTruth::Lacks(const Lengths& read) const {
  for (const Id& id : acknowledged_) {
    if (!stored_.contains(id)) return fmt::format("the acknowledged message {}", id.Text());
  }
  for (const auto& [topic, log] : logs_) {
    const auto length = read.find(topic);
    if (length == read.end() || length->second < log.size()) return "the end of " + topic;
  }
  return "";
}

}  // namespace belfry::sim
