// SPDX-License-Identifier: Apache-2.0
#include "cli/commands/publishers.h"

#include <fmt/format.h>

#include <chrono>
#include <thread>

#include "cli/commands/commands.h"
#include "cli/connection/admin_problem.h"
#include "cli/output/publisher_report.h"
#include "cli/terminal/list_printer.h"
#include "cli/terminal/printer.h"
#include "cli/text/amount_text.h"

namespace belfry::cli {

StatusOr<v1::ListPublishersResponse> CountPublishers(Admin& admin, const PublishersCommand& command,
                                                     Duration patience) {
  constexpr uint64_t kCountedMs = 1000;
  auto first = admin.ListPublishers(command, patience);
  if (!first.ok() || command.topic.empty() || first->counted_ms() >= kCountedMs) return first;
  std::this_thread::sleep_for(std::chrono::milliseconds(kCountedMs - first->counted_ms()));
  return admin.ListPublishers(command, patience);
}

int RunPublishers(const GlobalOptions& global, const PublishersCommand& command) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  const auto found = CountPublishers(**admin, command, global.timeout);
  if (!found.ok()) return Fail(AdminProblem(found.status()));
  ListPrinter list(global, PublisherColumns());
  for (const v1::PublisherStatus& publisher : found->publishers()) {
    if (!list.Add(publisher, PublisherJson)) break;
  }
  if (!list.End()) return Fail(kCannotWrite);
  if (found->more()) Remark("# there are more; select one with --client");
  if (!global.json && !command.topic.empty()) {
    Remark(fmt::format("# counted for {}; run the command again within a minute to count on",
                       AgeText(found->counted_ms())));
  } else if (!global.json && list.count() == 0) {
    TellNone("publishers", found->missing_nodes().empty());
  }
  TellMissing("publishers", found->missing_nodes());
  return 0;
}

}  // namespace belfry::cli
