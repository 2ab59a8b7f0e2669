// SPDX-License-Identifier: Apache-2.0
//
// What a topic is held to, wherever its log is:
//
//     the topic has one log: one epoch, and no offset is given to two messages
//     each acknowledged message is at its offset, and no message is stored twice
//     the messages of a producer are in the order of their sequences
//     the values of the keys are those that follow from the log
//
// Threads: Confined. Errors: each check returns what is wrong; empty: nothing.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/core/replay/message_log.h"

namespace belfry::sim {

class TopicTruth {
 public:
  // The producer and the sequence determine the message. One in four removes the value of its key.
  static Ref<core::Record> MessageOf(const std::string& topic, char producer, uint64_t sequence);

  size_t acknowledged() const { return offsets_.size(); }
  std::string Acknowledge(char producer, uint64_t sequence, core::Position position);
  // Reads the log, which has to have all that was acknowledged. A log that refuses reads passes.
  std::string Check(const Ref<const core::ReplayTopic>& log) const;

 private:
  using Id = std::pair<char, uint64_t>;

  core::Epoch epoch_ = 0;
  std::map<Id, core::Offset> offsets_;
};

}  // namespace belfry::sim
