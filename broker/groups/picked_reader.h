// SPDX-License-Identifier: Apache-2.0
//
// Hands the dead letters that an operator has picked (StoredGroup.picked_letters) back to the
// group's dispatcher, and takes each off that list when it is acknowledged or dead again. Their
// attempts are not stored, so they begin again when the group moves.
//
// Threads: Confined to the group's reactor. Ownership: the arguments of the constructor outlive it.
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

  // The dispatcher may have finished some, or want more.
  void Step();
  // Letters that the dispatcher has not got yet.
  uint64_t Behind() const;

 private:
  bool writable() const override { return true; }
  void OnChunk(const Ref<const core::RecordBatch>& chunk) override;
  void OnRecords(std::span<const core::Parcel> /*records*/) override {}
  void OnRemoved(const core::ReplayTopic& /*topic*/, core::Offset /*through*/,
                 const std::optional<core::Gap>& /*gap*/) override {}
  void OnNoLog() override { OnEnd(ErrorCode::kNone); }
  void OnEnd(ErrorCode error) override;

  core::Broker& broker_;
  GroupReader::Owner& owner_;
  const std::string& name_;
  GroupStore& store_;
  Dispatcher& dispatcher_;
  // Those that the dispatcher has got, or that the log no longer has.
  std::set<core::Offset> read_;
  std::optional<core::Offset> reading_;
  // The dispatcher has got that one.
  bool is_delivered_ = false;
  Instant begin_at_{};
  std::optional<core::History> history_;
};

}  // namespace belfry::groups
