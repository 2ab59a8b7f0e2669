// SPDX-License-Identifier: Apache-2.0
//
// Turns the changes of a Mirror into member events. A member's value also changes when a second
// client joins as that member, or one of several leaves. Such a change causes no event unless the
// data differs.
//
// Threads: calls are serialized, like those of a ChangeHandler.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "belfry/presence.h"
#include "common/headers.h"

namespace belfry::client {

class MemberEvents {
 public:
  explicit MemberEvents(PresenceHandler handler) : handler_(std::move(handler)) {}

  void operator()(const Message& message, bool removed) {
    Member member(message.topic(), message.key());
    if (removed) {
      data_.erase(member);
      const bool gone = message.Header(kRemovedHeader) == "gone";
      return handler_(gone ? MemberEvent::kGone : MemberEvent::kLeft, message);
    }
    const size_t hash = std::hash<std::string_view>()(message.payload());
    const auto [known, is_new] = data_.try_emplace(std::move(member), hash);
    if (is_new) return handler_(MemberEvent::kJoined, message);
    if (std::exchange(known->second, hash) != hash) handler_(MemberEvent::kUpdated, message);
  }

 private:
  // Topic and key.
  using Member = std::pair<std::string, std::string>;

  PresenceHandler handler_;
  // A hash of each member's data.
  std::map<Member, size_t> data_;
};

}  // namespace belfry::client
