// SPDX-License-Identifier: Apache-2.0
//
// A received message by what is shown of it.
//
// Threads: pure functions. Ownership: the fields are views into the message.
#pragma once

#include <chrono>

#include "belfry/message.h"
#include "cli/output/event_format.h"

namespace belfry::cli {

inline MessageFields FieldsOf(const Message& message) {
  MessageFields fields;
  fields.topic = message.topic();
  fields.payload = message.payload();
  fields.key = message.key();
  fields.publisher = message.publisher();
  fields.position = message.position();
  fields.uid = message.uid();
  fields.time_unix_us =
      std::chrono::duration_cast<std::chrono::microseconds>(message.time().time_since_epoch())
          .count();
  message.ForEachHeader([&fields](std::string_view name, std::string_view value) {
    fields.headers.emplace_back(name, value);
  });
  return fields;
}

}  // namespace belfry::cli
