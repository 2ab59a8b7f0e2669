// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>

#include "cli/commands/commands.h"
#include "cli/connection/admin.h"
#include "cli/connection/admin_problem.h"
#include "cli/output/group_report.h"
#include "cli/terminal/list_printer.h"
#include "cli/terminal/printer.h"
#include "cli/terminal/question.h"
#include "cli/text/amount_text.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"
#include "common/message_id.h"

namespace belfry::cli {
namespace {

constexpr Duration kShowPatience = std::chrono::seconds(2);

void FillSettings(const GroupSettings& given, v1::GroupSettings& settings) {
  const auto ms = [](std::chrono::milliseconds time) {
    return static_cast<uint64_t>(time.count());
  };
  if (given.deadline) settings.set_deadline_ms(ms(*given.deadline));
  if (given.max_attempts) settings.set_tries(*given.max_attempts);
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

bool NeedsConfirmation(const GroupCommand& command) {
  using Action = GroupCommand::Action;
  return !command.yes && (command.action == Action::kDelete || command.action == Action::kReplay ||
                          (command.action == Action::kDiscard && command.all));
}

// Describes what the command will discard. `group` is null if the group's status is unknown.
std::string LossOf(const GroupCommand& command, const v1::GroupStatus* group) {
  const std::string name = "consumer group " + TerminalText(command.group);
  if (command.action == GroupCommand::Action::kDiscard) {
    return fmt::format("{} will discard {}", name,
                       group != nullptr && group->has_dead_waiting()
                           ? "its " + Plural(group->dead_waiting(), "waiting dead letter")
                           : "all dead letters that wait");
  }
  const std::string lag =
      group == nullptr
          ? ""
          : fmt::format("; it has {} of {}", Plural(group->lag(), "unacknowledged message"),
                        TerminalText(group->filter()));
  if (command.action == GroupCommand::Action::kDelete) {
    return fmt::format("{} will be deleted along with its positions{}", name, lag);
  }
  return fmt::format(
      "{} will discard its acknowledgements, skip the messages before the new position and get "
      "the later ones again{}",
      name, lag);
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
  } else if (list.count() == 0 && overview->missing_nodes().empty()) {
    Remark("# no consumer groups");
  }
  for (const v1::GroupStatus& group : overview->groups()) {
    if (global.json) break;
    if (!group.problem().empty()) {
      Remark(TerminalText(fmt::format("# {}: {}", group.group(), group.problem())));
    }
    if (group.stuck() == 0) continue;
    Remark(fmt::format("# {0} has {1}; see belfry group pending {0}", TerminalText(group.group()),
                       Plural(group.stuck(), "stuck message")));
  }
  for (const v1::MissingNode& node : overview->missing_nodes()) {
    Remark(fmt::format("# node {} is not responding, so the list may be incomplete",
                       TerminalText(node.node_id())));
  }
  return 0;
}

int RunGroup(const GlobalOptions& global, const GroupCommand& command) {
  const bool asks = NeedsConfirmation(command);
  if (asks && !CanAsk()) {
    Fail(LossOf(command, nullptr) + ", but there is no terminal to confirm on; add --yes");
    return kCannotAsk;
  }
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  const bool deletes = command.action == GroupCommand::Action::kDelete;
  // A group that cannot be shown may still be changed.
  const StatusOr<v1::GroupStatus> before =
      deletes || asks ? (*admin)->GetGroup(command.group, kShowPatience) : NotFound("");
  if (asks && before.status().code() == StatusCode::kNotFound) {
    return Fail(AdminProblem(before.status()));
  }
  if (asks && !Confirmed(global, LossOf(command, before.ok() ? &*before : nullptr))) {
    return Fail("nothing was changed; answer y to confirm");
  }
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

int RunPending(const GlobalOptions& global, const PendingCommand& command) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  v1::ListPendingMessagesRequest request;
  request.set_group(command.group);
  request.set_limit(command.limit);
  if (command.key) request.set_key(*command.key);
  const auto pending = (*admin)->ListPendingMessages(request, global.timeout);
  if (!pending.ok()) return Fail(AdminProblem(pending.status()));
  ListPrinter list(global, PendingColumns());
  for (const v1::PendingMessage& message : pending->messages()) {
    if (!list.Add(message, PendingJson)) break;
  }
  if (!list.End()) return Fail(kCannotWrite);
  if (pending->total() > list.count()) {
    Remark(fmt::format("# {} more; raise --limit, or select by --key",
                       pending->total() - list.count()));
  }
  if (pending->unread() != 0) {
    Remark(
        fmt::format("# the group has yet to read {}", Plural(pending->unread(), "more message")));
  } else if (!global.json && list.count() == 0) {
    Remark(command.key ? "# no pending message has this key" : "# no messages are pending");
  }
  return 0;
}

int RunPendingChange(const GlobalOptions& global, const PendingChangeCommand& command) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  v1::ChangeGroupRequest change;
  change.set_group(command.group);
  change.set_action(command.gives_up ? v1::ChangeGroupRequest::ACTION_DEAD_LETTER
                                     : v1::ChangeGroupRequest::ACTION_REDELIVER);
  change.mutable_message()->set_topic(command.topic);
  change.mutable_message()->set_epoch(command.id.epoch);
  change.mutable_message()->set_offset(command.id.offset);
  const auto group = (*admin)->ChangeGroup(change, global.timeout);
  if (!group.ok()) return Fail(AdminProblem(group.status()));
  const std::string text =
      fmt::format("{}: {} {}",
                  command.gives_up ? "moved to " + TerminalText(group->settings().dead_letter())
                  : group->workers_total() == 0 ? "ready, but the group has no workers"
                                                : "redelivering",
                  TerminalText(command.topic),
                  command.id.epoch == 0 ? fmt::format("at offset {}", command.id.offset)
                                        : "with ID " + MessageId(command.id));
  return PrintBlock(global.json ? GroupJson(*group) : text) ? 0 : Fail(kCannotWrite);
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
