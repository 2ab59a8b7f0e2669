// SPDX-License-Identifier: Apache-2.0
//
// The values of one topic's keys, and what a message may do to them. The value of a key is its
// latest message, unless that is empty: an empty message removes the value. Values stay when
// retention removes their messages from the log.
//
// The rule is the same for every log; where the values are, the log says.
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
  // Value::expires_us of held values. No clock gets there, and on disk their rows of expiry tell
  // which topics have any.
  static constexpr int64_t kHeld = int64_t{1} << 62;

  struct Value {
    core::Offset offset = 0;
    // µs of the log's clock; 0: it stays.
    int64_t expires_us = 0;
  };

  // Applies the message that is about to be stored at `offset`. An addition makes another record of
  // it. The error, if there is one, means that the message must not be stored.
  core::AppendPart Take(Ref<core::Record>& record, core::Offset offset);
  // The same for a message that was stored at `offset` before, and is not applied again.
  core::AppendPart Repeat(const core::Record& message, core::Offset offset);

 protected:
  // `keys_max`: as many may have a value. `now_us`: by the log's clock.
  // `holders`: null if nobody removes held values.
  LatestValues(Ref<const core::ReplayTopic> topic, uint64_t keys_max, int64_t now_us,
               HolderWatch* holders)
      : handle_(std::move(topic)), keys_max_(keys_max), now_us_(now_us), holders_(holders) {}
  ~LatestValues() = default;
  // What Find was asked for cannot be read.
  void MarkDamaged() { damaged_ = true; }

 private:
  // Take for a message with belfry-hold. `before`: a value that has not expired.
  core::AppendPart TakeHold(const core::ValueChange& change, const Value* before,
                            Ref<core::Record>& record);

  virtual uint64_t count() const = 0;
  // None: the key has no value. The log may still have one that has expired.
  virtual std::optional<Value> Find(std::string_view key) = 0;
  // The encoded message. None: it cannot be read.
  virtual std::optional<std::string> MessageOf(std::string_view key, const Value& value) = 0;
  // Of a message in the log.
  virtual std::optional<std::string> MessageAt(core::Offset offset) = 0;
  virtual void Set(const Value& value, const Ref<core::Record>& message) = 0;
  // `message`: an empty one, for a key that has a value.
  virtual void Remove(core::Offset offset, const Ref<core::Record>& message) = 0;
  // Greater than all that the topic has given, also in an earlier log or under another leader.
  virtual int64_t NextLeaseNumber() = 0;

  const Ref<const core::ReplayTopic> handle_;
  const uint64_t keys_max_;
  const int64_t now_us_;
  HolderWatch* const holders_;
  bool damaged_ = false;
};

// The message that removes a value which has expired: for the log, which publishes it itself.
Ref<core::Record> RemovalOf(const core::ReplayTopic& topic, std::string_view key,
                            core::Offset offset, const core::Record::Stamp& stamp);

}  // namespace belfry::store
