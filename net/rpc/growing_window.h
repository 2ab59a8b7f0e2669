// SPDX-License-Identifier: Apache-2.0
//
// The receive window of a stream. The window doubles while it holds back a backlog that the reactor
// wants to read (reactor::ReadBudget). A paused stream buffers up to a full window, so all streams
// of a server draw their growth from one allowance, and return their share when they end.
//
// Threads: Confined to its stream's reactor; the allowance is Thread-safe. Units: bytes.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "net/reactor/reactor.h"

namespace belfry::rpc {

class GrowingWindow {
 public:
  using Allowance = std::atomic<size_t>;

  GrowingWindow(size_t bytes, std::shared_ptr<Allowance> allowance)
      : first_bytes_(bytes), bytes_(bytes), allowance_(std::move(allowance)) {}
  ~GrowingWindow() { allowance_->fetch_add(bytes_ - first_bytes_, std::memory_order_relaxed); }
  GrowingWindow(const GrowingWindow&) = delete;
  GrowingWindow& operator=(const GrowingWindow&) = delete;

  size_t bytes() const { return bytes_; }

  // Records that the handler has consumed `bytes`. Returns true if the window has grown.
  bool OnTaken(size_t bytes, reactor::Reactor& reactor) {
    const reactor::ReadBudget& budget = reactor.read_budget();
    if (!budget.wants_backlog() || 2 * bytes_ > budget.backlog_bytes_max()) return false;
    if (std::exchange(turn_, reactor.turns()) != reactor.turns()) taken_in_turn_ = 0;
    taken_in_turn_ += bytes;
    // nghttp2 sends a window update only when half of the window is used.
    if (taken_in_turn_ < bytes_ / 2) return false;
    size_t left = allowance_->load(std::memory_order_relaxed);
    do {
      if (left < bytes_) return false;
    } while (!allowance_->compare_exchange_weak(left, left - bytes_, std::memory_order_relaxed));
    bytes_ *= 2;
    taken_in_turn_ = 0;
    return true;
  }

 private:
  const size_t first_bytes_;
  size_t bytes_;
  const std::shared_ptr<Allowance> allowance_;
  uint64_t turn_ = 0;
  size_t taken_in_turn_ = 0;
};

}  // namespace belfry::rpc
