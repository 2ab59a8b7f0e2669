// SPDX-License-Identifier: Apache-2.0
//
// A named thread with all signals blocked, so that the program's signal handlers never run on it.
//
// Threads: Thread-safe.
#pragma once

#include <pthread.h>

#include <csignal>
#include <thread>
#include <utility>

#include "common/no_cancellation.h"

namespace belfry {

// `name`: at most 15 bytes.
template <class Function>
std::thread StartQuietThread(const char* name, Function function) {
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  // A thread begins with the mask of the one that makes it.
  pthread_sigmask(SIG_SETMASK, &all, &before);
  const struct Restore {
    const sigset_t& signals;
    ~Restore() { pthread_sigmask(SIG_SETMASK, &signals, nullptr); }
  } restore{before};
  return std::thread([name, function = std::move(function)]() mutable {
    pthread_setname_np(pthread_self(), name);
    function();
  });
}

// For an owner that may end on the thread itself, which then finishes on its own.
inline void JoinOrDetach(std::thread& thread) {
  if (!thread.joinable()) return;
  const NoCancellation no_cancellation;
  thread.get_id() == std::this_thread::get_id() ? thread.detach() : thread.join();
}

}  // namespace belfry
