// SPDX-License-Identifier: Apache-2.0
//
// How Dispatcher takes the messages of live topics along in a planned move (ADR 0042). No log has
// them, so they travel with the group's reader.
#include <algorithm>
#include <chrono>
#include <map>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/groups/dispatcher.h"
#include "common/duration.h"

namespace belfry::groups {

std::string Dispatcher::PackLiveMessages(Instant now) const {
  constexpr size_t kCargoBytesMax = 16 << 20;
  std::map<uint64_t, const Task*> live;
  size_t bytes = 0;
  for (const auto& [id, task] : by_id_) {
    if (task->record->has_position()) continue;
    live.emplace(id, &*task);
    bytes += task->record->memory_bytes();
  }
  if (bytes > kCargoBytesMax) return "";
  peer::v1::GroupCargo cargo;
  for (v1::GroupRequest& worker : IntroduceWorkers()) *cargo.add_workers() = std::move(worker);
  for (const auto& [id, task] : live) {
    peer::v1::GroupCargo::LiveMessage& message = *cargo.add_messages();
    message.set_message(std::string(task->record->bytes()));
    message.set_waited_ms(ToMilliseconds(now - task->added_at));
    const Worker* const worker = task->queue->worker;
    if (worker == nullptr) continue;
    message.set_mailbox(worker->mailbox);
    message.set_receipt(task->receipt);
    message.set_sent_ms(ToMilliseconds(now - task->sent_at));
    message.set_extended_ms(ToMilliseconds(std::max(task->extended_until, now) - now));
    message.set_pulled(worker->state == Worker::State::kPulled);
    message.set_prefetched(task->prefetched);
  }
  return cargo.SerializeAsString();
}

void Dispatcher::UnpackLiveMessages(std::string_view cargo, core::MemoryBudget& memory,
                                    Instant now) {
  peer::v1::GroupCargo parsed;
  if (!parsed.ParseFromArray(cargo.data(), static_cast<int>(cargo.size()))) return;
  const auto duration = [](uint64_t ms) -> Duration {
    return std::chrono::milliseconds(std::min<uint64_t>(ms, UINT32_MAX));
  };
  for (const v1::GroupRequest& worker : parsed.workers()) Register(worker, now);
  for (const peer::v1::GroupCargo::LiveMessage& message : parsed.messages()) {
    Ref<core::Record> record = core::Record::Copy(message.message(), {.budget = &memory});
    if (!record) continue;
    const uint64_t id = next_id_;
    Add(std::move(record), now - duration(message.waited_ms()));
    if (message.mailbox().empty()) continue;
    const TaskRef task = by_id_.at(id);
    task->receipt = task->inherited_receipt = message.receipt();
    task->prefetched = message.prefetched();
    task->sent_at = now - duration(message.sent_ms());
    task->extended_until = now + std::max(duration(message.extended_ms()), kInheritedGrace);
    inherited_[task->receipt] = {
        .topic = {}, .position = {}, .mailbox = message.mailbox(), .task = id};
    GiveTo(HolderOf({.mailbox = message.mailbox(), .pulled = message.pulled()}, now), task);
  }
}

}  // namespace belfry::groups
