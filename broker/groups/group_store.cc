// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/group_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <string_view>
#include <utility>

#include "broker/core/message/value_change.h"
#include "broker/core/node/mutant.h"
#include "broker/groups/gap_encoding.h"
#include "broker/groups/settings.h"
#include "common/random_id.h"
#include "common/topic/group_topics.h"
#include "common/wire/header_block.h"

namespace belfry::groups {
namespace {

constexpr uint32_t kStoredFormat = 1;
constexpr std::string_view kPositionKey = "at:";
constexpr std::string_view kPageKey = "page:";
// Version 0.5 would take a key with kPositionKey for one of the group's topics.
constexpr std::string_view kPickedKey = "picked";
constexpr size_t kPositionsPerWrite = 10'000;

std::string PositionKeyOf(const std::string& topic) {
  return topic == kPickedTopic ? std::string(kPickedKey) : std::string(kPositionKey) + topic;
}

}  // namespace

GroupStore::GroupStore(core::Broker& broker, Owner& owner, const std::string& name)
    : owner_(owner),
      topic_(GroupStateTopic(name)),
      history_(broker, *this, {.topic = topic_, .start = {.at = core::ReplayStart::At::kState}}),
      writer_(broker) {}

void GroupStore::OnRecords(std::span<const core::Parcel> records) {
  core::ForEachRecord(records, [this](const core::Record& record) {
    wire::MessageView message;
    wire::MessageView::Parse(record.bytes(), &message);
    values_[std::string(message.key)] = message.payload;
  });
}

void GroupStore::OnEnd(ErrorCode error) {
  epoch_ = history_.first_head().epoch;
  if (error != ErrorCode::kNone) {
    error_ = fmt::format("{} cannot be read: {}", topic_, ErrorCodeText(error));
  }
  state_ = error == ErrorCode::kNone ? TakeValues() : State::kFailed;
  values_ = {};
  owner_.OnStoreEvent();
}

GroupStore::State GroupStore::TakeValues() {
  const auto definition = values_.find(kGroupKey);
  const bool exists = definition != values_.end();
  if (exists && (!group_.ParseFromString(definition->second) || group_.format() != kStoredFormat ||
                 !ValidateSettings(group_.settings()).ok() ||
                 !ValidateFilter({FilterKind::kWildcard, group_.filter()}, kTopicBytesMax).ok())) {
    error_ = fmt::format(
        "{0} was written by a newer version, or by a client; upgrade this node, or start over with "
        "belfry topic delete {0}",
        topic_);
    return State::kFailed;
  }
  for (const auto& [key, value] : values_) {
    const bool is_picked = key == kPickedKey;
    if (!is_picked && !key.starts_with(kPositionKey)) continue;
    const std::string topic =
        is_picked ? std::string(kPickedTopic) : key.substr(kPositionKey.size());
    v1::StoredPosition position;
    const bool counts = exists && position.ParseFromString(value) &&
                        position.generation() == group_.generation() &&
                        progress_.Load(topic, position);
    if (!counts) progress_.MarkChanged(topic);
  }
  TakePages(exists);
  for (const std::string& bytes : group_.gaps()) {
    if (const std::optional<core::Gap> gap = DecodeGap(bytes)) progress_.KeepGap(*gap);
  }
  return exists ? State::kLoaded : State::kEmpty;
}

void GroupStore::TakePages(bool group_exists) {
  for (const auto& [key, value] : values_) {
    if (!key.starts_with(kPageKey)) continue;
    uint64_t page = 0;
    const char* const end = key.data() + key.size();
    const char* const colon = std::from_chars(key.data() + kPageKey.size(), end, page).ptr;
    if (colon == end) continue;
    const std::string_view topic(colon + 1, end);
    v1::StoredPosition stored;
    const bool counts = group_exists && stored.ParseFromString(value) &&
                        stored.generation() == group_.generation() &&
                        progress_.LoadPage(topic, page, stored);
    if (!counts) progress_.MarkChanged(topic, page);
  }
}

v1::StoredGroup& GroupStore::Change() {
  state_ = State::kLoaded;
  ++version_;
  group_.set_format(kStoredFormat);
  return group_;
}

void GroupStore::BeginAt(const v1::GroupStart& start) {
  *Change().mutable_start() = start;
  group_.clear_as_of();
  group_.clear_checkpoint();
  group_.clear_as_of_unix_us();
  group_.set_generation(RandomId());
  progress_.ForgetAll();
  checkpoint_.reset();
}

void GroupStore::SetAsOf(const std::vector<core::StorePosition>& as_of, int64_t unix_us) {
  Change().clear_as_of();
  for (const core::StorePosition& position : as_of) {
    v1::StoredGroup::Commit& commit = *group_.add_as_of();
    commit.set_store(position.store);
    commit.set_sequence(position.sequence);
  }
  group_.set_as_of_unix_us(unix_us);
}

void GroupStore::OnCheckpoint(const core::Checkpoint& checkpoint) {
  ++checkpoints_;
  for (const std::string& topic : checkpoint.forgotten) progress_.Drop(topic, checkpoints_);
  if (!checkpoint_) checkpoint_.emplace();
  if (!checkpoint.advances) return;
  checkpoint_ = {.as_of = checkpoint.as_of, .advances = true, .unix_us = checkpoint.unix_us};
  if (!core::Mutated(core::Mutant::kCheckpointBeforePositions)) progress_.MarkUnstored();
  changes_before_ = progress_.changes();
}

void GroupStore::TakeCheckpoint() {
  const core::Checkpoint checkpoint = *std::exchange(checkpoint_, std::nullopt);
  checkpoints_taken_ = checkpoints_;
  Change();
  if (!checkpoint.advances) return;
  // A group that began "now" is owed nothing from before then.
  const int64_t began_us = group_.start().now() ? group_.as_of_unix_us() : 0;
  SetAsOf(checkpoint.as_of, std::max(began_us, static_cast<int64_t>(checkpoint.unix_us)));
  group_.mutable_start()->set_now(true);
  group_.clear_checkpoint();
}

void GroupStore::Save(uint64_t tenure) {
  // The condition makes the write fail if the topic lacks the `keys` setting. Otherwise the entries
  // would be stored as plain messages, and retention would remove them.
  wire::HeaderBlock condition;
  condition.Add(kValueIfHeader, "any");
  const auto add = [&](std::string_view key, std::string_view value) {
    writer_.AddNamed({.topic = topic_,
                      .payload = value,
                      .key = key,
                      .headers = condition.view(),
                      .ack = v1::ACK_LEVEL_STORED},
                     core::Publisher::Trusted());
  };
  if (checkpoint_ && changes_before_ == 0) TakeCheckpoint();
  changes_before_ -= std::min(changes_before_, kPositionsPerWrite);
  // Gaps go in the same write as the positions that have moved past them.
  if (progress_.TakeChangeOfGaps()) {
    Change().clear_gaps();
    for (const core::Gap& gap : progress_.gaps()) group_.add_gaps(EncodeGap(gap));
  }
  if (saved_version_ != version_) add(kGroupKey, group_.SerializeAsString());
  std::vector<Entry> entries;
  const auto add_position = [&](const std::string& key, std::optional<v1::StoredPosition>& stored) {
    if (stored) stored->set_generation(group_.generation());
    add(key, stored ? stored->SerializeAsString() : "");
  };
  for (Progress::Change& change : progress_.TakeChanges(kPositionsPerWrite)) {
    for (auto& [page, stored] : change.pages) {
      add_position(fmt::format("{}{}:{}", kPageKey, page, change.topic), stored);
      entries.emplace_back(change.topic, page);
    }
    add_position(PositionKeyOf(change.topic), change.position);
    entries.emplace_back(std::move(change.topic), std::nullopt);
  }
  writer_.Send([this, version = version_, entries = std::move(entries)](
                   auto outcomes) { OnSaved(version, entries, outcomes); },
               tenure);
}

void GroupStore::OnSaved(uint64_t version, const std::vector<Entry>& entries,
                         std::span<const core::PublishOutcome> outcomes) {
  error_.clear();
  const size_t first_position = outcomes.size() - entries.size();
  for (size_t i = 0; i < outcomes.size(); ++i) {
    const core::PublishOutcome& outcome = outcomes[i];
    if (!outcome.ok()) {
      error_ = fmt::format("{} cannot be written: {}", topic_, ErrorCodeText(outcome.error));
      if (i >= first_position) {
        const auto& [topic, page] = entries[i - first_position];
        progress_.MarkChanged(topic, page);
        changes_before_ = progress_.changes();
      }
      continue;
    }
    if (i < first_position) {
      saved_version_ = version;
      progress_.ForgetDropped(checkpoints_taken_);
    }
    if (epoch_ == 0) epoch_ = outcome.position.epoch;
    if (epoch_ != outcome.position.epoch) {
      error_ = fmt::format("{} was deleted or replaced; the consumer group starts over", topic_);
      state_ = State::kFailed;
    }
  }
  owner_.OnStoreEvent();
}

}  // namespace belfry::groups
