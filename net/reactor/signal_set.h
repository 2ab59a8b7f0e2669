// SPDX-License-Identifier: Apache-2.0
//
// Signals as events of one thread, through asio::signal_set. The signals are blocked in every
// thread except while this one waits, so they interrupt no other system call.
//
// Lifecycle: construct before any other thread starts, which then inherits the block. The signals
// stay blocked after the destructor. Threads: Confined to the constructing thread. Fails: the
// constructor throws std::system_error if the system gives no descriptors.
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

  // The next signal, or none within the time.
  std::optional<int> Wait(Duration at_most);
  // After Wait has returned none: poll(2), which a signal ends early. For standard input and
  // output, which Asio would make non-blocking for the shell, too.
  void Poll(std::span<pollfd> descriptors, std::optional<Duration> at_most);
  // From now on the signals do what they did before the constructor.
  void Release();

 private:
  struct State;

  void RestoreActions();

  std::unique_ptr<State> state_;
};

}  // namespace belfry::reactor
