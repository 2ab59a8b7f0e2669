// SPDX-License-Identifier: Apache-2.0
//
// The rules by which a message changes the key-value entries of one topic. A key's value is its
// latest message; an empty message removes the entry. Entries stay when retention removes their
// messages from the log.
//
// The rules are the same for every log. Each kind of log derives from this class to supply the
// storage.
//
// Threads: Confined to its log.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "broker/core/message/record.h"
#include "broker/core/message/value_change.h"
#include "broker/core/replay/message_log.h"

namespace belfry::store {

class HolderWatch;

class LatestValues {
 public:
  // The Value::expires_us of ephemeral keys. No clock reaches this time, and on disk the expiry
  // rows with this time show which topics have ephemeral keys.
  static constexpr int64_t kHeld = int64_t{1} << 62;

  struct Value {
    core::Offset offset = 0;
    // Expiry time by the log's clock. Zero means never.
    int64_t expires_us = 0;
  };

  // Applies the message that is about to be stored at `offset`. An increment, a conditional write
  // or an ephemeral key replaces `record` with the message to store. If the result has an error,
  // the message must not be stored.
  core::AppendPart Take(Ref<core::Record>& record, core::Offset offset);
  // Returns the result for a duplicate of the message stored at `offset`, without applying it
  // again.
  core::AppendPart Repeat(const core::Record& message, core::Offset offset);

 protected:
  // `keys_max` is the maximum number of entries, and `now_us` is by the log's clock. `holders` is
  // null if nothing watches the holders of ephemeral keys.
  LatestValues(Ref<const core::ReplayTopic> topic, uint64_t keys_max, int64_t now_us,
               HolderWatch* holders)
      : handle_(std::move(topic)), keys_max_(keys_max), now_us_(now_us), holders_(holders) {}
  ~LatestValues() = default;
  // Find calls this if the key's entry cannot be read.
  void MarkDamaged() { damaged_ = true; }

 private:
  // The part of Take for a message with belfry-hold. `before` is the unexpired entry, or null.
  core::AppendPart TakeHold(const core::ValueChange& change, const Value* before,
                            Ref<core::Record>& record);

  virtual uint64_t count() const = 0;
  // Returns nullopt if the key has no entry. May return an entry that has expired.
  virtual std::optional<Value> Find(std::string_view key) = 0;
  // Returns the entry's encoded message, or nullopt if it cannot be read.
  virtual std::optional<std::string> MessageOf(std::string_view key, const Value& value) = 0;
  // Returns the encoded message at `offset` in the log, or nullopt if it cannot be read.
  virtual std::optional<std::string> MessageAt(core::Offset offset) = 0;
  virtual void Set(const Value& value, const Ref<core::Record>& message) = 0;
  // Removes an existing entry. `message` is the empty message that removes it.
  virtual void Remove(core::Offset offset, const Ref<core::Record>& message) = 0;
  // Returns a fencing token greater than any that the topic has issued, even in an earlier log or
  // under another leader.
  virtual int64_t NextLeaseNumber() = 0;

  const Ref<const core::ReplayTopic> handle_;
  const uint64_t keys_max_;
  const int64_t now_us_;
  HolderWatch* const holders_;
  bool damaged_ = false;
};

// Builds the message that removes an expired entry. The log publishes this message itself.
Ref<core::Record> RemovalOf(const core::ReplayTopic& topic, std::string_view key,
                            core::Offset offset, const core::Record::Stamp& stamp);

}  // namespace belfry::store
