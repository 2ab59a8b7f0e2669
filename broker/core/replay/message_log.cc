// SPDX-License-Identifier: Apache-2.0
#include "broker/core/replay/message_log.h"

namespace belfry::core {

size_t Append::bytes() const {
  size_t bytes = sizeof(Append) + sequences.capacity() * sizeof(SequenceRun) +
                 idempotency_keys.capacity() * sizeof(IdempotencyKey);
  for (const Ref<Record>& record : records) bytes += record->memory_bytes();
  return bytes;
}

void ReadLog(ReadRequest request, std::function<void(ReadAnswer)> done) {
  const ReplayTopic& topic = *request.topic;
  if (!topic.forgotten()) return topic.log().Read(std::move(request), std::move(done));
  // A handle of another node's log may not know the last floor.
  done({.floor = topic.head(), .head = topic.head(), .through = request.values ? request.to : 0});
}

Forgotten SummaryOf(const ReplayTopic& log) {
  constexpr uint64_t kLatest = std::numeric_limits<uint64_t>::max();
  const uint64_t store = log.log().StoreOf(log);
  if (!log.empty()) return {store, {log.last_commit(), kLatest}, kLatest};
  const Removed removed = log.removed();
  return {store, removed.last, removed.since};
}

}  // namespace belfry::core
