// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/replay_mirror.h"

namespace belfry::sim {

void ReplayMirror::OnAttached(const core::TopicAttached& attached) {
  Topic& topic = topics_[attached.topic];
  const bool begins = !attached.passed && attached.verdict != core::Verdict::kResumed;
  if (begins) {
    topic.complete = false;
    for (const auto& [key, at] : topic.entries) topic.unconfirmed.insert(key);
  }
  // An empty log sends no values.
  if (attached.values_sent || (begins && attached.head == 0)) {
    for (const std::string& key : std::exchange(topic.unconfirmed, {})) topic.entries.erase(key);
    topic.complete = true;
    Compare(attached.topic, attached.next);
  }
}

void ReplayMirror::OnMessage(const wire::MessageView& message, const core::Position& at) {
  const std::string name(message.topic);
  const std::string key(message.key);
  core::Offset& newest = newest_[{at.epoch, key}];
  if (at.offset < newest) {
    truth_.Fail("V3: " + ReplayTruth::Name(name, at) + " came after offset " +
                std::to_string(newest) + " of the same key");
  }
  newest = at.offset;
  Topic& topic = topics_[name];
  topic.unconfirmed.erase(key);
  if (message.payload.empty()) {
    topic.entries.erase(key);
  } else {
    topic.entries[key] = at;
  }
  if (topic.complete) Compare(name, {at.epoch, at.offset + 1});
}

void ReplayMirror::CheckAtRest(const std::string& name, const core::Position& head) {
  const Topic& topic = topics_[name];
  if (!topic.complete && !topic.entries.empty()) {
    truth_.Fail("V4: the mirror was never told that it has all values of " + name);
  }
  Compare(name, head);
}

void ReplayMirror::Compare(const std::string& name, const core::Position& next) {
  const ReplayValues::Table* const table = values_.TableAt(name, next);
  if (table == nullptr) return;
  ++comparisons_;
  const auto fail = [&](const std::string& key, const char* how) {
    truth_.Fail("V4: before " + ReplayTruth::Name(name, next) + ", the mirror's value of key " +
                key + " is " + how);
  };
  const auto& entries = topics_[name].entries;
  for (const auto& [key, at] : entries) {
    const auto value = table->find(key);
    if (value == table->end()) {
      fail(key, "one that was removed");
    } else if (at != core::Position{next.epoch, value->second.offset}) {
      fail(key, "not the latest");
    }
  }
  for (const auto& [key, value] : *table) {
    // An expired value is not sent, even before its removal is in the log.
    if (!entries.contains(key) && !values_.HasExpired(value)) fail(key, "missing");
  }
}

}  // namespace belfry::sim
