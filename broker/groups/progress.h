// SPDX-License-Identifier: Apache-2.0
//
// Tracks which messages a consumer group has acknowledged, and the failed attempts and backoffs of
// the others. Workers finish in any order, so the position in a topic has holes:
//
//     acknowledged, except the offsets in `undone` | not read yet
//                                                  ^ end
//
// Each stored position is valid by itself, whenever it was written. A lost or late write therefore
// causes redelivery, never loss. A position with many holes keeps its older part in *pages* of 256
// offsets, and only the changed pages are written with it.
//
// Threads: Confined to the group's reactor.
#pragma once

#include <absl/container/btree_map.h>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "belfry/v1/groups.pb.h"
#include "broker/core/message/gap.h"
#include "broker/core/replay/replay_start.h"
#include "common/topic/topic_map.h"

namespace belfry::groups {

// The pseudo-topic under which Progress tracks the dead letters that RetryReader redelivers.
inline constexpr std::string_view kRetryTopic = "$retry";
// The same for PickedReader. This position holds only attempts, and StoredGroup.picked_letters says
// which letters are unacknowledged.
inline constexpr std::string_view kPickedTopic = "$picked";

class Progress {
 public:
  // What GroupStore must write for one topic.
  struct Change {
    std::string topic;
    // Empty if the topic's stored position must be deleted.
    std::optional<v1::StoredPosition> position;
    // Changed pages by page number. An empty value deletes the page.
    std::map<uint64_t, std::optional<v1::StoredPosition>> pages{};
  };

  // A delivery attempt in flight. See StoredPosition.Attempt and Holder.
  struct Attempt {
    uint64_t receipt = 0;
    std::string mailbox{};
    bool pulled = false;
    bool sends_inventory = false;
    bool prefetched = false;
    int64_t sent_unix_ms = 0;
    int64_t extended_until_unix_ms = 0;
  };

  // Restores a topic's position. Returns false if `stored` is malformed.
  bool Load(const std::string& topic, const v1::StoredPosition& stored);
  // Restores a page; call Load first. Returns false if the page is malformed or does not belong to
  // the topic's position.
  bool LoadPage(std::string_view topic, uint64_t page, const v1::StoredPosition& stored);
  // Returns where reading resumes in each topic: at its first unacknowledged or unread message.
  std::vector<core::ReplayStart::TopicNext> Resume() const;
  std::optional<core::Position> ResumeOf(std::string_view topic) const;

  // Records that a message was read. Returns its number of failed attempts, or nullopt if it is
  // already acknowledged.
  std::optional<uint32_t> OnRead(std::string_view topic, const core::Position& position);
  // Makes a message unacknowledged wherever it lies, and keeps its attempts if it has any.
  void Reopen(std::string_view topic, const core::Position& position);
  void OnDone(std::string_view topic, const core::Position& position);
  // Records a message's failed attempts and the end of its backoff. Zero means no backoff.
  void OnFailed(std::string_view topic, const core::Position& position, uint32_t tries,
                int64_t due_unix_ms = 0);
  int64_t DueOf(std::string_view topic, const core::Position& position);
  // Stores who has an unacknowledged message, until ClearAttempt, OnDone or OnFailed.
  void SetAttempt(std::string_view topic, const core::Position& position, Attempt attempt);
  void ClearAttempt(std::string_view topic, const core::Position& position);
  // Returns null if the message has no stored attempt.
  const Attempt* AttemptOf(std::string_view topic, const core::Position& position);
  using AttemptVisitor =
      std::function<void(const std::string& topic, const core::Position&, const Attempt&)>;
  void ForEachAttempt(const AttemptVisitor& visit) const;
  // Moves past the lost messages. Returns `gap` without counting those already acknowledged.
  core::Gap OnGap(core::Gap gap);
  // Moves a position from epoch `old` to the epoch of `next`. The new log has the same messages as
  // the old one before `next.offset`.
  void Continue(std::string_view topic, core::Epoch old, const core::Position& next);
  void Forget(std::string_view topic);
  // Records that checkpoint number `checkpoint` has dropped the topic. Unless the topic is read
  // again, ForgetDropped with this or a later number forgets it once all its messages are
  // acknowledged.
  void Drop(std::string_view topic, uint64_t checkpoint);
  void ForgetDropped(uint64_t checkpoint);
  // Returns the topic's first unacknowledged message if its epoch is not `epoch`.
  std::optional<core::Position> FirstUnacknowledgedOfOtherEpoch(std::string_view topic,
                                                                core::Epoch epoch) const;
  // Forgets all positions except those of dead letters.
  void ForgetAll();

  // Keeps a gap until a worker acknowledges it. Returns false if it was merged into an unsent gap
  // with the same cause.
  bool KeepGap(const core::Gap& gap);
  // Returns whether a gap was kept or merged since the last call.
  bool TakeNewLoss() { return std::exchange(has_new_loss_, false); }
  bool has_gaps() const { return !sent_gaps_.empty() || !unsent_gaps_.empty(); }
  // Returns all unacknowledged gaps.
  std::vector<core::Gap> gaps() const;
  // Returns the same gaps until OnGapsDone. Later gaps wait for that.
  const std::vector<core::Gap>& GapsToSend();
  // Counts a delivery attempt of GapsToSend, and returns its number. The count is not stored.
  uint32_t CountGapAttempt() { return ++gap_attempts_; }
  void OnGapsDone();
  // Returns whether gaps() has changed since the last call.
  bool TakeChangeOfGaps() { return std::exchange(gaps_changed_, false); }

  bool changed() const { return !changed_.empty() || gaps_changed_; }
  // Counts the topics whose positions must be stored or deleted.
  size_t changes() const { return change_order_.size(); }
  // Marks each topic as changed that has unacknowledged messages and no stored position.
  void MarkUnstored();
  // Removes and returns the changes of at most `most` topics, oldest first.
  std::vector<Change> TakeChanges(size_t most);
  // Marks the topic's position, and `page` if given, to be stored or deleted.
  void MarkChanged(std::string_view topic, std::optional<uint64_t> page = std::nullopt);

 private:
  struct UnacknowledgedMessage {
    uint32_t failed_attempts = 0;
    int64_t due_unix_ms = 0;
  };
  struct Topic {
    core::Epoch epoch = 0;
    core::Offset end = 0;
    // Holes before this offset are stored in pages.
    core::Offset paged_until = 0;
    // After Continue, the previous epoch and its end. The dispatcher may still hold its messages.
    core::Position former{};
    absl::btree_map<core::Offset, UnacknowledgedMessage> undone{};
    // For some offsets of `undone`.
    absl::btree_map<core::Offset, Attempt> attempts{};
    // True once a position of this topic has been loaded or handed out by TakeChanges.
    bool is_stored = false;
  };

  // Returns null if the topic is unknown, or `position` is not in its current log.
  Topic* Find(std::string_view topic, const core::Position& position);
  Topic& FindOrBegin(std::string_view topic, const core::Position& first);
  void MarkOffset(std::string_view name, const Topic& topic, core::Offset offset);
  void MarkPages(std::string_view name, const Topic& topic, core::Offset from, core::Offset to);
  static bool Decode(const v1::StoredPosition& stored, core::Offset from, Topic& topic);
  static void DecodeAttempts(const v1::StoredPosition& stored, Topic& topic);
  static void EncodeAttempts(const Topic& topic, core::Offset from, core::Offset to,
                             v1::StoredPosition& stored);
  // Encodes the unacknowledged offsets in [from, to), after one range [first, from) that stands for
  // the paged part.
  static v1::StoredPosition Encode(const Topic& topic, core::Offset first, core::Offset from,
                                   core::Offset to);
  // Encodes the topic's position. If it is too large, moves older holes to pages and adds their
  // numbers to `pages`.
  static v1::StoredPosition Store(Topic& topic, std::set<uint64_t>& pages);

  TopicMap<Topic> topics_;
  // Dropped topics, each with the number of the checkpoint that dropped it.
  TopicMap<uint64_t> dropped_;
  // Changed topics with their changed pages, and the same topics in the order of their first
  // change.
  TopicMap<std::set<uint64_t>> changed_;
  std::vector<std::string> change_order_;
  std::vector<core::Gap> sent_gaps_;
  std::vector<core::Gap> unsent_gaps_;
  uint32_t gap_attempts_ = 0;
  bool gaps_changed_ = false;
  bool has_new_loss_ = false;
};

}  // namespace belfry::groups
