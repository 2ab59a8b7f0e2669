// SPDX-License-Identifier: Apache-2.0
//
// Bytes from strangers, made safe to show: what a publisher sent must neither move the reader's
// cursor, nor break a JSON line.
//
// Threads: pure functions.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace belfry::cli {

// How many characters at its beginning stand for themselves everywhere: printable ASCII without
// quote and backslash. Most text is nothing else, and passes at once.
size_t PlainLength(std::string_view text);

// For a terminal: control characters (C0 but tab, DEL, C1), line and paragraph separators, the
// marks that reverse the direction of writing, and bytes that are not UTF-8, are shown as \n, \r,
// \xHH or \u{HHHH}; a backslash as two. So what is shown says exactly what the bytes were.
std::string TerminalText(std::string_view bytes);
// The same for a cell of a table, which is never empty.
inline std::string OrDash(std::string_view bytes) { return bytes.empty() ? "-" : TerminalText(bytes); }

}  // namespace belfry::cli
