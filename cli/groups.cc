// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>

#include "cli/admin.h"
#include "cli/admin_problem.h"
#include "cli/commands.h"
#include "cli/group_report.h"
#include "cli/json_writer.h"
#include "cli/list_printer.h"
#include "cli/printer.h"
#include "cli/question.h"
#include "cli/text.h"

namespace belfry::cli {
namespace {

void FillSettings(const GroupSettings& given, v1::GroupSettings& settings) {
  const auto ms = [](std::chrono::milliseconds time) {
    return static_cast<uint64_t>(time.count());
  };
  if (given.deadline) settings.set_deadline_ms(ms(*given.deadline));
  if (given.tries) settings.set_tries(*given.tries);
  if (given.backoff) settings.set_backoff_ms(ms(*given.backoff));
  if (given.dead_letter) settings.set_dead_letter(*given.dead_letter);
  if (given.order_by_key) settings.set_order_by_key(*given.order_by_key);
  if (given.expire_after) settings.set_expire_after_ms(ms(*given.expire_after));
}

void FillStart(const Start& given, v1::GroupStart& start) {
  const auto micros = [](auto time) {
    return std::chrono::duration_cast<std::chrono::microseconds>(time).count();
  };
  if (given.kind() == Start::Kind::kNow) {
    start.set_now(true);
  } else if (const auto since = given.since()) {
    start.set_age_us(static_cast<uint64_t>(micros(std::chrono::steady_clock::now() - *since)));
  } else if (given.kind() == Start::Kind::kTime) {
    start.set_time_unix_us(micros(given.time().time_since_epoch()));
  }
}

v1::ChangeGroupRequest ChangeOf(const GroupCommand& command) {
  using Change = v1::ChangeGroupRequest;
  Change change;
  change.set_group(command.group);
  change.set_action(command.action == GroupCommand::Action::kSet      ? Change::ACTION_SET
                    : command.action == GroupCommand::Action::kReplay ? Change::ACTION_REPLAY
                    : command.action == GroupCommand::Action::kRetry  ? Change::ACTION_RETRY
                                                                      : Change::ACTION_DELETE);
  change.set_filter(command.filter);
  FillSettings(command.settings, *change.mutable_settings());
  if (command.from) FillStart(*command.from, *change.mutable_start());
  change.mutable_start()->set_skip_damaged(command.skip_damaged);
  return change;
}

// None: go on. Otherwise the exit code.
std::optional<int> AskFirst(const GroupCommand& command) {
  const bool deletes = command.action == GroupCommand::Action::kDelete;
  if (command.yes || (!deletes && command.action != GroupCommand::Action::kReplay)) {
    return std::nullopt;
  }
  const std::string what =
      fmt::format("consumer group {} will {}", TerminalText(command.group),
                  deletes ? "be deleted along with its positions" : "discard its acknowledgements");
  if (!CanAsk()) {
    Fail(fmt::format("{}, but there is no terminal to confirm on; add --yes", what));
    return kCannotAsk;
  }
  if (Confirmed(fmt::format("belfry: {}. Continue?", what))) return std::nullopt;
  return Fail("nothing was changed; answer y to confirm");
}

}  // namespace

int RunGroups(const GlobalOptions& global) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  const auto overview = (*admin)->GetClusterOverview(global.timeout);
  if (!overview.ok()) return Fail(AdminProblem(overview.status()));
  ListPrinter list(global, GroupColumns());
  for (const v1::GroupStatus& group : overview->groups()) {
    const bool printed = global.json ? list.Json(GroupJson(group))
                                     : list.Row([&](Table& table) { AddTo(table, group); });
    if (!printed) break;
  }
  if (!list.End()) return Fail(kCannotWrite);
  if (overview->replay_incomplete()) {
    Remark("# some shards are unavailable, so the list may lack consumer groups");
  } else if (list.count() == 0) {
    Remark("# no consumer groups");
  }
  for (const v1::MissingNode& node : overview->missing_nodes()) {
    Remark(fmt::format("# node {} is not responding, so the list may be incomplete",
                       TerminalText(node.node_id())));
  }
  return 0;
}

int RunGroup(const GlobalOptions& global, const GroupCommand& command) {
  if (const std::optional<int> exit_code = AskFirst(command)) return *exit_code;
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  const StatusOr<v1::GroupStatus> group =
      command.action == GroupCommand::Action::kShow
          ? (*admin)->GetGroup(command.group, global.timeout)
          : (*admin)->ChangeGroup(ChangeOf(command), global.timeout);
  if (group.status().code() == StatusCode::kNotFound &&
      command.action == GroupCommand::Action::kSet) {
    return Fail(fmt::format("consumer group {} does not exist; add --filter FILTER to create it",
                            TerminalText(command.group)));
  }
  if (!group.ok()) return Fail(AdminProblem(group.status()));
  std::string text;
  if (command.action != GroupCommand::Action::kDelete) {
    text = global.json ? GroupJson(*group) : GroupText(*group, Style::For(STDOUT_FILENO, global));
  } else if (global.json) {
    text = JsonObject().Text("group", command.group).Bool("deleted", true).Line();
  } else {
    text = fmt::format("deleted: group {}", TerminalText(command.group));
  }
  return PrintBlock(text) ? 0 : Fail(kCannotWrite);
}

}  // namespace belfry::cli
