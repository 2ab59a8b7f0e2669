// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/group_worker.h"

#include <algorithm>
#include <span>
#include <utility>

#include "client-lib/src/call_guarded.h"
#include "client-lib/src/client_core.h"
#include "client-lib/src/client_identity.h"
#include "client-lib/src/deadline.h"
#include "client-lib/src/loop_runner.h"
#include "client-lib/src/make_error.h"
#include "client-lib/src/thread_pool.h"
#include "client-lib/src/time_slice.h"
#include "common/no_cancellation.h"
#include "common/topic/client_topics.h"
#include "common/topic/filter.h"
#include "common/topic/group_topics.h"

namespace belfry {
namespace client {
namespace {

constexpr Duration kHeartbeatEvery = std::chrono::seconds(1);
constexpr Duration kJoinEvery = std::chrono::milliseconds(200);
// The longest that a result waits to be batched with others.
constexpr Duration kResultsWait = std::chrono::milliseconds(5);
constexpr Duration kLeavePatience = std::chrono::seconds(2);
constexpr Duration kPrefetchTime = std::chrono::milliseconds(50);
constexpr uint64_t kPrefetchMax = 1000;
constexpr uint32_t kWorkerParallelMax = 1024;
// After this many handler calls, a task yields to the executor's other tasks.
constexpr int kHandlersPerTask = 256;

Error CheckMembership(const Membership& membership) {
  const WorkOptions& options = membership.options;
  if (const Status valid = ValidateGroupName(membership.group); !valid.ok()) {
    return MakeError(ErrorCode::kBadGroup, MessageOf(valid));
  }
  const Status valid = ValidateFilter({FilterKind::kWildcard, membership.filter}, kTopicBytesMax);
  if (!valid.ok()) return MakeError(ErrorCode::kBadFilter, MessageOf(valid));
  const Start::Kind start = options.start.kind();
  if (options.start.with_values() || (start != Start::Kind::kEarliest &&
                                      start != Start::Kind::kNow && start != Start::Kind::kTime)) {
    return MakeError(ErrorCode::kBadStart,
                     "a consumer group must start at Earliest, Now, AtTime or Age");
  }
  if (options.concurrency < 1 || options.concurrency > kWorkerParallelMax ||
      options.prefetch.value_or(0) > kPrefetchMax) {
    return MakeError(ErrorCode::kInvalidOption,
                     "concurrency must be 1 to 1024, and prefetch at most 1000");
  }
  if (!IsPlainText(options.settings.dead_letter.value_or(""))) {
    return MakeError(ErrorCode::kBadTopic, "dead_letter is not a valid topic");
  }
  return Error();
}

Error UndeliveredGap(const std::string& group, const Gap& gap) {
  const std::string count = gap.count ? std::to_string(*gap.count) : "an unknown number of";
  return MakeError(ErrorCode::kClientClosed, "group " + group + " has missed " + count +
                                                 " messages, and its worker stopped before on_gap");
}

}  // namespace

GroupWorker::GroupWorker(ClientCore& core, Membership membership, MessageHandler handler,
                         MessageHandler decline)
    : core_(core.weak_from_this()),
      membership_(std::move(membership)),
      handler_(std::move(handler)),
      decline_(std::move(decline)) {}

template <class Method>
auto GroupWorker::Bound(Method method) {
  return [weak = weak_from_this(), method](const auto&... arguments) {
    const auto self = weak.lock();
    const auto core = self == nullptr ? nullptr : self->core_.lock();
    if (core != nullptr) ((*self).*method)(*core, arguments...);
  };
}

// ---- joining

void GroupWorker::Begin() {
  const auto core = core_.lock();
  if (!core->AddWorker(shared_from_this())) return End(MakeError(ErrorCode::kClientClosed));
  if (const Error wrong = CheckMembership(membership_)) return Refuse(*core, wrong);
  // Wait for the welcome, because the mailbox's name contains the user.
  core->AfterWelcome(Bound(&GroupWorker::OpenMailbox));
}

void GroupWorker::OpenMailbox(ClientCore& core) {
  constexpr size_t kIdBytes = 12;
  const std::string name =
      ClientTopic{ClientTopic::Kind::kMailbox, core.user()}.Name(RandomBytes(kIdBytes));
  {
    MutexLock lock(mutex_);
    mailbox_ = name;
  }
  SubscribeOptions options;
  options.on_confirmed = Bound(&GroupWorker::OnMailboxOpen);
  options.on_refused = Bound(&GroupWorker::Refuse);
  Subscription subscription(
      core.SubscribeInPlace(name, Bound(&GroupWorker::OnReply), std::move(options)));
  MutexLock lock(mutex_);
  if (stage_ != Stage::kEnded) subscription_ = std::move(subscription);
}

void GroupWorker::OnMailboxOpen(ClientCore& core) {
  {
    MutexLock lock(mutex_);
    if (stage_ != Stage::kOpening) return;
    stage_ = Stage::kJoining;
  }
  Heartbeat(core);
}

void GroupWorker::OnReply(ClientCore& core, const Message& carrier) {
  const std::shared_ptr<const WorkerReply> reply =
      ParseWorkerReply(carrier, std::chrono::steady_clock::now(), Bound(&GroupWorker::SendRequest));
  if (reply == nullptr) return;
  if (reply->error) {
    return reply->error.retryable ? Notice(core, reply->error) : Refuse(core, reply->error);
  }
  bool joined = false;
  bool gives_back = false;
  {
    MutexLock lock(mutex_);
    if (stage_ == Stage::kEnded) return;
    joined = stage_ < Stage::kWorking;
    if (joined) stage_ = Stage::kWorking;
    confirming_ = confirming_ || joined;
    last_notice_.clear();
    for (const uint64_t receipt : reply->voided) Void(receipt, reply->sent);
    for (const WorkerReply::Delivery& delivery : reply->deliveries) {
      queue_.push_back(
          {delivery.id, Message({reply, &delivery.record}), delivery.record.deadline, reply->sent});
    }
    gives_back = stage_ != Stage::kWorking ||
                 (reply->give_back && running_.size() >= membership_.options.concurrency);
    gives_back = gives_back && !queue_.empty();
    if (joined) changed_.notify_all();
  }
  if (joined) Call(core, [this, &core] { Confirm(core); });
  if (!reply->gaps.empty()) ReportGaps(core, reply->gaps, reply->gaps_receipt);
  if (!gives_back) return StartHandlers(core);
  GiveBack();
  SendRequest(core);
}

void GroupWorker::ReportGaps(ClientCore& core, const std::vector<Gap>& gaps, uint64_t receipt) {
  if (!membership_.options.on_gap) return AcknowledgeGaps(core, receipt);
  const auto report = [this, &core, gaps, receipt] {
    bool is_repeat = false;
    {
      MutexLock lock(mutex_);
      is_repeat = receipt != 0 && std::exchange(gaps_receipt_, receipt) == receipt;
    }
    for (const Gap& gap : is_repeat ? std::span<const Gap>() : gaps) {
      CallGuarded([&] { membership_.options.on_gap(gap); },
                  [&](std::string_view what) { core.OnThrew(what); });
    }
    AcknowledgeGaps(core, receipt);
  };
  Call(core, report, [this, &core, gaps, receipt] {
    // With a receipt, the group sends the gaps to another worker.
    if (receipt != 0) return;
    for (const Gap& gap : gaps) core.TellNotice(UndeliveredGap(membership_.group, gap));
  });
}

void GroupWorker::AcknowledgeGaps(ClientCore& core, uint64_t receipt) {
  if (receipt == 0) return;
  {
    MutexLock lock(mutex_);
    results_.done.push_back(receipt);
  }
  SendRequest(core);
}

void GroupWorker::Confirm(ClientCore& core) {
  if (membership_.options.on_confirmed) {
    CallGuarded(membership_.options.on_confirmed,
                [&](std::string_view what) { core.OnThrew(what); });
  }
  {
    MutexLock lock(mutex_);
    confirming_ = false;
  }
  StartHandlers(core);
}

bool GroupWorker::WaitUntilConfirmed(std::chrono::milliseconds timeout) const {
  const Instant until = DeadlineAfter(std::chrono::steady_clock::now(), timeout);
  MutexLock lock(mutex_);
  while (stage_ < Stage::kWorking && changed_.wait_until(lock, until) != std::cv_status::timeout) {
  }
  return stage_ == Stage::kWorking;
}

Error GroupWorker::error() const {
  MutexLock lock(mutex_);
  return error_;
}

// ---- handlers

void GroupWorker::Call(ClientCore& core, std::function<void()> callback,
                       std::function<void()> instead) {
  const bool is_stopping = [this] {
    const MutexLock lock(mutex_);
    return stage_ >= Stage::kStopping;
  }();
  if (is_stopping) return instead ? instead() : void();
  // The task keeps the core alive.
  core.Call([self = shared_from_this(), &core, callback = std::move(callback),
             instead = std::move(instead)] {
    const CallbackRunner::Handling handling(core.runner());
    if (!self->BeginCallback()) return instead ? instead() : void();
    CallGuarded(callback, [&](std::string_view what) { core.OnThrew(what); });
    self->OnCallbackOver(core);
  });
}

bool GroupWorker::BeginCallback() {
  MutexLock lock(mutex_);
  if (!is_stopped_) ++callbacks_;
  return !is_stopped_;
}

void GroupWorker::OnCallbackOver(ClientCore& core) {
  {
    MutexLock lock(mutex_);
    if (--callbacks_ != 0 || stage_ < Stage::kStopping) return;
    changed_.notify_all();
  }
  SendRequest(core);
}

void GroupWorker::StartHandlers(ClientCore& core) {
  size_t more = 0;
  {
    MutexLock lock(mutex_);
    if (confirming_ || stage_ != Stage::kWorking) return;
    more = std::min<size_t>(membership_.options.concurrency - loops_, queue_.size());
    loops_ += static_cast<uint32_t>(more);
  }
  for (; more > 0; --more) Call(core, [this, &core] { RunHandlers(core); });
}

void GroupWorker::RunHandlers(ClientCore& core) {
  const TimeSlice slice;
  for (int left = kHandlersPerTask; left > 0 && !slice.over(); --left) {
    const Instant began = std::chrono::steady_clock::now();
    const std::optional<Task> task = NextTask(began);
    if (!task) break;
    std::optional<std::string> failure;
    CallGuarded([&] { handler_(task->message); }, [&](std::string_view what) { failure = what; });
    const Duration took = std::chrono::steady_clock::now() - began;
    if (failure) core.OnThrew(*failure);
    if (Finish(core, *task, std::move(failure), began, took)) SendRequest(core);
  }
  {
    MutexLock lock(mutex_);
    --loops_;
  }
  StartHandlers(core);
}

std::optional<GroupWorker::Task> GroupWorker::NextTask(Instant now) {
  MutexLock lock(mutex_);
  ReturnOverdue(now);
  if (queue_.empty() || stage_ != Stage::kWorking) return std::nullopt;
  running_.push_back(std::move(queue_.front()));
  queue_.pop_front();
  return running_.back();
}

void GroupWorker::ReturnOverdue(Instant now) {
  for (; !queue_.empty() && queue_.front().deadline->due() <= now; queue_.pop_front()) {
    results_.returned.push_back(queue_.front().id);
  }
}

void GroupWorker::Void(uint64_t receipt, Instant now) {
  std::erase_if(queue_, [receipt](const Task& task) { return task.id == receipt; });
  const auto task = std::ranges::find(running_, receipt, &Task::id);
  if (task != running_.end()) task->deadline->Void(now);
}

std::string GroupWorker::Inventory(Instant now) {
  std::vector<uint64_t> held;
  const auto add = [&held](const Task& task) {
    if (task.message.position()) held.push_back(task.id);
  };
  std::ranges::for_each(queue_, add);
  std::ranges::for_each(running_, add);
  return recent_results_.Inventory(held, now);
}

void GroupWorker::GiveBack() {
  std::vector<Message> declined;
  {
    MutexLock lock(mutex_);
    ReturnOverdue(std::chrono::steady_clock::now());
    for (const Task& task : std::exchange(queue_, {})) {
      // A live request that is returned is lost if the group has no other worker, and its requester
      // would wait until its timeout.
      const bool declines = decline_ && stage_ != Stage::kWorking && !task.message.position();
      (declines ? results_.done : results_.returned).push_back(task.id);
      if (declines) declined.push_back(task.message);
    }
  }
  for (const Message& request : declined) decline_(request);
}

bool GroupWorker::Finish(ClientCore& core, const Task& task, std::optional<std::string> failure,
                         Instant began, Duration took) {
  const uint64_t id = task.id;
  {
    MutexLock lock(mutex_);
    std::erase_if(running_, [id](const Task& other) { return other.id == id; });
    if (task.message.position()) recent_results_.Add(id, failure, task.sent, began + took);
    ++handled_;
    // The estimate rises faster than it falls.
    handler_time_ += (took - handler_time_) / (took > handler_time_ ? 2 : 8);
    if (failure) {
      results_.failed.emplace_back(id, ShortenReason(*failure));
    } else {
      results_.done.push_back(id);
    }
    // Send early enough that the next messages arrive before the queue is empty.
    if (results_.size() >= queue_.size()) return true;
    if (results_.size() > 1) return false;
  }
  core.SetAlarm(kResultsWait, Bound(&GroupWorker::SendRequest));
  return false;
}

uint32_t GroupWorker::Window() const {
  const WorkOptions& options = membership_.options;
  const auto in_time = static_cast<uint64_t>(kPrefetchTime * membership_.options.concurrency /
                                             std::max(handler_time_, Duration(1)));
  const auto prefetch = static_cast<uint32_t>(std::min({in_time, handled_, kPrefetchMax}));
  return membership_.options.concurrency + options.prefetch.value_or(prefetch);
}

// ---- requests

void GroupWorker::Heartbeat(ClientCore& core) {
  Duration next = kHeartbeatEvery;
  {
    MutexLock lock(mutex_);
    if (stage_ >= Stage::kLeaving) return;
    if (stage_ == Stage::kJoining) next = kJoinEvery;
    inventory_due_ = true;
    // Expire queued messages here too, because the handlers may be too busy to reach them.
    ReturnOverdue(std::chrono::steady_clock::now());
  }
  SendRequest(core);
  core.SetAlarm(next, Bound(&GroupWorker::Heartbeat));
}

void GroupWorker::SendRequest(ClientCore& core) {
  using Kind = WorkerRequest::Kind;
  std::string request;
  {
    MutexLock lock(mutex_);
    if (stage_ >= Stage::kLeaving) return;
    const bool leaves = stage_ == Stage::kStopping && callbacks_ == 0;
    request_due_ = sent_.has_value();
    if (request_due_) return;
    if (leaves) stage_ = Stage::kLeaving;
    const Kind kind = leaves ? Kind::kLeave : stage_ == Stage::kJoining ? Kind::kJoin : Kind::kWork;
    sent_ = std::exchange(results_, {});
    WorkerRequest fields{.kind = kind,
                         .mailbox = mailbox_,
                         .worker = core.client_id(),
                         .window = stage_ >= Stage::kStopping ? 0 : Window(),
                         .held = static_cast<uint32_t>(queue_.size() + running_.size()),
                         .now = std::chrono::steady_clock::now()};
    // Every request repeats the extensions, because any request can be lost.
    for (const Task& task : running_) {
      const Instant due = task.deadline->due();
      if (task.deadline->extended() && due > fields.now) fields.extended.emplace_back(task.id, due);
    }
    if (std::exchange(inventory_due_, false) || kind != Kind::kWork)
      fields.inventory = Inventory(fields.now);
    request = Encode(membership_, fields, *sent_);
  }
  // The callback keeps this object alive, so that it leaves the group even if the Worker is gone.
  core.PublishInPlace(kGroupRequestsTopic, request, {},
                      [self = shared_from_this(), done = Bound(&GroupWorker::OnPublished)](
                          const AddResult& outcome) { done(outcome); });
}

void GroupWorker::OnPublished(ClientCore& core, const PublishResult& outcome) {
  bool left = false;
  bool again = false;
  {
    MutexLock lock(mutex_);
    // Resend the results with the next heartbeat.
    if (!outcome.ok() && sent_) results_.Append(*sent_);
    sent_.reset();
    if (stage_ == Stage::kStopping) changed_.notify_all();
    left = stage_ == Stage::kLeaving;
    again = request_due_ && (outcome.ok() || stage_ == Stage::kStopping);
  }
  if (left) return End(Error());
  const bool from_broker = outcome.error && outcome.error.code < Error::kClientClosed;
  if (from_broker) Notice(core, outcome.error);
  if (again) SendRequest(core);
}

void GroupWorker::Notice(ClientCore& core, const Error& why) {
  {
    MutexLock lock(mutex_);
    if (std::exchange(last_notice_, why.text) == why.text) return;
  }
  core.TellNotice(why);
}

// ---- the end

void GroupWorker::Refuse(ClientCore& core, const Error& why) {
  {
    MutexLock lock(mutex_);
    if (error_ || stage_ == Stage::kEnded) return;
    error_ = why;
  }
  if (membership_.options.on_refused) {
    Call(core, [this, why] { membership_.options.on_refused(why); });
  } else {
    core.TellRefusal("the worker of the group " + membership_.group, why);
  }
  End(why);
}

void GroupWorker::BeginStop() {
  const auto core = core_.lock();
  bool has_asked = false;
  {
    MutexLock lock(mutex_);
    is_stopped_ = true;
    if (stage_ >= Stage::kStopping) return;
    has_asked = stage_ != Stage::kOpening;
    stage_ = Stage::kStopping;
    changed_.notify_all();
  }
  if (core == nullptr || !has_asked) return End(Error());
  GiveBack();
  SendRequest(*core);
}

bool GroupWorker::AwaitStop(Instant until) const {
  const auto core = core_.lock();
  if (core == nullptr || core->InsideCallback() || InsideInlineTask()) return true;
  LoopRunner::BeforeWait();
  MutexLock lock(mutex_);
  while (callbacks_ != 0) {
    if (changed_.wait_until(lock, until) == std::cv_status::timeout) return false;
  }
  until = std::min(until, std::chrono::steady_clock::now() + kLeavePatience);
  while (stage_ != Stage::kEnded) {
    if (changed_.wait_until(lock, until) == std::cv_status::timeout) return false;
  }
  return true;
}

bool GroupWorker::AwaitResults(Instant until) const {
  until = std::min(until, std::chrono::steady_clock::now() + kLeavePatience);
  MutexLock lock(mutex_);
  while (stage_ != Stage::kEnded && (results_.size() != 0 || (sent_ && sent_->size() != 0))) {
    if (changed_.wait_until(lock, until) == std::cv_status::timeout) return false;
  }
  return true;
}

void GroupWorker::End(const Error& why) {
  // Destroy the subscription outside the lock, because its destructor waits for its handler.
  Subscription subscription;
  {
    MutexLock lock(mutex_);
    if (std::exchange(stage_, Stage::kEnded) == Stage::kEnded) return;
    error_ = why;
    subscription = std::move(subscription_);
    changed_.notify_all();
  }
  GiveBack();
}

}  // namespace client

Worker::Worker() = default;
Worker::Worker(std::shared_ptr<client::GroupWorker> worker) : worker_(std::move(worker)) {}
Worker::Worker(Worker&& other) noexcept = default;
Worker& Worker::operator=(Worker&& other) noexcept {
  if (this != &other) {
    Stop();
    worker_ = std::move(other.worker_);
  }
  return *this;
}
Worker::~Worker() { Stop(); }

bool Worker::WaitUntilConfirmed(std::chrono::milliseconds timeout) const {
  return worker_ != nullptr && !worker_->forked() && worker_->WaitUntilConfirmed(timeout);
}
Error Worker::error() const {
  if (worker_ == nullptr) return Error();
  return worker_->forked() ? client::ForkedError() : worker_->error();
}
void Worker::Stop() {
  if (worker_ == nullptr || worker_->forked()) return;
  const NoCancellation no_cancellation;
  worker_->BeginStop();
  worker_->AwaitStop(Instant::max());
}

}  // namespace belfry
