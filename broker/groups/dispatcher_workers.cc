// SPDX-License-Identifier: Apache-2.0
//
// The worker side of Dispatcher: results, round-robin assignment and deadlines.
#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/groups/dispatcher.h"
#include "common/duration.h"
#include "common/topic/group_topics.h"
#include "common/wire/wire_writer.h"

namespace belfry::groups {
namespace {

// Well below slow.queue_bytes, beyond which a mailbox loses messages.
constexpr size_t kOpenBytesMax = 2 << 20;
constexpr size_t kReplyBytesMax = 256 << 10;
constexpr uint32_t kWindowMax = 2048;

// Workers send a request every second. These limits mean one missed request, and three.
constexpr Duration kQuietAfter = std::chrono::milliseconds(1500);
constexpr Duration kSilentAfter = std::chrono::seconds(3);
// Time for a worker to connect to another node.
constexpr Duration kGoneAfter = std::chrono::seconds(1);
// Time for the holder of an inherited attempt to notice that its own node has failed, too.
constexpr Duration kAwaitedFor = std::chrono::seconds(5);
constexpr Duration kLastPullWait = std::chrono::seconds(1);
// A worker with no result for this long stops prefetching, and its prefetched messages may go to an
// idle worker.
constexpr Duration kStalledAfter = std::chrono::milliseconds(100);
// The longest that a worker is kept free for a suspect, both before and after the delivery.
constexpr Duration kIsolationMax = std::chrono::seconds(5);
constexpr uint64_t kExtensionMsMax = uint64_t{24} * 3'600'000;

int64_t MillisecondsAt(Instant now) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(now.time_since_epoch()).count();
}

// Appends an element of GroupReply.deliveries. Generated code would copy the message twice.
void AppendDelivery(uint64_t id, uint32_t tries, const core::Record& record, uint64_t waited_ms,
                    std::string& reply) {
  using Delivery = v1::GroupDelivery;
  const core::Position& at = record.position();
  size_t size = wire::VarintFieldSize(Delivery::kIdFieldNumber, id) +
                wire::VarintFieldSize(Delivery::kTriesFieldNumber, tries) +
                wire::BytesFieldSize(Delivery::kMessageFieldNumber, record.bytes().size());
  if (record.has_position()) {
    size += wire::Fixed64FieldSize(Delivery::kEpochFieldNumber) +
            wire::VarintFieldSize(Delivery::kOffsetFieldNumber, at.offset);
  }
  if (waited_ms != 0) size += wire::VarintFieldSize(Delivery::kWaitedMsFieldNumber, waited_ms);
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
  if (waited_ms != 0) writer.VarintField(Delivery::kWaitedMsFieldNumber, waited_ms);
}

}  // namespace

// ---- requests

uint32_t Dispatcher::OnRequest(const v1::GroupRequest& request, Instant now) {
  const auto known = workers_.find(request.mailbox());
  Worker* const sender = known == workers_.end() ? nullptr : &known->second;
  // First, while the messages that came with the gaps are still in flight.
  uint32_t valid = TakeGapResults(request, now);
  valid += TakeResults(request, sender, now);
  if (request.kind() == v1::GroupRequest::KIND_LEAVE) {
    if (sender == nullptr) return valid;
    ReturnAll(*sender);
    MoveToLine(*sender, nullptr);
    workers_.erase(known);
  } else if (request.kind() != v1::GroupRequest::KIND_ACKNOWLEDGE) {
    Register(request, now);
  }
  return valid;
}

uint32_t Dispatcher::TakeResults(const v1::GroupRequest& request, Worker* sender, Instant now) {
  uint32_t valid = 0;
  for (const auto* receipts : {&request.done(), &request.inventory().done()}) {
    for (const uint64_t receipt : *receipts) valid += TakeDone(receipt, sender) ? 1 : 0;
  }
  totals_.set_done(totals_.done() + valid);
  for (const auto* failures : {&request.failed(), &request.inventory().failed()}) {
    for (const auto& failure : *failures) valid += TakeFailure(failure, now) ? 1 : 0;
  }
  if (sender != nullptr && request.done_size() + request.failed_size() != 0) {
    sender->progress_at = now;
  }
  // Requeue in reverse, so that the first returned message is redelivered first.
  for (int i = request.returned_size() - 1; i >= 0; --i) TakeReturned(request.returned(i));
  for (const auto& extension : request.extend()) valid += TakeExtension(extension, now) ? 1 : 0;
  return valid;
}

// A late acknowledgement counts too: the work is done and need not be repeated.
bool Dispatcher::TakeDone(uint64_t receipt, Worker* sender) {
  if (const Inherited* const unread = FindUnread(receipt)) {
    RecordDone(unread->topic, unread->position);
    inherited_.erase(receipt);
    return true;
  }
  const auto task = Find(receipt);
  // A message that was never sent has no result.
  if (!task || (*task)->receipt == 0) return false;
  Worker* const holder = (*task)->queue->worker;
  // The next message of its key has to wait for the attempt that runs now.
  if (by_key_ && holder != nullptr && receipt != (*task)->receipt) return false;
  if (Worker* const worker = sender != nullptr ? sender : holder) ++worker->done;
  Finish(*task);
  return true;
}

// Ignores the failure of an earlier attempt, which was counted when its deadline passed.
bool Dispatcher::TakeFailure(const v1::GroupRequest::Failure& failure, Instant now) {
  if (Inherited* const unread = FindUnread(failure.id())) {
    unread->failure = ShortenReason(failure.reason());
    return true;
  }
  const auto task = FindInFlight(failure.id());
  if (task) Fail(*task, Failure::kReported, failure.reason(), now);
  return task.has_value();
}

bool Dispatcher::TakeExtension(const v1::GroupRequest::Extension& extension, Instant now) {
  if (Inherited* const unread = FindUnread(extension.id())) {
    unread->extended_until = now + DurationOf(extension);
    return true;
  }
  const auto task = FindInFlight(extension.id());
  if (!task) return false;
  (*task)->extended_until = now + DurationOf(extension);
  (*task)->prefetched = false;
  return true;
}

void Dispatcher::TakeReturned(uint64_t receipt) {
  if (const Inherited* const unread = FindUnread(receipt)) {
    progress_.ClearAttempt(unread->topic, unread->position);
    inherited_.erase(receipt);
  } else if (const auto task = FindInFlight(receipt)) {
    MakeReady(*task);
  }
}

void Dispatcher::ReturnAll(Worker& worker) {
  while (!worker.open.tasks.empty()) MakeReady(std::prev(worker.open.tasks.end()));
  ReturnUnread(worker.mailbox);
}

Duration Dispatcher::DurationOf(const v1::GroupRequest::Extension& extension) const {
  const uint64_t ms = extension.ms() == 0 ? settings_.deadline_ms() : extension.ms();
  return std::chrono::milliseconds(std::min(ms, kExtensionMsMax));
}

void Dispatcher::Register(const v1::GroupRequest& request, Instant now) {
  const auto [place, is_new] = workers_.try_emplace(request.mailbox());
  Worker& worker = place->second;
  // A request that followed the group from another node may have been overtaken.
  if (request.hops() > 1 && request.clock_ms() < worker.clock_ms) return;
  worker.clock_ms = request.clock_ms();
  if (std::exchange(worker.is_awaited, false) || is_new) {
    worker.mailbox = request.mailbox();
    worker.name = request.worker();
    worker.acknowledges_gaps = request.acknowledges_gaps();
    worker.open.worker = &worker;
  }
  if (request.clock_ms() != 0) {
    // The request with the least latency gives the best estimate. The estimate decays by 1 ms per
    // second to follow clock drift.
    const auto ahead =
        static_cast<int64_t>(request.clock_ms() % (uint64_t{1} << 53)) - MillisecondsAt(now);
    const int64_t drift = MillisecondsAt(now) / 1000 - MillisecondsAt(worker.heard_at) / 1000;
    worker.clock_ahead_ms = std::max(ahead, worker.clock_ahead_ms.value_or(ahead) - drift);
  }
  worker.heard_at = now;
  if (request.has_inventory()) CheckInventory(worker, request.inventory(), now);
  // The pull was repeated while its reply was under way.
  if (worker.state == Worker::State::kPulled) return;
  const bool is_last = request.kind() == v1::GroupRequest::KIND_LAST_PULL;
  const bool pulls = is_last || request.kind() == v1::GroupRequest::KIND_PULL;
  worker.state = pulls ? Worker::State::kPulling : Worker::State::kWorking;
  worker.window = std::min(request.window(), kWindowMax);
  worker.parallel = std::min(std::max(request.parallel(), 1U), worker.window);
  worker.held = request.held();
  if (is_last) last_pulls_.emplace_back(worker.mailbox, now + kLastPullWait);
  // A worker with no window is about to leave.
  if (worker.window == 0) return MoveToLine(worker, nullptr);
  if (worker.line != &free_workers_) MoveToLine(worker, &free_workers_);
}

// ---- assignment

void Dispatcher::MoveToLine(Worker& worker, Line* line) {
  if (worker.line != nullptr && line != nullptr) {
    line->splice(line->end(), *worker.line, worker.place);
  } else if (worker.line != nullptr) {
    worker.line->erase(worker.place);
  } else if (line != nullptr) {
    worker.place = line->insert(line->end(), &worker);
  }
  worker.line = line;
}

const Dispatcher::Task* Dispatcher::SuspectOf(const Worker& worker) const {
  const auto held = worker.suspect == 0 ? by_id_.end() : by_id_.find(worker.suspect);
  return held != by_id_.end() && held->second->queue == &worker.open ? &*held->second : nullptr;
}

bool Dispatcher::HasFreeSlot(const Worker& worker, Instant now) const {
  if (worker.state == Worker::State::kSilent || worker.state == Worker::State::kPulled ||
      &worker == reserved_) {
    return false;
  }
  const Task* const suspect = SuspectOf(worker);
  if (suspect != nullptr && IsLastAttempt(*suspect) && now - suspect->sent_at < kIsolationMax) {
    return false;
  }
  return worker.has() < worker.parallel && worker.open.bytes < 2 * kOpenBytesMax;
}

bool Dispatcher::CanPrefetch(const Worker& worker, Instant now) const {
  if (worker.state == Worker::State::kSilent || worker.state == Worker::State::kPulled) {
    return false;
  }
  // A message behind a suspect could kill the worker before it has reported the suspect's result;
  // and suspects wait for a handler to become free.
  if (SuspectOf(worker) != nullptr || !suspects_.tasks.empty()) return false;
  return worker.has() < worker.window && worker.open.bytes < kOpenBytesMax &&
         now - worker.progress_at < kStalledAfter;
}

Dispatcher::Worker* Dispatcher::NextIn(Line& line, Instant now) {
  const bool begins = &line == &free_workers_;
  while (!line.empty()) {
    Worker& worker = *line.front();
    // The worker's next request puts it back in line.
    if (worker.reply.empty() && !mailboxes_.IsConnected(worker.mailbox)) {
      MoveToLine(worker, nullptr);
    } else if (begins ? HasFreeSlot(worker, now) : CanPrefetch(worker, now)) {
      return &worker;
    } else {
      MoveToLine(worker, begins ? &prefetchers_ : nullptr);
    }
  }
  return nullptr;
}

void Dispatcher::PlaceSuspects(Instant now, std::vector<Worker*>& served) {
  while (!suspects_.tasks.empty()) {
    const auto task = suspects_.tasks.begin();
    Worker* worker = nullptr;
    if (IsLastAttempt(*task) && workers() != 0) {
      if (!isolating_since_) isolating_since_ = now;
      for (auto& [mailbox, one] : workers_) {
        if (!HasFreeSlot(one, now) || !mailboxes_.IsConnected(mailbox)) continue;
        if (worker == nullptr || one.open.tasks.size() < worker->open.tasks.size()) worker = &one;
      }
      const bool is_patient = now - *isolating_since_ < kIsolationMax;
      if (worker != nullptr && !worker->open.tasks.empty() && is_patient) {
        reserved_ = worker;
        return;
      }
    } else {
      worker = NextIn(free_workers_, now);
    }
    if (worker == nullptr) return;
    isolating_since_.reset();
    Assign(task, *worker, now, served);
  }
  isolating_since_.reset();
}

void Dispatcher::Dispatch(Instant now, bool more_coming) {
  std::vector<Worker*> served;
  PlaceSuspects(now, served);
  while (!ready_.tasks.empty()) {
    const auto task = ready_.tasks.begin();
    if (now >= task->expires_at) {
      Finish(task);
      continue;
    }
    Worker* worker = NextIn(free_workers_, now);
    if (worker == nullptr) worker = NextIn(prefetchers_, now);
    if (worker == nullptr) break;
    Assign(task, *worker, now, served);
  }
  reserved_ = nullptr;
  for (Worker* const worker : served) {
    if (!worker->reply.empty()) Send(*worker, now);
  }
  SendVoided(now);
  SendGaps(now);
  AnswerLastPulls(now, more_coming);
}

void Dispatcher::Assign(TaskRef task, Worker& worker, Instant now, std::vector<Worker*>& served) {
  if (worker.reply.empty()) {
    served.push_back(&worker);
  } else if (worker.reply.size() + task->record->bytes().size() > kReplyBytesMax) {
    return Send(worker, now);
  }
  if (worker.has() == 0) worker.progress_at = now;
  task->receipt = task->id + ++task->attempt;
  task->unlisted_since.reset();
  task->sent_at = now;
  task->extended_until = {};
  task->prefetched = worker.has() >= worker.parallel;
  if (task->suspect) worker.suspect = task->id;
  const bool is_request = task->expires_at != Instant::max();
  AppendDelivery(task->receipt, task->failed_attempts + 1, *task->record,
                 is_request ? ToMilliseconds(now - task->added_at) : 0, worker.reply);
  // `held` exceeds the in-flight count while handlers run past their deadline. Keep that surplus.
  if (worker.held > worker.open.tasks.size()) ++worker.held;
  Move(task, worker.open);
  MoveToLine(worker, worker.line);
}

void Dispatcher::Send(Worker& worker, Instant now, bool give_back) {
  v1::GroupReply rest;
  rest.set_deadline_ms(settings_.deadline_ms());
  rest.set_give_back(give_back);
  if (worker.clock_ahead_ms) {
    rest.set_clock_ms(static_cast<uint64_t>(MillisecondsAt(now) + *worker.clock_ahead_ms));
  }
  for (const uint64_t receipt : std::exchange(worker.voided, {})) rest.add_voided(receipt);
  AttachGaps(worker, now, rest);
  rest.AppendToString(&worker.reply);
  mailboxes_.Send(worker.mailbox, worker.reply);
  worker.reply.clear();
  if (worker.state != Worker::State::kPulling) return;
  worker.state = Worker::State::kPulled;
  worker.reply.shrink_to_fit();
  MoveToLine(worker, nullptr);
}

void Dispatcher::AnswerLastPulls(Instant now, bool more_coming) {
  std::erase_if(last_pulls_, [&](const std::pair<std::string, Instant>& pull) {
    const auto worker = workers_.find(pull.first);
    if (worker == workers_.end() || worker->second.state != Worker::State::kPulling) return true;
    if (more_coming && now < pull.second) return false;
    Send(worker->second, now);
    return true;
  });
}

// ---- timeouts

bool Dispatcher::Worker::IsQuiet(Instant now) const { return now - heard_at > kQuietAfter; }

bool Dispatcher::CheckWorker(Worker& worker, Instant now) {
  if (worker.is_awaited) {
    // The worker may have left while the group had no leader, so its attempts are not counted.
    const bool is_gone = now - worker.heard_at >= kAwaitedFor;
    if (is_gone) ReturnAll(worker);
    return !is_gone;
  }
  std::list<Task>& open = worker.open.tasks;
  const bool is_silent = now - worker.heard_at > kSilentAfter;
  // A hung handler in a responsive worker harms no other message, so it creates no suspect.
  const Failure late = worker.IsQuiet(now) ? Failure::kWorkerLost : Failure::kDeadline;
  bool is_late = false;
  for (auto next = open.begin(); next != open.end() && now - next->sent_at >= deadline();) {
    const auto task = next++;
    if (now < task->extended_until) continue;
    // One inventory may cross the delivery. Two do only under overload, so it is taken as lost.
    if (task->unlisted_since && *task->unlisted_since < worker.inventory_at) {
      ++unlisted_count_;
      MakeReady(task);
      continue;
    }
    is_late = true;
    if (!core::Mutated(core::Mutant::kDeadlineIgnored)) {
      Fail(task, late, "no result within the deadline", now);
    }
  }
  if (worker.state == Worker::State::kWorking && (is_silent || is_late)) {
    worker.state = Worker::State::kSilent;
    MoveToLine(worker, nullptr);
  }
  if (worker.state != Worker::State::kPulled && !mailboxes_.IsConnected(worker.mailbox)) {
    if (!worker.absent_since) worker.absent_since = now;
    if (!open.empty() && now - *worker.absent_since < kGoneAfter) return true;
    while (!open.empty()) Fail(open.begin(), Failure::kWorkerLost, "the worker is gone", now);
    return false;
  }
  worker.absent_since.reset();
  return !open.empty() || !is_silent;
}

void Dispatcher::RecallPrefetched(Instant now) {
  if (!ready_.tasks.empty() || NextIn(free_workers_, now) == nullptr) return;
  for (auto& [mailbox, worker] : workers_) {
    if (worker.has() <= worker.parallel || worker.open.tasks.empty()) continue;
    const Task& last = worker.open.tasks.back();
    const Instant since = std::max(last.sent_at, worker.asked_back_at);
    // A worker that reports no clock never gives messages back.
    if (!worker.clock_ahead_ms || !last.prefetched || now - since < kStalledAfter) continue;
    worker.asked_back_at = now;
    Send(worker, now, /*give_back=*/true);
  }
}

void Dispatcher::Tick(Instant now) {
  for (auto worker = workers_.begin(); worker != workers_.end();) {
    if (CheckWorker(worker->second, now)) {
      StoreSlowAttempts(worker->second, now);
      ++worker;
    } else {
      MoveToLine(worker->second, nullptr);
      worker = workers_.erase(worker);
    }
  }
  // Requeue in reverse, so that due messages go out in order and ahead of new ones.
  const auto end = due_.upper_bound(now);
  for (auto due = std::make_reverse_iterator(end); due != due_.rend(); ++due) {
    const auto task = Find(due->second);
    if (!task) continue;
    (*task)->backs_off = false;
    if ((*task)->queue == &delayed_) MakeReady(*task);
  }
  due_.erase(due_.begin(), end);
  if (workers() != 0) return RecallPrefetched(now);
  // Live messages are not kept for workers that may join later.
  for (auto task = ready_.tasks.begin(); task != ready_.tasks.end();) {
    const auto next = std::next(task);
    if (!task->record->has_position()) LoseLive(task, core::GapCause::kReconnect);
    task = next;
  }
}

}  // namespace belfry::groups
