// SPDX-License-Identifier: Apache-2.0
#include "cli/terminal/interrupt.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <thread>
#include <utility>
#include <vector>

#include "common/check.h"

namespace belfry::cli {
namespace {

int PollMillis(Duration patience) {
  const auto millis = std::chrono::ceil<std::chrono::milliseconds>(patience).count();
  return static_cast<int>(std::clamp<int64_t>(millis, 0, 1'000'000'000));
}

// A thread that writes to a full pipe cannot be stopped, and the process would wait for it.
void ExitIfNobodyReads() {
  constexpr Duration kReaderPatience = std::chrono::seconds(2);
  pollfd output = {STDOUT_FILENO, POLLOUT, 0};
  while (poll(&output, 1, PollMillis(kReaderPatience)) != 0) {
    std::this_thread::sleep_for(kReaderPatience / 10);
  }
  _exit(1);
}

std::vector<int> SignalsOf(bool terminal) {
  if (terminal) return {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGTSTP, SIGWINCH};
  return {SIGINT, SIGTERM};
}

}  // namespace

Interrupt::Interrupt(bool terminal)
    : signals_(SignalsOf(terminal)), wakeups_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  BELFRY_CHECK(wakeups_ >= 0);
}

Interrupt::~Interrupt() { close(wakeups_); }

void Interrupt::Wake() {
  const uint64_t one = 1;
  // It can only fail when 2^64 wake-ups wait, and then one is enough.
  [[maybe_unused]] const ssize_t written = write(wakeups_, &one, sizeof one);
}

void Interrupt::NoteSignals() {
  while (const std::optional<int> signal = signals_.Wait(Duration(0))) {
    if (signal == SIGWINCH) {
      resized_ = true;
    } else if (signal == SIGTSTP) {
      suspend_ = true;
    } else {
      ending_ = true;
    }
  }
}

std::optional<Interrupt::Cause> Interrupt::Noted() {
  NoteSignals();
  if (ending_) return Cause::kSignal;
  if (std::exchange(suspend_, false)) return Cause::kSuspend;
  if (std::exchange(resized_, false)) return Cause::kResized;
  return std::nullopt;
}

bool Interrupt::Ending() {
  NoteSignals();
  return ending_;
}

bool Interrupt::AwaitRoom(int output) {
  while (!Ending()) {
    pollfd waiting[1] = {{output, POLLOUT, 0}};
    signals_.Poll(waiting, std::nullopt);
    if (waiting[0].revents != 0) return true;
  }
  return false;
}

Interrupt::Cause Interrupt::Wait(std::optional<Duration> patience) {
  if (const auto noted = Noted()) return *noted;
  // A negative descriptor is passed over.
  pollfd waiting[2] = {{wakeups_, POLLIN, 0}, {input_, POLLIN, 0}};
  signals_.Poll(waiting, patience);
  if (const auto noted = Noted()) return *noted;
  if (waiting[0].revents != 0) {
    uint64_t count = 0;
    [[maybe_unused]] const ssize_t taken = read(wakeups_, &count, sizeof count);
    return Cause::kWoken;
  }
  return waiting[1].revents != 0 ? Cause::kInput : Cause::kTimeout;
}

void Interrupt::LetSignalsEnd() {
  if (ending_) std::thread(ExitIfNobodyReads).detach();
  signals_.Release();
}

}  // namespace belfry::cli
