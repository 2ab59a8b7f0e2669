// SPDX-License-Identifier: Apache-2.0
//
// One event loop with its asio::io_context, on one named thread ("reactor-N"). A *turn* is
//   wait for something to do; ready connections, then Asio's handlers (at most 256 of each)
//   -> drain: control functions, then each inbox
//   -> end of turn: every producer in order of addition, then the turns that it takes for other
//      reactors (WakeOrServe), then the transmitters scheduled so far, the last one first:
//      subscribers get a message before its publisher, who was read first, gets the outcome.
// What is posted, offered or scheduled after its phase is done in the next turn, which then does
// not wait.
//
// Lifecycle: construct, add inboxes and producers, Start(), Stop(). Or never Start(): threads of
// the owner call TakeTurn() until Stop(), or a test calls RunTurn() from the constructing thread.
// Functions still queued when it stops are destroyed without being run. Threads: Post, Stop,
// Borrow, InThread, turns and index are Thread-safe; all else is Confined to the thread that has
// the turn (before Start and after Stop: to the thread that constructs or stops it). Fails: the
// constructor throws std::system_error if the system does not give it five descriptors.
#pragma once

#include <sys/epoll.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "common/mutex.h"
#include "net/reactor/accounts.h"
#include "net/reactor/read_budget.h"
#include "net/reactor/turn_end.h"
#include "net/reactor/write_batch.h"

namespace belfry::reactor {

class Reactor {
 public:
  // A queue that other threads fill and the reactor empties once per turn (inbox.h).
  class Drain {
   public:
    virtual void DrainOnce() = 0;

   protected:
    ~Drain() = default;
  };

  // An established connection, whose readiness it waits for without Asio (watch.h).
  class Watched {
   public:
    virtual void OnReady(uint32_t epoll_events) = 0;

   protected:
    ~Watched() = default;
  };
  // Asio's side, for this directory alone (context.h).
  class Context;

  Reactor(int index, const Clock& clock);
  ~Reactor();
  Reactor(const Reactor&) = delete;
  Reactor& operator=(const Reactor&) = delete;

  void Start();
  // Ends the loop after its turn and joins the thread that Start made. Never from that thread.
  void Stop();
  // Instead of Start: until Stop, on this thread.
  void Run();
  // Before other threads take its turns: the constructing thread is not the reactor's any more.
  void Release() { owner_.store(std::thread::id()); }
  // Run for one turn, on one thread at a time. Between two turns the reactor counts as
  // waiting. False: it has stopped.
  bool TakeTurn();

  int index() const { return index_; }
  const Clock& clock() const { return clock_; }
  // The time of this turn: the clock is read at the first use, so that all of a turn sees one
  // instant.
  Instant now() const {
    if (!now_known_) {
      now_ = clock_.Now();
      now_known_ = true;
    }
    return now_;
  }
  bool InThread() const { return owner_.load() == std::this_thread::get_id(); }
  // Turns completed. A reactor that waits completes none: a watchdog posts first, then looks.
  uint64_t turns() const { return turns_.load(std::memory_order_relaxed); }

  // Control lane: runs `function` on the reactor's thread, first in, first out; never refused. Many
  // posts cost one wake-up.
  void Post(std::function<void()> function);
  // The same, and returns when it has run; at once on the reactor's own thread.
  void Call(const std::function<void()>& function);

  void AddProducer(TurnEnd* producer);
  void RemoveProducer(TurnEnd* producer);
  // Once, at the end of the current turn; again is harmless.
  void ScheduleTransmit(TurnEnd* transmitter);
  void CancelTransmit(TurnEnd* transmitter);
  // For a producer: runs the transmitters that are scheduled so far.
  void TransmitNow() { RunTransmitters(); }
  // For turns with several transmitters. Null: each one writes by itself.
  void WriteBy(std::unique_ptr<WriteBatch> batch);
  ReadBudget& read_budget() { return read_budget_; }
  Accounts& accounts() { return accounts_; }
  // Whether a connection reads again in this turn.
  bool ReadsAgain(const ReadBudget::Read& read) {
    return read_budget_.ReadsAgain(read, clock_, now());
  }
  // The next turn does not wait. For work made at the end of a turn that a producer must see.
  void RequestTurn() { work_pending_.store(true, std::memory_order_relaxed); }

  // Takes what is in the inboxes by now, instead of at the end of the turn. A connection calls this
  // between reading and handling what it read: a client that publishes after it got an answer on
  // another reactor's connection must not overtake the message that was answered.
  void CatchUp();

  // For Watch. False: the kernel watches no more descriptors, or this one already.
  [[nodiscard]] bool Add(int fd, uint32_t epoll_events, Watched& watched);
  void Change(int fd, uint32_t epoll_events, Watched& watched);
  void Remove(int fd, Watched& watched);
  // For Timer, Acceptor and Dialer.
  Context& context() { return *context_; }

  // For Inbox: registration, and the producers' wake-up from any thread.
  void AddDrain(Drain* drain);
  void RemoveDrain(Drain* drain);
  void Wake();
  // The same for a thread that has left something for a drain and has time: if the loop waits, the
  // caller takes it from there and sends what comes of it, which saves a switch of threads.
  void DrainHere();
  // Wakes `other`, for which this turn has left a few messages. If both have few connections to
  // write to and the other one waits, this thread takes its turn instead.
  void WakeOrServe(Reactor& other);
  // If the loop waits, runs `work` on this thread as if on the reactor's, and then the
  // transmitters. False: the loop is busy, and nothing was done.
  template <class Work>
  bool Borrow(const Work& work) {
    const std::optional<std::thread::id> lender = BeginLoan();
    if (!lender) return false;
    work();
    EndLoan(*lender);
    return true;
  }
  // Inside Borrow. What must not happen on a caller's thread is posted.
  bool lent() const { return lent_; }

  // One turn by hand; waits for something to do at most until `deadline` on the real monotonic
  // clock.
  void RunTurn(Instant deadline);

 private:
  void Await(Instant deadline) BELFRY_REQUIRES(turn_);
  void FinishTurn();
  std::optional<std::thread::id> BeginLoan();
  void EndLoan(std::thread::id lender);
  void ServeOthers();
  size_t recent_transmitters() const {
    return recent_transmitters_.load(std::memory_order_relaxed);
  }
  void DrainControl();
  void RunProducers();
  void RunTransmitters();
  // For the transmitters that come next, from the one before `end` downward. Returns the last one.
  size_t WriteAhead(size_t end);

  // Enough to batch a busy moment, small enough that what is posted from outside waits well under a
  // millisecond.
  static constexpr size_t kEventsPerTurn = 256;

  // Held through a turn, but not while it waits.
  Mutex turn_;
  // For Borrow: the loop waits; whether a descriptor has left since, about which there may be an
  // event.
  bool waits_ = false;
  bool removed_ = false;
  bool lent_ = false;

  const int index_;
  const Clock& clock_;
  const int epoll_;
  const int wake_;  // an eventfd that is never read: each write is a new edge
  std::array<epoll_event, kEventsPerTurn> events_;
  // The events of this turn, and how many of them have been handled.
  size_t events_count_ = 0;
  size_t events_told_ = 0;
  std::unique_ptr<Context> context_;
  std::atomic<std::thread::id> owner_;
  mutable Instant now_;
  mutable bool now_known_ = false;
  std::atomic<uint64_t> turns_{0};
  std::atomic<bool> stopping_{false};
  // True while something waits for a drain. A thread that turns it true wakes the loop if that is
  // asleep. The loop says that it will be, and then looks again for work: at least one side sees
  // the other.
  std::atomic<bool> work_pending_{false};
  std::atomic<bool> asleep_{false};

  Mutex control_mutex_;
  std::vector<std::function<void()>> control_ BELFRY_GUARDED_BY(control_mutex_);
  std::vector<std::function<void()>> control_running_;  // kept for its capacity

  std::vector<Drain*> drains_;
  std::vector<TurnEnd*> producers_;
  std::vector<TurnEnd*> transmitters_;
  std::vector<TurnEnd*> transmitting_;  // kept for its capacity
  std::unique_ptr<WriteBatch> batch_;
  std::vector<SocketWrite> writes_;
  ReadBudget read_budget_;
  Accounts accounts_;

  // Of the last turn that had any. Other reactors read it.
  std::atomic<size_t> recent_transmitters_{0};
  // Those whose turn this one takes, and their recent transmitters.
  std::vector<Reactor*> served_;
  size_t served_transmitters_ = 0;
  // In a turn of its own, until it has served them.
  bool may_serve_ = false;

  Mutex thread_mutex_;
  std::thread thread_ BELFRY_GUARDED_BY(thread_mutex_);
};

}  // namespace belfry::reactor
