// SPDX-License-Identifier: Apache-2.0
#include "broker/store/latest_values.h"

#include <fmt/format.h>

#include "broker/core/message/message_id.h"
#include "broker/core/node/mutant.h"
#include "common/check.h"
#include "common/wire/header_block.h"

namespace belfry::store {
namespace {

using core::AppendPart;
using core::Offset;
using core::Record;

wire::MessageView ViewOf(const Record& record) {
  wire::MessageView message;
  BELFRY_CHECK(wire::MessageView::Parse(record.bytes(), &message));
  return message;
}

// Without what it has asked for: published again, as by a restore, the message is stored as it is.
Ref<Record> Decided(const wire::MessageView& message, std::string_view payload,
                    const Record& like) {
  wire::HeaderBlock headers;
  message.headers.ForEach([&](const wire::HeaderView& header) {
    const bool asks = header.key == core::kValueIfHeader || header.key == core::kValueAddHeader;
    if (!asks) headers.Add(header.key, header.value);
  });
  return Record::Encode(
      {.topic = message.topic, .payload = payload, .key = message.key, .headers = headers.view()},
      {.time_unix_us = message.time_unix_us,
       .publisher = message.publisher,
       .budget = like.budget(),
       .timer = like.timer()});
}

}  // namespace

AppendPart LatestValues::Take(Ref<Record>& record, Offset offset) {
  const wire::MessageView message = ViewOf(*record);
  // Checked at ingress; a node of another release may have let something else through.
  const core::ValueChange change =
      core::ValueChange::Of(message.headers).value_or(core::ValueChange());
  const std::optional<Value> before = Find(message.key);
  if (damaged_) return {.error = ErrorCode::kStoreDamaged};
  const bool expired = before && before->expires_us != 0 && before->expires_us <= now_us_;
  const bool has_value = before && !expired;
  const bool removes = message.payload.empty() && !change.add;

  const AppendPart failed = {.error = ErrorCode::kConditionFailed,
                             .base = has_value ? before->offset : core::kNoOffset};
  if (change.if_absent && has_value) return failed;
  if (change.if_value) {
    // One that has expired may still be removed.
    const bool is_there = before && (has_value || removes) &&
                          *change.if_value == core::Position{epoch_, before->offset};
    if (!is_there) return failed;
  }
  AppendPart done;
  if (change.add) {
    int64_t sum = 0;
    if (has_value || (expired && core::Mutated(core::Mutant::kAddsToExpired))) {
      const std::optional<std::string> payload = PayloadOf(message.key, *before);
      if (!payload) return {.error = ErrorCode::kStoreDamaged};
      const std::optional<int64_t> number = core::ParseSum(*payload);
      if (!number) return {.error = ErrorCode::kNotANumber};
      sum = *number;
    }
    if (__builtin_add_overflow(sum, *change.add, &sum)) return {.error = ErrorCode::kNotANumber};
    record = Decided(message, fmt::format("{}", sum), *record);
    done.sum = sum;
  } else if (change.conditional) {
    record = Decided(message, message.payload, *record);
  }
  if (removes) {
    const bool ignored = has_value && core::Mutated(core::Mutant::kRemovalIgnored);
    if (before && !ignored) Remove(record->key(), *before);
    return done;
  }
  if (!before && count() >= keys_max_) return {.error = ErrorCode::kTooManyKeys};
  if (before && core::Mutated(core::Mutant::kStateIsTheFirst)) return done;
  const int64_t ttl_us = std::chrono::ceil<std::chrono::microseconds>(change.ttl).count();
  Set(before, {.offset = offset, .expires_us = ttl_us == 0 ? 0 : now_us_ + ttl_us}, record);
  return done;
}

AppendPart LatestValues::Repeat(const Record& message, Offset offset) {
  const auto change = core::ValueChange::Of(ViewOf(message).headers);
  if (!change || !change->add) return {.base = offset};
  const std::optional<std::string> payload = PayloadAt(offset);
  const auto sum = payload ? core::ParseSum(*payload) : std::nullopt;
  if (!sum) return {.error = ErrorCode::kSequenceTooOld};
  return {.base = offset, .sum = sum};
}

Ref<Record> RemovalOf(const core::ReplayTopic& topic, std::string_view key, Offset offset,
                      const Record::Stamp& stamp) {
  wire::HeaderBlock headers;
  headers.Add(core::kValueIfHeader, core::IdOf({topic.epoch(), offset}));
  headers.Add("belfry-removed", "expired");
  return Record::Encode(
      {.topic = topic.name(), .payload = {}, .key = key, .headers = headers.view()}, stamp);
}

}  // namespace belfry::store
