// SPDX-License-Identifier: Apache-2.0
#include "cli/terminal/list_printer.h"

#include <unistd.h>

#include <string>
#include <utility>

namespace belfry::cli {

ListPrinter::ListPrinter(const GlobalOptions& global, std::vector<Table::Column> columns,
                         Limit limit)
    : table_(std::move(columns), Style::For(STDOUT_FILENO, global)),
      is_json_(global.json),
      limit_(limit) {}

bool ListPrinter::TakeRoom() {
  is_cut_ = count_ == limit_;
  if (!is_cut_) ++count_;
  return !is_cut_;
}

bool ListPrinter::Row(const std::function<void(Table&)>& add) {
  if (!TakeRoom()) return false;
  add(table_);
  return table_.rows() < Table::kRowsToGather || Flush();
}

bool ListPrinter::Json(std::string_view line) {
  return TakeRoom() && (ok_ = ok_ && printer_.Line(line));
}

bool ListPrinter::End() {
  if (table_.rows() != 0) Flush();
  if (is_cut_) Remark("# there are more than --limit");
  return ok_;
}

bool ListPrinter::Flush() {
  for (const std::string& line : table_.Take()) ok_ = ok_ && printer_.Line(line);
  return ok_;
}

}  // namespace belfry::cli
