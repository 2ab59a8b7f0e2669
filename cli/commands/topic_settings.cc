// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <map>
#include <optional>
#include <string>

#include "cli/commands/commands.h"
#include "cli/connection/admin.h"
#include "cli/connection/admin_problem.h"
#include "cli/output/topic_report.h"
#include "cli/terminal/printer.h"
#include "cli/terminal/question.h"
#include "cli/text/amount_text.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"

namespace belfry::cli {
namespace {

constexpr std::chrono::seconds kRemarkAfter{1};
// A change does not wait long for the count of what it deletes.
constexpr std::chrono::seconds kCountingPatience{2};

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

using Logs = std::map<std::string, v1::TopicLog>;

// Those of the command's topics. None: they cannot all be listed.
std::optional<Logs> LogsOf(Admin& admin, const TopicSetCommand& command, Duration patience) {
  Logs logs;
  bool is_complete = true;
  const auto take = [&](const v1::TopicStatus& topic) {
    is_complete = is_complete && !topic.replay_incomplete() && topic.problem().empty();
    if (topic.has_log()) logs.emplace(topic.topic(), topic.log());
    return is_complete;
  };
  if (command.wildcard || command.glob) {
    if (!admin.ListTopics(TopicsMatching(command.topic, command.glob), patience, take).ok()) {
      return std::nullopt;
    }
  } else if (const auto topic = admin.GetTopic(command.topic, /*cluster=*/false, patience);
             !topic.ok() || !take(*topic)) {
    return std::nullopt;
  }
  return is_complete ? std::optional(logs) : std::nullopt;
}

void TellDeleted(const Logs& before, const Logs& after) {
  uint64_t messages = 0;
  uint64_t topics = 0;
  for (const auto& [topic, log] : before) {
    const auto now = after.find(topic);
    const bool stays = now != after.end() && now->second.epoch() == log.epoch();
    const uint64_t floor = stays ? std::min(now->second.floor(), log.head()) : log.head();
    if (floor <= log.floor()) continue;
    messages += floor - log.floor();
    ++topics;
  }
  if (messages == 0) return;
  Remark(fmt::format("# deleted {} in {}", Plural(messages, "message"), Plural(topics, "topic")));
}

// "this deletes 3 messages of topic a", without the advice for programs.
std::string DeletionOf(const Status& refusal) {
  const std::string text = TerminalText(MessageOf(refusal));
  return text.substr(0, text.rfind("; "));
}

// Lower limits delete in the background, so only a refused attempt has the count. That attempt may
// take effect late, which does no harm to a change of limits.
StatusOr<v1::TopicSettings> SetLimitsUnasked(Admin& admin, const TopicSetCommand& command,
                                             Duration patience) {
  TopicSetCommand careful = command;
  careful.yes = false;
  careful.protect = true;
  auto attempt = admin.SetTopic(careful, std::min<Duration>(patience, kCountingPatience));
  if (attempt.ok()) return attempt;
  auto keeps = admin.SetTopic(command, patience);
  if (keeps.ok() && attempt.status().code() == StatusCode::kAborted) {
    Remark("# " + DeletionOf(attempt.status()));
  }
  return keeps;
}

}  // namespace

int RunTopicSet(const GlobalOptions& global, TopicSetCommand command) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  // On a terminal, the question says what a change without --yes deletes.
  command.protect = CanAsk();
  const bool moves = command.replay || command.reset || command.replicas;
  const bool limits_unasked = !moves && (command.yes || !command.protect);
  const auto before =
      moves && command.yes ? LogsOf(**admin, command, kCountingPatience) : std::nullopt;
  auto keeps = (limits_unasked ? SetLimitsUnasked : Set)(**admin, command, global.timeout);
  if (keeps.status().code() == StatusCode::kAborted) {
    const std::string what = DeletionOf(keeps.status());
    if (!CanAsk()) {
      Fail(fmt::format("{}, but there is no terminal to confirm on; add --yes", what));
      return kCannotAsk;
    }
    // The question names the server, which the refusal does too.
    const size_t loss = what.find("this deletes ");
    if (!Confirmed(global, what.substr(loss == std::string::npos ? 0 : loss))) {
      return Fail("nothing was changed; answer y to confirm");
    }
    command.yes = true;
    keeps = Set(**admin, command, global.timeout);
  }
  if (!keeps.ok()) return Fail(AdminProblem(keeps.status()));
  if (before && !before->empty()) {
    const auto after = LogsOf(**admin, command, kCountingPatience);
    if (after) TellDeleted(*before, *after);
  }
  if (keeps->unconfirmed()) {
    Remark(
        "# unconfirmed: this node reaches no majority of the storage nodes; a change that they "
        "make to the same topics meanwhile replaces this one");
  }
  const bool says_one = command.replicas == 1 && keeps->replicas() <= 1;
  const std::string text = fmt::format(
      "{}: {} {}: {}", command.reset ? "reset" : "set",
      command.glob       ? "glob"
      : command.wildcard ? "filter"
                         : "topic",
      TerminalText(command.topic),
      // Of its topics each has what other filters say.
      (command.wildcard || command.glob) && command.reset
          ? "reverted to the configuration file, or to the settings of other matching filters"
          : KeepsText(*keeps) + (says_one ? ", 1 replica" : ""));
  return PrintBlock(global.json ? KeepsJson(command.topic, *keeps) : text) ? 0 : Fail(kCannotWrite);
}

}  // namespace belfry::cli
