// SPDX-License-Identifier: Apache-2.0
//
// The fields of a message that is published over HTTP. They are the same in a URL, a form and JSON.
//
// Threads: pure functions. Errors: INVALID_ARGUMENT names the field.
#pragma once

#include <array>
#include <string>
#include <string_view>

#include "belfry/v1/broker.pb.h"
#include "common/status.h"

namespace belfry::frontend::web {

// The names of the acknowledgement levels, indexed by v1::AckLevel.
inline constexpr std::array<std::string_view, 4> kAcks = {"none", "accepted", "stored",
                                                          "replicated"};

// Whether `name` is topic, payload, key, ack, if, add, ttl or idempotency_key.
bool IsMessageField(std::string_view name);
// Sets a field for which IsMessageField is true, and replaces any earlier value.
Status SetMessageField(std::string_view name, std::string text, v1::Publish& message);

}  // namespace belfry::frontend::web
