// SPDX-License-Identifier: Apache-2.0
#include <unistd.h>

#include "cli/commands/commands.h"
#include "cli/connection/admin.h"
#include "cli/connection/admin_problem.h"
#include "cli/output/disk_report.h"
#include "cli/output/topic_report.h"
#include "cli/terminal/list_printer.h"
#include "cli/terminal/printer.h"

namespace belfry::cli {

int RunDisk(const GlobalOptions& global) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  const auto use = (*admin)->GetDiskUse(global.timeout);
  if (!use.ok()) return Fail(AdminProblem(use.status()));
  TopicSizes sizes;
  bool lacks_topics = false;
  const Status listed =
      (*admin)->ListTopics(TopicsMatching(""), global.timeout, [&](const v1::TopicStatus& topic) {
        lacks_topics = lacks_topics || topic.replay_incomplete();
        sizes.Add(topic);
        return true;
      });
  if (!listed.ok()) return Fail(AdminProblem(listed));
  if (!PrintBlock(global.json ? DiskJson(*use, sizes)
                              : DiskText(*use, sizes, Style::For(STDOUT_FILENO, global)))) {
    return Fail(kCannotWrite);
  }
  TellMissing("files", use->missing_nodes());
  return lacks_topics ? Fail(kListLacksTopics) : 0;
}

}  // namespace belfry::cli
