// SPDX-License-Identifier: Apache-2.0
#include "cli/output/publisher_report.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/text/amount_text.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"

namespace belfry::cli {
namespace {

std::string RefusalJson(const v1::PublishRefusal& refusal) {
  return JsonObject()
      .Text("topic", refusal.topic())
      .Text("error", refusal.error())
      .Text("explanation", refusal.explanation())
      .Number("age_ms", refusal.age_ms())
      .Line();
}

}  // namespace

std::vector<Table::Column> PublisherColumns() {
  return {{"PUBLISHER"},     {"USER"},          {"NODE"},           {"ADDRESS"},
          {"RATE/S", true},  {"BYTES/S", true}, {"MESSAGES", true}, {"BYTES", true},
          {"REFUSED", true}, {"LAST REFUSAL"}};
}

void AddTo(Table& table, const v1::PublisherStatus& publisher) {
  const v1::PublishStats& stats = publisher.publishes();
  table.Add(
      {OrDash(publisher.client_id()), OrDash(publisher.principal()), OrDash(publisher.node_id()),
       OrDash(publisher.address()), fmt::format("{:.1f}", stats.messages_per_s()),
       BytesText(static_cast<uint64_t>(stats.bytes_per_s())), std::to_string(stats.messages()),
       BytesText(stats.bytes()), std::to_string(stats.refused()),
       stats.has_last_refusal() ? RefusalText(stats.last_refusal()) : "-"},
      stats.has_last_refusal());
}

std::string PublishStatsJson(const v1::PublishStats& stats) {
  return JsonObject()
      .Number("messages", stats.messages())
      .Number("bytes", stats.bytes())
      .Decimal("messages_per_s", stats.messages_per_s(), 1)
      .Decimal("bytes_per_s", stats.bytes_per_s(), 1)
      .Number("refused", stats.refused())
      .Raw("last_refusal", stats.has_last_refusal() ? RefusalJson(stats.last_refusal()) : "null")
      .Line();
}

std::string PublisherJson(const v1::PublisherStatus& publisher) {
  return JsonObject()
      .Text("client_id", publisher.client_id())
      .TextOrNull("principal", publisher.principal())
      .Text("node", publisher.node_id())
      .Text("address", publisher.address())
      .TextOrNull("session_id", publisher.session_id())
      .Fields(PublishStatsJson(publisher.publishes()))
      .Line();
}

std::string RefusalText(const v1::PublishRefusal& refusal) {
  return TerminalText(fmt::format("{} for {}, {} ago", refusal.error(), refusal.topic(),
                                  AgeText(refusal.age_ms())));
}

std::string RefusedPublisherText(const v1::PublisherStatus& publisher, const Style& style) {
  const v1::PublishStats& stats = publisher.publishes();
  const v1::PublishRefusal& refusal = stats.last_refusal();
  std::string text = fmt::format("{}: a publish of {} to {}, {} ago\n", style.Red("refused"),
                                 TerminalText(publisher.client_id()), TerminalText(refusal.topic()),
                                 AgeText(refusal.age_ms()));
  const auto add = [&text](std::string_view label, const std::string& line) {
    text += fmt::format("{:<9}{}\n", label, TerminalText(line));
  };
  // An error's text ends with advice.
  const std::string& why = refusal.explanation();
  const size_t advice = std::min(why.find("; "), why.size());
  add("reason", fmt::format("{}: {}", refusal.error(), why.substr(0, advice)));
  if (refusal.error() == "PERMISSION_DENIED") {
    add("fix", "permit the topic in the publish rules of the user or its token; see belfry can");
  } else if (advice != why.size()) {
    add("fix", why.substr(advice + 2));
  }
  add("client", fmt::format("on node {}, from {}{}; {} refused in all", publisher.node_id(),
                            publisher.address(),
                            publisher.principal().empty() ? "" : ", user " + publisher.principal(),
                            Plural(stats.refused(), "message")));
  return text;
}

}  // namespace belfry::cli
