// SPDX-License-Identifier: Apache-2.0
//
// The threads of one event loop, "belfry-network". One thread is the leader: it runs the loop's
// turns, and after each turn the jobs that the turn queued, which call the application's handlers.
// So a message reaches its handler without a thread switch.
//
// A job may block. A standby thread waits for an alarm, which fires when a job has run for one to
// two milliseconds. The standby then becomes the leader, and runs the remaining jobs.
//
//     leads --(alarm)--> finishes its job --> stands by --(alarm)--> leads
//
// Lifecycle: Start; Join once `take_turn` returns false. The first standby starts with the first
// job. Each thread keeps this object alive. Threads: Thread-safe, but see RunAfterTurn.
#pragma once

#include <csignal>
#include <functional>
#include <list>
#include <memory>
#include <thread>

#include "client-lib/src/process_origin.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/ring_queue.h"

namespace belfry::client {

class LoopThreads : public std::enable_shared_from_this<LoopThreads> {
 public:
  class Job {
   public:
    // The signal mask under which the job runs.
    virtual const sigset_t& signals() const = 0;
    // Runs the job, and returns the time at which it finished.
    virtual Instant Run(Instant now) = 0;
    // Called instead of Run if no standby thread is available. The job must run on another thread.
    virtual void RunElsewhere() = 0;
    // Called after Run or RunElsewhere. Must not call application code.
    virtual void OnDone() = 0;

   protected:
    ~Job() = default;
  };

  explicit LoopThreads(std::function<bool()> take_turn) : take_turn_(std::move(take_turn)) {}
  ~LoopThreads();
  LoopThreads(const LoopThreads&) = delete;
  LoopThreads& operator=(const LoopThreads&) = delete;

  // Throws std::system_error if no thread can be started.
  void Start();
  // Joins the threads, except the calling thread and threads that are running a job.
  void Join();

  // Returns the LoopThreads whose turn the calling thread is running, or null.
  static LoopThreads* InTurn();
  // Call only during a turn.
  void RunAfterTurn(std::shared_ptr<Job> job) { jobs_.push_back(std::move(job)); }
  // If the calling thread is running a job, makes a standby the leader at once. Call before a wait.
  static void HandOver();
  // Blocks all signals on the calling thread again, until its next job.
  static void BlockSignals();

 private:
  struct Member {
    std::thread thread;
    bool in_job = false;
  };
  using Place = std::list<Member>::iterator;

  void AddThread(bool leads) BELFRY_REQUIRES(mutex_);
  void Main(Place self, bool leads);
  // Lead and StandBy return false when the loop has stopped.
  bool Lead(Member& self);
  bool StandBy();
  // Returns false if another thread has become the leader.
  bool RunJobs(Member& self);
  // Returns false if no standby thread is available.
  bool BeginJob(Member& self, Instant now);
  // Returns false if another thread has become the leader.
  bool EndJob(Member& self);
  // Instant() disarms the alarm.
  void SetAlarm(Instant at) BELFRY_REQUIRES(mutex_);

  const ProcessOrigin origin_;
  const std::function<bool()> take_turn_;
  // The next two fields are confined to the leader.
  RingQueue<std::shared_ptr<Job>> jobs_;
  Instant last_job_at_{};

  Mutex mutex_;
  std::list<Member> members_ BELFRY_GUARDED_BY(mutex_);
  // The last surplus thread to exit. The next surplus thread joins it.
  std::thread retired_ BELFRY_GUARDED_BY(mutex_);
  int standbys_ BELFRY_GUARDED_BY(mutex_) = 0;
  // The leader, while it is in a job.
  const Member* busy_leader_ BELFRY_GUARDED_BY(mutex_) = nullptr;
  // A timerfd, opened before the first standby starts.
  int alarm_ = -1;
  Instant alarm_at_ BELFRY_GUARDED_BY(mutex_){};
  bool joined_ BELFRY_GUARDED_BY(mutex_) = false;
};

}  // namespace belfry::client
