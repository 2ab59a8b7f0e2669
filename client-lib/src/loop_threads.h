// SPDX-License-Identifier: Apache-2.0
//
// The threads of one event loop, "belfry-network". One of them leads: it takes the loop's turns,
// and after each runs the jobs that the turn has brought, which call the application's handlers. So
// a message reaches its handler without a switch of threads.
//
// A job may block. A standby thread waits for an alarm, which goes off when a job has taken one to
// two milliseconds, and then leads in the other's place, with the jobs that are left.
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
    // The signal mask under which it runs.
    virtual const sigset_t& signals() const = 0;
    // Returns when it ended.
    virtual Instant Run(Instant now) = 0;
    // Instead of Run, if no thread can stand by: it must run elsewhere.
    virtual void RunElsewhere() = 0;
    // After either. Calls nothing of the application.
    virtual void OnDone() = 0;

   protected:
    ~Job() = default;
  };

  explicit LoopThreads(std::function<bool()> take_turn) : take_turn_(std::move(take_turn)) {}
  ~LoopThreads();
  LoopThreads(const LoopThreads&) = delete;
  LoopThreads& operator=(const LoopThreads&) = delete;

  // Throws std::system_error if the system has no thread to spare.
  void Start();
  // Does not wait for this very thread, nor for one that is in a job.
  void Join();

  // Those whose turn this thread takes now; null: none.
  static LoopThreads* InTurn();
  // Only in a turn.
  void RunAfterTurn(std::shared_ptr<Job> job) { jobs_.push_back(std::move(job)); }
  // If this thread is in a job, which is about to wait: a standby leads at once.
  static void HandOver();
  // This thread blocks all signals again, until its next job.
  static void BlockSignals();

 private:
  struct Member {
    std::thread thread;
    bool in_job = false;
  };
  using Place = std::list<Member>::iterator;

  void AddThread(bool leads) BELFRY_REQUIRES(mutex_);
  void Main(Place self, bool leads);
  // False, for both: the loop has stopped.
  bool Lead(Member& self);
  bool StandBy();
  // False: another thread leads by now.
  bool RunJobs(Member& self);
  // False: no thread can stand by.
  bool BeginJob(Member& self, Instant now);
  // False: another thread leads by now.
  bool EndJob(Member& self);
  // Instant(): none.
  void SetAlarm(Instant at) BELFRY_REQUIRES(mutex_);

  const ProcessOrigin origin_;
  const std::function<bool()> take_turn_;
  // Of the thread that leads.
  RingQueue<std::shared_ptr<Job>> jobs_;
  Instant last_job_at_{};

  Mutex mutex_;
  std::list<Member> members_ BELFRY_GUARDED_BY(mutex_);
  // The last one that was not needed any more. The next such joins it.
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
