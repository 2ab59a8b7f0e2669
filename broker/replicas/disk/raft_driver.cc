// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/disk/raft_driver.h"

#include <pthread.h>
#include <sys/resource.h>

#include <future>
#include <utility>

#include "broker/replicas/raft/raft_library.h"

namespace belfry::replicas {
namespace {

constexpr int kCopyingNiceness = 10;

}  // namespace

RaftThreads::RaftThreads(std::function<void()> wake)
    : group_threads_{.wake = std::move(wake),
                     .leads = leads_.executor(),
                     .copies = copies_.executor(),
                     .dispatch = dispatcher_.executor(),
                     .read = reader_.executor(),
                     .keepers = keepers_,
                     .clock = wait_clock_} {
  keepers_.Start("replica-keeper");
  // Lowers the priority of this thread only, so that live messages come before snapshots.
  copies_.Post([] { setpriority(PRIO_PROCESS, 0, kCopyingNiceness); });
}

RaftDriver::RaftDriver(Options options)
    : RaftThreads([this] { Wake(); }), RaftHost(std::move(options), group_threads_) {}

StatusOr<std::unique_ptr<RaftDriver>> RaftDriver::Open(Options options) {
  std::unique_ptr<RaftDriver> driver(new RaftDriver(std::move(options)));
  if (Status opened = driver->RaftHost::Open(); !opened.ok()) return opened;
  return driver;
}

RaftDriver::~RaftDriver() {
  Stop();
  // Other threads may have released a log since Stop, which queues its destruction.
  store::Drain(leads_.executor());
}

Status RaftDriver::Start(const std::vector<Group>& groups) {
  if (!thread_.joinable()) {
    const auto library = RaftLibrary::Load();
    if (!library.ok()) return library.status();
    thread_ = std::thread([this, raft = *library] { raft->Enter([this] { Run(); }); });
    pthread_setname_np(thread_.native_handle(), "replicas");
  }
  std::promise<Status> started;
  RaftHost::Start(groups, [&started](const Status& how) { started.set_value(how); });
  return started.get_future().get();
}

void RaftDriver::Stop() {
  if (!thread_.joinable()) return;
  {
    MutexLock lock(mutex_);
    ending_ = true;
  }
  changed_.notify_all();
  thread_.join();
  End();
}

void RaftDriver::Wake() {
  {
    MutexLock lock(mutex_);
    if (std::exchange(woken_, true)) return;
  }
  changed_.notify_all();
}

void RaftDriver::Run() {
  while (true) {
    {
      MutexLock lock(mutex_);
      while (!woken_ && !ending_) {
        const Duration left = next_turn() - wait_clock_.Now();
        if (left.count() <= 0) break;
        changed_.wait_for(lock, left);
      }
      if (ending_) return;
      woken_ = false;
    }
    Turn();
  }
}

}  // namespace belfry::replicas
