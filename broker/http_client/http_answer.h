// SPDX-License-Identifier: Apache-2.0
//
// What a web server answers to a GET, read from the bytes that have come so far. Of an answer that
// is not "200 OK" the head is enough.
//
// Threads: a pure function. Fails: UNAVAILABLE with the end of a sentence about the server.
// Source: RFC 9112, sections 4, 6 and 7.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/status.h"

namespace belfry::http_client {

// The body; none: more has to come. `ended`: nothing more will.
StatusOr<std::optional<std::string>> ReadHttpAnswer(std::string_view received, bool ended);

}  // namespace belfry::http_client
