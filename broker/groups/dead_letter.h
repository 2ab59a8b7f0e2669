// SPDX-License-Identifier: Apache-2.0
//
// What a message looks like in a dead-letter topic.
//
// Threads: Confined to the reactor of the batch.
#pragma once

#include <string>

#include "broker/core/batch_publisher.h"
#include "broker/groups/dispatcher.h"

namespace belfry::groups {

// The payload, key and headers of the message, and the headers belfry-dead-*.
void AddDeadLetter(core::BatchPublisher& batch, const Dispatcher::DeadLetter& letter,
                   const std::string& group, const std::string& topic);

}  // namespace belfry::groups
