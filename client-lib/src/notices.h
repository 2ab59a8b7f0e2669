// SPDX-License-Identifier: Apache-2.0
//
// Helpers for reporting problems that no application callback handles.
//
// Threads: a NoticeLimiter is Confined to its owner; the functions are Thread-safe.
#pragma once

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <map>
#include <string>
#include <string_view>

#include "belfry/error.h"
#include "common/clock.h"

namespace belfry::client {

// `subject` is a phrase such as "the subscription to orders.eu".
inline Error RefusalOf(std::string_view subject, Error why) {
  why.text = std::string(subject) + " was refused: " + why.text;
  return why;
}

// Prints the notice as one line on standard error.
inline void PrintNotice(const Error& notice) {
  std::string line = "belfry: " + ToString(notice);
  for (char& byte : line) {
    if (static_cast<unsigned char>(byte) < ' ') byte = ' ';
  }
  (void)std::fprintf(stderr, "%s\n", line.c_str());
}

// Rate-limits problems that may recur with every message: admits each error code once a minute.
class NoticeLimiter {
 public:
  bool Admits(uint32_t code, Instant now) {
    const auto [known, is_new] = admitted_.try_emplace(code, now);
    if (!is_new && now - known->second < std::chrono::minutes(1)) return false;
    known->second = now;
    return true;
  }

 private:
  std::map<uint32_t, Instant> admitted_;
};

}  // namespace belfry::client
