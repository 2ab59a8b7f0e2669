// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/mercure/subscription.h"

#include <absl/strings/match.h>
#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/subscriber.h"
#include "broker/frontend/web/event_stream.h"
#include "broker/frontend/web/mercure/active_subscriptions.h"
#include "broker/frontend/web/mercure/hub.h"
#include "broker/frontend/web/mercure/place.h"
#include "broker/frontend/web/mercure/update.h"
#include "broker/rights/guard.h"
#include "common/fnv1a.h"
#include "common/topic/mercure_subscriptions.h"
#include "common/topic/topic.h"
#include "common/topic/url_pattern.h"

namespace belfry::frontend::web::mercure {
namespace {

constexpr size_t kMatchersMax = 100;
constexpr size_t kTakenMax = 1000;
constexpr std::string_view kEarliest = "earliest";

struct Matcher {
  Filter filter;
  // None: the filter says it all.
  std::optional<UrlPattern> pattern{};
  // Of a topic; empty: it is a pattern.
  std::string hidden_name{};

  // `topic`: as an update lists it.
  bool Matches(std::string_view topic) const {
    if (topic.starts_with('\t')) return topic == hidden_name;
    return pattern ? pattern->Matches(topic) : belfry::Matches(filter, topic);
  }
};

StatusOr<Matcher> MatcherOf(std::string_view text, const StatusOr<UrlPattern>& pattern) {
  if (text == "*") return Matcher{{FilterKind::kGlob, "*"}};
  if (!pattern.ok()) return pattern.status();
  return Matcher{{FilterKind::kGlob, pattern->Glob()}, *pattern};
}

// None: the parameter selects nothing.
StatusOr<std::optional<Matcher>> Read(std::string_view name, std::string_view value,
                                      Requester& requester) {
  const bool is_exact = name == "match" || name == "match_exact" || name == "matchExact";
  const bool is_pattern = name == "match_urlpattern" || name == "matchURLPattern";
  const bool is_template = name == "topic" && value.find('{') != std::string_view::npos;
  if (!is_exact && !is_pattern && name != "topic") {
    if (!absl::StartsWithIgnoreCase({name.data(), name.size()}, "match")) return std::nullopt;
    return InvalidArgument(fmt::format("{} is not a matcher; use match or match_urlpattern", name));
  }
  if (IsHubTopic(value)) {
    const std::optional<Filter> subscriptions = SubscriptionsAt(value, is_pattern);
    if (!subscriptions || !AreRecorded(*subscriptions, requester)) return std::nullopt;
    return Matcher{*subscriptions};
  }
  if (value != "*" && !is_pattern && !is_template) {
    return Matcher{.filter = {FilterKind::kLiteral, std::string(value)},
                   .hidden_name = HiddenName(value)};
  }
  auto matcher =
      MatcherOf(value, is_template ? UrlPattern::ParseTemplate(value) : UrlPattern::Parse(value));
  if (!matcher.ok()) return matcher.status();
  return *std::move(matcher);
}

class UpdateFormat final : public EventFormat {
 public:
  // `last_id`: the stream continues after it. Empty: the client sent none.
  UpdateFormat(std::vector<Matcher> matchers, std::string last_id)
      : matchers_(std::move(matchers)), lanes_(matchers_.size()), last_id_(std::move(last_id)) {}

  Kind kind() const override { return Kind::kMercure; }
  void AddHeaders(bool is_seamless, Response& response) override {
    const std::string last_id = std::exchange(last_id_, {});
    if (last_id.empty()) return;
    // 0.x has the second name.
    for (const char* const name : {"mercure-last-event-id", "last-event-id"}) {
      response.headers.emplace_back(name, is_seamless ? last_id : kEarliest);
    }
  }
  void OnResult(const core::SubscribeResult& result) override {
    lanes_[result.id] =
        result.error == ErrorCode::kNone ? std::optional(result.lane) : std::nullopt;
  }
  bool Takes(uint32_t lane, const wire::MessageView& message,
             const core::Position& position) override {
    std::string_view topics = message.topic;
    std::string_view copy_of;
    message.headers.ForEach([&](const wire::HeaderView& header) {
      if (header.key == kTopicsHeader) topics = header.value;
      if (header.key == kCopyHeader) copy_of = header.value;
    });
    for (size_t i = 0; i < matchers_.size(); ++i) {
      const auto chosen = lanes_[i] ? FirstMatch(matchers_[i], topics) : std::nullopt;
      if (!chosen) continue;
      // Topics without replay come in the lane 0.
      const bool is_live = lane == 0 && position.epoch == 0;
      return *chosen == message.topic && (is_live || lane == *lanes_[i]) && IsFirst(copy_of);
    }
    return false;
  }
  std::string_view NameOf(const wire::MessageView& message) const override {
    std::string_view name;
    message.headers.ForEach([&name](const wire::HeaderView& header) {
      if (header.key == kIdHeader) name = header.value;
    });
    // Other clients can write any header.
    return name.size() <= kIdBytesMax && IsPlainText(name) ? name : std::string_view();
  }
  Unescaped Append(const wire::MessageView& message, const core::Position& /*position*/,
                   std::string& out) const override {
    if (message.topic.starts_with(kSubscriptionsTopics)) {
      AppendSubscriptionEvent(message, out);
      return {};
    }
    message.headers.ForEach([&out](const wire::HeaderView& header) {
      if (header.value.find_first_of("\r\n") != std::string_view::npos) return;
      // Other clients can write any header.
      const bool has_type = header.key == kTypeHeader && !IsOwnType(header.value);
      if (has_type) out += fmt::format("event: {}\n", header.value);
      if (header.key == kRetryHeader) out += fmt::format("retry: {}\n", header.value);
    });
    return AppendPayload(message.payload, out);
  }

 private:
  static std::optional<std::string_view> FirstMatch(const Matcher& matcher,
                                                    std::string_view topics) {
    while (!topics.empty()) {
      const std::string_view topic = topics.substr(0, topics.find('\n'));
      if (matcher.Matches(topic)) return topic;
      topics.remove_prefix(std::min(topics.size(), topic.size() + 1));
    }
    return std::nullopt;
  }

  bool IsFirst(std::string_view copy_of) {
    if (copy_of.empty()) return true;
    const uint64_t update = Fnv1a(copy_of);
    if (std::find(taken_.begin(), taken_.end(), update) != taken_.end()) return false;
    taken_.push_back(update);
    if (taken_.size() > kTakenMax) taken_.pop_front();
    return true;
  }

  // In the order of the stream's topics (place.h).
  const std::vector<Matcher> matchers_;
  // None: the subscription has not begun, or was refused.
  std::vector<std::optional<uint32_t>> lanes_;
  // The last private updates.
  std::deque<uint64_t> taken_;
  // Until the response begins.
  std::string last_id_;
};

// Puts the matchers into the order of the subscriptions.
StreamRequest RequestOf(std::vector<Matcher>& matchers, std::string_view last_id,
                        Requester& requester) {
  const std::string known = TopicsOf(last_id);
  std::stable_sort(matchers.begin(), matchers.end(), [&known](const auto& one, const auto& other) {
    return RankIn(known, one.filter) < RankIn(known, other.filter);
  });
  const auto live = std::stable_partition(
      matchers.begin(), matchers.end(),
      [&](const Matcher& matcher) { return api::CanResume(requester.caller(), matcher.filter); });
  StreamRequest stream{.may_be_live = true};
  for (auto each = matchers.begin(); each != matchers.end(); ++each) {
    auto& start = stream.subscriptions.emplace_back(each->filter).start;
    if (each < live) start.emplace();
    if (start && last_id == kEarliest) start->at = core::ReplayStart::At::kEarliest;
  }
  stream.id_end = IdEnd(stream.Filters());
  return stream;
}

// A relative pattern selects relative topics, and those that it names on the hub's own origin. A
// client that may subscribe to only one of the two gets that one.
void AddResolved(std::vector<Matcher>& matchers, Requester& requester) {
  const std::optional<UrlPattern> relative = matchers.back().pattern;
  if (!relative || !relative->is_relative()) return;
  const UrlPattern pattern = relative->After(requester.Origin());
  Matcher absolute{{FilterKind::kGlob, pattern.Glob()}, pattern};
  rights::Guard guard(requester.caller().broad_login());
  if (!ValidateFilter(absolute.filter, requester.broker().limits().topic_bytes_max).ok() ||
      !guard.Shows(Right::kSubscribe, absolute.filter)) {
    return;
  }
  if (!guard.Shows(Right::kSubscribe, matchers.back().filter)) matchers.pop_back();
  matchers.push_back(std::move(absolute));
}

}  // namespace

std::unique_ptr<Exchange> ListenToUpdates(Requester& requester, const Request& request,
                                          const Query& query) {
  std::vector<Matcher> matchers;
  for (const auto& [name, value] : query.parameters()) {
    auto matcher = Read(name, value, requester);
    if (!matcher.ok()) return Refuse(requester, 400, MessageOf(matcher.status()));
    if (!*matcher) continue;
    const Status valid =
        ValidateFilter((*matcher)->filter, requester.broker().limits().topic_bytes_max);
    if (!valid.ok()) return Refuse(requester, 400, MessageOf(valid));
    const bool known = std::any_of(matchers.begin(), matchers.end(), [&](const Matcher& each) {
      return each.filter == (*matcher)->filter && !each.pattern && !(*matcher)->pattern;
    });
    if (known) continue;
    matchers.push_back(**std::move(matcher));
    if (name != "topic") AddResolved(matchers, requester);
    if (matchers.size() > kMatchersMax) {
      return Refuse(requester, 400, fmt::format("a stream has at most {} matchers", kMatchersMax));
    }
  }
  if (matchers.empty())
    return Refuse(requester, 400, "specify a topic: ?match=..., or several with &match=...");

  std::string last_id(LastEventId(request, query));
  // The response repeats it in a header.
  if (!IsPlainText(last_id))
    return Refuse(requester, 400, "the last event id has control characters");
  StreamRequest stream = RequestOf(matchers, last_id, requester);
  if (!last_id.empty() && last_id != kEarliest) {
    stream.resume = ParseEventId(last_id, stream.Filters()).value_or(Resume{.has_hole = true});
  }
  if (request.method != "HEAD") stream.members = MembersOf(stream.Filters(), requester);
  stream.format = std::make_unique<UpdateFormat>(std::move(matchers), std::move(last_id));
  return BeginEvents(requester, std::move(stream));
}

}  // namespace belfry::frontend::web::mercure
