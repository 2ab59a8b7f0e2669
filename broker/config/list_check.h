// SPDX-License-Identifier: Apache-2.0
//
// Rules within and between the tables of lists: [[topics]], [[users]], [[roles]].
//
// Threads: Immutable function. How it fails: INVALID_ARGUMENT "FILE:LINE: what is wrong".
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/config.h"
#include "common/status.h"

namespace belfry::config {

// Where the elements of each list begin.
struct ElementPlaces {
  std::string file;
  std::map<std::string, std::vector<int>, std::less<>> lines;
  // Of the elements behind those, which come from the environment: "BELFRYD_TOPICS__0".
  std::map<std::string, std::vector<std::string>, std::less<>> variables{};

  // "belfry.toml:7: [[topics]]"
  std::string Of(std::string_view list, size_t element) const;
  // "line 7"
  std::string Briefly(std::string_view list, size_t element) const;
  // Null: the element is in the file.
  const std::string* VariableOf(std::string_view list, size_t element) const;
};

Status CheckLists(const Config& config, const ElementPlaces& places);

}  // namespace belfry::config
