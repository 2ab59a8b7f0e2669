// SPDX-License-Identifier: Apache-2.0
//
// The events that Client::Presence reports about the members of a topic (hold.h).
//
// Threads: Immutable values.
#pragma once

#include <functional>

#include "belfry/message.h"

namespace belfry {

// A change to a member.
enum class MemberEvent {
  // The first client has joined as this member, or the member was present when the watch began.
  kJoined,
  // The member's data has changed.
  kUpdated,
  // The member's last client has left, or the key was removed.
  kLeft,
  // The member's last client was disconnected for leave_after.
  kGone,
};

// A stable name for logs and JSON, such as "joined".
constexpr const char* ToString(MemberEvent event) {
  switch (event) {
    case MemberEvent::kJoined:
      return "joined";
    case MemberEvent::kUpdated:
      return "updated";
    case MemberEvent::kLeft:
      return "left";
    case MemberEvent::kGone:
      return "gone";
  }
  return "unknown";
}

// Receives member events. The message's key is the member. For kJoined and kUpdated, the payload is
// the member's data.
using PresenceHandler = std::function<void(MemberEvent event, const Message& message)>;

}  // namespace belfry
