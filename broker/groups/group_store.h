// SPDX-License-Identifier: Apache-2.0
//
// Loads and stores a consumer group's definition and positions (StoredGroup and StoredPosition in
// groups.proto). Both are key-value entries of the group's *state topic*, belfry.group.NAME, so
// they are replicated, moved and backed up with that topic.
//
// Topics without a position start at the group's last checkpoint. A new checkpoint is written in
// this order, each step after the previous one has succeeded, so that a crash can cause redelivery
// but no loss:
//
//     positions with unacknowledged messages ─▶ the checkpoint ─▶ deletion of dropped positions
//
// Threads: Confined to the group's reactor.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "belfry/v1/groups.pb.h"
#include "broker/core/batch_publisher.h"
#include "broker/core/history.h"
#include "broker/groups/progress.h"

namespace belfry::groups {

// The key of a group's definition.
inline constexpr std::string_view kGroupKey = "group";

class GroupStore final : private core::History::Reader {
 public:
  enum class State : uint8_t {
    kLoading,
    // Nothing is stored.
    kEmpty,
    kLoaded,
    // The state topic could not be read, or its log was replaced since. See error().
    kFailed,
  };
  class Owner {
   public:
    // Signals that state() has changed or a write has finished.
    virtual void OnStoreEvent() = 0;

   protected:
    ~Owner() = default;
  };

  GroupStore(core::Broker& broker, Owner& owner, const std::string& name);
  void Load() { history_.Begin(); }

  State state() const { return state_; }
  // The error of the load or of the last write. Empty if there was none.
  const std::string& error() const { return error_; }
  const v1::StoredGroup& group() const { return group_; }
  Progress& progress() { return progress_; }
  const Progress& progress() const { return progress_; }

  // Returns the definition for the caller to modify, and increments version(). The change is stored
  // once saved_version() reaches that version.
  v1::StoredGroup& Change();
  uint64_t version() const { return version_; }
  uint64_t saved_version() const { return saved_version_; }
  // Sets a new start and forgets the positions in all topics.
  void BeginAt(const v1::GroupStart& start);
  // Sets the commits after which topics without a position start, and when they were taken.
  void SetAsOf(const std::vector<core::StorePosition>& as_of, int64_t unix_us);
  // Accepts a checkpoint from the group's reader. Progress must have seen all earlier messages.
  void OnCheckpoint(const core::Checkpoint& checkpoint);

  bool writing() const { return writer_.busy(); }
  bool changed() const { return saved_version_ != version_ || progress_.changed() || checkpoint_; }
  // Writes the pending changes, or the first batch of them. Must not be called while writing(). See
  // core::Append for `tenure`.
  void Save(uint64_t tenure);

 private:
  bool writable() const override { return true; }
  void OnChunk(const Ref<const core::RecordBatch>& /*chunk*/) override {}
  void OnRecords(std::span<const core::Parcel> records) override;
  void OnRemoved(const core::ReplayTopic& /*topic*/, core::Offset /*through*/,
                 const std::optional<core::Gap>& /*gap*/) override {}
  void OnNoLog() override { OnEnd(ErrorCode::kNone); }
  void OnEnd(ErrorCode error) override;
  // TakeValues and TakePages parse the loaded entries, and mark stale ones for deletion.
  State TakeValues();
  void TakePages(bool group_exists);
  // Moves the pending checkpoint into the definition.
  void TakeCheckpoint();
  // Identifies a written entry: a topic and a page number, or nullopt for the position itself.
  using Entry = std::pair<std::string, std::optional<uint64_t>>;
  void OnSaved(uint64_t version, const std::vector<Entry>& entries,
               std::span<const core::PublishOutcome> outcomes);

  Owner& owner_;
  const std::string topic_;
  core::History history_;
  core::BatchPublisher writer_;
  State state_ = State::kLoading;
  std::string error_;
  // The state topic's entries by key, during the load only.
  TopicMap<std::string> values_;
  // Epoch of the state topic's log. Zero means that there is no log yet.
  core::Epoch epoch_ = 0;
  v1::StoredGroup group_;
  Progress progress_;
  uint64_t version_ = 0;
  uint64_t saved_version_ = 0;
  // The pending checkpoint, without its list of topics, and how many changed positions must be
  // written before it.
  std::optional<core::Checkpoint> checkpoint_;
  size_t changes_before_ = 0;
  // Checkpoints received, and how many of them the definition includes.
  uint64_t checkpoints_ = 0;
  uint64_t checkpoints_taken_ = 0;
};

}  // namespace belfry::groups
