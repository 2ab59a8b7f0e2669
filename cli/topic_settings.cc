// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <chrono>
#include <future>
#include <string>

#include "cli/admin.h"
#include "cli/admin_problem.h"
#include "cli/commands.h"
#include "cli/json_writer.h"
#include "cli/printer.h"
#include "cli/question.h"
#include "cli/text.h"
#include "cli/topic_report.h"

namespace belfry::cli {
namespace {

constexpr std::chrono::seconds kRemarkAfter{1};

// Copies of what topics have kept may take long.
StatusOr<v1::TopicSettings> Set(Admin& admin, const TopicSetCommand& command, Duration patience) {
  if (!command.replicas) return admin.SetTopic(command, patience);
  auto keeps = std::async(std::launch::async, [&] { return admin.SetTopic(command, patience); });
  if (keeps.wait_for(kRemarkAfter) != std::future_status::ready) {
    Remark(
        "# the nodes are copying the stored messages, and continue even if you interrupt this "
        "command");
  }
  return keeps.get();
}

}  // namespace

int RunTopicSet(const GlobalOptions& global, const TopicSetCommand& command) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  auto keeps = Set(**admin, command, global.timeout);
  if (keeps.status().code() == StatusCode::kAborted) {
    // What it deletes, without the advice for programs.
    const std::string text = TerminalText(MessageOf(keeps.status()));
    const std::string what = text.substr(0, text.rfind("; "));
    if (!CanAsk()) {
      Fail(fmt::format("{}, but there is no terminal to confirm on; add --yes", what));
      return kCannotAsk;
    }
    if (!Confirmed(fmt::format("belfry: {}. Continue?", what))) {
      return Fail("nothing was changed; answer y to confirm");
    }
    TopicSetCommand confirmed = command;
    confirmed.yes = true;
    keeps = Set(**admin, confirmed, global.timeout);
  }
  if (!keeps.ok()) return Fail(AdminProblem(keeps.status()));
  if (keeps->unconfirmed()) {
    Remark(
        "# unconfirmed: this node reaches no majority of the storage nodes; a change that they "
        "make "
        "to the same topics meanwhile replaces this one");
  }
  const bool says_one = command.replicas == 1 && keeps->replicas() <= 1;
  const std::string text = fmt::format(
      "{}: {} {}: {}", command.reset ? "reset" : "set", command.wildcard ? "filter" : "topic",
      TerminalText(command.topic),
      // Of its topics each has what other filters say.
      command.wildcard && command.reset
          ? "reverted to the configuration file, or to the settings of other matching filters"
          : KeepsText(*keeps) + (says_one ? ", 1 replica" : ""));
  return PrintBlock(global.json ? KeepsJson(command.topic, *keeps) : text) ? 0 : Fail(kCannotWrite);
}

}  // namespace belfry::cli
