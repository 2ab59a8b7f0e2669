// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/loop_threads.h"

#include <pthread.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <cstring>
#include <system_error>
#include <utility>
#include <vector>

#include "common/quiet_thread.h"

namespace belfry::client {
namespace {

// A job may run at least this long before a standby takes over. The alarm is set to twice this
// time, so that it need not be set again for each job.
constexpr Duration kJobPatience = std::chrono::milliseconds(1);
// With two standbys, handlers that block now and then do not start a thread each time.
constexpr int kStandbysMax = 2;

struct ThisThread {
  LoopThreads* in_turn = nullptr;
  LoopThreads* in_job = nullptr;
  // True if the thread has a job's signal mask, `signals`. Otherwise it blocks all signals.
  bool has_signals = false;
  sigset_t signals = {};
};
thread_local constinit ThisThread this_thread;

Instant Now() { return std::chrono::steady_clock::now(); }

// A process that a handler starts inherits the signal mask, and would never receive SIGTERM with
// the library's mask.
void AdoptSignals(const sigset_t& signals) {
  ThisThread& thread = this_thread;
  if (thread.has_signals && std::memcmp(&thread.signals, &signals, sizeof(signals)) == 0) return;
  thread.has_signals = true;
  thread.signals = signals;
  pthread_sigmask(SIG_SETMASK, &signals, nullptr);
}

}  // namespace

LoopThreads::~LoopThreads() {
  if (alarm_ >= 0) close(alarm_);
}

void LoopThreads::Start() {
  const MutexLock lock(mutex_);
  AddThread(/*leads=*/true);
}

void LoopThreads::Join() {
  std::vector<std::thread> threads;
  {
    const MutexLock lock(mutex_);
    joined_ = true;
    if (standbys_ > 0) SetAlarm(Now());
    threads.push_back(std::move(retired_));
    for (Member& member : members_) {
      member.in_job ? member.thread.detach() : threads.push_back(std::move(member.thread));
    }
  }
  for (std::thread& thread : threads) JoinOrDetach(thread);
}

LoopThreads* LoopThreads::InTurn() { return this_thread.in_turn; }

void LoopThreads::HandOver() {
  LoopThreads* const threads = std::exchange(this_thread.in_job, nullptr);
  if (threads == nullptr) return;
  const MutexLock lock(threads->mutex_);
  const Member* const leader = threads->busy_leader_;
  if (leader != nullptr && leader->thread.get_id() == std::this_thread::get_id()) {
    threads->SetAlarm(Now());
  }
}

void LoopThreads::BlockSignals() {
  if (!std::exchange(this_thread.has_signals, false)) return;
  sigset_t all;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, nullptr);
}

void LoopThreads::AddThread(bool leads) {
  std::list<Member> added(1);
  added.front().thread = StartQuietThread(
      "belfry-network",
      [threads = shared_from_this(), self = added.begin(), leads] { threads->Main(self, leads); });
  members_.splice(members_.end(), added);
  if (!leads) ++standbys_;
}

void LoopThreads::Main(Place self, bool leads) {
  std::thread earlier;
  while ((std::exchange(leads, false) || StandBy()) && Lead(*self)) {
    BlockSignals();
    const MutexLock lock(mutex_);
    if (joined_) break;
    if (standbys_ == kStandbysMax) {
      earlier = std::exchange(retired_, std::move(self->thread));
      members_.erase(self);
      break;
    }
    ++standbys_;
  }
  JoinOrDetach(earlier);
}

bool LoopThreads::Lead(Member& self) {
  while (jobs_.empty() || RunJobs(self)) {
    this_thread.in_turn = this;
    const bool goes_on = take_turn_();
    this_thread.in_turn = nullptr;
    if (!goes_on) return false;
  }
  return true;
}

bool LoopThreads::StandBy() {
  while (true) {
    uint64_t times = 0;
    [[maybe_unused]] const ssize_t taken = read(alarm_, &times, sizeof(times));
    const MutexLock lock(mutex_);
    if (joined_) {
      if (--standbys_ > 0) SetAlarm(Now());
      return false;
    }
    if (Now() < alarm_at_ || alarm_at_ == Instant()) continue;  // the alarm was moved
    // Clear the time so that the next job sets the alarm, even if the leader read the clock long
    // ago.
    alarm_at_ = Instant();
    if (std::exchange(busy_leader_, nullptr) == nullptr) continue;
    --standbys_;
    return true;
  }
}

bool LoopThreads::RunJobs(Member& self) {
  Instant now = Now();
  const bool is_sparse = now - std::exchange(last_job_at_, now) > 2 * kJobPatience;
  while (!jobs_.empty()) {
    const std::shared_ptr<Job> job = jobs_.pop_front();
    bool leads = true;
    if (BeginJob(self, now)) {
      AdoptSignals(job->signals());
      this_thread.in_job = this;
      // Read the clock again, so that the system calls above do not count as the job's time.
      now = job->Run(Now());
      this_thread.in_job = nullptr;
      // If a handler forked and returned in the child, stop here: the sockets belong to the parent.
      while (origin_.forked()) pause();
      leads = EndJob(self);
    } else {
      job->RunElsewhere();
    }
    job->OnDone();
    if (!leads) return false;
  }
  jobs_.ShrinkIfSparse();
  if (is_sparse) {
    // Disarm the alarm between infrequent jobs. Frequent jobs postpone it before it can wake a
    // standby.
    const MutexLock lock(mutex_);
    if (standbys_ > 0 && !joined_) SetAlarm(Instant());
  }
  return true;
}

bool LoopThreads::BeginJob(Member& self, Instant now) {
  const MutexLock lock(mutex_);
  if (joined_) return false;
  if (standbys_ == 0) {
    if (alarm_ < 0) alarm_ = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
    if (alarm_ < 0) return false;
    try {
      AddThread(/*leads=*/false);
    } catch (const std::system_error&) {
      return false;
    }
  }
  if (alarm_at_ < now + kJobPatience) SetAlarm(Now() + 2 * kJobPatience);
  self.in_job = true;
  busy_leader_ = &self;
  return true;
}

bool LoopThreads::EndJob(Member& self) {
  const MutexLock lock(mutex_);
  self.in_job = false;
  if (busy_leader_ != &self) return false;
  busy_leader_ = nullptr;
  return true;
}

void LoopThreads::SetAlarm(Instant at) {
  alarm_at_ = at;
  const Duration time = at.time_since_epoch();
  const auto seconds = std::chrono::floor<std::chrono::seconds>(time);
  itimerspec when = {};
  when.it_value = {.tv_sec = seconds.count(), .tv_nsec = (time - seconds).count()};
  timerfd_settime(alarm_, TFD_TIMER_ABSTIME, &when, nullptr);
}

}  // namespace belfry::client
