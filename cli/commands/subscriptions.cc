// SPDX-License-Identifier: Apache-2.0
// Implements SomeSubscriptions, belfry subscriptions and belfry why.
#include "cli/commands/subscriptions.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>

#include "cli/commands/commands.h"
#include "cli/connection/admin_problem.h"
#include "cli/output/delivery_report.h"
#include "cli/output/publisher_report.h"
#include "cli/terminal/list_printer.h"
#include "cli/terminal/printer.h"
#include "cli/text/json_writer.h"

namespace belfry::cli {
namespace {

constexpr int kDoesNotReach = 3;

}  // namespace

SomeSubscriptions::SomeSubscriptions(Admin& admin, const std::string& topic,
                                     const std::string& client, uint64_t limit, Duration patience) {
  status = admin.ListSubscriptions(topic, client, patience, [&](const v1::SubscriptionStatus& one) {
    missing.assign(one.missing_nodes().begin(), one.missing_nodes().end());
    is_cut = missing.empty() && list.size() == limit;
    if (missing.empty() && !is_cut) list.push_back(one);
    return !is_cut;
  });
}

std::string SomeSubscriptions::AddedTo(const std::string& line, const std::string& name) const {
  return JsonObject()
      .Fields(line)
      .Raw(name, JsonArray(list, SubscriptionJson))
      .Bool(name + "_complete", status.ok() && !is_cut && missing.empty())
      .Line();
}

void SomeSubscriptions::TellRest(const std::string& rest) const {
  if (!status.ok()) Remark("# cannot list the subscriptions: " + AdminProblem(status));
  if (is_cut && !list.empty()) Remark(fmt::format("# there are more; {} lists all", rest));
  TellMissing("subscriptions", missing);
}

int RunSubscriptions(const GlobalOptions& global, const SubscriptionsCommand& command) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  ListPrinter list(global, SubscriptionColumns(), command.limit);
  v1::SubscriptionStatus last;
  const Status status = (*admin)->ListSubscriptions(command.topic, command.client, global.timeout,
                                                    [&](const v1::SubscriptionStatus& one) {
                                                      if (one.missing_nodes().empty())
                                                        return list.Add(one, SubscriptionJson);
                                                      last = one;
                                                      return true;
                                                    });
  if (!list.End()) return Fail(kCannotWrite);
  if (!status.ok()) return Fail(AdminProblem(status));
  if (!global.json && list.count() == 0) TellNone("subscriptions", last.missing_nodes().empty());
  TellMissing("subscriptions", last.missing_nodes());
  return 0;
}

int RunWhy(const GlobalOptions& global, const WhyCommand& command) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  const auto explanation = (*admin)->ExplainDelivery(command, global.timeout);
  if (!explanation.ok()) return Fail(AdminProblem(explanation.status()));
  const Style style = Style::For(STDOUT_FILENO, global);
  std::string text;
  for (const v1::PublisherStatus& publisher : explanation->refused_publishers()) {
    if (!global.json) text += (text.empty() ? "" : "\n") + RefusedPublisherText(publisher, style);
  }
  for (const v1::DeliveryVerdict& verdict : explanation->verdicts()) {
    if (!text.empty()) text += '\n';
    text += global.json ? DeliveryJson(command, verdict, *explanation)
                        : DeliveryText(command, verdict, style);
  }
  if (!PrintBlock(text)) return Fail(kCannotWrite);
  if (explanation->more_sessions()) {
    Remark("# the client has more sessions; ask for one by its id (see belfry sessions --client)");
  }
  TellMissing("sessions", explanation->missing_nodes());
  const auto reaches = [](const v1::DeliveryVerdict& verdict) { return verdict.reason().empty(); };
  return std::ranges::any_of(explanation->verdicts(), reaches) ? 0 : kDoesNotReach;
}

}  // namespace belfry::cli
