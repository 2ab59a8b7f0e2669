// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/dead_letter.h"

#include <string_view>

#include "belfry/v1/broker.pb.h"
#include "broker/core/message/value_change.h"
#include "common/headers.h"
#include "common/message_id.h"
#include "common/wire/header_block.h"

namespace belfry::groups {

void AddDeadLetter(core::BatchPublisher& batch, const Dispatcher::DeadLetter& letter,
                   const std::string& group, const std::string& topic) {
  // Key and headers together may have 32 KiB, and the new headers need up to 5 KiB.
  constexpr size_t kAttributeBytesMax = 26 << 10;
  wire::MessageView message;
  wire::MessageView::Parse(letter.record->bytes(), &message);
  std::string_view key = message.key;
  wire::HeaderBlock headers;
  message.headers.ForEach([&](const wire::HeaderView& header) {
    // These would be instructions to the dead-letter topic, or are replaced below.
    if (core::ChangesValue(header.key) || header.key == kReplyToHeader ||
        header.key.starts_with("belfry-dead-")) {
      return;
    }
    headers.Add(header.key, header.value);
  });
  if (key.size() + headers.view().bytes() > kAttributeBytesMax) {
    key = {};
    headers = {};
  }
  headers.Add("belfry-dead-group", group);
  headers.Add("belfry-dead-topic", message.topic);
  headers.Add("belfry-dead-id", MessageId(letter.record->position()));
  headers.Add("belfry-dead-tries", std::to_string(letter.tries));
  headers.Add("belfry-dead-reason", letter.reason);
  batch.AddNamed({.topic = topic,
                  .payload = message.payload,
                  .key = key,
                  .headers = headers.view(),
                  .ack = v1::ACK_LEVEL_STORED},
                 core::Publisher::Trusted());
}

}  // namespace belfry::groups
