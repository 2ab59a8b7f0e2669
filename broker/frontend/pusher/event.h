// SPDX-License-Identifier: Apache-2.0
//
// Converts messages to the frames that sockets receive. A frame is the same for all sockets, so
// each reactor builds it once.
//
// Threads: SharedEvents is Confined to its reactor; the rest are values and pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "broker/api/encoded_records.h"
#include "broker/core/message/record.h"
#include "common/wire/message_view.h"
#include "net/http/paced_output.h"

namespace belfry::frontend::pusher {

// Whether `name` is reserved for the protocol's own events.
bool IsReservedName(std::string_view name);

// Builds the frame of a protocol event. `data` is JSON, and is sent as a string because mobile
// clients need that. `channel` may be empty.
std::string SystemFrame(std::string_view name, std::string_view channel, std::string_view data);

// The pusher-* headers of a message.
struct EventHeaders {
  explicit EventHeaders(const wire::MessageView& message);
  std::string_view name;
  std::string_view except;
  std::string_view user;
};

struct Event {
  enum class Kind : uint8_t {
    kCounted,    // advances the position in pusher-resume.js
    kUncounted,  // leaves that position unchanged
    kNotText,    // the payload is not UTF-8, so the frame reports a gap
    kTerminate,  // has no frame, and closes the socket
  };
  static Event Of(const wire::MessageView& message);
  static Event Of(const core::Record& record);

  Kind kind = Kind::kUncounted;
  // The frame. Null if there is none.
  Ref<const rpc::SharedBytes> bytes{};
  belfry::http::Unescaped unescaped{};
  // The id of the socket that is excluded from the event.
  std::string except{};
  int64_t time_unix_us = 0;
};

// Builds the frame that reports a gap. `count` is a JSON number or "null".
std::string GapFrame(std::string_view name, std::string_view channel, std::string_view cause,
                     std::string_view count);
inline constexpr std::string_view kGapEvent = "pusher:gap";

using SharedEvents = api::EncodedRecords<Event>;

}  // namespace belfry::frontend::pusher
