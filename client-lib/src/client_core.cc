// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/client_core.h"

#include <algorithm>
#include <future>
#include <iterator>
#include <string>
#include <utility>

#include "client-lib/src/call_guarded.h"
#include "client-lib/src/client_identity.h"
#include "client-lib/src/deadline.h"
#include "client-lib/src/group_worker.h"
#include "client-lib/src/held_values.h"
#include "client-lib/src/loop_runner.h"
#include "client-lib/src/make_error.h"
#include "client-lib/src/requests.h"
#include "client-lib/src/thread_pool.h"
#include "client-lib/src/time_slice.h"
#include "common/topic/topic.h"
#include "common/no_cancellation.h"
#include "common/random_id.h"

namespace belfry::client {
namespace {

// More than this wait only if an observer does not return, or if handlers throw over and over. Then
// the oldest notices go; changes of state and room are few.
constexpr size_t kObservationsMax = 1024;
// How many observations one task tells before others get their turn.
constexpr int kObserveBatch = 64;
// What is published sooner after the last is left to the network thread, which takes all at once
// that gathers while it writes. Half of what one write takes.
constexpr Duration kPublishesApart = std::chrono::microseconds(10);
// How many callbacks one task runs before others get their turn.
constexpr size_t kCallbackBatch = 256;
// So many callbacks of CallAtOnce may block before the next one waits. Threads start on demand.
constexpr int kAtOnceThreads = 8;

SessionSettings SettingsOf(const ClientOptions& options, const Clock& clock) {
  SessionSettings settings;
  settings.client_id = options.client_id;
  settings.incarnation = static_cast<uint64_t>(clock.WallUnixMicros());
  settings.producer_id = RandomBytes(16);
  settings.endpoints = options.endpoints;
  settings.connect_timeout = ToDuration(options.connect_timeout);
  settings.backoff = {ToDuration(options.reconnect_backoff_min),
                      ToDuration(options.reconnect_backoff_max)};
  settings.publish_bytes_max = options.publish_in_flight_bytes_max;
  settings.observer = options.observer;
  settings.seed = RandomId();
  return settings;
}

Error CheckTopic(std::string_view topic) {
  const Status valid = ValidateTopic(topic, kTopicBytesMax);
  return valid.ok() ? Error() : MakeError(ErrorCode::kBadTopic, MessageOf(valid));
}

}  // namespace

// One transport's events. Keeps the core alive until OnClosed, and no longer.
class ClientCore::Attempt final : public TransportEvents {
 public:
  explicit Attempt(std::shared_ptr<ClientCore> core) : core_(std::move(core)) {}
  void OnReached(std::string address) override { core_->OnReached(std::move(address)); }
  void OnFrame(FrameBytes frame) override { core_->OnFrame(std::move(frame)); }
  void OnWriteDone() override { core_->OnWriteDone(); }
  void OnClosed(Error reason) override { core_->OnTransportClosed(std::move(reason)); }

 private:
  const std::shared_ptr<ClientCore> core_;
};

ClientCore::ClientCore(ClientOptions options, std::unique_ptr<const Clock> clock,
                       std::unique_ptr<Connector> connector, std::shared_ptr<CallbackRunner> runner)
    : options_(std::move(options)),
      clock_(std::move(clock)),
      connector_(std::move(connector)),
      runner_(runner ? std::move(runner) : std::make_shared<CallbackRunner>(options_.executor)),
      in_place_(std::make_shared<CallbackRunner>(MakeInlineExecutor())),
      at_once_(std::make_shared<CallbackRunner>(MakeThreadPool(kAtOnceThreads))),
      counts_(std::make_shared<DeliveryCounts>()),
      publishers_read_(AsThreadPool(options_.executor) != nullptr),
      machine_(SettingsOf(options_, *clock_)) {}

ClientCore::~ClientCore() = default;

void ClientCore::UsePositionStore() {
  if (options_.position_store == nullptr) return;
  saver_ = std::make_shared<PositionSaver>(options_.position_store,
                                           ToDuration(options_.position_save_interval),
                                           [core = weak_from_this()](Error error) {
                                             if (const auto alive = core.lock())
                                               alive->TellNotice(std::move(error));
                                           });
}

void ClientCore::UseLogin(Login login, const std::shared_ptr<Executor>& executor) {
  login_ = std::make_shared<LoginCaller>(std::move(login), executor,
                                         [core = weak_from_this()](std::string_view what) {
                                           if (const auto alive = core.lock()) alive->OnThrew(what);
                                         });
}

void ClientCore::Start(std::shared_ptr<NetworkLoop> steps, std::shared_ptr<NetworkLoop> network) {
  for (CallbackRunner* const runner : Runners()) {
    runner->OnThreadShortage([core = weak_from_this()] {
      if (const auto alive = core.lock()) alive->StartMissingThreadsLater();
    });
  }
  MutexLock lock(mutex_);
  loops_ = {steps, std::move(network)};
  timer_ = StepTimer::Start(std::move(steps), [self = shared_from_this()] { return self->Step(); });
}

std::vector<CallbackRunner*> ClientCore::Runners() const {
  // Tasks of the earlier ones may post to the later ones.
  std::vector<CallbackRunner*> runners = {at_once_.get(), in_place_.get(), runner_.get()};
  if (login_ != nullptr) runners.insert(runners.begin(), &login_->runner());
  return runners;
}

void ClientCore::StartMissingThreadsLater() {
  constexpr Duration kTryAgain = std::chrono::milliseconds(50);
  if (awaits_threads_.exchange(true)) return;
  SetAlarm(kTryAgain, [this] {
    awaits_threads_ = false;
    for (CallbackRunner* const runner : Runners()) runner->StartMissingThread();
  });
}

std::optional<Instant> ClientCore::Step() {
  Work work;
  std::vector<Alarms::Task> due;
  {
    MutexLock lock(mutex_);
    machine_.SetBacklog(counts_->queued.load(std::memory_order_relaxed),
                        counts_->dropped.load(std::memory_order_relaxed));
    machine_.Tick(clock_->Now(), &work.effects);
    due = alarms_.TakeDue(clock_->Now());
    Collect(&work);
  }
  Perform(work);
  for (const Alarms::Task& task : due) task();
  if (work.effects.connect) Connect(*work.effects.connect);
  if (work.effects.renew_login) RenewLogin();
  MutexLock lock(mutex_);
  if (machine_.over()) return std::nullopt;
  armed_until_ = std::min(machine_.NextDue(), alarms_.NextDue());
  return armed_until_;
}

void ClientCore::Connect(const Endpoint& endpoint) {
  if (login_ == nullptr) return Dial(endpoint, LoginAnswer());
  login_->Ask([self = shared_from_this(), endpoint](LoginAnswer login) {
    self->Dial(endpoint, std::move(login));
  });
}

void ClientCore::RenewLogin() {
  if (login_ == nullptr) return;
  login_->Ask([self = shared_from_this()](const LoginAnswer& login) {
    Work work;
    {
      MutexLock lock(self->mutex_);
      self->machine_.OnFreshLogin(login, self->clock_->Now(), &work.effects);
      self->Collect(&work);
    }
    self->Perform(work);
  });
}

void ClientCore::Dial(const Endpoint& endpoint, LoginAnswer login) {
  Error error = std::move(login.error);
  std::shared_ptr<Transport> transport;
  if (error.ok()) transport = connector_->Create(endpoint, login.authorization, &error);
  Work work;
  bool start = false;
  {
    MutexLock lock(mutex_);
    // Close may have come meanwhile.
    start = transport != nullptr && machine_.opening();
    if (start) {
      transport_ = transport;
      machine_.OnDial(clock_->Now());
    } else {
      machine_.OnClosed(std::move(error), clock_->Now(), &work.effects);
      changed_.notify_all();
    }
  }
  if (start) transport->Start(std::make_shared<Attempt>(shared_from_this()));
  {
    MutexLock lock(mutex_);
    Collect(&work);
  }
  Perform(work);
}

Error ClientCore::CheckOpen(std::string_view payload) const {
  if (!machine_.taking()) return MakeError(ErrorCode::kClientClosed);
  if (payload.size() > machine_.payload_bytes_max()) {
    return MakeError(ErrorCode::kPayloadTooLarge);
  }
  return Error();
}

Error ClientCore::AwaitRoom(MutexLock& lock, size_t cost, Instant deadline, bool may_wait) {
  PublishQueue& queue = machine_.publishes();
  if (queue.HasRoom(cost)) return Error();
  // Room may depend on the very callback that we are in.
  if (!may_wait || options_.publish_when_full == WhenFull::kFail || runner_->Inside()) {
    room_wanted_ = std::max(room_wanted_, cost);
    return MakeError(ErrorCode::kInFlightFull);
  }
  const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(deadline - clock_->Now());
  const bool woken = Await(lock, left, [&]() BELFRY_REQUIRES(mutex_) {
    return queue.HasRoom(cost) || !machine_.taking();
  });
  if (!machine_.taking()) return MakeError(ErrorCode::kClientClosed);
  return woken ? Error() : MakeError(ErrorCode::kTimeout);
}

void ClientCore::Publish(std::string_view topic, std::string_view payload,
                         const PublishOptions& options, Completion&& done) {
  const bool is_unheard = std::holds_alternative<std::monostate>(done);
  const Error refused = Publish(CheckTopic(topic), topic, payload, options, std::move(done));
  if (refused.ok() || !is_unheard) return;
  Work work;
  {
    MutexLock lock(mutex_);
    machine_.publishes().unheard_failure() = refused;
    Collect(&work);
  }
  Perform(work);
}

Error ClientCore::Publish(Error wrong, std::string_view topic, std::string_view payload,
                          const PublishOptions& options, Completion&& done) {
  Error error = std::move(wrong);
  const Instant now = clock_->Now();
  const Instant deadline = DeadlineAfter(now, options.timeout);
  // A callback must not run inside this call.
  const bool ends_with_write = options.ack == AckLevel::kNone && done.index() != 0;
  const AwaitedOutcome* const awaited =
      std::holds_alternative<AwaitedOutcome*>(done) ? std::get<AwaitedOutcome*>(done) : nullptr;
  std::optional<SettledPublish> refused;
  runner_->OnUse();
  Work work;
  {
    MutexLock lock(mutex_);
    if (error.ok() && options.idempotency_key == "")
      error = MakeError(ErrorCode::kBadIdempotencyKey);
    if (error.ok()) error = CheckOpen(payload);
    if (error.ok()) {
      error = AwaitRoom(lock, PublishQueue::CostOf(topic, payload, options), deadline,
                        !std::holds_alternative<InPlaceCallback>(done));
    }
    PublishQueue& queue = machine_.publishes();
    if (error.ok()) {
      queue.Add(topic, payload, options, deadline, std::move(done));
      // In a burst, the end of the write in flight takes the next frame.
      if (machine_.writing() && queue.next_deadline() >= armed_until_) {
        busy_at_ = now;
        return error;
      }
    } else {
      refused = queue.Refuse(std::move(done), error);
    }
    Collect(&work);
    work.write_here = (awaited || now - busy_at_ >= kPublishesApart) && !ends_with_write;
    busy_at_ = now;
  }
  // Most publishes of a burst make no system call.
  std::optional<NoCancellation> no_cancellation;
  if (work.frame || refused) no_cancellation.emplace();
  // Before the write, which the result may follow at once.
  const bool reads = awaited && publishers_read_ && !refused && work.frame && work.write_here &&
                     work.transport->TakeInput();
  Perform(work);
  if (refused) TellRefused(*refused);
  if (!reads) return error;
  work.transport->ReadUntil([this, awaited] {
    const MutexLock lock(mutex_);
    return awaited->outcome.has_value();
  });
  return error;
}

PublishResult ClientCore::PublishAndWait(std::string_view topic, std::string_view payload,
                                          const PublishOptions& options) {
  // The queue points to this thread's stack.
  const NoCancellation no_cancellation;
  AwaitedOutcome awaited;
  Publish(topic, payload, options, &awaited);
  MutexLock lock(mutex_);
  if (!awaited.outcome) LoopRunner::BeforeWait();
  while (!awaited.outcome) awaited.told.wait(lock);
  return *std::move(awaited.outcome);
}

void ClientCore::TellRefused(SettledPublish& refused) {
  // A callback may destroy the client.
  const std::shared_ptr<ClientCore> self = shared_from_this();
  CallGuarded([&] { refused.Tell(); }, [&](std::string_view what) { self->OnThrew(what); });
  refused.done = Completion();
}

void ClientCore::OnThrew(std::string_view what) {
  Work work;
  {
    MutexLock lock(mutex_);
    ++traffic_.handlers_threw;
    std::string text = "a handler threw: ";
    work.effects.notices.push_back(MakeError(ErrorCode::kHandlerThrew, text.append(what)));
    Collect(&work);
  }
  Perform(work);
}

void ClientCore::TellNotice(Error notice) {
  Work work;
  {
    MutexLock lock(mutex_);
    work.effects.notices.push_back(std::move(notice));
    Collect(&work);
  }
  Perform(work);
}

void ClientCore::TellRefusal(std::string_view subject, const Error& why) {
  Work work;
  {
    MutexLock lock(mutex_);
    observations_.emplace_back(RefusalOf(subject, why));
    Collect(&work);
  }
  Perform(work);
}

void ClientCore::NoteRepeatable(std::string_view subject, const Error& why) {
  if (notice_limiter_.Admits(why.code, clock_->Now())) observations_.emplace_back(RefusalOf(subject, why));
}

State ClientCore::state() const {
  MutexLock lock(mutex_);
  return machine_.state();
}

std::vector<std::string> ClientCore::OtherNodes() const {
  MutexLock lock(mutex_);
  return machine_.OtherNodes();
}

std::string ClientCore::BeginRead() const {
  runner_->OnUse();
  MutexLock lock(mutex_);
  return machine_.in_session() ? machine_.endpoint() : "";
}

bool ClientCore::Await(MutexLock& lock, std::chrono::milliseconds timeout, const std::function<bool()>& done) {
  const Instant until = DeadlineAfter(std::chrono::steady_clock::now(), timeout);
  ++waiters_;
  bool in_time = done();
  if (!in_time) LoopRunner::BeforeWait();
  while (!in_time) {
    const bool over = changed_.wait_until(lock, until) == std::cv_status::timeout;
    in_time = done();
    if (over) break;
  }
  --waiters_;
  return in_time;
}

bool ClientCore::WaitUntilConnected(std::chrono::milliseconds timeout) {
  MutexLock lock(mutex_);
  Await(lock, timeout, [&]() BELFRY_REQUIRES(mutex_) {
    return machine_.state() == State::kConnected || machine_.closing();
  });
  return machine_.state() == State::kConnected;
}

bool ClientCore::Flush(std::chrono::milliseconds timeout) {
  MutexLock lock(mutex_);
  const uint64_t last = machine_.publishes().last_id();
  return Await(lock, timeout,
               [&]() BELFRY_REQUIRES(mutex_) { return machine_.publishes().SettledThrough(last); });
}

ClientStats ClientCore::stats() const {
  ClientStats stats;
  {
    MutexLock lock(mutex_);
    stats = traffic_;
    stats.connects = machine_.connects();
    const PublishCounts& counts = machine_.publishes().counts();
    stats.published = counts.published;
    stats.outcomes_ok = counts.ok;
    stats.outcomes_failed = counts.failed;
    stats.outcomes_unknown = counts.unknown;
    stats.publish_in_flight_bytes = machine_.publishes().bytes();
  }
  stats.messages_delivered = counts_->delivered.load(std::memory_order_relaxed);
  stats.messages_dropped = counts_->dropped.load(std::memory_order_relaxed);
  stats.messages_replaced = counts_->replaced.load(std::memory_order_relaxed);
  stats.gaps = counts_->gaps.load(std::memory_order_relaxed);
  stats.subscriptions = fanout_.local_size();
  stats.broker_subscriptions = fanout_.broker_size();
  return stats;
}

void ClientCore::QueueCallbacks(std::vector<SettledPublish>& settled) {
  const auto calls_back = [](const SettledPublish& one) {
    return std::holds_alternative<PublishCallback>(one.done);
  };
  if (std::ranges::all_of(settled, calls_back)) {
    callbacks_.push_back(std::exchange(settled, {}));
    return;
  }
  std::vector<SettledPublish> batch;
  std::erase_if(settled, [&](SettledPublish& one) {
    if (!calls_back(one)) return false;
    batch.push_back(std::move(one));
    return true;
  });
  if (!batch.empty()) callbacks_.push_back(std::move(batch));
}

void ClientCore::Collect(Work* work) {
  SessionEffects& effects = work->effects;
  if (transport_ != nullptr && !machine_.writing()) {
    work->frame = machine_.NextFrame(clock_->Now(), &effects);
  }
  if (work->frame) {
    ++traffic_.frames_sent;
    traffic_.bytes_sent += work->frame->bytes().size();
  }
  // Only who needs it touches its count, which other threads change, too.
  if (work->frame || effects.cancel) work->transport = transport_;

  if (!effects.settled.empty()) QueueCallbacks(effects.settled);
  if (!callbacks_.empty() && !calling_back_) work->call_back = calling_back_ = true;

  for (StateChange& change : effects.changes) {
    if (!options_.on_state) {
      const Error& why = change.reason;
      const bool is_of_broker = why && why.code < Error::kClientClosed;
      if (is_of_broker && !why.retryable) NoteRepeatable("the session", why);
      continue;
    }
    // An observer that lags need not see each failed try.
    auto* last = observations_.empty() ? nullptr : std::get_if<StateChange>(&observations_.back());
    if (last != nullptr && last->state == change.state) {
      *last = std::move(change);
    } else {
      observations_.push_back(std::move(change));
    }
  }
  for (Error& notice : effects.notices) {
    if (options_.on_notice || notice_limiter_.Admits(notice.code, clock_->Now())) {
      observations_.push_back(std::move(notice));
    }
  }
  if (std::optional<Error>& failure = machine_.publishes().unheard_failure()) {
    NoteRepeatable("a publish without a callback", *failure);
    failure.reset();
  }
  // Both: told at each publish that fits, it would be told too often; told at half, what was
  // refused may not fit.
  if (const PublishQueue& queue = machine_.publishes();
      room_wanted_ > 0 && queue.HalfFree() && queue.HasRoom(room_wanted_)) {
    room_wanted_ = 0;
    if (options_.on_publish_room) observations_.push_back(Room());
  }
  while (observations_.size() > kObservationsMax) {
    const auto oldest = std::find_if(
        observations_.begin(), observations_.end(),
        [](const Observation& waiting) { return std::holds_alternative<Error>(waiting); });
    if (oldest == observations_.end()) break;
    observations_.erase(oldest);
  }
  if (!observations_.empty() && !observing_) work->observe = observing_ = true;

  // Whoever waits, waits for outcomes, for the room they leave, or for a change of state.
  const uint64_t outcomes = machine_.publishes().counts().outcomes();
  if (std::exchange(outcomes_told_, outcomes) != outcomes || !effects.changes.empty()) {
    if (waiters_ > 0) changed_.notify_all();
  }
  // The steps end when all is over.
  if (std::min(machine_.NextDue(), alarms_.NextDue()) < armed_until_ || machine_.over()) {
    work->timer = timer_;
    armed_until_ = Instant::min();
  }
}

void ClientCore::Perform(Work& work) {
  if (work.timer != nullptr) work.timer->Wake();
  bool written = false;
  if (work.frame && work.write_here) {
    written = work.transport->WriteHere(std::move(*work.frame));
  } else if (work.frame) {
    work.transport->Write(std::move(*work.frame));
  }
  if (work.effects.cancel && work.transport != nullptr) work.transport->Cancel();
  for (const uint32_t id : work.effects.too_large) {
    fanout_.Refuse(id, MakeError(ErrorCode::kResumeTooLarge));
  }
  for (SettledPublish& settled : work.effects.settled) settled.Tell();
  if (work.observe) runner_->Post([this] { RunObservers(); }, shared_from_this());
  if (work.call_back) runner_->Post([this] { RunCallbacks(); }, shared_from_this());
  if (written) OnWriteDone(work.transport.get());
}

void ClientCore::RunObservers() {
  const TimeSlice slice;
  for (int told = 0; told < kObserveBatch && !slice.over(); ++told) {
    Observation next;
    {
      MutexLock lock(mutex_);
      if (observations_.empty()) {
        observing_ = false;
        return;
      }
      next = std::move(observations_.front());
      observations_.pop_front();
    }
    CallGuarded([&] { Observe(next); },
                [&](std::string_view what) {
                  // on_notice is not told of itself, over and over.
                  if (!std::holds_alternative<Error>(next)) return OnThrew(what);
                  MutexLock lock(mutex_);
                  ++traffic_.handlers_threw;
                });
  }
  runner_->Post([this] { RunObservers(); }, shared_from_this());
}

void ClientCore::Observe(const Observation& observation) {
  if (const StateChange* change = std::get_if<StateChange>(&observation)) {
    options_.on_state(*change);
  } else if (const Error* notice = std::get_if<Error>(&observation)) {
    options_.on_notice ? options_.on_notice(*notice) : PrintNotice(*notice);
  } else {
    options_.on_publish_room();
  }
}

void ClientCore::RunCallbacks() {
  size_t bytes = 0;
  Work work;
  const TimeSlice slice;
  for (size_t called = 0; called < kCallbackBatch && (called == 0 || !slice.over()); ++called) {
    if (next_callback_ == calling_.size()) {
      calling_ = std::vector<SettledPublish>();
      next_callback_ = 0;
      const MutexLock lock(mutex_);
      if (callbacks_.empty()) break;
      calling_ = std::move(callbacks_.front());
      callbacks_.pop_front();
    }
    SettledPublish& settled = calling_[next_callback_++];
    CallGuarded([&] { settled.Tell(); }, [&](std::string_view what) { OnThrew(what); });
    bytes += settled.callback_bytes;
    // What the callback holds ends here, not under a lock.
    settled.done = Completion();
  }
  bool again = false;
  {
    MutexLock lock(mutex_);
    machine_.publishes().ReleaseCallbackBytes(bytes);
    if (waiters_ > 0) changed_.notify_all();
    again = calling_back_ = !calling_.empty() || !callbacks_.empty();
    // There may be room now.
    if (room_wanted_ > 0) Collect(&work);
  }
  Perform(work);
  if (again) runner_->Post([this] { RunCallbacks(); }, shared_from_this());
}

}  // namespace belfry::client
