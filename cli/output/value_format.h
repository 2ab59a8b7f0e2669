// SPDX-License-Identifier: Apache-2.0
//
// Formats key-value entries and the results of writes for belfry get and belfry put, as text and as
// JSON. An entry's id identifies the message that set it, and is what --if takes.
//
// Threads: pure functions.
#pragma once

#include <string>
#include <string_view>

#include "cli/options/options.h"
#include "cli/output/event_format.h"

namespace belfry::cli {

// Returns "KEY VALUE".
std::string ValueText(const MessageFields& value);
// Like MessageJson, but always has an id field.
std::string ValueJson(const MessageFields& value);

// Describes the result of a write. For an increment, returns only the sum.
std::string ChangeText(const AddResult& outcome);
// Like OutcomeJson, with the id and the sum.
std::string ChangeJson(const AddResult& outcome);
// Like OutcomeProblem, with specific advice for key-value errors.
std::string ChangeProblem(const PutCommand& command, const PublishResult& outcome);

// Formats the number of entries.
std::string CountLine(uint64_t count, bool json);

// Returns which settings to change if `error` says that the topic has no key-value store, and
// otherwise an empty string.
std::string NoValuesProblem(std::string_view topic, const Error& error);

}  // namespace belfry::cli
