// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/reactor.h"

#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

#include "common/check.h"
#include "common/no_cancellation.h"
#include "net/reactor/context.h"

namespace belfry::reactor {
namespace {

// The writes of all turns that one thread takes in a row. Beyond this, waking another thread is
// faster.
constexpr size_t kServedTransmittersMax = 24;

// As epoll_wait takes it.
int TimeoutUntil(Instant deadline) {
  if (deadline == Instant::max()) return -1;
  const Instant now = std::chrono::steady_clock::now();
  if (deadline <= now) return 0;
  const Duration time = std::min<Duration>(deadline - now, std::chrono::minutes(1));
  return static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(time).count());
}

}  // namespace

Reactor::Reactor(int index, const Clock& clock)
    : index_(index),
      clock_(clock),
      epoll_(epoll_create1(EPOLL_CLOEXEC)),
      wake_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      owner_(std::this_thread::get_id()) {
  epoll_event event = {};
  event.events = EPOLLIN | EPOLLET;
  try {
    if (epoll_ < 0 || wake_ < 0 || epoll_ctl(epoll_, EPOLL_CTL_ADD, wake_, &event) != 0) {
      throw std::system_error(errno, std::generic_category(), "epoll");
    }
    context_ = std::make_unique<Context>(*this);
  } catch (const std::system_error&) {
    close(epoll_);
    close(wake_);
    throw;
  }
}

Reactor::~Reactor() {
  Stop();
  BELFRY_CHECK(drains_.empty());
  // What they hold may still take itself out of here.
  control_.clear();
  close(epoll_);
  close(wake_);
}

void Reactor::Start() {
  MutexLock lock(thread_mutex_);
  BELFRY_CHECK(!thread_.joinable() && !stopping_.load());
  Release();
  thread_ = std::thread([this] {
    pthread_setname_np(pthread_self(), ("reactor-" + std::to_string(index_)).c_str());
    Run();
  });
}

void Reactor::Stop() {
  stopping_.store(true);
  Wake();
  MutexLock lock(thread_mutex_);
  if (!thread_.joinable()) return;
  BELFRY_CHECK(thread_.get_id() != std::this_thread::get_id());
  thread_.join();
  owner_.store(std::this_thread::get_id());
}

void Reactor::Run() {
  const MutexLock turn(turn_);
  owner_.store(std::this_thread::get_id());
  while (!stopping_.load(std::memory_order_acquire)) {
    Await(Instant::max());
    FinishTurn();
  }
}

bool Reactor::TakeTurn() {
  const MutexLock turn(turn_);
  waits_ = false;
  if (stopping_.load(std::memory_order_acquire)) return false;
  owner_.store(std::this_thread::get_id(), std::memory_order_relaxed);
  removed_ = false;
  Await(Instant::max());
  FinishTurn();
  owner_.store(std::thread::id(), std::memory_order_relaxed);
  waits_ = true;
  return true;
}

void Reactor::RunTurn(Instant deadline) {
  BELFRY_CHECK(InThread());
  const MutexLock turn(turn_);
  Await(deadline);
  FinishTurn();
}

void Reactor::Await(Instant deadline) {
  int timeout = 0;
  if (!work_pending_.load(std::memory_order_acquire) && transmitters_.empty()) {
    timeout = TimeoutUntil(deadline);
  }
  if (timeout != 0) {
    asleep_.store(true);
    if (work_pending_.load()) timeout = 0;
  }
  waits_ = timeout != 0;
  // epoll reports the others first in the next turn.
  const int events_max = read_budget_.TakeConnectionsMax(kEventsPerTurn);
  turn_.unlock();
  const int ready = epoll_wait(epoll_, events_.data(), events_max, timeout);
  asleep_.store(false, std::memory_order_relaxed);
  turn_.lock();
  waits_ = false;
  // They will be reported again.
  events_count_ = std::exchange(removed_, false) ? 0 : static_cast<size_t>(std::max(ready, 0));
  for (events_told_ = 0; events_told_ < events_count_;) {
    const epoll_event event = events_[events_told_++];
    if (event.data.ptr != nullptr) static_cast<Watched*>(event.data.ptr)->OnReady(event.events);
  }
  events_count_ = 0;
  context_->RunHandlers();
}

bool Reactor::Add(int fd, uint32_t epoll_events, Watched& watched) {
  epoll_event event = {};
  event.events = epoll_events;
  event.data.ptr = &watched;
  return epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event) == 0;
}

void Reactor::Change(int fd, uint32_t epoll_events, Watched& watched) {
  epoll_event event = {};
  event.events = epoll_events;
  event.data.ptr = &watched;
  BELFRY_CHECK(epoll_ctl(epoll_, EPOLL_CTL_MOD, fd, &event) == 0);
}

void Reactor::Remove(int fd, Watched& watched) {
  BELFRY_CHECK(epoll_ctl(epoll_, EPOLL_CTL_DEL, fd, nullptr) == 0);
  for (size_t i = events_told_; i < events_count_; ++i) {
    if (events_[i].data.ptr == &watched) events_[i].data.ptr = nullptr;
  }
  removed_ = waits_;
}

void Reactor::FinishTurn() {
  // Cleared before the queues are looked at: what comes later turns it true again and wakes us.
  work_pending_.exchange(false, std::memory_order_acq_rel);
  DrainControl();
  CatchUp();
  may_serve_ = true;
  RunProducers();
  may_serve_ = false;
  if (!served_.empty()) ServeOthers();
  RunTransmitters();
  now_known_ = false;
  turns_.store(turns() + 1, std::memory_order_relaxed);
}

void Reactor::Post(std::function<void()> function) {
  {
    MutexLock lock(control_mutex_);
    control_.push_back(std::move(function));
  }
  Wake();
}

void Reactor::Call(const std::function<void()>& function) {
  if (InThread()) return function();
  // Shared: set_value may still be at work on it when wait returns.
  const auto done = std::make_shared<std::promise<void>>();
  std::future<void> finished = done->get_future();
  Post([&function, done] {
    function();
    done->set_value();
  });
  finished.wait();
}

void Reactor::Wake() {
  if (work_pending_.exchange(true)) return;
  // A borrower runs on another thread while the loop is asleep, and looks at the flag itself.
  if (!asleep_.load() || InThread()) return;
  // Nobody else would wake the loop, now that the flag is set.
  const NoCancellation no_cancellation;
  eventfd_write(wake_, 1);
}

// The loan holds `turn_` from one function to the other, which the analysis cannot follow.
BELFRY_NO_LOCK_ANALYSIS std::optional<std::thread::id> Reactor::BeginLoan() {
  if (stopping_.load() || !turn_.try_lock()) return std::nullopt;
  if (!waits_) {
    turn_.unlock();
    return std::nullopt;
  }
  lent_ = true;
  return owner_.exchange(std::this_thread::get_id());
}

BELFRY_NO_LOCK_ANALYSIS void Reactor::EndLoan(std::thread::id lender) {
  // Many writes are left to the loop's own thread.
  if (transmitters_.size() <= kServedTransmittersMax) RunTransmitters();
  now_known_ = false;
  lent_ = false;
  owner_.store(lender);
  const bool wake = work_pending_.load() || !transmitters_.empty();
  turn_.unlock();
  if (!wake) return;
  work_pending_.store(true);
  eventfd_write(wake_, 1);
}

void Reactor::DrainHere() {
  if (!Borrow([this] { CatchUp(); })) Wake();
}

void Reactor::WakeOrServe(Reactor& other) {
  if (std::find(served_.begin(), served_.end(), &other) != served_.end()) return;
  const size_t transmitters =
      served_transmitters_ + std::max<size_t>(other.recent_transmitters(), 1);
  if (!may_serve_ || recent_transmitters() + transmitters > kServedTransmittersMax) {
    return other.Wake();
  }
  served_transmitters_ = transmitters;
  served_.push_back(&other);
}

void Reactor::ServeOthers() {
  for (Reactor* const other : served_) {
    const bool served = other->Borrow([other] {
      // Its own thread is on the way, and posted functions come before the inboxes.
      if (other->work_pending_.load()) return;
      other->CatchUp();
      other->RunProducers();
    });
    if (!served) other->Wake();
  }
  served_.clear();
  served_transmitters_ = 0;
}

void Reactor::DrainControl() {
  {
    MutexLock lock(control_mutex_);
    control_running_.swap(control_);
  }
  for (std::function<void()>& function : control_running_) function();
  control_running_.clear();
}

void Reactor::AddProducer(TurnEnd* producer) {
  BELFRY_CHECK(InThread());
  producers_.push_back(producer);
}

void Reactor::RemoveProducer(TurnEnd* producer) {
  BELFRY_CHECK(InThread());
  // Nulled, not erased: this may happen while the producers are being run.
  std::replace(producers_.begin(), producers_.end(), producer, static_cast<TurnEnd*>(nullptr));
}

void Reactor::CatchUp() {
  // Whatever work_pending_ says: posted functions run after it was cleared, and before the drains.
  for (Drain* drain : drains_) drain->DrainOnce();
}

void Reactor::RunProducers() {
  for (size_t i = 0; i < producers_.size(); ++i) {
    if (producers_[i] != nullptr) producers_[i]->OnTurnEnd();
  }
  std::erase(producers_, nullptr);
}

void Reactor::ScheduleTransmit(TurnEnd* transmitter) {
  if (transmitter->transmit_slot_ != TurnEnd::kNotScheduled) return;
  transmitter->transmit_slot_ = transmitters_.size();
  transmitters_.push_back(transmitter);
}

void Reactor::CancelTransmit(TurnEnd* transmitter) {
  const size_t slot = std::exchange(transmitter->transmit_slot_, TurnEnd::kNotScheduled);
  if (slot == TurnEnd::kNotScheduled) return;
  // It stands in the list being filled or in the one being run.
  if (slot < transmitters_.size() && transmitters_[slot] == transmitter) {
    transmitters_[slot] = nullptr;
  } else {
    BELFRY_CHECK(transmitting_[slot] == transmitter);
    transmitting_[slot] = nullptr;
  }
}

void Reactor::RunTransmitters() {
  if (transmitters_.empty()) return read_budget_.EndTurn(Duration(0));
  transmitting_.swap(transmitters_);
  if (recent_transmitters() != transmitting_.size()) {
    recent_transmitters_.store(transmitting_.size(), std::memory_order_relaxed);
  }
  const bool is_timed = transmitting_.size() >= ReadBudget::kManyWrites;
  const Instant began = is_timed ? clock_.Now() : Instant();
  // Even two: the reader that the first write wakes may take this thread's processor.
  size_t offered = batch_ != nullptr && transmitting_.size() > 1 ? transmitting_.size() : 0;
  for (size_t i = transmitting_.size(); i-- > 0;) {
    if (i < offered) offered = WriteAhead(i + 1);
    TurnEnd* transmitter = transmitting_[i];
    if (transmitter == nullptr) continue;
    transmitting_[i] = nullptr;
    transmitter->transmit_slot_ = TurnEnd::kNotScheduled;
    transmitter->OnTurnEnd();
  }
  transmitting_.clear();
  read_budget_.EndTurn(is_timed ? clock_.Now() - began : Duration(0));
}

size_t Reactor::WriteAhead(size_t end) {
  size_t count = 0;
  // It ends at one that writes by itself, so that the order of all writes stays.
  while (end > 0 && count < writes_.size()) {
    TurnEnd* const transmitter = transmitting_[--end];
    if (transmitter == nullptr || !transmitter->OfferWrite(writes_[count])) break;
    ++count;
  }
  if (count > 1) batch_->Write({writes_.data(), count});
  return end;
}

void Reactor::WriteBy(std::unique_ptr<WriteBatch> batch) {
  batch_ = std::move(batch);
  writes_.resize(WriteBatch::kWritesMax);
}

void Reactor::AddDrain(Drain* drain) {
  BELFRY_CHECK(InThread());
  drains_.push_back(drain);
}

void Reactor::RemoveDrain(Drain* drain) {
  BELFRY_CHECK(InThread() || stopping_.load());
  std::erase(drains_, drain);
}

}  // namespace belfry::reactor
