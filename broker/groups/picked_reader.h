// SPDX-License-Identifier: Apache-2.0
//
// Redelivers the dead letters that an operator has retried by id (StoredGroup.picked_letters), and
// removes each from that list once it is acknowledged or dead-lettered again. Progress stores
// their delivery attempts under kPickedTopic.
//
// Threads: Confined to the group's reactor. Ownership: the constructor's arguments outlive the
// reader.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "broker/core/history.h"
#include "broker/groups/dispatcher.h"
#include "broker/groups/group_reader.h"
#include "broker/groups/group_store.h"

namespace belfry::groups {

class PickedReader final : private core::History::Reader {
 public:
  PickedReader(core::Broker& broker, GroupReader::Owner& owner, const std::string& name,
               GroupStore& store, Dispatcher& dispatcher)
      : broker_(broker), owner_(owner), name_(name), store_(store), dispatcher_(dispatcher) {}

  // Removes finished letters from the list, and reads the next one if the dispatcher wants more.
  void Step();
  // Counts the picked letters not yet passed to the dispatcher.
  uint64_t Behind() const;

 private:
  bool writable() const override { return true; }
  void OnChunk(const Ref<const core::RecordBatch>& chunk) override;
  void OnRecords(std::span<const core::Parcel> /*records*/) override {}
  void OnRemoved(const core::ReplayTopic& /*topic*/, core::Offset /*through*/,
                 const std::optional<core::Gap>& /*gap*/) override {}
  void OnNoLog() override { OnEnd(ErrorCode::kNone); }
  void OnEnd(ErrorCode error) override;
  bool IsPicked(core::Offset offset) const;
  void Remove(core::Offset offset);

  core::Broker& broker_;
  GroupReader::Owner& owner_;
  const std::string& name_;
  GroupStore& store_;
  Dispatcher& dispatcher_;
  // Offsets of the letters that were passed to the dispatcher.
  std::set<core::Offset> read_;
  std::optional<core::Offset> reading_;
  // True once the letter at reading_ has been passed to the dispatcher.
  bool is_delivered_ = false;
  // Earliest time of the next read, after a failed one.
  Instant begin_at_{};
  std::optional<core::History> history_;
};

}  // namespace belfry::groups
