// SPDX-License-Identifier: Apache-2.0
//
// Counts the dead letters of a consumer group that wait for an operator, and records which ones are
// retried or discarded. The dead-letter topic divides into:
//
//     retried or discarded | waiting, except StoredGroup.settled_letters | not written yet
//                          ^ retry_end                                   ^ head
//
// The count therefore follows from the log and the group's definition, whichever node runs the
// group. A dead-letter topic other than belfry.dead.NAME may also have messages of other groups and
// publishers, so the backlog reads such a topic to count only this group's letters.
//
// Threads: Confined to the group's reactor. Ownership: the constructor's arguments outlive this
// object.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "broker/core/history.h"
#include "broker/groups/group_reader.h"
#include "broker/groups/group_store.h"
#include "broker/groups/offset_ranges.h"

namespace belfry::groups {

class DeadLetterBacklog final : private core::History::Reader {
 public:
  DeadLetterBacklog(core::Broker& broker, GroupReader::Owner& owner, const std::string& name,
                    GroupStore& store)
      : broker_(broker), owner_(owner), name_(name), store_(store) {}

  // Makes the next Step list the dead-letter topic again, because it may have changed.
  void Refresh() { due_ = {}; }
  void Step();
  // Returns true while a refresh is pending, so that count() may be outdated.
  bool busy() const { return is_listing_ || is_reading_ || due_ == Instant(); }
  // Updates the count from a listing of the dead-letter topic.
  void OnListed(const core::ReplayCatalog::Listing& listing);

  // Returns nullopt if the topic cannot be read, or has not been read yet.
  std::optional<uint64_t> count() const { return count_; }
  void Describe(v1::GroupReply& reply) const;

  // Returns true if the request names a letter of a shared topic that has not been read yet.
  bool IsAhead(const v1::GroupRequest& request) const;
  // The operator's commands. Call OnListed first. Each returns the number of letters affected, or
  // nullopt if that is unknown.
  std::optional<uint64_t> RetryAll();
  std::optional<uint64_t> DiscardAll();
  // Retries or discards the letters that the request names. Fails with FAILED_PRECONDITION and
  // changes nothing if one of them is not waiting, or too many were settled individually.
  StatusOr<uint64_t> Settle(const v1::GroupRequest& request);

 private:
  bool writable() const override { return true; }
  void OnChunk(const Ref<const core::RecordBatch>& chunk) override;
  void OnRecords(std::span<const core::Parcel> /*records*/) override {}
  void OnRemoved(const core::ReplayTopic& /*topic*/, core::Offset /*through*/,
                 const std::optional<core::Gap>& /*gap*/) override {}
  void OnNoLog() override { OnEnd(ErrorCode::kNoReplay); }
  void OnEnd(ErrorCode error) override;

  const std::string& topic() const { return store_.group().settings().dead_letter(); }
  bool is_shared() const;
  // Returns the offsets that are neither retried nor discarded, including other publishers'
  // messages.
  OffsetRanges Waiting() const;
  void Count();
  void StoreSettled(OffsetRanges settled);

  core::Broker& broker_;
  GroupReader::Owner& owner_;
  const std::string& name_;
  GroupStore& store_;
  // The last listing: whether it was complete, the log (null if there is none), and its bounds.
  bool is_known_ = false;
  Ref<const core::ReplayTopic> log_;
  core::Offset floor_ = 0;
  core::Offset head_ = 0;
  // In a shared topic, the offsets before read_until_ that are not this group's letters.
  OffsetRanges foreign_;
  core::Offset read_until_ = 0;
  core::Offset reading_until_ = 0;
  std::optional<core::History> history_;
  bool is_listing_ = false;
  bool is_reading_ = false;
  std::optional<uint64_t> count_;
  Instant due_{};
  const std::shared_ptr<DeadLetterBacklog*> self_ = std::make_shared<DeadLetterBacklog*>(this);
};

}  // namespace belfry::groups
