// SPDX-License-Identifier: Apache-2.0
//
// The parameters of a query string or a form, as browsers encode them:
// "topic=a.b&topic=c&from=earliest".
//
// Threads: a value. Errors: Parse returns a Status that names the malformed part.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/status.h"

namespace belfry::http {

// Decodes '+' to a space and %XX to a byte.
StatusOr<std::string> DecodeUrl(std::string_view text);

class Query {
 public:
  // At least as many parameters as fit into the longest URL, if each has a name and a value.
  static constexpr size_t kParametersMax = 16'384;

  // Fails with OUT_OF_RANGE if there are more than kParametersMax parameters.
  static StatusOr<Query> Parse(std::string_view text);

  // Returns the first value of the parameter, or nullopt if the parameter is absent.
  std::optional<std::string_view> Find(std::string_view name) const;
  // Returns all values of the parameter, in order.
  std::vector<std::string_view> All(std::string_view name) const;
  const std::vector<std::pair<std::string, std::string>>& parameters() const { return parameters_; }
  bool Has(std::string_view name) const { return Find(name).has_value(); }
  using Names = std::initializer_list<std::string_view>;
  // Fails if a parameter is in neither list, or if a parameter in `single` occurs more than once.
  // The error names `reader` as the consumer of the parameters.
  Status Check(std::string_view reader, Names repeated, Names single) const;

 private:
  std::vector<std::pair<std::string, std::string>> parameters_;
};

}  // namespace belfry::http
