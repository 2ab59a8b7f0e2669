// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "cli/connection/admin.h"
#include "cli/connection/admin_problem.h"
#include "cli/output/cluster_report.h"
#include "cli/commands/commands.h"
#include "cli/output/delivery_report.h"
#include "cli/text/json_writer.h"
#include "cli/terminal/list_printer.h"
#include "cli/terminal/printer.h"
#include "cli/output/publisher_report.h"
#include "cli/commands/publishers.h"
#include "cli/commands/subscriptions.h"
#include "cli/text/text.h"
#include "cli/output/prefix_report.h"
#include "cli/output/topic_report.h"
#include "common/admin/topic_order.h"
#include "common/clock.h"

namespace belfry::cli {
namespace {

int64_t NowUnixMs() { return SystemClock().WallUnixMicros() / 1000; }

void WarnOfIncomplete() { Remark(kTopicsIncomplete); }

void TellNotCounted(const v1::MissingNode& node) {
  Remark(fmt::format("# messages published through node {} are not counted: {}",
                     TerminalText(node.node_id()), TerminalText(node.reason())));
}

// Those of the cluster that the list says nothing of. `missing`: that the node could not ask.
void TellAbsentNodes(Admin& admin, Duration patience, const v1::TopicStatus& missing) {
  const auto cluster = admin.ListNodes(patience);
  auto keepers = admin.ListLogKeepers(patience);
  // Nobody knows of nodes that were never seen, then.
  if (keepers.status().code() == StatusCode::kPermissionDenied) keepers.emplace();
  if (!cluster.ok() || !keepers.ok()) {
    const Status& why = cluster.ok() ? keepers.status() : cluster.status();
    return Remark("# cannot check for unavailable nodes: " + AdminProblem(why));
  }
  const std::vector<std::string> absent = AbsentNodes(*cluster, *keepers);
  for (const v1::MissingNode& node : missing.missing_nodes()) {
    const bool told = std::find(absent.begin(), absent.end(), node.node_id()) != absent.end();
    if (!told && !node.node_id().empty()) TellNotCounted(node);
  }
  if (absent.empty()) return;
  Remark(
      fmt::format("# unavailable nodes: {}; topics that exist only on these nodes are not listed "
                  "(see belfry cluster)",
                  TerminalText(fmt::format("{}", fmt::join(absent, ", ")))));
}

using Publishers = std::vector<v1::PublisherStatus>;

// Returns nullopt if they are not counted. That takes a second, so it is done only for a busy topic.
std::optional<Publishers> BusiestPublishers(Admin& admin, const v1::TopicStatus& topic,
                                            Duration patience) {
  constexpr double kBusyPerSecond = 10;
  constexpr int kShownMax = 5;
  if (topic.messages_in_per_s() < kBusyPerSecond) return std::nullopt;
  const auto counted = CountPublishers(admin, {.topic = topic.topic(), .client = ""}, patience);
  if (!counted.ok()) return std::nullopt;
  const auto& all = counted->publishers();
  return Publishers(all.begin(), all.begin() + std::min(all.size(), kShownMax));
}

}  // namespace

int RunTopics(const GlobalOptions& global, const TopicsCommand& command) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  ListPrinter list(global, command.by_prefix ? PrefixColumns() : TopicColumns(), command.limit);
  const auto print = [&](const v1::TopicStatus& topic) {
    return global.json ? list.Json(TopicJson(topic))
                       : list.Row([&](Table& table) { AddTo(table, topic, NowUnixMs()); });
  };
  v1::ListTopicsRequest request = TopicsMatching(command.filter, command.glob);
  request.set_cluster(!command.local);
  request.set_after(command.after);
  const bool is_by_name = command.order == TopicsCommand::Order::kName && !command.by_prefix;
  // One more shows that there are more.
  const uint64_t wanted = command.limit && *command.limit < UINT32_MAX ? *command.limit + 1 : 0;
  if (is_by_name) request.set_limit(static_cast<uint32_t>(wanted));
  TopicOrder order({command.order, command.by_prefix ? command.depth : 0, wanted});
  bool incomplete = false;
  v1::TopicStatus missing;
  const Status status =
      (*admin)->ListTopics(request, global.timeout, [&](const v1::TopicStatus& topic) {
        if (topic.missing_nodes_size() != 0) {
          missing = topic;
          return true;
        }
        incomplete = incomplete || topic.incomplete();
        if (is_by_name) return print(topic);
        order.Add(topic);
        return true;
      });
  for (const TopicTotal& total : status.ok() ? order.Take() : std::vector<TopicTotal>()) {
    if (!(command.by_prefix ? list.Add(total, PrefixJson) : print(total.sums))) break;
  }
  if (!list.End()) return Fail(kCannotWrite);
  if (!status.ok()) return Fail(AdminProblem(status));
  if (!global.json && list.count() == 0 && !missing.replay_incomplete()) {
    const bool is_complete = missing.missing_nodes().empty();
    TellNone(command.filter.empty() ? "topics"
             : is_complete          ? "topics match this filter; belfry topics lists all topics"
                                    : "topics match this filter",
             is_complete);
  }
  if (incomplete) WarnOfIncomplete();
  if (!command.local) TellAbsentNodes(**admin, global.timeout, missing);
  return missing.replay_incomplete() ? Fail(kListLacksTopics) : 0;
}

int RunTopicShow(const GlobalOptions& global, const TopicShowCommand& command) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  const auto topic = (*admin)->GetTopic(command.topic, /*cluster=*/true, global.timeout);
  if (!topic.ok()) return Fail(AdminProblem(topic.status()));
  const Style style = Style::For(STDOUT_FILENO, global);
  const SomeSubscriptions subscribers(**admin, command.topic, "", command.limit, global.timeout);
  std::string text = TopicText(*topic, NowUnixMs(), style);
  Table table(SubscriptionColumns(), style);
  for (const v1::SubscriptionStatus& one : subscribers.list) AddTo(table, one);
  if (table.rows() != 0) text += fmt::format("\n{}\n", fmt::join(table.Take(), "\n"));
  const auto busiest = BusiestPublishers(**admin, *topic, global.timeout);
  Table publishers(PublisherColumns(), style);
  for (const v1::PublisherStatus& one : busiest.value_or(Publishers())) AddTo(publishers, one);
  if (publishers.rows() != 0) text += fmt::format("\n{}\n", fmt::join(publishers.Take(), "\n"));
  const std::string json =
      JsonObject()
          .Fields(subscribers.AddedTo(TopicJson(*topic), "subscriptions"))
          .Raw("publishers", busiest ? JsonArray(*busiest, PublisherJson) : "null")
          .Line();
  if (!PrintBlock(global.json ? json : text)) return Fail(kCannotWrite);
  subscribers.TellRest("belfry subscriptions " + TerminalText(command.topic));
  if (topic->incomplete() && !global.json) WarnOfIncomplete();
  for (const v1::MissingNode& node : topic->missing_nodes()) TellNotCounted(node);
  return 0;
}

int RunRules(const GlobalOptions& global, const RulesCommand& command) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  ListPrinter list(global, RuleColumns(), command.limit);
  v1::TopicRuleStatus last;
  const Status status = (*admin)->ListTopicRules(global.timeout, [&](const auto& rule) {
    if (rule.missing_nodes().empty()) return list.Add(rule, RuleJson);
    last = rule;
    return true;
  });
  if (!list.End()) return Fail(kCannotWrite);
  if (!status.ok()) return Fail(AdminProblem(status));
  if (!global.json && list.count() == 0) {
    const bool is_complete = last.missing_nodes().empty();
    TellNone(is_complete ? "rules, so all topics are live" : "rules", is_complete);
  }
  TellMissing("changes that were made only", last.missing_nodes());
  return 0;
}

}  // namespace belfry::cli
