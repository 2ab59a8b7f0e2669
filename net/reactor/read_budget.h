// SPDX-License-Identifier: Apache-2.0
//
// Limits how much the connections of one reactor read in a turn. Each connection gets a fair share.
// After a turn of many small writes they also read their backlog, for about as long as those writes
// took: the next writes then carry more messages each, and a write costs the same for one message
// as for ten.
//
// Threads: Confined to its reactor. Units: bytes.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>

#include "common/clock.h"

namespace belfry::reactor {

class ReadBudget {
 public:
  // The fair share: the number of reads per connection and turn.
  static constexpr int kFairReads = 2;
  static constexpr int kManyWrites = 128;

  // The most that all connections together read in a turn beyond their fair shares. Zero disables
  // backlog reads.
  size_t backlog_bytes_max() const { return backlog_bytes_max_; }
  void set_backlog_bytes_max(size_t bytes) { backlog_bytes_max_ = bytes; }
  bool wants_backlog() const { return backlog_time_ > Duration(0); }

  // Sets the target input per turn, for a loop that processes its input after each turn. If the
  // connections deliver more, fewer of them read in each turn, so that their bytes are still in the
  // CPU cache. Zero means no limit.
  void set_turn_bytes(size_t bytes) { turn_bytes_ = bytes; }
  // Returns how many connections may read in the next turn, based on the last turn's input.
  int TakeConnectionsMax(int most) {
    const size_t bytes = std::exchange(read_bytes_, 0);
    const size_t connections = std::exchange(readers_, 0);
    if (turn_bytes_ == 0 || bytes == 0) return most;
    return static_cast<int>(
        std::clamp<size_t>(turn_bytes_ * connections / bytes, 1, static_cast<size_t>(most)));
  }

  struct Read {
    int number = 1;  // counts this connection's reads in this turn
    size_t bytes = 0;
    size_t buffer_bytes = 0;
    int fair_reads = kFairReads;
  };
  // Returns true if the connection should read again after `read`. `turn` is the time at which the
  // turn began.
  bool ReadsAgain(const Read& read, const Clock& clock, Instant turn) {
    read_bytes_ += read.bytes;
    readers_ += read.number == 1 ? 1 : 0;
    if (read.number < read.fair_reads && read.bytes == read.buffer_bytes) return true;
    // After a shorter read the socket is most likely empty.
    if (!wants_backlog() || read.bytes < kBacklogReadBytesMin) return false;
    if (read.number >= read.fair_reads) backlog_bytes_ += read.bytes;
    return backlog_bytes_ + read.buffer_bytes <= backlog_bytes_max_ &&
           clock.Now() - turn < backlog_time_;
  }

  void NoteWrite(size_t bytes) {
    ++writes_;
    wrote_much_ = wrote_much_ || bytes >= kLargeWriteBytes;
  }
  // `write_time` is used only if the turn had at least kManyWrites writes.
  void EndTurn(Duration write_time) {
    backlog_bytes_ = 0;
    const int writes = std::exchange(writes_, 0);
    if (writes == 0) return;
    // Reading ahead saves system calls only if the turn had many small writes. After a large write,
    // more input would only lengthen that subscriber's queue.
    const bool gains = !std::exchange(wrote_much_, false) && writes >= kManyWrites;
    backlog_time_ =
        gains && backlog_bytes_max_ != 0 ? std::min(write_time, kBacklogTimeMax) : Duration(0);
  }

 private:
  static constexpr size_t kBacklogReadBytesMin = 16 << 10;
  static constexpr size_t kLargeWriteBytes = 128 << 10;
  static constexpr Duration kBacklogTimeMax = std::chrono::milliseconds(50);

  size_t backlog_bytes_max_ = 0;
  size_t turn_bytes_ = 0;
  Duration backlog_time_{0};
  // The remaining fields describe the current turn.
  size_t read_bytes_ = 0;
  size_t readers_ = 0;
  size_t backlog_bytes_ = 0;
  int writes_ = 0;
  bool wrote_much_ = false;
};

}  // namespace belfry::reactor
