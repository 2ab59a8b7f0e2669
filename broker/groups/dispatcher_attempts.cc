// SPDX-License-Identifier: Apache-2.0
//
// How Dispatcher keeps a message with its worker when the group changes nodes (ADR 0038). Attempts
// in flight are stored with the positions, and the next dispatcher *inherits* them under their old
// receipts. The workers' inventories correct what was stored too late or lost on the way.
#include <algorithm>
#include <iterator>
#include <unordered_set>
#include <utility>

#include "broker/groups/dispatcher.h"
#include "common/duration.h"

namespace belfry::groups {
namespace {

// Younger attempts are not stored, so that groups with fast handlers write nothing for them.
constexpr Duration kStoreAttemptAfter = std::chrono::milliseconds(50);
constexpr Duration kUnlistedMax = std::chrono::seconds(2);

}  // namespace

// ---- storing

void Dispatcher::StoreAttempt(Task& task) {
  if (!task.record->has_position()) return;
  const auto unix_ms = [this](Instant time) {
    return time == Instant() ? 0 : static_cast<int64_t>(ToMilliseconds(time - wall_origin_)) + 1;
  };
  const Worker& worker = *task.queue->worker;
  progress_.SetAttempt(task.topic(), task.record->position(),
                       {.receipt = task.receipt,
                        .mailbox = worker.mailbox,
                        .pulled = worker.state == Worker::State::kPulled,
                        .sends_inventory = worker.sends_inventory,
                        .prefetched = task.prefetched,
                        .sent_unix_ms = unix_ms(task.sent_at),
                        .extended_until_unix_ms = unix_ms(task.extended_until)});
  task.attempt_is_stored = true;
}

void Dispatcher::ClearAttempt(Task& task) {
  if (!std::exchange(task.attempt_is_stored, false)) return;
  progress_.ClearAttempt(task.topic(), task.record->position());
}

void Dispatcher::StoreSlowAttempts(Worker& worker, Instant now) {
  for (Task& task : worker.open.tasks) {
    if (now - task.sent_at < kStoreAttemptAfter) break;
    // Without inventories, a result that a crash loses would block its message until the deadline.
    if (!worker.sends_inventory) {
      ClearAttempt(task);
    } else if (!task.attempt_is_stored) {
      StoreAttempt(task);
    }
  }
}

void Dispatcher::StoreAttempts(bool moves) {
  for (auto& [mailbox, worker] : workers_) {
    for (Task& task : worker.open.tasks) {
      if (moves || (worker.sends_inventory && !task.attempt_is_stored)) StoreAttempt(task);
    }
  }
}

std::vector<v1::GroupRequest> Dispatcher::IntroduceWorkers() const {
  std::vector<v1::GroupRequest> requests;
  for (const auto& [mailbox, worker] : workers_) {
    if (worker.state != Worker::State::kWorking) continue;
    v1::GroupRequest& request = requests.emplace_back();
    request.set_mailbox(mailbox);
    request.set_worker(worker.name);
    request.set_parallel(worker.parallel);
    request.set_window(worker.window);
    request.set_held(static_cast<uint32_t>(worker.has()));
    request.set_acknowledges_gaps(worker.acknowledges_gaps);
    // As if it had come through the worker's node, so that it yields to newer requests.
    request.set_hops(1);
  }
  return requests;
}

// ---- inheriting

void Dispatcher::InheritAttempts(Instant now) {
  progress_.ForEachAttempt([&](const std::string& topic, const core::Position& position,
                               const Progress::Attempt& attempt) {
    inherited_.emplace(attempt.receipt, Inherited{topic, position, attempt.mailbox});
    HolderOf(attempt, now);
  });
}

Dispatcher::Worker& Dispatcher::HolderOf(const Progress::Attempt& attempt, Instant now) {
  const auto [place, is_new] = workers_.try_emplace(attempt.mailbox);
  Worker& worker = place->second;
  if (!is_new) return worker;
  worker.mailbox = attempt.mailbox;
  worker.state = attempt.pulled ? Worker::State::kPulled : Worker::State::kSilent;
  worker.sends_inventory = attempt.sends_inventory;
  worker.is_awaited = !attempt.pulled;
  worker.heard_at = now;
  worker.open.worker = &worker;
  return worker;
}

Dispatcher::Inherited* Dispatcher::FindUnread(uint64_t receipt) {
  const auto found = inherited_.find(receipt);
  return found == inherited_.end() || found->second.task != 0 ? nullptr : &found->second;
}

void Dispatcher::ReturnUnread(const std::string& mailbox) {
  for (auto next = inherited_.begin(); next != inherited_.end();) {
    const auto& [receipt, attempt] = *next++;
    if (attempt.task == 0 && attempt.mailbox == mailbox && !attempt.failure) TakeReturned(receipt);
  }
}

void Dispatcher::ResumeAttempt(TaskRef task, Instant now) {
  const Progress::Attempt* const stored =
      progress_.AttemptOf(task->topic(), task->record->position());
  Inherited* const inherited = stored == nullptr ? nullptr : FindUnread(stored->receipt);
  if (inherited == nullptr) return;
  const auto instant = [&](int64_t unix_ms) {
    constexpr int64_t kDistanceMsMax = int64_t{365} * 24 * 3'600'000;
    const auto now_ms = static_cast<int64_t>(ToMilliseconds(now - wall_origin_));
    return wall_origin_ + std::chrono::milliseconds(std::clamp(unix_ms, now_ms - kDistanceMsMax,
                                                               now_ms + kDistanceMsMax));
  };
  inherited->task = task->id;
  task->receipt = task->inherited_receipt = stored->receipt;
  task->attempt_is_stored = true;
  task->prefetched = stored->prefetched;
  task->sent_at = std::min(instant(stored->sent_unix_ms), now);
  task->extended_until = std::max(
      {instant(stored->extended_until_unix_ms), inherited->extended_until, now + kInheritedGrace});
  GiveTo(HolderOf(*stored, now), task);
  if (inherited->failure) Fail(task, Failure::kReported, *inherited->failure, now);
}

void Dispatcher::GiveTo(Worker& worker, TaskRef task) {
  // The message was delivered before ordering was turned on.
  if (Key* const key = KeyOf(*task->record); key != nullptr && task->queue == &key->behind)
    ++key->under_way;

  // CheckWorker needs the worker's messages in the order of their delivery.
  Queue& open = worker.open;
  Move(task, open);
  auto place = task;
  while (place != open.tasks.begin() && std::prev(place)->sent_at > task->sent_at) --place;
  open.tasks.splice(place, open.tasks, task);
}

// ---- inventories

void Dispatcher::CheckInventory(Worker& worker, const v1::GroupRequest::Inventory& inventory,
                                Instant now) {
  worker.sends_inventory = true;
  worker.inventory_at = now;
  std::unordered_set<uint64_t> listed(inventory.held().begin(), inventory.held().end());
  std::vector<TaskRef> lost;
  for (auto task = worker.open.tasks.begin(); task != worker.open.tasks.end(); ++task) {
    if (listed.erase(task->receipt) != 0 || !task->record->has_position()) {
      task->unlisted_since.reset();
    } else if (!task->unlisted_since) {
      task->unlisted_since = now;
    } else if (now - *task->unlisted_since >= kUnlistedMax) {
      lost.push_back(task);
    }
  }
  unlisted_count_ += lost.size();
  for (; !lost.empty(); lost.pop_back()) MakeReady(lost.back());

  std::erase_if(listed, [this](uint64_t receipt) { return FindUnread(receipt) != nullptr; });
  worker.voided.assign(listed.begin(), listed.end());
  if (!listed.empty()) voiding_.insert(worker.mailbox);
}

void Dispatcher::SendVoided(Instant now) {
  for (const std::string& mailbox : std::exchange(voiding_, {})) {
    const auto worker = workers_.find(mailbox);
    if (worker != workers_.end() && !worker->second.voided.empty()) Send(worker->second, now);
  }
}

}  // namespace belfry::groups
