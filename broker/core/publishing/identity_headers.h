// SPDX-License-Identifier: Apache-2.0
//
// Two headers determine a stored message's identity: belfry-origin decides its uid, and
// belfry-dead-group makes it a dead letter. A handler that forwards the headers it has received
// publishes a new message, so the broker removes both. Only belfry restore --topic keeps them.
//
// Released commands send no mark of their own, so a restore is recognized by its last headers:
//
//     … belfry-restored, belfry-origin [, belfry-ttl or belfry-removed]     since 0.4
//     … belfry-dead-reason, belfry-restored                                 0.3, a dead letter
//
// The log gets belfry-origin in front of belfry-restored. Forwarded headers therefore never end in
// the first way, whether the handler keeps their order or sorts them.
//
// Threads: pure functions.
#pragma once

#include <optional>
#include <string_view>

#include "common/wire/header_block.h"
#include "common/wire/message_view.h"

namespace belfry::core {

struct StoredHeaders {
  wire::HeaderBlock headers;
  // For a restored dead letter, the topic of the message that belfry group retry would deliver.
  std::optional<std::string_view> retried_topic;
};

// Returns the headers to store with a client's message, or nullopt to store them unchanged.
std::optional<StoredHeaders> HeadersToStore(const wire::PublishView& publish);

}  // namespace belfry::core
