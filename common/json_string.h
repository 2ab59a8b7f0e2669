// SPDX-License-Identifier: Apache-2.0
//
// Strings in JSON (RFC 8259, section 7).
//
// Threads: pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace belfry {

// Appends the text in quotes, and escapes only what JSON requires. It does not check for UTF-8.
void AppendJsonString(std::string_view text, std::string& out);
// The same without the quotes, for a part of a string.
void AppendJsonEscaped(std::string_view text, std::string& out);

// Appends one character below U+10000 as \", \\ or \uXXXX, for writers that escape more than that.
void AppendJsonEscape(uint32_t code_point, std::string& out);

}  // namespace belfry
