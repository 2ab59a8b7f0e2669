// SPDX-License-Identifier: Apache-2.0
#include "broker/config/print.h"

#include <fmt/format.h>

#include <iterator>

#include "broker/config/key_table.h"
#include "broker/config/key_value.h"

namespace belfry::config {
namespace {

std::string LineOf(const Config& config, const Key& key) {
  return fmt::format("{} = {}\n", key.name.substr(key.name.rfind('.') + 1), ValueText(config, key));
}

}  // namespace

std::string Print(const Config& config) {
  std::string text;
  std::string_view table;
  for (const Key& key : Keys()) {
    const size_t dot = key.name.rfind('.');
    if (const std::string_view own = key.name.substr(0, dot); own != table) {
      fmt::format_to(std::back_inserter(text), "{}[{}]\n", table.empty() ? "" : "\n", own);
      table = own;
    }
    text += LineOf(config, key);
  }
  for (const TableList& list : TableLists()) {
    for (size_t element = 0; element < list.size(config); ++element) {
      Config one;
      list.copy_one(config, element, one);
      text += fmt::format("\n[[{}]]\n", list.name);
      for (const Key& key : list.keys) text += LineOf(one, key);
    }
  }
  return text;
}

}  // namespace belfry::config
