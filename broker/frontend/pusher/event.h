// SPDX-License-Identifier: Apache-2.0
//
// Messages as the frames that sockets get. A frame is the same for all sockets, so each reactor
// makes it once.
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

// Names that only the server's own events may have.
bool IsReservedName(std::string_view name);

// An event of the protocol itself. `data` is JSON, and goes as a string, which mobile clients need.
// `channel` may be empty.
std::string SystemFrame(std::string_view name, std::string_view channel, std::string_view data);

// The headers of a message that the protocol knows.
struct EventHeaders {
  explicit EventHeaders(const wire::MessageView& message);
  std::string_view name;
  std::string_view except;
  std::string_view user;
};

struct Event {
  enum class Kind : uint8_t {
    kCounted,    // pusher-resume.js advances its position by it
    kUncounted,  // it does not
    kNotText,    // the frame is a gap in its place
    kTerminate,  // no frame: the socket is to be closed
  };
  static Event Of(const wire::MessageView& message);

  Kind kind = Kind::kUncounted;
  std::string frame{};
  // The id of the socket that does not get it.
  std::string except{};
  int64_t time_unix_us = 0;
};

// `count`: JSON.
std::string GapFrame(std::string_view name, std::string_view channel, std::string_view cause,
                     std::string_view count);
inline constexpr std::string_view kGapEvent = "pusher:gap";

class SharedEvents {
 public:
  explicit SharedEvents(reactor::Reactor& reactor) : expiry_(reactor, [this] { Clear(); }) {}
  // Valid until the next call.
  const Event& Of(const core::Record& record);

 private:
  struct Entry {
    // So that no other record gets its address.
    Ref<const core::Record> record;
    Event event;
  };

  void Clear();

  absl::flat_hash_map<const core::Record*, Entry> events_;
  size_t bytes_ = 0;
  reactor::Timer expiry_;
};

}  // namespace belfry::frontend::pusher
