// SPDX-License-Identifier: Apache-2.0
//
// A RaftHost with threads: one runs the turns of all shards, and a few workers serve all shards.
//
// Lifecycle: Open, Start, Stop (or destroy). Stop fails uncommitted appends, and the logs then
// refuse requests.
// Threads: Thread-safe. Starts the threads replicas, replica-leads, replica-copies,
// replica-commits, replica-reader and replica-keeper. Ownership: all that Options refers to
// outlives it. Errors: Open and Start return a Status.
#pragma once

#include <memory>
#include <thread>
#include <vector>

#include "broker/replicas/disk/raft_host.h"
#include "broker/store/disk/group_threads.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/workers.h"

namespace belfry::replicas {

// The workers of a RaftDriver. They are a base class, so that they outlive its RaftHost.
class RaftThreads {
 protected:
  explicit RaftThreads(std::function<void()> wake);

  const SystemClock wait_clock_{};
  store::Workers leads_{"replica-leads", 1};
  store::Workers copies_{"replica-copies", 1};
  store::Workers dispatcher_{"replica-commits", 1};
  store::Workers reader_{"replica-reader", 1};
  store::KeeperThread keepers_;
  const store::GroupThreads group_threads_;
};

class RaftDriver final : private RaftThreads, public RaftHost {
 public:
  static StatusOr<std::unique_ptr<RaftDriver>> Open(Options options);
  ~RaftDriver();

  // Calls RaftHost::Start and waits for the result. The first call starts the thread of the turns.
  Status Start(const std::vector<Group>& groups);
  void Stop();

 private:
  explicit RaftDriver(Options options);
  void Run();
  void Wake();

  Mutex mutex_;
  Condition changed_;
  bool woken_ BELFRY_GUARDED_BY(mutex_) = false;
  bool ending_ BELFRY_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace belfry::replicas
