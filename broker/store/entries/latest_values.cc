// SPDX-License-Identifier: Apache-2.0
#include "broker/store/entries/latest_values.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "broker/core/message/message_id.h"
#include "broker/core/node/mutant.h"
#include "broker/store/entries/holder_watch.h"
#include "common/check.h"
#include "common/wire/header_block.h"

namespace belfry::store {
namespace {

using core::AppendPart;
using core::Offset;
using core::Record;

wire::MessageView ViewOf(std::string_view bytes) {
  wire::MessageView message;
  BELFRY_CHECK(wire::MessageView::Parse(bytes, &message));
  return message;
}

std::optional<std::string_view> HeaderOf(const wire::MessageView& message, std::string_view name) {
  std::optional<std::string_view> value;
  message.headers.ForEach([&](const wire::HeaderView& header) {
    if (header.key == name) value = header.value;
  });
  return value;
}

// Returns the record to store: `message` with the `decided` headers instead of those that request
// an operation. If that record is published again, as by a restore, it is stored unchanged. The
// timestamp comes from `request`.
Ref<Record> RewrittenRecord(const wire::MessageView& message, std::string_view payload,
                            const Record& request, wire::HeaderBlock decided = {}) {
  message.headers.ForEach([&](const wire::HeaderView& header) {
    const bool asks = core::ChangesValue(header.key) && header.key != kValueTtlHeader;
    if (!asks) decided.Add(header.key, header.value);
  });
  return Record::Encode(
      {.topic = message.topic, .payload = payload, .key = message.key, .headers = decided.view()},
      {.time_unix_us = request.time_unix_us(),
       .publisher = message.publisher,
       .budget = request.budget(),
       .timer = request.timer()});
}

}  // namespace

AppendPart LatestValues::Take(Ref<Record>& record, Offset offset) {
  const wire::MessageView message = ViewOf(record->bytes());
  // Ingress validates the headers, but a node of another release may have accepted invalid ones.
  const core::ValueChange change =
      core::ValueChange::Of(message.headers).value_or(core::ValueChange());
  const std::optional<Value> before = Find(message.key);
  if (damaged_) return {.error = ErrorCode::kStoreDamaged};
  const bool expired = before && before->expires_us != 0 && before->expires_us <= now_us_;
  const bool has_value = before && !expired;
  bool removes = message.payload.empty() && !change.add;

  const AppendPart failed = {.error = ErrorCode::kConditionFailed,
                             .base = has_value ? before->offset : core::kNoOffset};
  if (change.if_absent && has_value) return failed;
  if (change.if_value) {
    // An expired entry still matches the condition of a removal.
    const bool is_there = before && (has_value || removes) &&
                          *change.if_value == core::Position{handle_->epoch(), before->offset};
    if (!is_there) return failed;
  }
  if (!removes && !before && count() >= keys_max_) return {.error = ErrorCode::kTooManyKeys};
  AppendPart done;
  // Keeps `message` and `change` valid when another record takes its place.
  const Ref<Record> request = record;
  if (change.hold) {
    done = TakeHold(change, has_value ? &*before : nullptr, record);
    if (done.error == ErrorCode::kConditionFailed) return failed;
    if (done.error != ErrorCode::kNone) return done;
    if (!removes && holders_ != nullptr) holders_->Note(*change.hold, handle_, offset);
    removes = ViewOf(record->bytes()).payload.empty();
  } else if (change.add) {
    int64_t sum = 0;
    if (has_value || (expired && core::Mutated(core::Mutant::kAddsToExpired))) {
      const std::optional<std::string> stored = MessageOf(message.key, *before);
      if (!stored) return {.error = ErrorCode::kStoreDamaged};
      const std::optional<int64_t> number = core::ParseSum(ViewOf(*stored).payload);
      if (!number) return {.error = ErrorCode::kNotANumber};
      sum = *number;
    }
    if (__builtin_add_overflow(sum, *change.add, &sum)) return {.error = ErrorCode::kNotANumber};
    record = RewrittenRecord(message, fmt::format("{}", sum), *record);
    done.sum = sum;
  } else if (change.conditional) {
    record = RewrittenRecord(message, message.payload, *record);
  }
  if (removes) {
    const bool ignored = has_value && core::Mutated(core::Mutant::kRemovalIgnored);
    if (before && !ignored) Remove(offset, record);
    return done;
  }
  if (before && core::Mutated(core::Mutant::kStateIsTheFirst)) return done;
  const int64_t ttl_us = std::chrono::ceil<std::chrono::microseconds>(change.ttl).count();
  const int64_t expires_us = change.hold ? kHeld : ttl_us == 0 ? 0 : now_us_ + ttl_us;
  Set({.offset = offset, .expires_us = expires_us}, record);
  return done;
}

AppendPart LatestValues::TakeHold(const core::ValueChange& change, const Value* before,
                                  Ref<Record>& record) {
  const wire::MessageView request = ViewOf(record->bytes());
  std::optional<std::string> bytes;
  wire::MessageView stored;
  if (before != nullptr && before->expires_us == kHeld) {
    bytes = MessageOf(request.key, *before);
    if (!bytes) return {.error = ErrorCode::kStoreDamaged};
    stored = ViewOf(*bytes);
  }
  std::vector<core::Hold> others = core::HoldsOf(stored.headers);
  const bool holds = std::erase_if(others, [&](const core::Hold& hold) {
                       return hold.holder == change.hold->holder;
                     }) != 0;
  wire::HeaderBlock decided;
  for (const core::Hold& other : others) decided.Add(kHoldHeader, other.text);

  if (request.payload.empty()) {
    if (!holds) return {.error = ErrorCode::kConditionFailed};
    if (others.empty() && !HeaderOf(request, kRemovedHeader)) decided.Add(kRemovedHeader, "left");
    if (holders_ != nullptr && HeaderOf(stored, kLeaseHeader)) {
      const std::string next = holders_->lease_queues().Next(handle_->epoch(), request.key);
      if (!next.empty()) decided.Add(kNextHeader, next);
    }
    const wire::MessageView& rest = others.empty() ? request : stored;
    record = RewrittenRecord(rest, rest.payload, *record, std::move(decided));
    return {};
  }
  const std::optional<std::string_view> lease = HeaderOf(stored, kLeaseHeader);
  const bool is_free = change.lease ? before == nullptr || (lease && holds) : !lease;
  if (change.lease && holders_ != nullptr) {
    LeaseQueues& queues = holders_->lease_queues();
    is_free ? queues.OnGranted(handle_->epoch(), request.key, change.hold->holder)
            : queues.OnRefused(handle_->epoch(), request.key, change.hold->holder);
  }
  if (!is_free && !core::Mutated(core::Mutant::kLeaseShared)) {
    return {.error = ErrorCode::kConditionFailed};
  }
  if (others.size() >= core::Hold::kHoldersMax) return {.error = ErrorCode::kTooManyKeys};
  decided.Add(kHoldHeader, change.hold->text);
  AppendPart done;
  if (change.lease) {
    done.sum = lease ? core::ParseSum(*lease).value_or(0) : NextLeaseNumber();
    decided.Add(kLeaseHeader, fmt::format("{}", *done.sum));
  }
  // The entry may have the data of another holder's later join.
  const bool is_current = holds && change.renews && change.renews->epoch == handle_->epoch() &&
                          change.renews->offset <= before->offset;
  const wire::MessageView& data = is_current ? stored : request;
  record = RewrittenRecord(data, data.payload, *record, std::move(decided));
  return done;
}

AppendPart LatestValues::Repeat(const Record& message, Offset offset) {
  const wire::MessageView request = ViewOf(message.bytes());
  const auto change = core::ValueChange::Of(request.headers);
  const bool acquires = change && change->lease && !request.payload.empty();
  if (!change || !(change->add || acquires)) return {.base = offset};
  const std::optional<std::string> bytes = MessageAt(offset);
  if (!bytes) return {.error = ErrorCode::kSequenceTooOld};
  const wire::MessageView stored = ViewOf(*bytes);
  const auto sum =
      core::ParseSum(acquires ? HeaderOf(stored, kLeaseHeader).value_or("") : stored.payload);
  if (!sum) return {.error = ErrorCode::kSequenceTooOld};
  return {.base = offset, .sum = sum};
}

Ref<Record> RemovalOf(const core::ReplayTopic& topic, std::string_view key, Offset offset,
                      const Record::Stamp& stamp) {
  wire::HeaderBlock headers;
  headers.Add(kValueIfHeader, core::IdOf({topic.epoch(), offset}));
  headers.Add(kRemovedHeader, "expired");
  return Record::Encode(
      {.topic = topic.name(), .payload = {}, .key = key, .headers = headers.view()}, stamp);
}

}  // namespace belfry::store
