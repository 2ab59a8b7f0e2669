// SPDX-License-Identifier: Apache-2.0
//
// Retries a consumer group's dead letters in bulk: passes the letters before StoredGroup.retry_end
// to the dispatcher as the original messages. Skips the letters that were discarded or retried by
// id (settled_letters). Progress tracks the others under kRetryTopic, so each is retried once.
//
// Threads: Confined to the group's reactor. Ownership: the constructor's arguments outlive the
// reader.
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
  // Moves the group's dead-letter offsets (retry_end, settled and picked letters, retry progress)
  // to the epoch of `log`, and drops those that `log` did not inherit.
  static void FollowEpoch(GroupStore& store, const core::ReplayTopic& log);
  // Advances retry_end to `end` without retrying anything. Requires that IsNeeded is false.
  static void SkipTo(GroupStore& store, core::Offset end);
  // Returns true if letters before retry_end are still unread or unacknowledged.
  static bool IsNeeded(GroupStore& store);

  RetryReader(core::Broker& broker, GroupReader::Owner& owner, const std::string& name,
              GroupStore& store, Dispatcher& dispatcher);

  // Starts or resumes reading. Call when the dispatcher may want more messages.
  void ReadOn();
  // Counts the letters not yet passed to the dispatcher.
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
  // Skips to `offset` because the log lacks the letters before it. Reports a gap if any were due.
  void LoseUntil(core::Offset offset);
  // Abandons the retry because the log that held the letters is gone.
  void GiveUp();
  core::Offset end() const { return store_.group().retry_end(); }

  core::Broker& broker_;
  GroupReader::Owner& owner_;
  const std::string& name_;
  GroupStore& store_;
  Dispatcher& dispatcher_;
  core::Offset next_ = 0;
  // Earliest time to start the next read. Instant::max() while history_ is reading.
  Instant begin_at_{};
  std::optional<core::History> history_;
};

}  // namespace belfry::groups
