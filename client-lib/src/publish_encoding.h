// SPDX-License-Identifier: Apache-2.0
//
// Publish      = { 1: topic, 2: payload, 3: Header*, 4: key, 5: ack, 6: want_outcome,
//                  7: idempotency_key, 8: idempotency_occurrence, 9: restored_idempotency_key }
// PublishBatch = { …, 3: Publish* }: one such field is what a message takes in a frame.
//
// Threads: Thread-safe, pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "belfry/publish.h"

namespace belfry::client {

inline constexpr uint32_t kPublishesField = 3;

// Counts come with the broker's answer, so who wants them waits for it. An idempotency key implies
// kStored.
AckLevel AckOf(const PublishOptions& options);

// Of the Publish, without its field's head.
size_t PublishSize(std::string_view topic, std::string_view payload, const PublishOptions& options);
// The field; `publish_size` is what PublishSize says.
void AppendPublish(std::string_view topic, std::string_view payload, const PublishOptions& options,
                   size_t publish_size, std::string* out);

}  // namespace belfry::client
