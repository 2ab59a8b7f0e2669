// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>

#include "cli/admin.h"
#include "cli/admin_problem.h"
#include "cli/amount_text.h"
#include "cli/commands.h"
#include "cli/group_report.h"
#include "cli/json_writer.h"
#include "cli/list_printer.h"
#include "cli/printer.h"
#include "cli/question.h"
#include "cli/text.h"

namespace belfry::cli {
namespace {

constexpr Duration kShowPatience = std::chrono::seconds(2);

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

v1::ChangeGroupRequest::Action ActionOf(const GroupCommand& command) {
  using Change = v1::ChangeGroupRequest;
  switch (command.action) {
    case GroupCommand::Action::kReplay:
      return Change::ACTION_REPLAY;
    case GroupCommand::Action::kRetry:
      return command.letters.empty() ? Change::ACTION_RETRY : Change::ACTION_RETRY_LETTERS;
    case GroupCommand::Action::kDiscard:
      return command.all ? Change::ACTION_DISCARD_ALL : Change::ACTION_DISCARD_LETTERS;
    case GroupCommand::Action::kDelete:
      return Change::ACTION_DELETE;
    default:
      return Change::ACTION_SET;
  }
}

v1::ChangeGroupRequest ChangeOf(const GroupCommand& command) {
  v1::ChangeGroupRequest change;
  change.set_group(command.group);
  change.set_action(ActionOf(command));
  for (const Position& letter : command.letters) {
    v1::DeadLetterId& id = *change.add_letters();
    id.set_epoch(letter.epoch);
    id.set_offset(letter.offset);
  }
  change.set_filter(command.filter);
  FillSettings(command.settings, *change.mutable_settings());
  if (command.from) FillStart(*command.from, *change.mutable_start());
  change.mutable_start()->set_skip_damaged(command.skip_damaged);
  return change;
}

// None: go on. Otherwise the exit code.
std::optional<int> AskFirst(const GroupCommand& command) {
  const bool deletes = command.action == GroupCommand::Action::kDelete;
  const bool discards = command.action == GroupCommand::Action::kDiscard && command.all;
  if (command.yes || (!deletes && !discards && command.action != GroupCommand::Action::kReplay)) {
    return std::nullopt;
  }
  const std::string what = fmt::format("consumer group {} will {}", TerminalText(command.group),
                                       deletes    ? "be deleted along with its positions"
                                       : discards ? "discard all dead letters that wait"
                                                  : "discard its acknowledgements");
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
    if (!list.Add(group, GroupJson)) break;
  }
  if (!list.End()) return Fail(kCannotWrite);
  if (overview->replay_incomplete()) {
    Remark("# some shards are unavailable, so the list may lack consumer groups");
  } else if (overview->node().store().state() == "offline") {
    Remark("# the store is offline, so the list may lack consumer groups");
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
  const bool deletes = command.action == GroupCommand::Action::kDelete;
  // A group that cannot be shown may still be deleted.
  const StatusOr<v1::GroupStatus> before =
      deletes ? (*admin)->GetGroup(command.group, kShowPatience) : NotFound("");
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
  if (!deletes) {
    text = global.json ? GroupJson(*group) : GroupText(*group, Style::For(STDOUT_FILENO, global));
  } else if (global.json) {
    JsonObject json;
    json.Text("group", command.group).Bool("deleted", true);
    text = (before.ok() ? json.Number("lag", before->lag()) : json).Line();
  } else {
    text = "deleted: group " + TerminalText(command.group);
    if (before.ok()) Remark("# the group had " + Plural(before->lag(), "unacknowledged message"));
  }
  if (group->has_letters_changed() && !global.json) {
    text = fmt::format("{}: {}\n{}",
                       command.action == GroupCommand::Action::kRetry ? "retried" : "discarded",
                       Plural(group->letters_changed(), "dead letter"), text);
  }
  return PrintBlock(text) ? 0 : Fail(kCannotWrite);
}

int RunDeadLetters(const GlobalOptions& global, const DeadLettersCommand& command) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  v1::ListDeadLettersRequest request;
  request.set_group(command.group);
  if (command.after) {
    request.set_from_offset(std::max(command.after->offset, command.after->offset + 1));
  }
  ListPrinter list(global, DeadLetterColumns(), command.limit);
  const Status status = (*admin)->ListDeadLetters(
      request, global.timeout,
      [&](const v1::DeadLetter& letter) { return list.Add(letter, DeadLetterJson); });
  if (!list.End()) return Fail(kCannotWrite);
  if (!status.ok()) return Fail(AdminProblem(status));
  if (!global.json && list.count() == 0) Remark("# no dead letters wait");
  return 0;
}

}  // namespace belfry::cli
