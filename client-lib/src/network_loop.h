// SPDX-License-Identifier: Apache-2.0
//
// An event loop and its threads (loop_threads.h): everything of a client that touches a socket
// happens there. Clients share the loops, one for each processor at most.
//
// Lifecycle: made, and it runs; ends with its last reference, which may be dropped on one of its
// threads: then that thread finishes its turn and cleans up behind it.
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
  // A new loop, or with `shared` one of the process's. Null and *error if the system has no
  // descriptors for it.
  static std::shared_ptr<NetworkLoop> Get(bool shared, Error* error);

  NetworkLoop();
  ~NetworkLoop();
  NetworkLoop(const NetworkLoop&) = delete;
  NetworkLoop& operator=(const NetworkLoop&) = delete;

  reactor::Reactor& reactor();
  const LoopThreads& threads() const { return *threads_; }
  // This thread has the loop's turn, and must not wait for it.
  bool InThread() const;
  // For a client that ends: waits until all that was posted has run and is destroyed, and the loop
  // has let go of the client's signal mask. Not in a turn.
  void AwaitTurn();
  // Of its connections (rpc::ClientOptions::read_buffer).
  std::span<char> read_buffer();

  // Other threads have left something to be written.
  class Writer {
   public:
    virtual void WriteNow() = 0;

   protected:
    ~Writer() = default;
  };
  // WriteNow comes within the next turn, or at once on this thread if `here` and the loop waits.
  // Thread-safe.
  void Write(std::shared_ptr<Writer> writer, bool here);

 private:
  struct Inside;

  // The loop of this process that has the least to do. Another one as long as there are fewer than
  // processors and none is free.
  static std::shared_ptr<NetworkLoop> Share();

  const std::shared_ptr<Inside> inside_;  // also the threads'
  const std::shared_ptr<LoopThreads> threads_;
};

}  // namespace belfry::client
