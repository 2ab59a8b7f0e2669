// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/dead_letter.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <optional>

#include "belfry/v1/broker.pb.h"
#include "broker/core/message/value_change.h"
#include "common/headers.h"
#include "common/message_id.h"
#include "common/topic/topic.h"
#include "common/wire/header_block.h"

namespace belfry::groups {
namespace {

constexpr std::string_view kDead = "belfry-dead-";
constexpr std::string_view kFirst = "belfry-dead-first-";
constexpr std::string_view kDeadTries = "belfry-dead-tries";
// The groups in which the message failed before the last one, each followed by a space.
constexpr std::string_view kEarlierGroups = "belfry-dead-earlier-groups";
constexpr size_t kEarlierGroupsBytesMax = 1024;
// Holds the original message's identity, which a retry restores. The dead letter has its own.
constexpr std::string_view kDeadOrigin = "belfry-dead-origin";

// Returns the first header with this name, as the client libraries do, or "" if there is none.
std::string_view HeaderOf(const wire::MessageView& message, std::string_view name) {
  std::optional<std::string_view> value;
  message.headers.ForEach([&](const wire::HeaderView& header) {
    if (!value && header.key == name) value = header.value;
  });
  return value.value_or("");
}

}  // namespace

bool AddDeadLetter(core::BatchPublisher& batch, const Dispatcher::DeadLetter& letter,
                   const std::string& group, const std::string& topic) {
  wire::MessageView message;
  wire::MessageView::Parse(letter.record->bytes(), &message);
  const std::string_view last_group = HeaderOf(message, kDeadGroupHeader);
  // On any other message, belfry-dead-* headers were merely forwarded by its publisher.
  const bool has_failed_before = !last_group.empty() || letter.is_retry;
  std::string earlier;
  if (!last_group.empty())
    earlier = fmt::format("{}{} ", HeaderOf(message, kEarlierGroups), last_group);
  if ((" " + earlier).find(" " + group + " ") != std::string::npos) return false;
  const bool has_first = !HeaderOf(message, "belfry-dead-first-topic").empty();
  wire::HeaderBlock headers;
  message.headers.ForEach([&](const wire::HeaderView& header) {
    // These headers would act on the dead-letter topic, or are replaced below.
    if (core::ChangesValue(header.key) || header.key == kReplyToHeader ||
        header.key == kOriginHeader) {
      return;
    }
    if (!header.key.starts_with(kDead)) return headers.Add(header.key, header.value);
    if (!has_failed_before) return;
    if (header.key.starts_with(kFirst)) return headers.Add(header.key, header.value);
    const std::string_view what = header.key.substr(kDead.size());
    if (!has_first && (what == "group" || what == "topic" || what == "id")) {
      headers.Add(fmt::format("{}{}", kFirst, what), header.value);
    }
  });
  const core::Position& position = letter.record->position();
  headers.Add(kDeadOrigin, MessageOrigin(message.time_unix_us, position.offset,
                                         HeaderOf(message, kOriginHeader)));
  if (!earlier.empty() && earlier.size() <= kEarlierGroupsBytesMax) {
    headers.Add(kEarlierGroups, earlier);
  }
  headers.Add(kDeadGroupHeader, group);
  headers.Add(kDeadTopicHeader, message.topic);
  headers.Add("belfry-dead-id", MessageId(position));
  headers.Add("belfry-dead-time", std::to_string(message.time_unix_us));
  headers.Add(kDeadTries, std::to_string(letter.tries));
  headers.Add(kDeadReasonHeader, letter.reason);
  batch.AddNamed({.topic = topic,
                  .payload = message.payload,
                  .key = message.key,
                  .headers = headers.view(),
                  .ack = v1::ACK_LEVEL_STORED},
                 core::Publisher::Trusted(message.publisher));
  return true;
}

bool IsDeadLetterOf(const wire::MessageView& letter, std::string_view group,
                    std::string_view filter) {
  const std::string_view topic = HeaderOf(letter, kDeadTopicHeader);
  return HeaderOf(letter, kDeadGroupHeader) == group && ValidateTopic(topic, kTopicBytesMax).ok() &&
         Matches({FilterKind::kWildcard, filter}, topic);
}

v1::DeadLetter DescribeDeadLetter(const wire::MessageView& letter, const core::Position& position) {
  v1::DeadLetter described;
  described.mutable_id()->set_epoch(position.epoch);
  described.mutable_id()->set_offset(position.offset);
  described.set_topic(std::string(HeaderOf(letter, kDeadTopicHeader)));
  described.set_key(std::string(letter.key));
  described.set_payload(std::string(letter.payload));
  described.set_reason(std::string(HeaderOf(letter, kDeadReasonHeader)));
  const std::string_view tries = HeaderOf(letter, kDeadTries);
  uint32_t attempts = 0;
  std::from_chars(tries.begin(), tries.end(), attempts);
  described.set_attempts(attempts);
  described.set_time_unix_us(letter.time_unix_us);
  return described;
}

Ref<core::Record> MessageOfDeadLetter(std::string_view letter, std::string_view group,
                                      std::string_view filter, core::MemoryBudget& memory) {
  wire::MessageView message;
  if (!wire::MessageView::Parse(letter, &message) || !IsDeadLetterOf(message, group, filter)) {
    return {};
  }
  const std::string_view topic = HeaderOf(message, kDeadTopicHeader);
  const bool has_first = !HeaderOf(message, "belfry-dead-first-topic").empty();
  wire::HeaderBlock headers;
  // The origin goes first, so that forwarded headers cannot pass for those that a restore adds
  // (identity_headers.h).
  const std::string_view origin = HeaderOf(message, kDeadOrigin);
  if (!origin.empty()) headers.Add(kOriginHeader, origin);
  message.headers.ForEach([&](const wire::HeaderView& header) {
    if (header.key == kOriginHeader) return;
    if (!header.key.starts_with(kDead) || header.key.starts_with(kFirst)) {
      headers.Add(header.key, header.value);
    }
  });
  for (const std::string_view what : {"group", "topic", "id"}) {
    const std::string_view value = HeaderOf(message, fmt::format("{}{}", kDead, what));
    if (!has_first) headers.Add(fmt::format("{}{}", kFirst, what), value);
  }
  const std::string_view time = HeaderOf(message, "belfry-dead-time");
  std::from_chars(time.begin(), time.end(), message.time_unix_us);
  return core::Record::Encode(
      {.topic = topic, .payload = message.payload, .key = message.key, .headers = headers.view()},
      {.time_unix_us = message.time_unix_us, .publisher = message.publisher, .budget = &memory});
}

}  // namespace belfry::groups
