// SPDX-License-Identifier: Apache-2.0
//
// What a message looks like in a dead-letter topic, and when it comes back from there.
//
// Threads: Confined to the reactor of the batch.
#pragma once

#include <string>
#include <string_view>

#include "broker/core/batch_publisher.h"
#include "broker/groups/dispatcher.h"

namespace belfry::groups {

// The payload, key and headers of the message, and the headers belfry-dead-*. False: the message
// is a dead letter that has come from this group through others, and is not to go round again.
bool AddDeadLetter(core::BatchPublisher& batch, const Dispatcher::DeadLetter& letter,
                   const std::string& group, const std::string& topic);

// The group may share its dead-letter topic, and may have had another filter.
bool IsDeadLetterOf(const wire::MessageView& letter, std::string_view group,
                    std::string_view filter);
// The message of which `letter` is the dead letter. Null: it is not one of this group.
Ref<core::Record> MessageOfDeadLetter(std::string_view letter, std::string_view group,
                                      std::string_view filter, core::MemoryBudget& memory);
// For operators.
v1::DeadLetter DescribeDeadLetter(const wire::MessageView& letter, const core::Position& position);

}  // namespace belfry::groups
