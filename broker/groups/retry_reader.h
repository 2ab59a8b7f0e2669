// SPDX-License-Identifier: Apache-2.0
//
// Hands a group's dead letters back to its dispatcher, as the messages that they were, up to
// StoredGroup.retry_end and but for settled_letters. Their progress stands under kRetryTopic, so
// each is retried once.
//
// Threads: Confined to the group's reactor. Ownership: the arguments of the constructor outlive it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "broker/core/history.h"
#include "broker/groups/dispatcher.h"
#include "broker/groups/group_reader.h"
#include "broker/groups/group_store.h"

namespace belfry::groups {

class RetryReader final : private core::History::Reader {
 public:
  // Moves the group's marks into the epoch of this log, as far as it has their letters.
  static void FollowEpoch(GroupStore& store, const core::ReplayTopic& log);
  // The letters before `end` are not to be retried. Only if no reader IsNeeded.
  static void SkipTo(GroupStore& store, core::Offset end);
  static bool IsNeeded(GroupStore& store);

  RetryReader(core::Broker& broker, GroupReader::Owner& owner, const std::string& name,
              GroupStore& store, Dispatcher& dispatcher);

  // The dispatcher may want messages again.
  void ReadOn();
  // Letters that the dispatcher has not got yet.
  uint64_t Behind() const;
  bool is_behind() const { return next_ < end(); }

 private:
  bool writable() const override { return dispatcher_.in_use() && dispatcher_.wants_messages(); }
  void OnChunk(const Ref<const core::RecordBatch>& chunk) override;
  void OnRecords(std::span<const core::Parcel> /*records*/) override {}
  void OnRemoved(const core::ReplayTopic& /*topic*/, core::Offset /*through*/,
                 const std::optional<core::Gap>& /*gap*/) override {}
  void OnNoLog() override { GiveUp(); }
  void OnEnd(ErrorCode error) override;
  // The log has none of the letters before it that are still to be read.
  void LoseUntil(core::Offset offset);
  // The letters are gone with their log.
  void GiveUp();
  core::Offset end() const { return store_.group().retry_end(); }

  core::Broker& broker_;
  GroupReader::Owner& owner_;
  const std::string& name_;
  GroupStore& store_;
  Dispatcher& dispatcher_;
  core::Offset next_ = 0;
  // Then the history has ended, and is begun again if letters are left.
  Instant begin_at_{};
  std::optional<core::History> history_;
};

}  // namespace belfry::groups
