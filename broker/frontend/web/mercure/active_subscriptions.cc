// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/mercure/active_subscriptions.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "broker/api/messages.h"
#include "broker/core/history.h"
#include "broker/core/message/message_id.h"
#include "broker/core/node/node.h"
#include "broker/core/replay/replay_catalog.h"
#include "broker/frontend/web/event_format.h"
#include "broker/frontend/web/json.h"
#include "broker/frontend/web/mercure/hub.h"
#include "broker/rights/guard.h"
#include "common/random_id.h"
#include "common/topic/glob.h"
#include "common/topic/mercure_subscriptions.h"

namespace belfry::frontend::web::mercure {
namespace {

// A list is built in memory. The protocol lets hubs truncate it.
constexpr uint64_t kListBytesMax = 8 << 20;

// A UUID of version 4 (RFC 9562).
std::string NewSubscriber() {
  const uint64_t high = RandomId();
  const uint64_t low = RandomId();
  return fmt::format("urn:uuid:{:08x}-{:04x}-4{:03x}-{:04x}-{:012x}", high >> 32,
                     (high >> 16) & 0xffff, high & 0xfff, 0x8000 | ((low >> 48) & 0x3fff),
                     low & 0xffff'ffff'ffff);
}

nlohmann::json DocumentOf(const wire::MessageView& message) {
  const std::string_view match = message.topic.substr(kSubscriptionsTopics.size());
  nlohmann::json document = {
      {"id", fmt::format("{}/exact/{}/{}", kSubscriptionsPath, EncodePathSegment(match),
                         EncodePathSegment(message.key))},
      {"type", "subscription"},
      {"match_type", "exact"},
      {"match", match},
      {"subscriber", message.key},
      {"active", !message.payload.empty()}};
  if (message.payload.empty()) return document;
  // Other clients may join with any data. Printing JSON recurses, so deep nesting stays text.
  constexpr int kDepthMax = 32;
  bool is_deep = false;
  auto payload = nlohmann::json::parse(
      message.payload,
      [&is_deep](int depth, auto, auto&) { return !(is_deep |= depth > kDepthMax); },
      /*allow_exceptions=*/false);
  const bool is_text = is_deep || payload.is_discarded();
  document["payload"] = is_text ? nlohmann::json(message.payload) : std::move(payload);
  return document;
}

class SubscriptionList final : public Exchange, private core::History::Reader {
 public:
  SubscriptionList(Requester& requester, std::string path)
      : requester_(requester), path_(std::move(path)) {}

  // False: it is over already.
  bool Begin(core::History::Request wanted) {
    wants_one_ = !wanted.keys.empty();
    const bool is_recorded = AreRecorded({FilterKind::kLiteral, wanted.topic}, requester_);
    auto history = requester_.caller().Read(std::move(wanted), *this);
    if (!history.ok()) {
      Refuse(requester_, history.status());
    } else if (!is_recorded) {
      Refuse(requester_, 501,
             fmt::format("presence needs the settings replay and keys on the topics {}>",
                         kSubscriptionsTopics));
    } else {
      history_ = *std::move(history);
      history_->Begin();
    }
    return history_ != nullptr && !ended_;
  }

 private:
  bool writable() const override { return true; }
  // Values come as records, and retention does not remove them.
  void OnChunk(const Ref<const core::RecordBatch>&) override {}
  void OnRemoved(const core::ReplayTopic&, core::Offset, const std::optional<core::Gap>&) override {
  }
  void OnRecords(std::span<const core::Parcel> records) override {
    api::ForEachMessage(records, [this](const wire::MessageView& message, const auto& /*at*/) {
      documents_[std::string(message.key)] = DocumentOf(message);
    });
  }
  void OnNoLog() override { OnEnd(ErrorCode::kNone); }
  void OnEnd(ErrorCode error) override {
    ended_ = true;
    if (error != ErrorCode::kNone) return requester_.Answer(ResponseOf(error));
    if (wants_one_ && documents_.empty()) {
      return requester_.Answer(Response::Refusal(404, "this subscription has ended"));
    }
    nlohmann::json all = nlohmann::json::array();
    for (auto& [subscriber, document] : documents_) all.push_back(std::move(document));
    const nlohmann::json body =
        wants_one_
            ? all.front()
            : nlohmann::json{{"id", path_}, {"type", "subscriptions"}, {"subscriptions", all}};
    const core::Position head = history_->first_head();
    const std::string link = fmt::format(
        R"(<{}>; rel="mercure"; last-event-id="{}"; type="mercure"; content-type="application/json")",
        kPath, head.offset == 0 ? "earliest" : core::IdOf({head.epoch, head.offset - 1}));
    requester_.Answer({.type = "application/json",
                       .body = ToText(body) + "\n",
                       .headers = {{"link", link}, {"cache-control", "no-store"}}});
  }

  Requester& requester_;
  const std::string path_;
  bool wants_one_ = false;
  std::unique_ptr<core::History> history_;
  // By subscriber: a value that changes while the list is read comes twice.
  std::map<std::string, nlohmann::json> documents_;
  bool ended_ = false;
};

}  // namespace

bool AreRecorded(const Filter& subscriptions, Requester& requester) {
  const core::ReplayCatalog* const replay = requester.broker().node().replay;
  return replay != nullptr && (subscriptions.kind != FilterKind::kLiteral ||
                               replay->Find(subscriptions.text).keeps_values);
}

std::vector<api::Members::Member> MembersOf(const std::vector<Filter>& filters,
                                            Requester& requester) {
  const auto& payloads = requester.caller().login()->identity().payloads;
  rights::Guard& guard = requester.caller().guard();
  std::vector<api::Members::Member> members;
  for (const Filter& filter : filters) {
    if (filter.kind != FilterKind::kLiteral || filter.text.starts_with(kSubscriptionsTopics))
      continue;
    const auto payload = std::find_if(payloads.begin(), payloads.end(), [&](const auto& each) {
      return GlobMatches(each.first, filter.text);
    });
    if (payload == payloads.end() || !guard.Shows(Right::kSubscribe, filter)) continue;
    std::string topic = std::string(kSubscriptionsTopics) + filter.text;
    if (!AreRecorded({FilterKind::kLiteral, topic}, requester)) continue;
    members.push_back({.topic = std::move(topic),
                       .key = members.empty() ? NewSubscriber() : members.front().key,
                       .data = payload->second});
  }
  return members;
}

void AppendSubscriptionEvent(const wire::MessageView& message, std::string& out) {
  out += "event: mercure\n";
  AppendData(ToText(DocumentOf(message)), out);
}

std::unique_ptr<Exchange> ListSubscriptions(Requester& requester, const Request& request) {
  const std::string_view path = request.path();
  core::History::Request wanted{.start = {.at = core::ReplayStart::At::kState},
                                .bytes_max = kListBytesMax};
  std::optional<Filter> topic = SubscriptionsAt(path, /*is_pattern=*/false);
  if (const auto subscriber = DecodePathSegment(path.substr(path.rfind('/') + 1));
      !topic && subscriber && !subscriber->empty()) {
    topic = SubscriptionsAt(path.substr(0, path.rfind('/')), /*is_pattern=*/false);
    wanted.keys.emplace_back(*subscriber);
  }
  if (!topic) {
    return Refuse(requester, 404,
                  fmt::format("subscriptions are listed for one topic: {}/exact/TOPIC, with the "
                              "topic percent-encoded",
                              kSubscriptionsPath));
  }
  const Status valid = ValidateFilter(*topic, requester.broker().limits().topic_bytes_max);
  if (!valid.ok()) return Refuse(requester, 400, MessageOf(valid));
  wanted.topic = topic->text;
  auto list = std::make_unique<SubscriptionList>(requester, std::string(path));
  if (!list->Begin(std::move(wanted))) return nullptr;
  return list;
}

}  // namespace belfry::frontend::web::mercure
