// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/subscribe.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>

#include "broker/frontend/web/event_stream.h"
#include "broker/frontend/web/json.h"
#include "broker/frontend/web/start.h"
#include "broker/frontend/web/stream_position.h"
#include "common/topic/topic_pattern.h"

namespace belfry::frontend::web {
namespace {

constexpr size_t kFiltersMax = 1000;
constexpr std::array<std::string_view, 4> kPolicies = {"drop-oldest", "drop-newest", "conflate",
                                                       "disconnect"};

class TextFormat final : public EventFormat {
 public:
  void Append(const wire::MessageView& message, const core::Position& /*position*/,
              std::string& out) const override {
    AppendPayload(message.payload, out);
  }
};

class JsonFormat final : public EventFormat {
 public:
  void Append(const wire::MessageView& message, const core::Position& position,
              std::string& out) const override {
    AppendData(ToText(JsonOf(message, position)), out);
  }
};

StatusOr<StreamRequest> ReadSubscribe(const Request& request, const Query& query,
                                      const core::Broker& broker) {
  const Status known =
      query.Check("subscribe", {"topic", "key"}, {"from", "overflow", "format", "last_event_id"});
  if (!known.ok()) return known;
  StreamRequest wanted;
  std::optional<core::ReplayStart> start;
  if (const auto from = query.Find("from")) {
    auto parsed = ParseStart(*from, broker);
    if (!parsed.ok()) return parsed.status();
    start = *std::move(parsed);
  }
  for (const std::string_view topic : query.All("topic")) {
    // Without wildcards, any text is a topic.
    auto filter = Filter(FilterKind::kWildcard, std::string(topic));
    if (topic.starts_with(kGlobMark)) {
      filter = {FilterKind::kGlob, std::string(topic.substr(kGlobMark.size()))};
    } else if (topic.find_first_of("*>") == std::string_view::npos) {
      filter.kind = FilterKind::kLiteral;
    }
    if (const Status valid = ValidateFilter(filter, broker.limits().topic_bytes_max); !valid.ok()) {
      return valid;
    }
    wanted.subscriptions.push_back({std::move(filter), start});
  }
  if (wanted.subscriptions.empty()) {
    return InvalidArgument(
        "specify a topic: /subscribe?topic=..., or several with topic=...&topic=...");
  }
  if (wanted.subscriptions.size() > kFiltersMax) {
    return InvalidArgument(
        fmt::format("a stream has at most {} topics; use a wildcard", kFiltersMax));
  }
  for (const std::string_view key : query.All("key")) wanted.keys.more.emplace_back(key);
  if (!wanted.keys.more.empty()) {
    StreamRequest::Subscription& only = wanted.subscriptions.front();
    if (wanted.subscriptions.size() > 1 || only.filter.kind != FilterKind::kLiteral) {
      return InvalidArgument(
          "key selects messages of one topic; specify a single topic without wildcards");
    }
    // Only logs are read by key.
    if (!only.start) only.start.emplace();
  }
  if (const auto overflow = query.Find("overflow")) {
    const auto* const policy = std::find(kPolicies.begin(), kPolicies.end(), *overflow);
    if (policy == kPolicies.end()) {
      return InvalidArgument(
          fmt::format("overflow = \"{}\" is not one of {}", *overflow, fmt::join(kPolicies, ", ")));
    }
    wanted.overflow = static_cast<core::OverflowPolicy>(policy - kPolicies.begin());
  }
  const std::string_view format = query.Find("format").value_or("text");
  if (format != "text" && format != "json") {
    return InvalidArgument(fmt::format("format = \"{}\" is neither text nor json", format));
  }
  if (format == "json") {
    wanted.format = std::make_unique<JsonFormat>();
  } else {
    wanted.format = std::make_unique<TextFormat>();
  }
  // A browser that reconnects repeats the address, and has a newer id in the header.
  std::string last_id(request.Header("last-event-id"));
  if (last_id.empty()) last_id = query.Find("last_event_id").value_or("");
  if (last_id.empty()) return wanted;
  wanted.arrival = StreamRequest::Arrival::kBack;
  if (!wanted.subscriptions.front().start || last_id == StreamPosition::kBegin) return wanted;
  auto resumes = StreamPosition(wanted.Filters()).Parse(last_id);
  if (!resumes) {
    return InvalidArgument(fmt::format("{}: {}", ErrorCodeName(ErrorCode::kBadPosition),
                                       ErrorCodeText(ErrorCode::kBadPosition)));
  }
  for (size_t i = 0; i < resumes->size(); ++i) {
    std::optional<core::ReplayStart>& start = wanted.subscriptions[i].start;
    (*resumes)[i].values = start->values;
    start = std::move((*resumes)[i]);
  }
  return wanted;
}

}  // namespace

std::unique_ptr<Exchange> Subscribe(Asker& asker, const Request& request, const Query& query) {
  auto wanted = ReadSubscribe(request, query, asker.broker());
  if (!wanted.ok()) return Refuse(asker, 400, MessageOf(wanted.status()));
  return BeginEvents(asker, *std::move(wanted));
}

}  // namespace belfry::frontend::web
