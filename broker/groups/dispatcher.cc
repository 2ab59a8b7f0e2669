// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/dispatcher.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/groups/gap_encoding.h"
#include "common/duration.h"
#include "common/topic/group_topics.h"
#include "common/wire/wire_writer.h"

namespace belfry::groups {
namespace {

using core::Mutant;
using core::Mutated;
using Request = v1::GroupRequest;

// Reading stops at so many messages that are not done, or that wait for a worker.
constexpr size_t kTasksMax = 20'000;
constexpr size_t kTaskBytesMax = 64 << 20;
constexpr size_t kReadyMax = 4096;
constexpr size_t kReadyBytesMax = 2 << 20;
// Well below slow.queue_bytes, beyond which a mailbox loses messages.
constexpr size_t kOpenBytesMax = 2 << 20;
constexpr size_t kReplyBytesMax = 256 << 10;
constexpr uint32_t kWindowMax = 2048;

// Three heartbeats.
constexpr Duration kSilentAfter = std::chrono::seconds(3);
// Time for a worker to connect to another node.
constexpr Duration kGoneAfter = std::chrono::seconds(1);
constexpr Duration kLastPullWait = std::chrono::seconds(1);
constexpr Duration kBackoffMax = std::chrono::hours(1);

std::string OrderKeyOf(const core::Record& record) {
  return std::string(record.topic()).append(1, '\0').append(record.key());
}

// GroupReply.deliveries. Generated code would copy the message twice.
void AppendDelivery(uint64_t id, uint32_t tries, const core::Record& record, std::string& reply) {
  using Delivery = v1::GroupDelivery;
  const core::Position& at = record.position();
  size_t size = wire::VarintFieldSize(Delivery::kIdFieldNumber, id) +
                wire::VarintFieldSize(Delivery::kTriesFieldNumber, tries) +
                wire::BytesFieldSize(Delivery::kMessageFieldNumber, record.bytes().size());
  if (record.has_position()) {
    size += wire::Fixed64FieldSize(Delivery::kEpochFieldNumber) +
            wire::VarintFieldSize(Delivery::kOffsetFieldNumber, at.offset);
  }
  const size_t before = reply.size();
  reply.resize(before + wire::BytesFieldSize(v1::GroupReply::kDeliveriesFieldNumber, size));
  wire::WireWriter writer(reply.data() + before);
  writer.BytesHead(v1::GroupReply::kDeliveriesFieldNumber, size);
  writer.VarintField(Delivery::kIdFieldNumber, id);
  writer.VarintField(Delivery::kTriesFieldNumber, tries);
  if (record.has_position()) {
    writer.Fixed64Field(Delivery::kEpochFieldNumber, at.epoch);
    writer.VarintField(Delivery::kOffsetFieldNumber, at.offset);
  }
  writer.BytesField(Delivery::kMessageFieldNumber, record.bytes());
}

}  // namespace

Dispatcher::Dispatcher(Mailboxes& mailboxes, Progress& progress, const v1::GroupSettings& settings,
                       v1::GroupStatus& totals, uint64_t first_id)
    : mailboxes_(mailboxes),
      progress_(progress),
      settings_(settings),
      by_key_(settings.order_by_key()),
      totals_(totals),
      next_id_(first_id) {}

// ---- messages

bool Dispatcher::wants_messages() const {
  return by_id_.size() < kTasksMax && bytes_ < kTaskBytesMax && ready_.tasks.size() < kReadyMax &&
         ready_.bytes < kReadyBytesMax;
}

void Dispatcher::Add(Ref<const core::Record> record) {
  const std::optional<uint32_t> failed_tries =
      record->has_position() ? progress_.OnRead(record->topic(), record->position()) : 0U;
  if (!failed_tries) return;
  Queue* queue = &ready_;
  if (by_key_) {
    const auto [key, is_first] = keys_.try_emplace(OrderKeyOf(*record));
    if (!is_first) queue = &key->second;
  }
  bytes_ += record->memory_bytes();
  queue->bytes += record->memory_bytes();
  queue->tasks.push_back(
      {.id = next_id_, .record = std::move(record), .failed_tries = *failed_tries, .queue = queue});
  by_id_.emplace(next_id_++, std::prev(queue->tasks.end()));
}

void Dispatcher::AddGap(const core::Gap& gap) { Report(progress_.OnGap(gap)); }

void Dispatcher::Report(const core::Gap& gap) {
  if (gap.empty()) return;
  totals_.set_lost(totals_.lost() + gap.count);
  if (progress_.KeepGap(gap)) totals_.set_gaps(totals_.gaps() + 1);
}

void Dispatcher::Move(TaskRef task, Queue& to, bool to_front) {
  Queue& from = *std::exchange(task->queue, &to);
  from.bytes -= task->record->memory_bytes();
  to.bytes += task->record->memory_bytes();
  to.tasks.splice(to_front ? to.tasks.begin() : to.tasks.end(), from.tasks, task);
}

std::optional<Dispatcher::TaskRef> Dispatcher::Find(uint64_t id) {
  const auto found = by_id_.find(id);
  return found == by_id_.end() ? std::nullopt : std::optional(found->second);
}

void Dispatcher::Finish(TaskRef task) {
  const Ref<const core::Record> record = std::move(task->record);
  if (record->has_position()) progress_.OnDone(record->topic(), record->position());
  bytes_ -= record->memory_bytes();
  task->queue->bytes -= record->memory_bytes();
  by_id_.erase(task->id);
  task->queue->tasks.erase(task);
  ReleaseKey(*record);
}

void Dispatcher::ReleaseKey(const core::Record& record) {
  const auto key = by_key_ ? keys_.find(OrderKeyOf(record)) : keys_.end();
  if (key == keys_.end()) return;
  if (key->second.tasks.empty()) {
    keys_.erase(key);
  } else {
    Move(key->second.tasks.begin(), ready_);
  }
}

void Dispatcher::LoseLive(TaskRef task, core::GapCause cause) {
  core::Gap gap{.cause = cause};
  gap.Add(task->record->topic(), 1);
  Report(gap);
  Finish(task);
}

void Dispatcher::Fail(TaskRef task, Failure how, std::string_view reason, Instant now) {
  if (Worker* const worker = task->queue->worker) ++worker->failed;
  totals_.set_failed(totals_.failed() + 1);
  const core::Record& record = *task->record;
  if (!record.has_position()) {
    return how == Failure::kReported ? Finish(task) : LoseLive(task, core::GapCause::kReconnect);
  }
  if (how == Failure::kNoResult && task->prefetched && IsLastTry(*task) &&
      !Mutated(Mutant::kSuspectsPrefetched)) {
    task->suspect = true;
    return Move(task, suspects_);
  }
  const uint32_t failed = ++task->failed_tries;
  const uint32_t tries = settings_.tries();
  progress_.OnFailed(record.topic(), record.position(), failed);
  if (Mutated(Mutant::kKeyReleasedOnFailure)) ReleaseKey(record);
  if (tries != 0 && failed >= tries) {
    task->reason = ShortenReason(reason);
    if (Mutated(Mutant::kDoneBeforeDeadLetter)) progress_.OnDone(record.topic(), record.position());
    return Move(task, dead_letters_);
  }
  const bool no_result = how == Failure::kNoResult;
  task->suspect = no_result && (failed > 1 || tries == 2) && !Mutated(Mutant::kSuspectsPrefetched);
  // Mostly it is the worker that has failed then, and the message has waited long enough.
  Duration pause = std::chrono::milliseconds(no_result && failed == 1 ? 0 : settings_.backoff_ms());
  for (uint32_t i = 1; i < failed && pause.count() != 0 && pause < kBackoffMax; ++i) pause *= 2;
  due_.emplace(now + std::min(pause, kBackoffMax), task->id);
  Move(task, delayed_);
}

std::vector<Dispatcher::DeadLetter> Dispatcher::DeadLetters() const {
  std::vector<DeadLetter> letters;
  size_t bytes = 0;
  for (const Task& task : dead_letters_.tasks) {
    letters.push_back({task.id, task.record, task.failed_tries, task.reason});
    bytes += task.record->memory_bytes();
    if (bytes >= kReadyBytesMax) break;
  }
  return letters;
}

void Dispatcher::OnDeadLetterStored(uint64_t id) {
  totals_.set_dead(totals_.dead() + 1);
  if (const auto task = Find(id)) Finish(*task);
}

// ---- workers

uint32_t Dispatcher::OnRequest(const Request& request, Instant now) {
  const auto known = workers_.find(request.mailbox());
  Worker* const sender = known == workers_.end() ? nullptr : &known->second;
  uint32_t open = 0;
  // Also after the deadline: the work is done, and need not be done again.
  for (const uint64_t id : request.done()) {
    const auto task = Find(id);
    // A message that was never sent has no result.
    if (!task || (*task)->sent_at == Instant()) continue;
    Worker* const holder = (*task)->queue->worker;
    // The next message of its key has to wait for the worker that has this one now.
    const bool is_elsewhere =
        holder != nullptr && holder != sender && holder->state != Worker::State::kPulled;
    if (by_key_ && is_elsewhere) continue;
    if (Worker* const worker = sender != nullptr ? sender : holder) ++worker->done;
    Finish(*task);
    ++open;
  }
  totals_.set_done(totals_.done() + open);
  for (const Request::Failure& failure : request.failed()) {
    const auto task = Find(failure.id());
    const Worker* const holder = task ? (*task)->queue->worker : nullptr;
    if (holder == nullptr) continue;
    // Otherwise the deadline has counted that try, and another worker is at the next one.
    if (holder == sender || holder->state == Worker::State::kPulled ||
        Mutated(Mutant::kStaleFailureCounted)) {
      Fail(*task, Failure::kReported, failure.reason(), now);
      ++open;
    }
  }
  if (request.kind() == Request::KIND_LEAVE && sender != nullptr) {
    while (!sender->open.tasks.empty()) {
      const auto task = std::prev(sender->open.tasks.end());
      Move(task, task->suspect ? suspects_ : ready_, /*to_front=*/true);
    }
    StopTaking(*sender);
    workers_.erase(known);
  } else if (request.kind() != Request::KIND_LEAVE && request.kind() != Request::KIND_ACKNOWLEDGE) {
    Register(request, now);
  }
  return open;
}

void Dispatcher::Register(const Request& request, Instant now) {
  const auto [place, is_new] = workers_.try_emplace(request.mailbox());
  Worker& worker = place->second;
  if (is_new) {
    worker.mailbox = request.mailbox();
    worker.name = request.worker();
    worker.open.worker = &worker;
  }
  worker.heard_at = now;
  // The pull was repeated while its reply was under way.
  if (worker.state == Worker::State::kPulled) return;
  const bool is_last = request.kind() == Request::KIND_LAST_PULL;
  const bool pulls = is_last || request.kind() == Request::KIND_PULL;
  worker.state = pulls ? Worker::State::kPulling : Worker::State::kWorking;
  worker.window = std::min(request.window(), kWindowMax);
  worker.parallel = std::min(std::max(request.parallel(), 1U), worker.window);
  worker.held = request.held();
  if (is_last) last_pulls_.emplace_back(worker.mailbox, now + kLastPullWait);
  // It is about to leave.
  if (worker.window == 0) return StopTaking(worker);
  if (!std::exchange(worker.is_taker, true)) takers_.push_back(&worker);
}

void Dispatcher::StopTaking(Worker& worker) {
  if (std::exchange(worker.is_taker, false)) std::erase(takers_, &worker);
}

bool Dispatcher::HasRoom(const Worker& worker) const {
  if (worker.state == Worker::State::kSilent || worker.state == Worker::State::kPulled) {
    return false;
  }
  const size_t has = std::max<size_t>(worker.open.tasks.size(), worker.held);
  // A message behind a suspect could kill the worker before it has reported the suspect's result.
  const auto held = worker.suspect == 0 ? by_id_.end() : by_id_.find(worker.suspect);
  const Task* suspect = suspects_.tasks.empty() ? nullptr : &suspects_.tasks.front();
  if (held != by_id_.end() && held->second->queue == &worker.open &&
      (suspect == nullptr || IsLastTry(*held->second))) {
    suspect = &*held->second;
  }
  if (suspect != nullptr && IsLastTry(*suspect)) return has == 0;
  if (has < worker.parallel && worker.open.bytes < 2 * kOpenBytesMax) return true;
  return suspect == nullptr && has < worker.window && worker.open.bytes < kOpenBytesMax;
}

void Dispatcher::Dispatch(Instant now, bool more_coming) {
  std::vector<Worker*> served;
  while (!takers_.empty() && !(suspects_.tasks.empty() && ready_.tasks.empty())) {
    Worker& worker = *takers_.front();
    takers_.pop_front();
    // Its next request makes it a taker again.
    worker.is_taker =
        HasRoom(worker) && (!worker.reply.empty() || mailboxes_.IsConnected(worker.mailbox));
    if (!worker.is_taker) continue;
    takers_.push_back(&worker);
    const auto task = (suspects_.tasks.empty() ? ready_ : suspects_).tasks.begin();
    if (worker.reply.empty()) {
      served.push_back(&worker);
    } else if (worker.reply.size() + task->record->bytes().size() > kReplyBytesMax) {
      Send(worker);
      continue;
    }
    Assign(task, worker, now);
  }
  for (Worker* const worker : served) {
    if (!worker->reply.empty()) Send(*worker);
  }
  if (!progress_.gaps().empty() && !takers_.empty() &&
      mailboxes_.IsConnected(takers_.front()->mailbox)) {
    Send(*takers_.front());
  }
  AnswerLastPulls(now, more_coming);
}

void Dispatcher::Assign(TaskRef task, Worker& worker, Instant now) {
  task->sent_at = now;
  task->prefetched = worker.open.tasks.size() >= worker.parallel;
  if (task->suspect) worker.suspect = task->id;
  AppendDelivery(task->id, task->failed_tries + 1, *task->record, worker.reply);
  Move(task, worker.open);
}

void Dispatcher::Send(Worker& worker) {
  v1::GroupReply rest;
  rest.set_deadline_ms(settings_.deadline_ms());
  for (const core::Gap& gap : progress_.TakeGaps()) rest.add_gaps(EncodeGap(gap));
  rest.AppendToString(&worker.reply);
  mailboxes_.Send(worker.mailbox, worker.reply);
  worker.reply.clear();
  if (worker.state != Worker::State::kPulling) return;
  worker.state = Worker::State::kPulled;
  worker.reply.shrink_to_fit();
  StopTaking(worker);
}

void Dispatcher::AnswerLastPulls(Instant now, bool more_coming) {
  std::erase_if(last_pulls_, [&](const std::pair<std::string, Instant>& pull) {
    const auto worker = workers_.find(pull.first);
    if (worker == workers_.end() || worker->second.state != Worker::State::kPulling) return true;
    if (more_coming && now < pull.second) return false;
    Send(worker->second);
    return true;
  });
}

bool Dispatcher::CheckOn(Worker& worker, Instant now) {
  std::list<Task>& open = worker.open.tasks;
  const Duration deadline = std::chrono::milliseconds(settings_.deadline_ms());
  const bool is_silent = now - worker.heard_at > kSilentAfter;
  const bool is_late = !open.empty() && now - open.front().sent_at >= deadline;
  if (worker.state == Worker::State::kWorking && (is_silent || is_late)) {
    worker.state = Worker::State::kSilent;
  }
  while (!open.empty() && now - open.front().sent_at >= deadline &&
         !Mutated(Mutant::kDeadlineIgnored)) {
    Fail(open.begin(), Failure::kNoResult, "no result within the deadline", now);
  }
  if (worker.state != Worker::State::kPulled && !mailboxes_.IsConnected(worker.mailbox)) {
    if (!worker.absent_since) worker.absent_since = now;
    if (!open.empty() && now - *worker.absent_since < kGoneAfter) return true;
    while (!open.empty()) Fail(open.begin(), Failure::kNoResult, "the worker is gone", now);
    return false;
  }
  worker.absent_since.reset();
  return !open.empty() || !is_silent;
}

void Dispatcher::Tick(Instant now) {
  for (auto worker = workers_.begin(); worker != workers_.end();) {
    if (CheckOn(worker->second, now)) {
      ++worker;
    } else {
      StopTaking(worker->second);
      worker = workers_.erase(worker);
    }
  }
  // Before new messages, and among themselves in their order.
  const auto end = due_.upper_bound(now);
  for (auto due = std::make_reverse_iterator(end); due != due_.rend(); ++due) {
    const auto task = Find(due->second);
    if (task) Move(*task, (*task)->suspect ? suspects_ : ready_, /*to_front=*/true);
  }
  due_.erase(due_.begin(), end);
  if (workers() != 0) return;
  // Live messages are for workers that are there.
  for (auto task = ready_.tasks.begin(); task != ready_.tasks.end();) {
    const auto next = std::next(task);
    if (!task->record->has_position()) LoseLive(task, core::GapCause::kReconnect);
    task = next;
  }
}

// ---- for operators

size_t Dispatcher::open() const {
  size_t open = 0;
  for (const auto& [mailbox, worker] : workers_) open += worker.open.tasks.size();
  return open;
}

size_t Dispatcher::workers() const {
  return static_cast<size_t>(std::count_if(workers_.begin(), workers_.end(), [](const auto& one) {
    return one.second.state != Worker::State::kPulled;
  }));
}

void Dispatcher::Describe(Instant now, int64_t now_unix_us, v1::GroupStatus& status) const {
  constexpr size_t kWorkersShownMax = 100;
  status.set_lag(status.lag() + messages());
  status.set_open(open());
  status.set_retrying(delayed_.tasks.size() + suspects_.tasks.size());
  status.set_workers_total(static_cast<uint32_t>(workers()));
  int64_t oldest = now_unix_us;
  for (const auto& [id, task] : by_id_) oldest = std::min(oldest, task->record->time_unix_us());
  status.set_oldest_ms(static_cast<uint64_t>(now_unix_us - oldest) / 1000);
  std::vector<v1::WorkerStatus> shown;
  for (const auto& [mailbox, worker] : workers_) {
    const std::list<Task>& tasks = worker.open.tasks;
    const bool has_pulled = worker.state == Worker::State::kPulled;
    if (has_pulled && tasks.empty()) continue;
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
