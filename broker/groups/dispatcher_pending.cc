// SPDX-License-Identifier: Apache-2.0
//
// The operator side of Dispatcher: lists unacknowledged messages, and redelivers or gives up single
// ones.
#include <algorithm>
#include <string>
#include <tuple>
#include <utility>

#include "broker/groups/dispatcher.h"
#include "common/duration.h"
#include "common/topic/group_topics.h"

namespace belfry::groups {
namespace {

constexpr uint32_t kListedByDefault = 100;
// A list travels as one message to a mailbox.
constexpr uint32_t kListedMax = 1000;
constexpr size_t kListBytesMax = 512 << 10;
constexpr size_t kListedKeyBytesMax = 1024;

}  // namespace

std::string_view Dispatcher::StateOf(const Task& task) const {
  if (task.queue->worker != nullptr) return "in_flight";
  if (task.queue == &dead_letters_) return "dying";
  if (task.queue == &delayed_) return "backoff";
  return task.queue == &ready_ || task.queue == &suspects_ ? "ready" : "blocked";
}

v1::PendingMessages Dispatcher::ListPending(const v1::ListPendingMessagesRequest& request,
                                            Instant now) const {
  std::vector<const Task*> tasks;
  for (const auto& [id, task] : by_id_) {
    if (!request.has_key() || task->record->key() == request.key()) tasks.push_back(&*task);
  }
  const uint32_t limit = request.limit() == 0 ? kListedByDefault : request.limit();
  const auto end = tasks.begin() + static_cast<ptrdiff_t>(
                                       std::min<size_t>(tasks.size(), std::min(limit, kListedMax)));
  std::ranges::partial_sort(tasks, end, {}, [](const Task* task) {
    return std::tuple(-int64_t{task->failed_attempts}, task->queue->worker == nullptr, task->id);
  });
  v1::PendingMessages list;
  list.set_total(tasks.size());
  size_t bytes = 0;
  for (auto next = tasks.begin(); next != end && bytes < kListBytesMax; ++next) {
    const Task& task = **next;
    const core::Record& record = *task.record;
    v1::PendingMessage& message = *list.add_messages();
    message.mutable_id()->set_topic(std::string(record.topic()));
    if (record.has_position()) {
      message.mutable_id()->set_epoch(record.position().epoch);
      message.mutable_id()->set_offset(record.position().offset);
    }
    message.set_key(std::string(record.key().substr(0, kListedKeyBytesMax)));
    message.set_state(std::string(StateOf(task)));
    message.set_attempts(task.failed_attempts);
    if (task.failure) {
      message.set_worker(task.failure->worker);
      message.set_last_error(task.failure->reason);
    }
    if (task.queue->worker != nullptr) message.set_worker(task.queue->worker->name);
    if (task.backs_off) message.set_next_attempt_ms(ToMilliseconds(std::max(task.due, now) - now));
    message.set_time_unix_us(record.time_unix_us());
    message.set_stuck(task.is_stuck());
    message.set_is_dead_letter(task.source != Source::kTopics);
    bytes += message.ByteSizeLong();
  }
  return list;
}

StatusOr<Dispatcher::TaskRef> Dispatcher::FindPending(const v1::PendingMessageId& id) {
  for (const auto& [number, task] : by_id_) {
    const core::Record& record = *task->record;
    if (!record.has_position() || record.position().offset != id.offset()) continue;
    // The offset of a retried dead letter is one of another topic.
    const bool is_in_log =
        id.epoch() == 0 ? task->source == Source::kTopics : id.epoch() == record.position().epoch;
    if (is_in_log && record.topic() == id.topic()) return task;
  }
  return FailedPrecondition(
      "the message is not pending, is live, or has not been read by the group yet; belfry group "
      "pending lists the offsets that you can use");
}

Status Dispatcher::Redeliver(const v1::PendingMessageId& id) {
  const StatusOr<TaskRef> found = FindPending(id);
  if (!found.ok()) return found.status();
  const auto task = *found;
  const std::string_view state = StateOf(*task);
  if (state == "in_flight") {
    return FailedPrecondition("the message is in flight; wait for the result of this attempt");
  }
  if (state == "dying") return FailedPrecondition("the message is becoming a dead letter");
  if (state == "blocked") {
    return FailedPrecondition(
        "the message waits for an earlier one with its key; redeliver that one, or move it to the "
        "dead letters");
  }
  if (!task->backs_off) return {};
  EndBackoff(*task);
  progress_.OnFailed(task->topic(), task->record->position(), task->failed_attempts);
  MakeReady(task);
  return {};
}

StatusOr<uint64_t> Dispatcher::GiveUp(const v1::PendingMessageId& id) {
  const StatusOr<TaskRef> found = FindPending(id);
  if (!found.ok()) return found.status();
  const auto task = *found;
  if (task->queue == &dead_letters_) return task->id;
  // Finish releases the key of every message that is not blocked.
  if (StateOf(*task) == "blocked") ++KeyOf(*task->record)->under_way;
  EndBackoff(*task);
  ClearAttempt(*task);
  const std::string reason =
      "moved by an operator" + (task->failure ? "; last error: " + task->failure->reason : "");
  SetFailure(*task, std::make_unique<LastFailure>(std::string(ShortenReason(reason)),
                                                  task->failure ? task->failure->worker : ""));
  Move(task, dead_letters_);
  return task->id;
}

}  // namespace belfry::groups
