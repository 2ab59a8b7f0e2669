// SPDX-License-Identifier: Apache-2.0
//
// Prints a list that may be long, without holding it: as a table for people, or as one object a
// line.
//
// Lifecycle: Row or Json for each, then End once. Threads: Confined to its owner.
// Fails: false once standard output takes no more, or for an item beyond the limit.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "cli/options/options.h"
#include "cli/terminal/printer.h"
#include "cli/terminal/table.h"
#include "cli/text/text.h"

namespace belfry::cli {

class ListPrinter {
 public:
  ListPrinter(const GlobalOptions& global, std::vector<Table::Column> columns,
              Limit limit = std::nullopt);

  bool Row(const std::function<void(Table&)>& add);
  bool Json(std::string_view line);
  // With --json its `json(item)`, and otherwise the row that AddTo(table, item) adds.
  template <class Item, class ToJson>
  bool Add(const Item& item, const ToJson& json) {
    return is_json_ ? Json(json(item)) : Row([&item](Table& table) { AddTo(table, item); });
  }
  // It also says if the limit has cut the list.
  bool End();
  uint64_t count() const { return count_; }

 private:
  bool Flush();
  bool TakeRoom();

  Printer printer_;
  Table table_;
  const bool is_json_;
  const Limit limit_;
  bool is_cut_ = false;
  uint64_t count_ = 0;
  bool ok_ = true;
};

// Remarks on an empty list.
inline void TellNone(std::string_view what, bool is_complete) {
  Remark(fmt::format("# no {}{}", what, is_complete ? "" : " on the nodes that respond"));
}

// "# WHAT on node b are not listed: ...", for each v1::MissingNode.
template <class Nodes>
void TellMissing(std::string_view what, const Nodes& nodes) {
  for (const auto& node : nodes) {
    Remark(fmt::format("# {} on node {} are not listed: {}", what, TerminalText(node.node_id()),
                       TerminalText(node.reason())));
  }
}

}  // namespace belfry::cli
