// SPDX-License-Identifier: Apache-2.0
//
// A reactor's asio::io_context, which handles timers, accepts and connects. The reactor polls the
// context's epoll descriptor together with its established connections, and runs the handlers when
// the descriptor is readable (ADR 0033).
//
// Threads: Confined to its reactor. Fails: the constructor throws std::system_error if no file
// descriptors are available.
#pragma once

#include <cstddef>
#include <cstdint>

#include "net/reactor/private_asio.h"
#include "net/reactor/reactor.h"

namespace belfry::reactor {

class Reactor::Context final : private Reactor::Watched {
 public:
  explicit Context(Reactor& reactor);
  Context(const Context&) = delete;
  Context& operator=(const Context&) = delete;

  IoExecutor executor() { return io_.get_executor(); }

  // Call after starting an operation that may complete immediately, because the descriptor does not
  // report such a completion.
  void RunNextTurn();
  // Call after cancelling an operation. Its handler only frees memory, so such handlers run in
  // batches.
  void NoteCancelled();

  // The reactor calls this once per turn.
  void RunHandlers() {
    if (has_handlers_) Poll();
  }

 private:
  void OnReady(uint32_t /*epoll_events*/) override { has_handlers_ = true; }
  void Poll();

  Reactor& reactor_;
  bool has_handlers_ = false;
  size_t cancelled_ = 0;
  // Asio's locking is disabled, because only the thread that runs the reactor's turn uses `io_`.
  asio::io_context io_{ASIO_CONCURRENCY_HINT_UNSAFE};
  asio::executor_work_guard<IoExecutor> work_{io_.get_executor()};
};

}  // namespace belfry::reactor
