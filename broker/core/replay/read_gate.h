// SPDX-License-Identifier: Apache-2.0
//
// Bounds the memory of a reactor's reads from logs. A read brings at least one message, however
// large, so readers take turns once the expected answers reach an eighth of the node's limit.
//
// Threads: Confined to its reactor. Units: bytes.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <utility>

#include "broker/core/node/broker_context.h"
#include "broker/core/replay/message_log.h"

namespace belfry::core {

class ReadGate {
 public:
  explicit ReadGate(const BrokerContext& context);

  // False: the reader calls Wait instead of Read.
  bool is_open() const { return HasRoom() && (waiting_.empty() || is_waking_); }
  // Calls `retry` in the reader's turn, when is_open holds.
  void Wait(std::function<void()> retry) { waiting_.push_back(std::move(retry)); }
  // Like ReadLog.
  void Read(ReadRequest request, std::function<void(ReadAnswer)> done);
  // The same, but `done` runs on the reactor, in a later step.
  void ReadToReactor(ReadRequest request, std::function<void(ReadAnswer)> done);

  // For a read in advance, of at most kFarReadBytes. It has its room while the result lives.
  bool HasRoomAhead() const;
  std::shared_ptr<void> TakeRoomAhead() { return reads_ahead_; }

  // While connections hold too much of what was read, only a little is read in each second.
  void Throttle(bool is_throttled) { is_throttled_ = is_throttled; }
  void EndTurn();
  // About once a second.
  void Tick() { read_since_tick_ = 0; }

 private:
  bool HasRoom() const {
    return expected_ < expected_max_ && !(is_throttled_ && read_since_tick_ >= expected_max_ / 4);
  }

  const BrokerContext& context_;
  const size_t expected_max_;
  // Of the reads that are under way.
  size_t expected_ = 0;
  // The largest of the latest answers.
  size_t recent_answer_ = 0;
  size_t read_since_tick_ = 0;
  bool is_throttled_ = false;
  bool is_waking_ = false;
  std::deque<std::function<void()>> waiting_;
  // Each read in advance holds a copy.
  const std::shared_ptr<void> reads_ahead_ = std::make_shared<char>();
};

}  // namespace belfry::core
