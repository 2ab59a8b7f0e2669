// SPDX-License-Identifier: Apache-2.0
//
// An error says what is wrong, and behind "; " what to do. What a broker or the library says often
// has both.
//
// Threads: pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace belfry::cli {

// The problem with this advice, unless it has one.
inline std::string WithAdvice(std::string problem, std::string_view advice) {
  if (problem.find("; ") == std::string::npos) problem.append("; ").append(advice);
  return problem;
}

// About a login that is refused, and a right that is missing.
inline constexpr std::string_view kLoginAdvice = "check --user and the password, or --token-file";
inline constexpr std::string_view kRightsAdvice = "belfry whoami shows your permissions";

// A node that is connected, and lets a request wait.
inline constexpr std::string_view kNoDataInTime = "timed out waiting for data";
inline constexpr std::string_view kLateCause =
    "the node may be waiting for a leader, a quorum or disk space";
inline std::string LateAdvice() {
  return std::string(kLateCause) + ": check belfry status, or raise --timeout";
}

// What the client library says of a missing right, as the Admin service says it.
inline std::string RightsProblem(const std::string& text) {
  return "PERMISSION_DENIED: " + WithAdvice(text, kRightsAdvice);
}

// Other codes are made by the client library.
constexpr bool IsSaidByBroker(uint32_t code) { return code >= 1 && code <= 99; }

}  // namespace belfry::cli
