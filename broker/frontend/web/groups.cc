// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/groups.h"

#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "broker/config/value_text.h"
#include "broker/frontend/web/json.h"
#include "broker/frontend/web/start.h"
#include "broker/groups/gap_encoding.h"
#include "broker/groups/group_call.h"
#include "common/duration.h"
#include "common/quantity.h"
#include "common/topic/group_topics.h"

namespace belfry::frontend::web {
namespace {

constexpr uint64_t kPullLimitMax = 1000;
constexpr Duration kPullWaitMax = std::chrono::minutes(1);

constexpr char kJsonType[] = "application/json";

// The response is streamed only if a payload is better escaped as the client reads it.
void AnswerPull(const v1::GroupReply& reply, Requester& requester) {
  nlohmann::json json = {{"messages", nlohmann::json::array()}};
  for (const std::string& encoded : reply.gaps()) {
    if (const auto gap = groups::DecodeGap(encoded)) json["gaps"].push_back(JsonOf(*gap));
  }
  if (reply.gaps_receipt() != 0) json["gaps_receipt"] = std::to_string(reply.gaps_receipt());
  // The keys are in alphabetical order, so the text ends with the empty list.
  constexpr std::string_view kEnd = "]}";
  std::string text = ToText(json);
  text.resize(text.size() - kEnd.size());
  bool is_streamed = false;
  std::string_view separator;
  for (const v1::GroupDelivery& delivery : reply.deliveries()) {
    wire::MessageView view;
    if (!wire::MessageView::Parse(delivery.message(), &view)) continue;
    text += std::exchange(separator, ",");
    const Unescaped unescaped =
        AppendJson(view, {delivery.epoch(), delivery.offset()}, text,
                   {{"receipt", std::to_string(delivery.id())}, {"tries", delivery.tries()}});
    if (!unescaped) continue;
    if (!std::exchange(is_streamed, true)) requester.BeginStream({.type = kJsonType});
    requester.StreamShared(rpc::SharedBytes::Of(std::exchange(text, {})), unescaped);
  }
  text.append(kEnd) += '\n';
  if (!is_streamed) return requester.Answer({.type = kJsonType, .body = std::move(text)});
  requester.Stream(text);
  requester.EndStream();
}

class GroupExchange final : public Exchange {
 public:
  GroupExchange(Requester& requester, const v1::GroupRequest& request, Duration wait)
      : requester_(requester),
        is_pull_(request.kind() == v1::GroupRequest::KIND_PULL),
        call_(requester.caller(), request, wait,
              [this](const v1::GroupReply& reply) { Answer(reply); }) {}

  void GoAway() override { call_.Hurry(); }
  // Mostly the client has gone, and messages that came later would wait for their deadline.
  void OnInputEnd() override { call_.Hurry(); }

 private:
  void Answer(const v1::GroupReply& reply) {
    if (reply.error_code() != 0) {
      return requester_.Answer(
          ResponseOf(static_cast<ErrorCode>(reply.error_code()), reply.error_text()));
    }
    if (is_pull_) return AnswerPull(reply, requester_);
    requester_.Answer(
        {.type = kJsonType, .body = ToText({{"acknowledged", reply.acknowledged()}}) + "\n"});
  }

  Requester& requester_;
  const bool is_pull_;
  groups::GroupCall call_;
};

// Parameters may stand in the address, or in the body as a form.
StatusOr<Query> ParametersOf(const Request& request, const Query& query) {
  if (request.body.empty()) return query;
  if (request.body.find_first_of("{[") == 0) {
    return InvalidArgument(
        "the body is JSON; send the parameters in the query string, or as a form");
  }
  const std::string_view address = request.parameters();
  return Query::Parse(address.empty() ? request.body : fmt::format("{}&{}", address, request.body));
}

Status ReadGroup(const Query& query, v1::GroupRequest& request) {
  const auto group = query.Find("group");
  if (!group) return InvalidArgument("specify the consumer group: group=NAME");
  request.set_group(std::string(*group));
  return ValidateGroupName(*group);
}

Status ReadPull(const Query& query, const core::Broker& broker, v1::GroupRequest& pull,
                Duration& wait) {
  Status valid = query.Check("pull", {}, {"group", "topic", "limit", "wait", "from"});
  if (valid.ok()) valid = ReadGroup(query, pull);
  if (!valid.ok()) return valid;
  const auto filter = query.Find("topic");
  if (!filter) return InvalidArgument("specify the consumer group's topics: topic=FILTER");
  valid = ValidateFilter({FilterKind::kWildcard, *filter}, kTopicBytesMax);
  if (!valid.ok()) return valid;
  pull.set_filter(std::string(*filter));
  const auto limit = config::ParseInteger(query.Find("limit").value_or("1"));
  if (!limit || *limit < 1 || *limit > kPullLimitMax) {
    return InvalidArgument("limit must be a number from 1 to 1000");
  }
  pull.set_window(static_cast<uint32_t>(*limit));
  const std::string_view wait_text = query.Find("wait").value_or("0");
  const auto time = wait_text == "0" ? Duration(0) : ParseDuration(wait_text);
  if (!time || *time > kPullWaitMax)
    return InvalidArgument("wait must be a duration with a unit, from 0s to 60s");
  wait = *time;
  const auto start = ParseStart(query.Find("from").value_or("earliest"), broker);
  if (!start.ok()) return start.status();
  using At = core::ReplayStart::At;
  if (start->at == At::kNow) {
    pull.mutable_start()->set_now(true);
  } else if (start->at == At::kTime) {
    pull.mutable_start()->set_time_unix_us(static_cast<int64_t>(start->value));
  } else if (start->at != At::kEarliest) {
    return InvalidArgument("a consumer group starts from earliest, now, time: or age:");
  }
  return {};
}

Status ReadAcknowledge(const Query& query, v1::GroupRequest& request) {
  Status valid = query.Check("ack", {"receipt"}, {"group", "error", "extend"});
  if (valid.ok()) valid = ReadGroup(query, request);
  if (!valid.ok()) return valid;
  const std::string_view error = query.Find("error").value_or("");
  const auto extend = query.Find("extend");
  const Duration more = ParseDuration(extend.value_or("")).value_or(Duration(0));
  if (extend && (more < std::chrono::milliseconds(1) || more > std::chrono::hours(24))) {
    return InvalidArgument("extend must be a duration with a unit, from 1ms to 1d");
  }
  if (extend && !error.empty()) return InvalidArgument("specify either error or extend");
  constexpr std::string_view kWrongCount = "specify 1 to 1000 messages: receipt=A,B";
  uint64_t count = 0;
  for (const std::string_view list : query.All("receipt")) {
    const absl::string_view receipts(list.data(), list.size());
    for (const absl::string_view text : absl::StrSplit(receipts, ',', absl::SkipEmpty())) {
      if (++count > kPullLimitMax) return InvalidArgument(kWrongCount);
      const auto id = config::ParseInteger({text.data(), text.size()});
      if (!id) return InvalidArgument("invalid receipt; send the receipt field of each message");
      if (extend) {
        v1::GroupRequest::Extension& extension = *request.add_extend();
        extension.set_id(*id);
        extension.set_ms(ToMilliseconds(more));
        continue;
      }
      if (error.empty()) {
        request.add_done(*id);
        continue;
      }
      v1::GroupRequest::Failure& failure = *request.add_failed();
      failure.set_id(*id);
      failure.set_reason(std::string(ShortenReason(error)));
    }
  }
  return count == 0 ? InvalidArgument(kWrongCount) : Status();
}

}  // namespace

std::unique_ptr<Exchange> Pull(Requester& requester, const Request& request, const Query& query) {
  v1::GroupRequest pull;
  pull.set_kind(v1::GroupRequest::KIND_PULL);
  pull.set_worker("http " + requester.caller().address());
  Duration wait{0};
  const StatusOr<Query> parameters = ParametersOf(request, query);
  const Status valid =
      parameters.ok() ? ReadPull(*parameters, requester.broker(), pull, wait) : parameters.status();
  if (!valid.ok()) return Refuse(requester, valid);
  return std::make_unique<GroupExchange>(requester, pull, wait);
}

std::unique_ptr<Exchange> Acknowledge(Requester& requester, const Request& request,
                                      const Query& query) {
  v1::GroupRequest results;
  results.set_kind(v1::GroupRequest::KIND_ACKNOWLEDGE);
  const StatusOr<Query> parameters = ParametersOf(request, query);
  const Status valid =
      parameters.ok() ? ReadAcknowledge(*parameters, results) : parameters.status();
  if (!valid.ok()) return Refuse(requester, valid);
  return std::make_unique<GroupExchange>(requester, results, Duration(0));
}

}  // namespace belfry::frontend::web
