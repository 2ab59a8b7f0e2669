// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/dead_letter.h"

#include <string_view>

#include "broker/core/message/value_change.h"
#include "common/headers.h"
#include "common/message_id.h"

namespace belfry::groups {

v1::Publish DeadLetterOf(const Dispatcher::DeadLetter& letter, const std::string& group,
                         const std::string& topic) {
  // Key and headers together may have 32 KiB, and the new headers need up to 5 KiB.
  constexpr size_t kAttributeBytesMax = 26 << 10;
  wire::MessageView message;
  wire::MessageView::Parse(letter.record->bytes(), &message);
  v1::Publish publish;
  publish.set_topic(topic);
  publish.set_payload(std::string(message.payload));
  const auto add = [&](std::string_view key, std::string_view value) {
    v1::Header& header = *publish.add_headers();
    header.set_key(std::string(key));
    header.set_value(std::string(value));
  };
  if (message.key.size() + message.headers.bytes() <= kAttributeBytesMax) {
    publish.set_key(std::string(message.key));
    message.headers.ForEach([&](const wire::HeaderView& header) {
      // These would be instructions to the dead-letter topic, or are replaced below.
      if (core::ChangesValue(header.key) || header.key == kReplyToHeader ||
          header.key.starts_with("belfry-dead-")) {
        return;
      }
      add(header.key, header.value);
    });
  }
  add("belfry-dead-group", group);
  add("belfry-dead-topic", message.topic);
  add("belfry-dead-id", MessageId(letter.record->position()));
  add("belfry-dead-tries", std::to_string(letter.tries));
  add("belfry-dead-reason", letter.reason);
  return publish;
}

}  // namespace belfry::groups
