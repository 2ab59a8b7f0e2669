// SPDX-License-Identifier: Apache-2.0
//
// What a message looks like in a dead-letter topic.
//
// Threads: a pure function.
#pragma once

#include <string>

#include "belfry/v1/broker.pb.h"
#include "broker/groups/dispatcher.h"

namespace belfry::groups {

// The payload, key and headers of the message, and the headers belfry-dead-*.
v1::Publish DeadLetterOf(const Dispatcher::DeadLetter& letter, const std::string& group,
                         const std::string& topic);

}  // namespace belfry::groups
