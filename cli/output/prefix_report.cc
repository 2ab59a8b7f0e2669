// SPDX-License-Identifier: Apache-2.0
#include "cli/output/prefix_report.h"

#include <fmt/format.h>

#include "cli/text/amount_text.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"
#include "common/admin/topic_size.h"

namespace belfry::cli {

std::vector<Table::Column> PrefixColumns() {
  return {{"TOPICS", true}, {"SUBSCRIBERS", true}, {"MESSAGES", true}, {"RATE/S", true},
          {"STORED", true}, {"BYTES", true},       {"PREFIX"}};
}

void AddTo(Table& table, const TopicTotal& total) {
  const v1::TopicStatus& sums = total.sums;
  table.Add({fmt::format("{}", total.topics), fmt::format("{}", sums.subscribers()),
             fmt::format("{}", sums.messages_in()), fmt::format("{:.1f}", sums.messages_in_per_s()),
             fmt::format("{}", sums.log().head()), BytesText(SizeOf(sums)),
             TerminalText(sums.topic())});
}

std::string PrefixJson(const TopicTotal& total) {
  const v1::TopicStatus& sums = total.sums;
  return JsonObject()
      .Text("prefix", sums.topic())
      .Number("topics", total.topics)
      .Number("subscribers", sums.subscribers())
      .Number("messages_in", sums.messages_in())
      .Decimal("messages_in_per_s", sums.messages_in_per_s(), 1)
      .Number("stored_messages", sums.log().head())
      .Number("bytes", sums.log().bytes())
      .Number("entry_bytes", sums.log().entry_bytes())
      .Number("unserved_bytes", SizeOf(sums.unserved().log()))
      .Number("total_bytes", SizeOf(sums))
      .Line();
}

}  // namespace belfry::cli
