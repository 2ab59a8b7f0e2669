// SPDX-License-Identifier: Apache-2.0
//
// The fields of a message that is published by HTTP. A URL, a form and JSON have the same ones.
//
// Threads: pure functions. Errors: INVALID_ARGUMENT names the field.
#pragma once

#include <array>
#include <string>
#include <string_view>

#include "belfry/v1/broker.pb.h"
#include "common/status.h"

namespace belfry::frontend::web {

// By v1::AckLevel.
inline constexpr std::array<std::string_view, 4> kAcks = {"none", "accepted", "stored",
                                                          "replicated"};

// Whether `name` is topic, payload, key, ack, if, add or ttl.
bool IsMessageField(std::string_view name);
// One of those. It replaces what the message had.
Status SetMessageField(std::string_view name, std::string text, v1::Publish& message);

}  // namespace belfry::frontend::web
