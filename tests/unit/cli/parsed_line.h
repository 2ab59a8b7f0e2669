// SPDX-License-Identifier: Apache-2.0
//
// Helpers that parse a command line in a test, and return its command, options or error.
//
// Threads: Confined to the test. Parse unsets the server, TLS and login environment variables.
#pragma once

#include <gtest/gtest.h>
#include <stdlib.h>

#include <string>
#include <variant>
#include <vector>

#include "cli/options/command_line.h"

namespace belfry::cli {

using Words = std::vector<std::string>;

inline std::variant<Invocation, Exit> Parse(const Words& words) {
  for (const char* name :
       {"BELFRY_SERVER", "BELFRY_TLS_CA", "BELFRY_TLS_CERT", "BELFRY_TLS_KEY", "BELFRY_USER",
        "BELFRY_PASSWORD_FILE", "BELFRY_TOKEN_FILE", "BELFRY_URL", "BELFRY_CONTEXT"}) {
    unsetenv(name);
  }
  // Keeps the developer's saved contexts out of the tests.
  setenv("XDG_CONFIG_HOME", "/nonexistent", 1);
  std::vector<const char*> pointers = {"belfry"};
  for (const std::string& word : words) pointers.push_back(word.c_str());
  return ParseCommandLine(static_cast<int>(pointers.size()), pointers.data());
}

// Returns the usage error, or an empty string if the command line is accepted.
inline std::string ErrorOf(const Words& words) {
  const auto parsed = Parse(words);
  const Exit* exit = std::get_if<Exit>(&parsed);
  if (exit == nullptr) return "";
  EXPECT_EQ(exit->code, 2);
  EXPECT_EQ(exit->out, "");
  return exit->error;
}

template <class T>
T CommandOf(const Words& words) {
  const auto parsed = Parse(words);
  if (const Exit* exit = std::get_if<Exit>(&parsed)) {
    ADD_FAILURE() << exit->error << exit->out;
    return T();
  }
  const T* command = std::get_if<T>(&std::get<Invocation>(parsed).command);
  EXPECT_NE(command, nullptr);
  return command == nullptr ? T() : *command;
}

inline GlobalOptions GlobalOf(const Words& words) {
  const auto parsed = Parse(words);
  EXPECT_TRUE(std::holds_alternative<Invocation>(parsed)) << ErrorOf(words);
  return std::get<Invocation>(parsed).global;
}

}  // namespace belfry::cli
