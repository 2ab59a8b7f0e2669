// SPDX-License-Identifier: Apache-2.0
//
// Turns this node's groups (raft_host.h) on one thread, and has a few others for all of them.
//
// Lifecycle: Open, Start, Stop (or destroy). After that, appends that wait for agreement fail, and
// the logs refuse requests.
// Threads: Thread-safe; its own are replicas, and replica-… for leads, copies, commits, reader and
// keeper. Ownership: what Options refers to outlives it. Errors: Open and Start, as Status.
#pragma once

#include <memory>
#include <thread>
#include <vector>

#include "broker/replicas/disk/raft_host.h"
#include "broker/store/group_threads.h"
#include "broker/store/workers.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::replicas {

// Of a RaftDriver: they are there before its groups, and end after them.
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

  // Each group once; the first ones before anything that follows.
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
