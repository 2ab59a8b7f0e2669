// SPDX-License-Identifier: Apache-2.0
//
// What Client::Presence reports of the members of a topic (hold.h).
//
// Threads: Immutable values.
#pragma once

#include <functional>

#include "belfry/message.h"

namespace belfry {

// What has happened to a member.
enum class MemberEvent {
  // The first client has joined with it; or it was there when the watch began.
  kJoined,
  // Its data has changed.
  kUpdated,
  // The last client has left, or somebody has removed the key.
  kLeft,
  // Its last client had no connection for leave_after.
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

// The key of the message is the member. After kJoined and kUpdated its payload is the data.
using PresenceHandler = std::function<void(MemberEvent event, const Message& message)>;

}  // namespace belfry
