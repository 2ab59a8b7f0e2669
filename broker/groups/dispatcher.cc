// SPDX-License-Identifier: Apache-2.0
//
// The message side of Dispatcher. The worker side is in dispatcher_workers.cc, and gaps are in
// dispatcher_gaps.cc.
#include "broker/groups/dispatcher.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <iterator>
#include <utility>

#include "broker/core/node/mutant.h"
#include "common/duration.h"
#include "common/headers.h"
#include "common/topic/group_topics.h"

namespace belfry::groups {
namespace {

using core::Mutant;
using core::Mutated;

// Reading pauses at these limits on unacknowledged messages (kTask…) and on ready ones (kReady…).
constexpr size_t kTasksMax = 20'000;
constexpr size_t kTaskBytesMax = 64 << 20;
constexpr size_t kReadyMax = 4096;
constexpr size_t kReadyBytesMax = 2 << 20;
// Approximate memory of a task, without its record.
constexpr size_t kTaskBytes = 256;
constexpr uint64_t kReceiptsPerTask = 256;
constexpr Duration kBackoffMax = std::chrono::hours(1);

std::string OrderKeyOf(const core::Record& record) {
  return std::string(record.topic()).append(1, '\0').append(record.key());
}

// Returns a request's timeout, or nullopt if the message has no valid timeout header.
std::optional<Duration> TimeoutOf(const core::Record& record) {
  wire::MessageView message;
  wire::MessageView::Parse(record.bytes(), &message);
  uint32_t ms = 0;
  message.headers.ForEach([&ms](const wire::HeaderView& header) {
    if (header.key == kTimeoutHeader) std::from_chars(header.value.begin(), header.value.end(), ms);
  });
  return ms == 0 ? std::nullopt : std::optional(std::chrono::milliseconds(ms));
}

}  // namespace

Dispatcher::Dispatcher(Mailboxes& mailboxes, Progress& progress, const v1::GroupSettings& settings,
                       v1::GroupStatus& totals, uint64_t first_id, TaskBudget* budget)
    : mailboxes_(mailboxes),
      progress_(progress),
      settings_(settings),
      by_key_(settings.order_by_key()),
      totals_(totals),
      budget_(budget == nullptr ? own_budget_ : *budget),
      next_id_(first_id - first_id % kReceiptsPerTask + kReceiptsPerTask) {}

Dispatcher::~Dispatcher() { budget_.used -= bytes_ + failure_bytes_ + kTaskBytes * by_id_.size(); }

void Dispatcher::SetWallClock(Instant now, int64_t unix_us) {
  wall_origin_ = now - std::chrono::microseconds(unix_us);
}

// ---- messages

bool Dispatcher::wants_messages() const {
  // Even over the budget, a group keeps reading at the pace of its workers.
  const bool has_room = !is_over_budget() || by_id_.size() == open();
  return has_room && by_id_.size() < kTasksMax && bytes_ < kTaskBytesMax &&
         ready_.tasks.size() < kReadyMax && ready_.bytes < kReadyBytesMax;
}

void Dispatcher::Add(Ref<const core::Record> record, Instant now, Source source) {
  Task task{.id = NextId(), .record = std::move(record), .source = source, .added_at = now};
  const core::Record& message = *task.record;
  if (source == Source::kPickedLetters) {
    if (finished_letters_.contains(message.position().offset)) return;
    progress_.Reopen(kPickedTopic, message.position());
  }
  if (message.has_position()) {
    const std::optional<uint32_t> failed_attempts =
        progress_.OnRead(task.topic(), message.position());
    if (!failed_attempts) return;
    task.failed_attempts = *failed_attempts;
  } else if (const auto timeout = TimeoutOf(message)) {
    task.expires_at = now + *timeout;
  }
  if (task.failed_attempts != 0) {
    const int64_t due_ms = progress_.DueOf(task.topic(), message.position());
    const int64_t now_ms = static_cast<int64_t>(ToMilliseconds(now - wall_origin_));
    if (due_ms > now_ms) {
      const auto left = std::min<uint64_t>(due_ms - now_ms, ToMilliseconds(kBackoffMax));
      BackOff(task, now + std::chrono::milliseconds(left));
    }
  }
  task.queue = task.backs_off ? &delayed_ : &ready_;
  if (by_key_) {
    const auto [key, is_first] = keys_.try_emplace(OrderKeyOf(message), Key{.under_way = 1});
    if (!is_first) task.queue = &key->second.behind;
  }
  Queue& queue = *task.queue;
  bytes_ += message.memory_bytes();
  queue.bytes += message.memory_bytes();
  budget_.used += message.memory_bytes() + kTaskBytes;
  const auto added = queue.tasks.insert(queue.tasks.end(), std::move(task));
  by_id_.emplace(added->id, added);
  if (!inherited_.empty() && message.has_position()) ResumeAttempt(added, now);
}

uint64_t Dispatcher::NextId() { return std::exchange(next_id_, next_id_ + kReceiptsPerTask); }

void Dispatcher::Move(TaskRef task, Queue& to, bool to_front) {
  Queue& from = *std::exchange(task->queue, &to);
  from.bytes -= task->record->memory_bytes();
  to.bytes += task->record->memory_bytes();
  to.tasks.splice(to_front ? to.tasks.begin() : to.tasks.end(), from.tasks, task);
}

std::optional<Dispatcher::TaskRef> Dispatcher::Find(uint64_t receipt) {
  const auto inherited = inherited_.find(receipt);
  const auto found =
      by_id_.find(inherited != inherited_.end() ? inherited->second.task
                                                : receipt - receipt % kReceiptsPerTask);
  return found == by_id_.end() ? std::nullopt : std::optional(found->second);
}

std::optional<Dispatcher::TaskRef> Dispatcher::FindInFlight(uint64_t receipt) {
  const auto task = Find(receipt);
  if (!task || (*task)->queue->worker == nullptr) return std::nullopt;
  const bool is_current = receipt == (*task)->receipt;
  return is_current || Mutated(Mutant::kStaleFailureCounted) ? task : std::nullopt;
}

void Dispatcher::MakeReady(TaskRef task) {
  ClearAttempt(*task);
  Key* const key = KeyOf(*task->record);
  const bool is_first =
      key == nullptr || (key->under_way == 1 &&
                         (key->behind.tasks.empty() || key->behind.tasks.front().id > task->id));
  if (is_first) return Move(task, task->suspect ? suspects_ : ready_, /*to_front=*/true);
  // The task was delivered before ordering was turned on, and must now wait for its key.
  Move(task, key->behind);
  key->behind.tasks.sort([](const Task& a, const Task& b) { return a.id < b.id; });
  ReleaseKey(*task->record);
}

void Dispatcher::Release(TaskRef task) {
  Move(task, task->backs_off ? delayed_ : task->suspect ? suspects_ : ready_);
}

void Dispatcher::ApplyOrdering() {
  if (std::exchange(by_key_, settings_.order_by_key()) == settings_.order_by_key()) return;
  std::map<uint64_t, TaskRef> waiting;
  for (const auto& [id, task] : by_id_) {
    if (task->queue->worker == nullptr && task->queue != &dead_letters_) {
      waiting.emplace(id, task);
    } else if (by_key_) {
      ++keys_[OrderKeyOf(*task->record)].under_way;
    }
  }
  for (const auto& [id, task] : waiting) {
    Key* const key = by_key_ ? &keys_[OrderKeyOf(*task->record)] : nullptr;
    if (key != nullptr && key->under_way != 0) {
      Move(task, key->behind);
    } else {
      if (key != nullptr) key->under_way = 1;
      Release(task);
    }
  }
  if (!by_key_) keys_.clear();
}

void Dispatcher::RecordDone(std::string_view topic, const core::Position& position) {
  progress_.OnDone(topic, position);
  if (topic == kPickedTopic) finished_letters_.insert(position.offset);
}

void Dispatcher::Finish(TaskRef task) {
  if (task->record->has_position()) RecordDone(task->topic(), task->record->position());
  const Ref<const core::Record> record = std::move(task->record);
  const Key* const key = KeyOf(*record);
  const bool was_behind = key != nullptr && task->queue == &key->behind;
  bytes_ -= record->memory_bytes();
  budget_.used -= record->memory_bytes() + kTaskBytes;
  task->queue->bytes -= record->memory_bytes();
  by_id_.erase(task->id);
  if (task->failure) SetFailure(*task, nullptr);
  if (task->inherited_receipt != 0) inherited_.erase(task->inherited_receipt);
  task->queue->tasks.erase(task);
  if (!was_behind) ReleaseKey(*record);
}

Dispatcher::Key* Dispatcher::KeyOf(const core::Record& record) {
  const auto key = by_key_ ? keys_.find(OrderKeyOf(record)) : keys_.end();
  return key == keys_.end() ? nullptr : &key->second;
}

void Dispatcher::ReleaseKey(const core::Record& record) {
  const auto key = by_key_ ? keys_.find(OrderKeyOf(record)) : keys_.end();
  if (key == keys_.end()) return;
  if (key->second.under_way > 1) {
    --key->second.under_way;
  } else if (key->second.behind.tasks.empty()) {
    keys_.erase(key);
  } else {
    Release(key->second.behind.tasks.begin());
  }
}

void Dispatcher::LoseLive(TaskRef task, core::GapCause cause) {
  // A lost request needs no gap, because the requester times out.
  if (task->expires_at == Instant::max()) {
    core::Gap gap{.cause = cause};
    gap.Add(task->record->topic(), 1);
    Report(gap);
  }
  Finish(task);
}

// ---- messages that their logs have lost

bool Dispatcher::IsWaiting(const Task& task, Instant before) const {
  return task.added_at <= before && task.record->has_position() && task.source == Source::kTopics &&
         task.queue->worker == nullptr && task.queue != &dead_letters_;
}

std::set<std::string> Dispatcher::WaitingTopics(Instant before) const {
  std::set<std::string_view> topics;
  for (const auto& [id, task] : by_id_) {
    if (IsWaiting(*task, before)) topics.insert(task->record->topic());
  }
  return {topics.begin(), topics.end()};
}

void Dispatcher::DropGone(Instant before, const WhyGone& why_gone) {
  std::map<uint64_t, core::GapCause> gone;
  for (const auto& [id, task] : by_id_) {
    if (!IsWaiting(*task, before)) continue;
    if (const auto cause = why_gone(*task->record)) gone.emplace(id, *cause);
  }
  for (const auto& [id, cause] : gone) {
    const TaskRef task = by_id_.at(id);
    const core::Record& record = *task->record;
    const core::Position& at = record.position();
    AddGap(cause == core::GapCause::kRetention
               ? core::Gap::OfRetention(record.topic(), at.epoch, at.offset, at.offset + 1)
               : core::Gap::OfReset(record.topic(), at.epoch, at.offset));
    Finish(task);
  }
}

// ---- failures

void Dispatcher::Fail(TaskRef task, Failure how, std::string_view reason, Instant now) {
  Worker* const worker = task->queue->worker;
  if (worker != nullptr) ++worker->failed;
  totals_.set_failed(totals_.failed() + 1);
  const core::Record& record = *task->record;
  if (!record.has_position()) {
    return how == Failure::kReported ? Finish(task) : LoseLive(task, core::GapCause::kReconnect);
  }
  SetFailure(*task, std::make_unique<LastFailure>(std::string(ShortenReason(reason)),
                                                  worker == nullptr ? "" : worker->name));
  const bool no_result = how != Failure::kReported;
  if (no_result && task->prefetched && IsLastAttempt(*task) &&
      !Mutated(Mutant::kSuspectsPrefetched)) {
    task->suspect = true;
    return MakeReady(task);
  }
  ClearAttempt(*task);
  const uint32_t failed = ++task->failed_attempts;
  const uint32_t tries = settings_.tries();
  if (Mutated(Mutant::kKeyReleasedOnFailure)) ReleaseKey(record);
  if (tries != 0 && failed >= tries) {
    progress_.OnFailed(task->topic(), record.position(), failed);
    if (Mutated(Mutant::kDoneBeforeDeadLetter)) progress_.OnDone(task->topic(), record.position());
    return Move(task, dead_letters_);
  }
  task->suspect = how == Failure::kWorkerLost && (failed > 1 || tries == 2) &&
                  !Mutated(Mutant::kSuspectsPrefetched);
  // A first attempt without a result is usually the worker's fault, and the message has waited long
  // enough, so there is no backoff.
  Duration pause = std::chrono::milliseconds(no_result && failed == 1 ? 0 : settings_.backoff_ms());
  for (uint32_t i = 1; i < failed && pause.count() != 0 && pause < kBackoffMax; ++i) pause *= 2;
  const Instant due = now + std::min(pause, kBackoffMax);
  const auto due_ms = static_cast<int64_t>(ToMilliseconds(due - wall_origin_));
  progress_.OnFailed(task->topic(), record.position(), failed, pause.count() == 0 ? 0 : due_ms);
  BackOff(*task, due);
  Move(task, delayed_);
}

void Dispatcher::SetFailure(Task& task, std::unique_ptr<const LastFailure> failure) {
  const size_t change =
      (failure ? failure->bytes() : 0) - (task.failure ? task.failure->bytes() : 0);
  failure_bytes_ += change;
  budget_.used += change;
  task.failure = std::move(failure);
}

void Dispatcher::BackOff(Task& task, Instant due) {
  due_.emplace(due, task.id);
  task.due = due;
  task.backs_off = true;
}

void Dispatcher::EndBackoff(Task& task) {
  if (!std::exchange(task.backs_off, false)) return;
  auto entry = due_.lower_bound(task.due);
  while (entry->second != task.id) ++entry;
  due_.erase(entry);
}

std::vector<Dispatcher::DeadLetter> Dispatcher::DeadLetters() const {
  std::vector<DeadLetter> letters;
  size_t bytes = 0;
  for (const Task& task : dead_letters_.tasks) {
    letters.push_back({task.id, task.record, task.failed_attempts, task.failure->reason,
                       task.source != Source::kTopics});
    bytes += task.record->memory_bytes();
    if (bytes >= kReadyBytesMax) break;
  }
  return letters;
}

void Dispatcher::OnDeadLetterStored(uint64_t id) {
  totals_.set_dead(totals_.dead() + 1);
  if (const auto task = Find(id)) Finish(*task);
}

bool Dispatcher::has_only_requests() const {
  return std::all_of(by_id_.begin(), by_id_.end(),
                     [](const auto& task) { return task.second->expires_at != Instant::max(); });
}

bool Dispatcher::is_replaceable() const {
  return !in_use() && suspects_.tasks.empty() && dead_letters_.tasks.empty() &&
         std::none_of(delayed_.tasks.begin(), delayed_.tasks.end(),
                      [](const Task& task) { return task.suspect; });
}

// ---- for operators

size_t Dispatcher::open() const {
  size_t open = 0;
  for (const auto& [mailbox, worker] : workers_) open += worker.open.tasks.size();
  return open;
}

size_t Dispatcher::workers() const {
  return static_cast<size_t>(std::count_if(workers_.begin(), workers_.end(), [](const auto& one) {
    return one.second.state != Worker::State::kPulled && !one.second.is_awaited;
  }));
}

void Dispatcher::Describe(Instant now, int64_t now_unix_us, v1::GroupStatus& status) const {
  constexpr size_t kWorkersShownMax = 100;
  status.set_lag(status.lag() + messages());
  status.set_open(open());
  status.set_workers_total(static_cast<uint32_t>(workers()));
  int64_t oldest = now_unix_us;
  uint64_t retrying = 0;
  for (const auto& [id, task] : by_id_) {
    oldest = std::min(oldest, task->record->time_unix_us());
    const bool is_alive = task->queue != &dead_letters_;
    if (is_alive && task->failed_attempts != 0 && task->queue->worker == nullptr) ++retrying;
    if (is_alive && task->is_stuck()) status.set_stuck(status.stuck() + 1);
    if (task->source != Source::kTopics) status.set_dead_retrying(status.dead_retrying() + 1);
  }
  status.set_retrying(retrying);
  status.set_oldest_ms(static_cast<uint64_t>(now_unix_us - oldest) / 1000);
  std::vector<v1::WorkerStatus> shown;
  for (const auto& [mailbox, worker] : workers_) {
    const std::list<Task>& tasks = worker.open.tasks;
    const bool has_pulled = worker.state == Worker::State::kPulled;
    if (worker.is_awaited || (has_pulled && tasks.empty())) continue;
    v1::WorkerStatus& out = shown.emplace_back();
    out.set_name(worker.name);
    out.set_open(tasks.size());
    if (!tasks.empty()) out.set_oldest_open_ms(ToMilliseconds(now - tasks.front().sent_at));
    out.set_done(worker.done);
    out.set_failed(worker.failed);
    out.set_state(has_pulled                               ? "pulled"
                  : worker.state == Worker::State::kSilent ? "silent"
                  : worker.held > tasks.size()             ? "overdue"
                                                           : "working");
  }
  std::sort(shown.begin(), shown.end(), [](const auto& a, const auto& b) {
    if (a.oldest_open_ms() != b.oldest_open_ms()) return a.oldest_open_ms() > b.oldest_open_ms();
    return a.name() < b.name();
  });
  shown.resize(std::min(shown.size(), kWorkersShownMax));
  status.mutable_workers()->Add(shown.begin(), shown.end());
}

}  // namespace belfry::groups
