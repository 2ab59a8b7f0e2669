// SPDX-License-Identifier: Apache-2.0
//
// Converts a message to a dead letter, and back to the original message for a retry.
//
// Threads: Confined to the reactor of the batch.
#pragma once

#include <string>
#include <string_view>

#include "broker/core/batch_publisher.h"
#include "broker/groups/dispatcher.h"

namespace belfry::groups {

// Adds to `batch` a dead letter for `topic`: the message's payload, key and headers, plus the
// belfry-dead-* headers. Returns false and adds nothing if the message is a dead letter that has
// already passed through this group, which breaks cycles between groups.
bool AddDeadLetter(core::BatchPublisher& batch, const Dispatcher::DeadLetter& letter,
                   const std::string& group, const std::string& topic);

// Returns true if `letter` names `group` and its original topic matches `filter`. Groups can share
// a dead-letter topic, and an earlier group of the same name may have had another filter.
bool IsDeadLetterOf(const wire::MessageView& letter, std::string_view group,
                    std::string_view filter);
// Rebuilds the original message from an encoded dead letter. Returns null unless IsDeadLetterOf.
Ref<core::Record> MessageOfDeadLetter(std::string_view letter, std::string_view group,
                                      std::string_view filter, core::MemoryBudget& memory);
// Summarizes a dead letter for an operator's listing.
v1::DeadLetter DescribeDeadLetter(const wire::MessageView& letter, const core::Position& position);

}  // namespace belfry::groups
