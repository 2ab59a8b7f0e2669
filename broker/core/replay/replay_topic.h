// SPDX-License-Identifier: Apache-2.0
//
// The log of one topic in one epoch, as all who use it see it: publishers append to it by this
// handle, cursors read by it, operators look at its numbers. The log itself is behind MessageLog.
//
//     floor                         head
//     | kept, every offset readable | next offset to be given |
//
// A topic that is deleted, or that loses its log, leaves a dead handle behind; a new log of the
// same topic is another object with another epoch. A log that its store has forgotten leaves a dead
// handle, too, which still describes it: empty, at its head. On disk, the topic's next log is
// another object with the same epoch.
//
// Threads: Thread-safe; only its log changes it. Ownership: counted by Ref; the log outlives it.
// Units: offsets, bytes as stored.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/message/position.h"
#include "broker/core/replay/topic_settings.h"
#include "common/ref_counted.h"

namespace belfry::core {

class MessageLog;

// What retention has removed of a log, as far as that is known.
struct Removed {
  // When a message was stored: in which commit, and at what time.
  struct Stored {
    uint64_t commit = 0;
    // µs since the Unix epoch.
    uint64_t time_unix_us = 0;
  };
  // The log's first message. Commit 0: unknown.
  Stored first{};
  // The last one that is gone, or one that was stored later. Commit 0: none is gone.
  Stored last{};
  // Higher than every commit sequence reported before the last removal.
  uint64_t since = 0;
};

// Evidence of messages that a store has lost together with their logs, among those of some topics.
// It may be later than the truth, because the store keeps only a summary.
struct Forgotten {
  uint64_t store = 0;
  // The last of them. Without a time, this is a loss mark: the store has lost an unknown number of
  // commits, and has gone on at this sequence.
  Removed::Stored last{};
  // As in Removed.
  uint64_t since = 0;

  bool is_loss_mark() const { return last.time_unix_us == 0; }
};

// A node has begun to lead a shard, whose in-memory topics were in another store until then. If
// that store does not answer, nobody knows what it had.
struct Takeover {
  // The node's in-memory store, and its commit sequence at the takeover.
  uint64_t store = 0;
  uint64_t commit = 0;
  // The former leader's in-memory store; 0: it is unknown.
  uint64_t from = 0;
};

// Where a log was before it moved to the store that it is in now.
struct Moved {
  // 0: it has not moved.
  uint64_t store = 0;
  // What stands before this offset was committed there.
  Offset end = 0;
  // Who knows a lower commit sequence of the present store has counted there.
  uint64_t commit = 0;
};

// An earlier epoch of a log, whose messages before `end` the log has taken over.
struct PastEpoch {
  Epoch epoch = 0;
  Offset end = 0;

  bool operator==(const PastEpoch&) const = default;
};

class ReplayTopic final : public RefCounted {
 public:
  // `begin`: see begin().
  ReplayTopic(MessageLog& log, std::string name, Epoch epoch, uint64_t id, Offset begin = 0)
      : log_(log), name_(std::move(name)), epoch_(epoch), id_(id), begin_(begin) {}

  MessageLog& log() const { return log_; }
  const std::string& name() const { return name_; }
  Epoch epoch() const { return epoch_.load(std::memory_order_relaxed); }
  // Of the log's own numbering.
  uint64_t id() const { return id_; }
  // The first offset that was given in this epoch: 0, but in a log that goes on in another epoch.
  Offset begin() const { return begin_.load(std::memory_order_acquire); }

  const Moved& moved() const {
    static constexpr Moved kNever;
    return !pending() && origin_ ? origin_->moved : kNever;
  }
  // The oldest first.
  std::span<const PastEpoch> past() const {
    return !pending() && origin_ ? origin_->past : std::span<const PastEpoch>();
  }
  // Up to which offset this log has the messages of that earlier epoch. None: it is not its own.
  std::optional<Offset> EndOf(Epoch earlier) const {
    for (const PastEpoch& one : past()) {
      if (one.epoch == earlier) return one.end;
    }
    return std::nullopt;
  }
  // It is in another store by now, and is to be looked up again.
  bool moved_away() const { return moved_away_.load(std::memory_order_acquire); }

  // The first offset that is still there, and the offset after the last committed one. A head that
  // was seen can be read up to; floor() <= head() holds for a floor that is read before the head.
  Offset floor() const { return floor_.load(std::memory_order_acquire); }
  Offset head() const { return head_.load(std::memory_order_acquire); }
  // The commit sequence of the last commit; 0: there was none in this epoch. For who reads head()
  // first and then this: if it is not above a sequence, nothing before that head was committed
  // after that sequence.
  uint64_t last_commit() const { return last_commit_.load(std::memory_order_acquire); }
  // For who reads floor() first and then this: it tells at least of what was removed before that
  // floor.
  Removed removed() const {
    const auto get = [](const std::atomic<uint64_t>& number) {
      return number.load(std::memory_order_relaxed);
    };
    return {.first = {get(first_commit_), get(first_time_)},
            .last = {get(last_removed_commit_), get(last_removed_time_)},
            .since = get(removed_since_)};
  }
  // What the log keeps of it.
  uint64_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
  // How many of its keys have a value.
  uint32_t values() const { return values_.load(std::memory_order_relaxed); }
  // The size of their messages, which bytes() does not include. May be an estimate.
  uint64_t value_bytes() const { return value_bytes_.load(std::memory_order_relaxed); }
  bool dead() const { return end_.load(std::memory_order_acquire) != 0; }
  // It is dead because its store has forgotten it, so nothing was lost with it.
  bool forgotten() const { return (end_.load(std::memory_order_acquire) & kForgotten) != 0; }
  // It is new, and its store has yet to look whether it continues a forgotten log. Until then its
  // epoch and offsets may change, so readers get it only from a listing.
  bool pending() const { return pending_.load(std::memory_order_acquire); }
  // Its store is about to forget it, or has: open the topic again before an append.
  bool idle() const { return idle_.load(std::memory_order_acquire); }
  // It has neither messages nor values.
  bool empty() const {
    const Offset first = floor();
    return first == head() && values() == 0;
  }

  // For its log, in this order for the sake of last_commit().
  void Commit(Offset head, uint64_t commit) const {
    last_commit_.store(commit, std::memory_order_release);
    head_.store(head, std::memory_order_release);
  }
  void RaiseFloor(Offset floor) const { floor_.store(floor, std::memory_order_release); }
  void RaiseFloor(Offset floor, const Removed& removed) const {
    const auto set = [](std::atomic<uint64_t>& number, uint64_t value) {
      number.store(value, std::memory_order_relaxed);
    };
    set(first_commit_, removed.first.commit);
    set(first_time_, removed.first.time_unix_us);
    set(last_removed_commit_, removed.last.commit);
    set(last_removed_time_, removed.last.time_unix_us);
    set(removed_since_, removed.since);
    RaiseFloor(floor);
  }
  void SetBytes(uint64_t bytes) const { bytes_.store(bytes, std::memory_order_relaxed); }
  void SetValues(uint64_t values) const {
    values_.store(static_cast<uint32_t>(values), std::memory_order_relaxed);
  }
  void SetValueBytes(uint64_t bytes) const { value_bytes_.store(bytes, std::memory_order_relaxed); }
  void Die() const { end_.fetch_or(kDead, std::memory_order_release); }
  void SetIdle(bool idle) const { idle_.store(idle, std::memory_order_release); }
  void Forget() const { end_.fetch_or(kForgotten, std::memory_order_release); }
  void SetPending(bool pending) const { pending_.store(pending, std::memory_order_release); }
  // While it is pending, or nobody else has it: it is this empty log.
  void Continue(const Position& head, Offset begin, const Removed& removed) const {
    epoch_.store(head.epoch, std::memory_order_relaxed);
    begin_.store(begin, std::memory_order_release);
    Commit(head.offset, removed.last.commit);
    RaiseFloor(head.offset, removed);
  }
  void MoveAway(bool away = true) const { moved_away_.store(away, std::memory_order_release); }
  // These three before anybody else has it, or while it is pending.
  void SetBegin(Offset begin) const { begin_.store(begin, std::memory_order_release); }
  void SetMoved(const Moved& moved) const {
    if (moved.store != 0) MutableOrigin().moved = moved;
  }
  void SetPast(std::span<const PastEpoch> past) const {
    if (!past.empty()) MutableOrigin().past.assign(past.begin(), past.end());
  }

 private:
  static constexpr uint8_t kDead = 1;
  static constexpr uint8_t kForgotten = 2;

  // Few logs have any.
  struct Origin {
    Moved moved{};
    std::vector<PastEpoch> past{};
  };

  Origin& MutableOrigin() const {
    if (!origin_) origin_ = std::make_unique<Origin>();
    return *origin_;
  }

  MessageLog& log_;
  const std::string name_;
  mutable std::atomic<Epoch> epoch_;
  const uint64_t id_;
  mutable std::atomic<Offset> begin_;
  mutable std::unique_ptr<Origin> origin_;
  mutable std::atomic<Offset> floor_{0};
  mutable std::atomic<Offset> head_{0};
  mutable std::atomic<uint64_t> last_commit_{0};
  mutable std::atomic<uint64_t> bytes_{0};
  mutable std::atomic<uint64_t> value_bytes_{0};
  // See Removed.
  mutable std::atomic<uint64_t> first_commit_{0};
  mutable std::atomic<uint64_t> first_time_{0};
  mutable std::atomic<uint64_t> last_removed_commit_{0};
  mutable std::atomic<uint64_t> last_removed_time_{0};
  mutable std::atomic<uint64_t> removed_since_{0};
  mutable std::atomic<uint32_t> values_{0};
  // 0, or how the log has ended.
  mutable std::atomic<uint8_t> end_{0};
  mutable std::atomic<bool> pending_{false};
  mutable std::atomic<bool> idle_{false};
  mutable std::atomic<bool> moved_away_{false};
};

}  // namespace belfry::core
