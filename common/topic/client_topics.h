// SPDX-License-Identifier: Apache-2.0
//
// Hidden topics (channel.h) by which client processes are found. They are live, and no wildcard
// matches them.
//
//     $m ID . USER     a mailbox: replies to requests arrive there. Anybody may publish to it.
//     $h ID . USER     a holder: its held values stay while a client subscribes to it. Nobody may
//                      publish to it.
//     $k KEY . TOPIC   the address of a key, for requests to its holders. KEY is hexadecimal. The
//                      rights are those of TOPIC.
//
// A client chooses its ID at random. Only clients of that USER may subscribe; without users, USER
// is empty.
//
// Threads: Thread-safe, pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/topic/topic.h"

namespace belfry {

struct ClientTopic {
  enum class Kind : char { kMailbox = 'm', kHolder = 'h', kKey = 'k' };

  Kind kind = Kind::kMailbox;
  // The user, or for kKey the topic.
  std::string_view owner{};

  // None: it is another kind of topic, or malformed.
  static std::optional<ClientTopic> Parse(std::string_view topic) {
    if (topic.size() < 2 || topic.front() != '$') return std::nullopt;
    const auto kind = static_cast<Kind>(topic[1]);
    if (kind != Kind::kMailbox && kind != Kind::kHolder && kind != Kind::kKey) return std::nullopt;
    const size_t dot = topic.find_first_not_of("0123456789abcdef", 2);
    if (dot == std::string_view::npos || topic[dot] != '.') return std::nullopt;
    const std::string_view owner = topic.substr(dot + 1);
    const bool valid = kind == Kind::kKey ? IsDoorTopic(owner) : IsPlainText(owner);
    if (!valid || topic.size() > kTopicBytesMax) return std::nullopt;
    return ClientTopic{kind, owner};
  }
  static bool Is(Kind kind, std::string_view topic) {
    const std::optional<ClientTopic> parsed = Parse(topic);
    return parsed && parsed->kind == kind;
  }

  // `id`: any bytes; for kKey the key.
  std::string Name(std::string_view id) const {
    constexpr std::string_view kDigits = "0123456789abcdef";
    std::string name = {'$', static_cast<char>(kind)};
    for (const unsigned char byte : id) name.append({kDigits[byte >> 4], kDigits[byte & 15]});
    return name.append(".").append(owner);
  }
};

}  // namespace belfry
