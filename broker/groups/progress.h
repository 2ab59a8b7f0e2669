// SPDX-License-Identifier: Apache-2.0
//
// Which messages of its topics a group has done. Workers finish in any order, so a topic has
//
//     done, but for the offsets in `undone` | not read yet
//                                           ^ end
//
// Each stored position is true by itself, whenever it was written. So a write that is lost or late
// repeats messages, and never loses one.
//
// Threads: Confined to the group's reactor.
#pragma once

#include <absl/container/btree_map.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "belfry/v1/groups.pb.h"
#include "broker/core/message/gap.h"
#include "broker/core/replay/replay_start.h"
#include "common/topic/topic_map.h"

namespace belfry::groups {

class Progress {
 public:
  struct Change {
    std::string topic;
    // None: the topic has no position any more.
    std::optional<v1::StoredPosition> position;
  };

  // False: it is malformed.
  bool Load(const std::string& topic, const v1::StoredPosition& stored);
  // Where each topic with a position is read from.
  std::vector<core::ReplayStart::TopicNext> Resume() const;

  // The message was read. Returns how many of its tries have failed; none: it is done already.
  std::optional<uint32_t> OnRead(std::string_view topic, const core::Position& position);
  void OnDone(std::string_view topic, const core::Position& position);
  void OnFailed(std::string_view topic, const core::Position& position, uint32_t tries);
  // Returns the gap without the messages that were done before.
  core::Gap OnGap(core::Gap gap);
  void ForgetAll();

  // Gaps that no worker has got yet, at most one for each cause. False: it has joined another one.
  bool KeepGap(const core::Gap& gap);
  const std::vector<core::Gap>& gaps() const { return gaps_; }
  std::vector<core::Gap> TakeGaps();
  // Since the last call.
  bool TakeChangeOfGaps() { return std::exchange(gaps_changed_, false); }

  bool changed() const { return !changed_.empty() || gaps_changed_; }
  // Of at most so many topics, those that have waited longest first.
  std::vector<Change> TakeChanges(size_t most);
  // Its position is to be stored, or removed, again.
  void MarkChanged(std::string_view topic);

 private:
  struct Topic {
    core::Epoch epoch = 0;
    core::Offset end = 0;
    // With the number of failed tries.
    absl::btree_map<core::Offset, uint32_t> undone{};
  };

  // Null: the position is not in the topic's present log.
  Topic* Find(std::string_view topic, core::Epoch epoch);
  Topic& FindOrBegin(std::string_view topic, const core::Position& first);
  static v1::StoredPosition Store(const Topic& topic);

  TopicMap<Topic> topics_;
  // The same topics, as a set and in their order.
  TopicSet changed_;
  std::vector<std::string> change_order_;
  std::vector<core::Gap> gaps_;
  bool gaps_changed_ = false;
};

}  // namespace belfry::groups
