// SPDX-License-Identifier: Apache-2.0
//
// An event loop and its threads (loop_threads.h), which do all socket I/O of a client. Clients
// share the loops, of which there is at most one per CPU.
//
// Lifecycle: runs from construction until its last reference is dropped. If that happens on one of
// the loop's threads, that thread finishes its turn and then cleans up.
// Threads: Thread-safe; what lives on the reactor is confined to it.
#pragma once

#include <memory>
#include <span>

#include "belfry/error.h"
#include "client-lib/src/loop_threads.h"
#include "net/reactor/reactor.h"

namespace belfry::client {

class NetworkLoop {
 public:
  // Returns a new loop or, with `shared`, one of the process's shared loops. Returns null and sets
  // *error if the system is out of descriptors or threads.
  static std::shared_ptr<NetworkLoop> Get(bool shared, Error* error);

  NetworkLoop();
  ~NetworkLoop();
  NetworkLoop(const NetworkLoop&) = delete;
  NetworkLoop& operator=(const NetworkLoop&) = delete;

  reactor::Reactor& reactor();
  const LoopThreads& threads() const { return *threads_; }
  // Returns true if the calling thread is running the loop's turn, and so must not wait for the
  // loop.
  bool InThread() const;
  // Waits until all posted tasks have run and been destroyed, and the loop has dropped the client's
  // signal mask. Called when a client ends. Do not call during a turn.
  void AwaitTurn();
  // The read buffer that the loop's connections share (rpc::ClientOptions::read_buffer).
  std::span<char> read_buffer();

  // Writes the data that other threads have queued for a connection.
  class Writer {
   public:
    virtual void WriteNow() = 0;

   protected:
    ~Writer() = default;
  };
  // Calls WriteNow in the next turn, or at once on this thread if `here` is set and the loop is
  // idle. Thread-safe.
  void Write(std::shared_ptr<Writer> writer, bool here);

 private:
  struct Inside;

  // Returns a new shared loop while the process has fewer loops than CPUs, and otherwise the loop
  // with the fewest clients.
  static std::shared_ptr<NetworkLoop> Share();

  const std::shared_ptr<Inside> inside_;  // shared with the threads
  const std::shared_ptr<LoopThreads> threads_;
};

}  // namespace belfry::client
