// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/signal_set.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <map>
#include <set>

#include "common/check.h"
#include "net/reactor/private_asio.h"

namespace belfry::reactor {

struct SignalSet::State {
  void Mask(int how) const {
    sigset_t numbers;
    sigemptyset(&numbers);
    for (const auto& [number, action] : before) sigaddset(&numbers, number);
    BELFRY_CHECK(pthread_sigmask(how, &numbers, nullptr) == 0);
  }
  void Await() {
    set.async_wait([this](const asio::error_code& error, int number) {
      if (error) return;
      arrived.insert(number);
      Await();
    });
  }

  // The previous disposition of each signal, such as SIG_IGN under nohup.
  std::map<int, struct sigaction> before;
  // As in the kernel, a signal that arrives again before it was taken counts once.
  std::set<int> arrived;
  asio::io_context io;
  asio::basic_signal_set<IoExecutor> set{io};
};

SignalSet::SignalSet(const std::vector<int>& numbers) : state_(std::make_unique<State>()) {
  for (const int number : numbers) sigaction(number, nullptr, &state_->before[number]);
  state_->Mask(SIG_BLOCK);
  for (const int number : numbers) state_->set.add(number);
  state_->Await();
}

SignalSet::~SignalSet() { RestoreActions(); }

std::optional<int> SignalSet::Wait(Duration at_most) {
  State& state = *state_;
  const Instant now = std::chrono::steady_clock::now();
  const Instant deadline = now + std::min(at_most, Instant::max() - now);
  state.Mask(SIG_UNBLOCK);
  while (state.arrived.empty() && state.io.run_one_until(deadline) != 0) {
  }
  state.Mask(SIG_BLOCK);
  // Drain Asio's pipe after blocking the signals, because Poll would miss a signal left there.
  state.io.poll();
  if (state.arrived.empty()) return std::nullopt;
  return state.arrived.extract(state.arrived.begin()).value();
}

void SignalSet::Poll(std::span<pollfd> descriptors, std::optional<Duration> at_most) {
  sigset_t mask;
  pthread_sigmask(SIG_SETMASK, nullptr, &mask);
  for (const auto& [number, action] : state_->before) sigdelset(&mask, number);
  const Duration time = std::max(at_most.value_or(Duration(0)), Duration(0));
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(time);
  const timespec limit = {.tv_sec = seconds.count(), .tv_nsec = (time - seconds).count()};
  ppoll(descriptors.data(), descriptors.size(), at_most ? &limit : nullptr, &mask);
}

void SignalSet::RestoreActions() {
  asio::error_code ignored;
  state_->set.clear(ignored);
  for (const auto& [number, action] : state_->before) sigaction(number, &action, nullptr);
}

void SignalSet::Release() {
  RestoreActions();
  state_->Mask(SIG_UNBLOCK);
  state_->before.clear();
}

}  // namespace belfry::reactor
