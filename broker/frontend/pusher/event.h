// SPDX-License-Identifier: Apache-2.0
//
// Converts messages to the frames that sockets receive. A frame is the same for all sockets, so
// each reactor builds it once.
//
// Threads: SharedEvents is Confined to its reactor; the rest are values and pure functions.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "broker/core/message/record.h"
#include "common/wire/message_view.h"
#include "net/reactor/timer.h"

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

  Kind kind = Kind::kUncounted;
  std::string frame{};
  // The id of the socket that is excluded from the event.
  std::string except{};
  int64_t time_unix_us = 0;
};

// Builds the frame that reports a gap. `count` is a JSON number or "null".
std::string GapFrame(std::string_view name, std::string_view channel, std::string_view cause,
                     std::string_view count);
inline constexpr std::string_view kGapEvent = "pusher:gap";

class SharedEvents {
 public:
  explicit SharedEvents(reactor::Reactor& reactor) : expiry_(reactor, [this] { Clear(); }) {}
  // Returns the record's event from a short-lived cache. The result is valid until the next call.
  const Event& Of(const core::Record& record);

 private:
  struct Entry {
    // Keeps the record alive, so that no other record reuses its address as a key.
    Ref<const core::Record> record;
    Event event;
  };

  void Clear();

  absl::flat_hash_map<const core::Record*, Entry> events_;
  size_t bytes_ = 0;
  reactor::Timer expiry_;
};

}  // namespace belfry::frontend::pusher
