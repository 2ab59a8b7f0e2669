// SPDX-License-Identifier: Apache-2.0
//
// Bounds the memory of a reactor's reads from logs. A read brings at least one message, however
// large, so readers take turns once the expected answers reach a sixteenth of the node's limit.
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

  // If this returns false, the reader must call Wait instead of Read.
  bool is_open() const { return HasRoom() && (waiting_.empty() || is_waking_); }
  // Calls `retry` in the reader's turn, when is_open holds.
  void Wait(std::function<void()> retry) { waiting_.push_back(std::move(retry)); }
  // Like ReadLog.
  void Read(ReadRequest request, std::function<void(ReadAnswer)> done);
  // Like Read, but `done` runs on the reactor, in a later step.
  void ReadToReactor(ReadRequest request, std::function<void(ReadAnswer)> done);

  // Checks for and reserves room for one read-ahead of at most kFarReadBytes. The reservation lasts
  // while the result of TakeRoomAhead lives.
  bool HasRoomAhead() const;
  std::shared_ptr<void> TakeRoomAhead() { return reads_ahead_; }

  // Limits the bytes read per second. Used while connections buffer too much of what was read.
  void Throttle(bool is_throttled) { is_throttled_ = is_throttled; }
  void EndTurn();
  // Call about once a second.
  void Tick() { read_since_tick_ = 0; }

 private:
  bool HasRoom() const {
    return expected_ < expected_max_ && !(is_throttled_ && read_since_tick_ >= expected_max_ / 2);
  }

  const BrokerContext& context_;
  const size_t expected_max_;
  // The expected size of the answers to the reads in flight.
  size_t expected_ = 0;
  // The largest of the latest answers.
  size_t recent_answer_ = 0;
  size_t read_since_tick_ = 0;
  bool is_throttled_ = false;
  bool is_waking_ = false;
  std::deque<std::function<void()>> waiting_;
  // Each read-ahead holds a copy, so the use count tracks their number.
  const std::shared_ptr<void> reads_ahead_ = std::make_shared<char>();
};

}  // namespace belfry::core
