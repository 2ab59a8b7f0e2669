// SPDX-License-Identifier: Apache-2.0
//
// Input for a parser, made of its own tokens. Some are repeated very often, so that a few bytes
// from the fuzzer become a deeply nested or a very wide input.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>

#include "tests/fuzz/byte_source.h"

namespace belfry::test {

inline std::string Repeated(std::string_view part, size_t times) {
  std::string text;
  text.reserve(part.size() * times);
  while (times-- > 0) text += part;
  return text;
}

// Mostly once; now and then about as often as a limit allows, or far more often.
inline size_t Repetitions(ByteSource& source) {
  constexpr std::array<size_t, 8> kOften = {2, 3, 15, 16, 511, 512, 513, 50'000};
  return source.Below(16) == 15 ? source.Pick(kOften) : 1;
}

template <size_t kSize>
std::string StretchedText(ByteSource& source, const std::array<std::string_view, kSize>& tokens) {
  std::string text;
  for (size_t left = 1 + source.Below(12); left > 0; --left) {
    const bool is_token = source.Below(16) != 15;
    const std::string part = is_token ? std::string(source.Pick(tokens)) : source.Bytes(2);
    text += Repeated(part, Repetitions(source));
  }
  return text;
}

// Mostly well-formed.
inline std::string StretchedJson(ByteSource& source) {
  constexpr std::array<std::string_view, 20> kTokens = {
      "[",    "]",     "{",    "}",    ",", ":", " ", "\"", "\\", "\\u",
      "d83d", "\"a\"", "null", "true", "0", "1", "-", ".",  "e",  "é"};
  constexpr std::array<std::string_view, 8> kValues = {"null",     "false",
                                                       "-0.10e+2", "123456789012345678901234567890",
                                                       "\"\"",     R"("\u00e9\n\ud83d\ude00")",
                                                       "[ ]",      "{\"b\":1, \"a\":2}"};
  std::string json =
      source.Below(4) == 3 ? StretchedText(source, kTokens) : std::string(source.Pick(kValues));
  const size_t times = Repetitions(source);
  switch (source.Below(4)) {
    case 0:
      return json;
    case 1:
      return Repeated("[", times) + json + Repeated("]", times);
    case 2:
      return Repeated("{\"a\":", times) + json + Repeated("}", times);
    default:
      return "[" + Repeated("0, ", times) + json + "]";
  }
}

}  // namespace belfry::test
