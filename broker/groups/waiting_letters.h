// SPDX-License-Identifier: Apache-2.0
//
// The dead letters of a group that wait for an operator. In the dead-letter topic they are
//
//     retried all at once | waiting, but for StoredGroup.settled_letters | not written yet
//                         ^ retry_end                                    ^ head
//
// So their number follows from the log and the group's definition, whichever node runs the group.
// A topic that the group may share with others is read to count only its own letters.
//
// Threads: Confined to the group's reactor. Ownership: the arguments of the constructor outlive it.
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

class WaitingLetters final : private core::History::Reader {
 public:
  WaitingLetters(core::Broker& broker, GroupReader::Owner& owner, const std::string& name,
                 GroupStore& store)
      : broker_(broker), owner_(owner), name_(name), store_(store) {}

  // The topic may have changed: the next Step looks at it.
  void Refresh() { due_ = {}; }
  void Step();
  // count() may be outdated.
  bool busy() const { return is_listing_ || is_reading_ || due_ == Instant(); }
  // Of the dead-letter topic.
  void OnListed(const core::ReplayCatalog::Listing& listing);

  // None: the topic cannot be read, or has not been yet.
  std::optional<uint64_t> count() const { return count_; }
  void Describe(v1::GroupReply& reply) const;

  // The request names a letter of a shared topic that has not been read yet.
  bool IsAhead(const v1::GroupRequest& request) const;
  // Each after OnListed, for the requests of operators. They return how many letters that was.
  std::optional<uint64_t> RetryAll();
  std::optional<uint64_t> DiscardAll();
  // FAILED_PRECONDITION: one of them does not wait, or there are too many; nothing has changed.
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
  // With the messages of others.
  OffsetRanges Waiting() const;
  void Count();
  void StoreSettled(OffsetRanges settled);

  core::Broker& broker_;
  GroupReader::Owner& owner_;
  const std::string& name_;
  GroupStore& store_;
  // As of the last listing. Null: the topic has no log.
  bool is_known_ = false;
  Ref<const core::ReplayTopic> log_;
  core::Offset floor_ = 0;
  core::Offset head_ = 0;
  // Of a shared topic: the messages of others, before `read_until_`.
  OffsetRanges foreign_;
  core::Offset read_until_ = 0;
  core::Offset reading_until_ = 0;
  std::optional<core::History> history_;
  bool is_listing_ = false;
  bool is_reading_ = false;
  std::optional<uint64_t> count_;
  Instant due_{};
  const std::shared_ptr<WaitingLetters*> self_ = std::make_shared<WaitingLetters*>(this);
};

}  // namespace belfry::groups
