// SPDX-License-Identifier: Apache-2.0
#include <unistd.h>

#include <string>

#include "cli/commands/commands.h"
#include "cli/connection/admin.h"
#include "cli/connection/admin_problem.h"
#include "cli/output/rights_report.h"
#include "cli/terminal/printer.h"
#include "common/clock.h"

namespace belfry::cli {
namespace {

// The exit status for a denied permission. 1 means that the query failed, and 2 is a usage error.
constexpr int kExitDenied = 3;

}  // namespace

int RunWhoAmI(const GlobalOptions& global) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  const auto who = (*admin)->WhoAmI(global.timeout);
  if (!who.ok()) return Fail(AdminProblem(who.status()));
  const Style style = Style::For(STDOUT_FILENO, global);
  return PrintBlock(global.json ? WhoAmIJson(*who)
                                : WhoAmIText(*who, SystemClock().WallUnixMicros() / 1000, style))
             ? 0
             : Fail(kCannotWrite);
}

int RunCan(const GlobalOptions& global, const CanCommand& command) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  std::string user = command.user;
  if (user.empty()) {
    const auto who = (*admin)->WhoAmI(global.timeout);
    if (!who.ok()) return Fail(AdminProblem(who.status()));
    user = who->user();
  }
  const auto answer = (*admin)->CheckRight(command, global.timeout);
  if (!answer.ok()) return Fail(AdminProblem(answer.status()));
  const Style style = Style::For(STDOUT_FILENO, global);
  if (!PrintBlock(global.json ? CanJson(user, command, *answer)
                              : CanText(user, command, *answer, style))) {
    return Fail(kCannotWrite);
  }
  return answer->allowed() ? 0 : kExitDenied;
}

}  // namespace belfry::cli
