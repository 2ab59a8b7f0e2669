// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/subscribe.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>

#include "broker/api/subscriber.h"
#include "broker/frontend/web/event_stream.h"
#include "broker/frontend/web/json.h"
#include "broker/frontend/web/start.h"
#include "common/topic/filter_index.h"
#include "common/topic/topic_pattern.h"

namespace belfry::frontend::web {
namespace {

constexpr size_t kFiltersMax = 1000;
constexpr std::array<std::string_view, 4> kPolicies = {"drop-oldest", "drop-newest", "conflate",
                                                       "disconnect"};

class MessageFormat final : public EventFormat {
 public:
  // `overlapping`: filters of which only one delivers a message that matches several.
  MessageFormat(bool is_json, const std::vector<Filter>& overlapping)
      : is_json_(is_json), lanes_(overlapping.size()) {
    for (uint32_t id = 0; id < overlapping.size(); ++id) {
      ids_.FindOrInsert(overlapping[id])->push_back(id);
    }
  }

  Kind kind() const override { return is_json_ ? Kind::kJson : Kind::kText; }
  void OnResult(const core::SubscribeResult& result) override {
    if (!lanes_.empty()) lanes_[result.id] = result.lane;
  }
  // The core delivers a live message once. A stored one comes in the lane of each filter with a
  // start, and the first of those counts.
  bool Takes(uint32_t lane, const wire::MessageView& message,
             const core::Position& position) override {
    if (lanes_.size() < 2 || position.epoch == 0) return true;
    size_t first = lanes_.size();
    ids_.Match(message.topic, [&](const std::vector<uint32_t>& ids) {
      for (const uint32_t id : ids) {
        if (lanes_[id] >= core::kLiveLanes) first = std::min<size_t>(first, id);
      }
    });
    return first == lanes_.size() || lanes_[first] == lane;
  }
  Unescaped Append(const wire::MessageView& message, const core::Position& position,
                   std::string& out) const override {
    if (!is_json_) return AppendPayload(message.payload, out);
    const Unescaped unescaped = AppendJson(message, position, out += "data: ");
    out += '\n';
    return unescaped;
  }

 private:
  const bool is_json_;
  FilterIndex<std::vector<uint32_t>> ids_;
  std::vector<uint32_t> lanes_;
};

StatusOr<StreamRequest> ReadSubscribe(const Request& request, const Query& query,
                                      api::Caller& caller) {
  const core::Broker& broker = caller.broker();
  const Status known =
      query.Check("subscribe", {"topic", "key"},
                  {"from", "overflow", "format", "caught_up", "last_event_id", "lastEventId"});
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
    if (wanted.subscriptions.size() == kFiltersMax) {
      return InvalidArgument(
          fmt::format("a stream has at most {} topics; use a wildcard", kFiltersMax));
    }
    wanted.subscriptions.push_back({std::move(filter), start});
  }
  if (wanted.subscriptions.empty()) {
    return InvalidArgument(
        "specify a topic: /subscribe?topic=..., or several with topic=...&topic=...");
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
  const std::string_view caught_up = query.Find("caught_up").value_or("false");
  if (caught_up != "true" && caught_up != "false") {
    return InvalidArgument(fmt::format("caught_up = \"{}\" is neither true nor false", caught_up));
  }
  wanted.wants_caught_up = caught_up == "true";
  const std::string_view format = query.Find("format").value_or("text");
  if (format != "text" && format != "json") {
    return InvalidArgument(fmt::format("format = \"{}\" is neither text nor json", format));
  }
  wanted.may_be_live = !wanted.subscriptions.front().start;
  // A client that chooses what it loses when it is slow does not want to fall behind in a log.
  if (wanted.may_be_live && !query.Has("overflow")) {
    for (auto& [filter, now] : wanted.subscriptions) {
      if (api::CanResume(caller, filter)) now.emplace();
    }
  }
  const std::vector<Filter> filters = wanted.Filters();
  wanted.format = std::make_unique<MessageFormat>(
      format == "json", wanted.may_be_live ? filters : std::vector<Filter>());
  const std::string_view last_id = LastEventId(request, query);
  if (last_id.empty()) return wanted;
  wanted.resume = ParseStreamId(last_id, filters);
  if (!wanted.resume && !wanted.may_be_live) {
    return InvalidArgument(fmt::format(
        "{}: the last event ID is not one of a stream with these topics; connect without it",
        ErrorCodeName(ErrorCode::kBadPosition)));
  }
  if (!wanted.resume) wanted.resume = {.has_hole = true};
  return wanted;
}

}  // namespace

std::unique_ptr<Exchange> Subscribe(Requester& requester, const Request& request,
                                    const Query& query) {
  auto wanted = ReadSubscribe(request, query, requester.caller());
  if (!wanted.ok()) return Refuse(requester, 400, MessageOf(wanted.status()));
  return BeginEvents(requester, *std::move(wanted));
}

}  // namespace belfry::frontend::web
