// SPDX-License-Identifier: Apache-2.0
//
// Delivers signals as events to one thread, through asio::signal_set. The signals are blocked in
// every thread except while this one waits, so they interrupt no other system call.
//
// Lifecycle: construct before any other thread starts, so that all threads inherit the signal mask.
// The signals stay blocked after the destructor. Threads: Confined to the constructing thread.
// Fails: the constructor throws std::system_error if no file descriptors are available.
#pragma once

#include <poll.h>

#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "common/clock.h"

namespace belfry::reactor {

class SignalSet {
 public:
  explicit SignalSet(const std::vector<int>& numbers);
  ~SignalSet();
  SignalSet(const SignalSet&) = delete;
  SignalSet& operator=(const SignalSet&) = delete;

  // Returns the next signal, or nullopt if no signal arrives within `at_most`.
  std::optional<int> Wait(Duration at_most);
  // Like poll(2), but returns early on a signal. Call only after Wait has returned nullopt. Meant
  // for standard input and output, which Asio would make non-blocking for the shell too.
  void Poll(std::span<pollfd> descriptors, std::optional<Duration> at_most);
  // Unblocks the signals, and restores the dispositions that they had before the constructor.
  void Release();

 private:
  struct State;

  void RestoreActions();

  std::unique_ptr<State> state_;
};

}  // namespace belfry::reactor
