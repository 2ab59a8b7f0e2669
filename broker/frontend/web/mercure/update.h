// SPDX-License-Identifier: Apache-2.0
//
// An update of Mercure, as publishers send it and as it travels here. Each of its topics gets a
// message, with what is not data in headers:
//
//     topic=https://a.b/1&topic=https://a.b/all&data=hi&type=note
//
//     https://a.b/1      hi    mercure-type: note    mercure-topics: https://a.b/1 \n
//     https://a.b/all https://a.b/all    hi    the same
//
// A client that subscribes to several of the topics gets the update by one of them, which the list
// decides (place.h). So the update arrives once, from any node, also after a reconnect.
//
// Readers of a private update may have no right to its other topics, so the list has their hashes.
//
// Threads: values. Fails: INVALID_ARGUMENT with what to correct; OUT_OF_RANGE: it is too large.
// Source: draft-dunglas-mercure, "Publication".
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "belfry/v1/broker.pb.h"
#include "broker/frontend/web/http.h"
#include "common/status.h"

namespace belfry::frontend::web::mercure {

inline constexpr std::string_view kTopicsHeader = "mercure-topics";
// The same in all messages of a private update, which patterns cannot find in the list.
inline constexpr std::string_view kCopyHeader = "mercure-copy-of";
inline constexpr std::string_view kTypeHeader = "mercure-type";
inline constexpr std::string_view kRetryHeader = "mercure-retry";
// What the publisher calls it.
inline constexpr std::string_view kIdHeader = "mercure-id";

// Of an event of the stream itself (event_stream.h), which no publisher may imitate.
bool IsOwnType(std::string_view type);
// Of a topic: what stands for it in the list of a private update. It is never a topic itself.
std::string HiddenName(std::string_view topic);

struct Update {
  // Each once.
  std::vector<std::string> topics{};
  std::string data{};
  bool is_private = false;
  std::string type{};
  std::string retry{};
  std::string id{};

  static StatusOr<Update> Read(const Query& form, size_t topic_bytes_max);
  // One for each topic.
  std::vector<v1::Publish> Messages() const;
};

}  // namespace belfry::frontend::web::mercure
