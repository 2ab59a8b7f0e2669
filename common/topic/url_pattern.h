// SPDX-License-Identifier: Apache-2.0
//
// Topics that are URLs, as patterns of Mercure select them:
//
//     https://example.com/books/:id       one part of the path
//     https://example.com/books/*         any rest
//     https://example.com/books/{id}      the same as a URI template, which older clients send
//
// URL patterns are supported as far as is common in practice; URI templates with every operator.
//
// Threads: Immutable. Fails: INVALID_ARGUMENT with the part that is not known. Source: WHATWG URL
// Pattern, section 2; RFC 6570, section 3.2.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"

namespace belfry {

class UrlPattern {
 public:
  static StatusOr<UrlPattern> Parse(std::string_view pattern);
  static StatusOr<UrlPattern> ParseTemplate(std::string_view uri_template);

  // The same pattern behind a text, such as an origin.
  UrlPattern After(std::string_view text) const;
  // It begins with a path: "/books/:id".
  bool is_relative() const;

  // Linear in the topic, for each part of the pattern.
  bool Matches(std::string_view topic) const;
  // A Redis pattern that matches these topics. One part of a path becomes "*", so that it may
  // match other topics, too.
  std::string Glob() const;
  // Glob() matches no other topics.
  bool is_glob() const;

 private:
  // Matching costs the number of parts.
  static constexpr size_t kPartsMax = 64;

  enum class Kind : uint8_t { kText, kPathPart, kRest };
  struct Part {
    Kind kind;
    std::string text{};
    // Not 0: the part is absent, or it follows this character: "{/id}", "{.format}".
    char lead = 0;
  };

  void AddText(std::string_view text);
  // Between the braces of a template. False: it is not an expression.
  bool AddExpression(std::string_view expression);
  StatusOr<UrlPattern> Checked() const;

  std::vector<Part> parts_;
};

// The Redis pattern that matches this topic alone.
std::string GlobOf(std::string_view topic);

}  // namespace belfry
