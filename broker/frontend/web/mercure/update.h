// SPDX-License-Identifier: Apache-2.0
//
// A Mercure update, as publishers send it and as Belfry carries it. Each of its topics gets one
// message, with the data as payload and the other fields in headers:
//
//     topic=https://a.b/1&topic=https://a.b/all&data=hi&type=note
//
//     topic              payload    headers
//     https://a.b/1      hi         mercure-type: note, mercure-topics: both topics, one per line
//     https://a.b/all    hi         the same
//
// A client that subscribes to several of the topics gets the update through only one of them, which
// is chosen from the list in mercure-topics (place.h). So the update arrives once, from any node,
// even after a reconnect.
//
// Readers of a private update may lack permission for its other topics, so the list hashes those.
//
// Threads: values. Fails: INVALID_ARGUMENT says what to correct; OUT_OF_RANGE means too many
// topics. Source: draft-dunglas-mercure, "Publication".
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "belfry/v1/broker.pb.h"
#include "broker/frontend/web/http.h"
#include "common/status.h"

namespace belfry::frontend::web::mercure {

inline constexpr std::string_view kTopicsHeader = "mercure-topics";
// A random id that all messages of a private update share. Patterns cannot match the hashes in the
// list, so streams drop duplicates by this id.
inline constexpr std::string_view kCopyHeader = "mercure-copy-of";
inline constexpr std::string_view kTypeHeader = "mercure-type";
inline constexpr std::string_view kRetryHeader = "mercure-retry";
// The id that the publisher gave the update.
inline constexpr std::string_view kIdHeader = "mercure-id";

// Whether `type` is reserved for the stream's own events (event_stream.h).
bool IsOwnType(std::string_view type);
// Returns the hash that replaces `topic` in a private update's list. It is never a valid topic.
std::string HiddenName(std::string_view topic);

struct Update {
  // The topics, without duplicates.
  std::vector<std::string> topics{};
  std::string data{};
  bool is_private = false;
  std::string type{};
  std::string retry{};
  std::string id{};

  static StatusOr<Update> Read(const Query& form, size_t topic_bytes_max);
  // Returns one message for each topic.
  std::vector<v1::Publish> Messages() const;
  // Returns about their total size.
  size_t bytes() const;
};

}  // namespace belfry::frontend::web::mercure
