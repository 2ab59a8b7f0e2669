// SPDX-License-Identifier: Apache-2.0
//
// Runs asynchronous reads. Each read needs a connection, so only a few run at a time, and the
// others are queued in order.
//
// Threads: Thread-safe. `Done` runs on the event loop, or inside Start, Close or a cancellation.
// Ownership: shared with the running reads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>

#include "belfry/fetch.h"
#include "client-lib/src/history_read.h"
#include "common/mutex.h"

namespace belfry::client {

class AsyncReads : public std::enable_shared_from_this<AsyncReads> {
 public:
  static constexpr size_t kRunningMax = 16;
  // `count` is FetchResult::messages.
  using Done = std::function<void(History history, uint64_t count)>;

  explicit AsyncReads(std::shared_ptr<ReadRoutes> routes) : routes_(std::move(routes)) {}

  CancelFunction Start(ReadQuery query, Done done);
  // Ends all reads with kClientClosed. Close the routes first.
  void Close();

 private:
  struct Read;
  using Reads = std::map<uint64_t, std::shared_ptr<Read>>;

  void BeginWaiting();
  void AwaitAnswer(const std::shared_ptr<Read>& read);
  void Complete(Read& read);
  // Does nothing if the read has ended.
  void Fail(uint64_t id, const Error& why);

  const std::shared_ptr<ReadRoutes> routes_;
  Mutex mutex_;
  // A read stays in one of these two maps until its Done is called.
  Reads waiting_ BELFRY_GUARDED_BY(mutex_);
  Reads running_ BELFRY_GUARDED_BY(mutex_);
  uint64_t last_id_ BELFRY_GUARDED_BY(mutex_) = 0;
};

}  // namespace belfry::client
