// SPDX-License-Identifier: Apache-2.0
//
// Parses the response to a GET from the bytes received so far. A status other than "200 OK" fails
// as soon as the head is complete.
//
// Threads: a pure function. Fails: UNAVAILABLE, with a message that completes a sentence whose
// subject is the server. Source: RFC 9112, sections 4, 6 and 7.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/status.h"

namespace belfry::http_client {

// Returns the body, or nullopt if more bytes are needed. `ended` is true if the server has closed
// the connection.
StatusOr<std::optional<std::string>> ReadHttpAnswer(std::string_view received, bool ended);

}  // namespace belfry::http_client
