// SPDX-License-Identifier: Apache-2.0
//
// What was lost at one place of a lane, and how much of it. Losses are added until the gap is told:
// up to 64 topics with exact counts, beyond that one exact total, so that its memory
// is bounded however long nobody listens.
//
// Threads: a value; Confined to whoever holds it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/message/position.h"

namespace belfry::core {

// The same numbers as belfry.v1.GapCause.
enum class GapCause : uint8_t {
  kOverflow = 0,
  kReconnect = 1,
  kPeerLink = 2,
  kRetention = 3,
  kMemory = 4,
  kTopicReset = 5,
  kDamaged = 6,
};

struct TopicGap {
  std::string topic;
  uint64_t count = 0;
  // In replay lanes: the log and what is missing of it, [from, to).
  Epoch epoch = 0;
  Offset from = 0;
  Offset to = 0;
  // Of a reset, see ReplayStart::continues: the new epoch, and where the old one ends in it.
  Position continued{};
};

struct Gap {
  static constexpr size_t kTopicsMax = 64;

  GapCause cause = GapCause::kOverflow;
  // Empty when there were more topics than can be told, or when nothing is known about them.
  std::vector<TopicGap> topics{};
  uint64_t count = 0;
  bool count_known = true;
  // Whether all lost messages were published on redis.upstream. Not sent to clients.
  bool from_upstream = false;
  // Whether all lost messages belong to topics with replicas.
  bool of_replicated_topics = false;

  static Gap OfUnknownCount(GapCause cause) { return Gap{cause, {}, 0, false}; }

  // What retention took from a cursor.
  static Gap OfRetention(std::string_view topic, Epoch epoch, Offset from, Offset to);
  // What cannot be read any more.
  static Gap OfDamage(std::string_view topic, Epoch epoch, Offset from, Offset to);
  // Retention may have taken something before `to`, and nobody knows how much.
  static Gap OfUnknownRetention(std::string_view topic, Epoch epoch, Offset to);
  // The log in which a cursor stood is gone.
  static Gap OfReset(std::string_view topic, Epoch epoch, Offset from);

  bool empty() const { return count == 0 && count_known; }
  // `count` more messages of this topic are lost here.
  void Add(std::string_view topic, uint64_t count);
  // The reader wants only some of the messages, and how many of those were lost is unknown.
  void ForgetCounts();
  // What another gap of the same cause and place tells, too.
  void Merge(const Gap& other);
};

}  // namespace belfry::core
