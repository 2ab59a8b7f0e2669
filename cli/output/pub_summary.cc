// SPDX-License-Identifier: Apache-2.0
#include "cli/output/pub_summary.h"

#include <fmt/format.h>

#include <string_view>

#include "cli/output/event_format.h"
#include "cli/text/json_writer.h"

namespace belfry::cli {

void PubSummary::Add(const PublishResult& outcome) {
  if (!outcome.ok() && all_ok()) first_problem = outcome;
  const bool first = ok + failed + unknown == 0;
  const AckLevel level = outcome.ok() ? outcome.achieved : AckLevel::kNone;
  if (first || level != achieved) achieved = first ? level : AckLevel::kNone;
  switch (outcome.kind) {
    case PublishResult::Kind::kOk:
      ++ok;
      idempotent += outcome.idempotent() ? 1 : 0;
      duplicates += outcome.duplicate() ? 1 : 0;
      break;
    case PublishResult::Kind::kFailed:
      ++failed;
      break;
    case PublishResult::Kind::kUnknown:
      ++unknown;
      break;
  }
}

std::string SummaryText(const PubSummary& summary) {
  const uint64_t all = summary.ok + summary.failed + summary.unknown;
  const std::string duplicates =
      summary.duplicates == 0 ? "" : fmt::format(" ({} already stored)", summary.duplicates);
  return fmt::format("{} messages in {:.2f} s: {} ok{}, {} failed, {} unknown", all, summary.seconds,
                     summary.ok, duplicates, summary.failed, summary.unknown);
}

std::string SummaryJson(const PubSummary& summary) {
  JsonObject json;
  json.Text("outcome", summary.unknown > 0  ? "unknown"
                       : summary.failed > 0 ? "failed"
                                            : "ok")
      .OptionalText("achieved", AchievedName(summary.achieved))
      .Null("epoch")
      .Null("offset")
      .Null("subscribers")
      .Null("nodes");
  if (summary.all_ok()) {
    json.Null("error");
  } else {
    json.Text("error", summary.first_problem.error.text);
  }
  json.Number("messages", summary.ok + summary.failed + summary.unknown)
      .Number("ok", summary.ok)
      .Number("failed", summary.failed)
      .Number("unknown", summary.unknown)
      .Decimal("seconds", summary.seconds, 3);
  if (summary.idempotent != 0) json.Number("duplicates", summary.duplicates);
  return json.Line();
}

std::string SummaryProblem(const PubSummary& summary) {
  if (summary.all_ok()) return "";
  const uint64_t all = summary.ok + summary.failed + summary.unknown;
  const std::string first = OutcomeProblem(summary.first_problem);
  if (summary.unknown == 0) {
    constexpr std::string_view kSaid = "not published: ";
    return fmt::format("{} of {} messages were not published, first error: {}", summary.failed, all,
                       first.substr(kSaid.size()));
  }
  return fmt::format("{} of {} messages were not confirmed, first error: {}",
                     summary.failed + summary.unknown, all, first);
}

}  // namespace belfry::cli
