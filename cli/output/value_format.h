// SPDX-License-Identifier: Apache-2.0
//
// Values of keys, and what became of a change, as belfry get and belfry put print them: for people
// and as JSON. An id names the message that is the value; --if takes one.
//
// Threads: pure functions.
#pragma once

#include <string>
#include <string_view>

#include "cli/options/options.h"
#include "cli/output/event_format.h"

namespace belfry::cli {

// "KEY VALUE".
std::string ValueText(const MessageFields& value);
// As MessageJson, with the id.
std::string ValueJson(const MessageFields& value);

// Of an addition the sum alone.
std::string ChangeText(const AddOutcome& outcome);
// As OutcomeJson, with the id and the sum.
std::string ChangeJson(const AddOutcome& outcome);
// As OutcomeProblem.
std::string ChangeProblem(const PutCommand& command, const PublishOutcome& outcome);

// How many keys have a value.
std::string CountLine(uint64_t count, bool json);

// Empty unless the topic has no values because of its settings; then what to change.
std::string NoValuesProblem(std::string_view topic, const Error& error);

}  // namespace belfry::cli
