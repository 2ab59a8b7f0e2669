// SPDX-License-Identifier: Apache-2.0
//
// The parameters of an address, or of a form: "topic=a.b&topic=c&from=earliest". A '+' is a space,
// and %XX a byte, as browsers write them.
//
// Threads: a value. Errors: Parse says which part is wrong.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/status.h"

namespace belfry::http {

// A '+' becomes a space, and %XX a byte.
StatusOr<std::string> DecodeUrl(std::string_view text);

class Query {
 public:
  // More than fit into a URL with any name and value.
  static constexpr size_t kParametersMax = 16'384;

  // OUT_OF_RANGE: there are more than kParametersMax.
  static StatusOr<Query> Parse(std::string_view text);

  // The first of that name. None: there is none.
  std::optional<std::string_view> Find(std::string_view name) const;
  // All of them, in order.
  std::vector<std::string_view> All(std::string_view name) const;
  const std::vector<std::pair<std::string, std::string>>& parameters() const { return parameters_; }
  bool Has(std::string_view name) const { return Find(name).has_value(); }
  using Names = std::initializer_list<std::string_view>;
  // Whether all names are among these, and those of `single` are there once at most. `reader`,
  // which takes them, is named in the error.
  Status Check(std::string_view reader, Names repeated, Names single) const;

 private:
  std::vector<std::pair<std::string, std::string>> parameters_;
};

}  // namespace belfry::http
