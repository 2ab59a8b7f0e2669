// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/publish.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "belfry/v1/broker.pb.h"
#include "broker/core/message/message_id.h"
#include "broker/core/message/value_change.h"
#include "broker/frontend/web/json.h"
#include "broker/frontend/web/publishing.h"
#include "common/wire/message_view.h"

namespace belfry::frontend::web {
namespace {

using Json = nlohmann::json;

constexpr std::array<std::string_view, 4> kAcks = {"none", "accepted", "stored", "replicated"};
// As of a PublishRequest.
constexpr size_t kMessagesMax = 10'000;

StatusOr<v1::AckLevel> AckOf(std::string_view name) {
  for (size_t level = 0; level < kAcks.size(); ++level) {
    if (kAcks[level] == name) return static_cast<v1::AckLevel>(level);
  }
  return InvalidArgument(
      fmt::format("ack = \"{}\" is invalid; use none, accepted, stored or replicated", name));
}

// What becomes of the value of the message's key. The core reads it from a header.
struct ValueOption {
  std::string_view name;
  std::string_view header;
  std::string_view expected;
};
constexpr std::array<ValueOption, 3> kValueOptions = {
    {{"if", core::kValueIfHeader, "absent, any or the id of a message"},
     {"add", core::kValueAddHeader, "a whole number"},
     {"ttl", core::kValueTtlHeader, "a duration such as 30s or 5m, up to 3650 days"}}};

bool IsValid(const v1::Header& header) {
  v1::Publish message;
  *message.add_headers() = header;
  const std::string bytes = message.SerializeAsString();
  wire::PublishView view;
  wire::PublishView::Parse(bytes, &view);
  return core::ValueChange::Of(view.headers).has_value();
}

// Replaces what the message has said before.
Status SetValueOption(const ValueOption& option, std::string_view text, v1::Publish& message) {
  v1::Header header;
  header.set_key(std::string(option.header));
  // A '+' in an address.
  if (text.starts_with(' ')) text.remove_prefix(1);
  header.set_value(std::string(text));
  if (!IsValid(header)) {
    return InvalidArgument(
        fmt::format("{} = \"{}\" is not {}", option.name, text, option.expected));
  }
  auto& headers = *message.mutable_headers();
  const auto before = std::find_if(headers.begin(), headers.end(), [&](const v1::Header& each) {
    return each.key() == option.header;
  });
  (before != headers.end() ? *before : *headers.Add()) = std::move(header);
  return {};
}

Status SetValueOptions(const Query& query, v1::Publish& message) {
  for (const ValueOption& option : kValueOptions) {
    const auto text = query.Find(option.name);
    if (!text) continue;
    if (Status status = SetValueOption(option, *text, message); !status.ok()) return status;
  }
  return {};
}

StatusOr<v1::Publish> ReadMessage(const Json& json) {
  if (!json.is_object()) return InvalidArgument("a message is an object with topic and payload");
  v1::Publish message;
  message.set_ack(v1::ACK_LEVEL_ACCEPTED);
  for (const auto& [name, value] : json.items()) {
    const auto text = [&value = value] {
      return value.is_string() ? value.get<std::string>() : value.dump();
    };
    if (name == "topic") {
      message.set_topic(text());
    } else if (name == "payload") {
      message.set_payload(text());
    } else if (name == "base64") {
      if (!absl::Base64Unescape(text(), message.mutable_payload())) {
        return InvalidArgument("the base64 field is not valid base64");
      }
    } else if (name == "key") {
      message.set_key(text());
    } else if (name == "ack") {
      const auto ack = AckOf(text());
      if (!ack.ok()) return ack.status();
      message.set_ack(*ack);
    } else if (name == "headers" && value.is_object()) {
      for (const auto& [key, header] : value.items()) {
        v1::Header& one = *message.add_headers();
        one.set_key(key);
        one.set_value(header.is_string() ? header.get<std::string>() : header.dump());
      }
    } else {
      const auto* const option =
          std::find_if(kValueOptions.begin(), kValueOptions.end(),
                       [&name = name](const auto& each) { return each.name == name; });
      if (option == kValueOptions.end()) {
        return InvalidArgument(
            fmt::format("unknown message field \"{}\"; the fields are topic, payload or base64, "
                        "key, if, add, ttl, headers and ack",
                        name));
      }
      if (Status status = SetValueOption(*option, text(), message); !status.ok()) return status;
    }
  }
  return message;
}

struct Messages {
  std::vector<v1::Publish> all{};
  // The client has sent a list, and gets one.
  bool is_list = false;
};

StatusOr<Messages> FromJson(std::string_view body) {
  const Json json = Json::parse(body, nullptr, /*allow_exceptions=*/false);
  if (json.is_discarded()) {
    return InvalidArgument(
        "the body is not JSON; to publish it as is, put the topic in the URL (/publish?topic=...)");
  }
  Messages messages{.is_list = json.is_array()};
  for (const Json& each : messages.is_list ? json : Json::array({json})) {
    auto message = ReadMessage(each);
    if (!message.ok()) return message.status();
    messages.all.push_back(*std::move(message));
  }
  if (messages.all.size() > kMessagesMax) {
    return InvalidArgument(fmt::format("a list has at most {} messages", kMessagesMax));
  }
  return messages;
}

StatusOr<Messages> Read(const Request& request, const Query& query) {
  const Status known = query.Check("publish", {"topic"}, {"ack", "key", "if", "add", "ttl"});
  if (!known.ok()) return known;
  const std::string_view type = request.Header("content-type");
  Messages messages;
  if (query.All("topic").size() > 1) {
    return InvalidArgument("publish takes one topic in the URL; send a list as JSON");
  }
  if (const auto topic = query.Find("topic")) {
    messages.all.emplace_back();
    messages.all.front().set_topic(std::string(*topic));
    messages.all.front().set_payload(request.body);
  } else if (type.starts_with("application/x-www-form-urlencoded") &&
             !request.body.starts_with('{') && !request.body.starts_with('[')) {
    const auto form = Query::Parse(request.body);
    if (!form.ok()) return form.status();
    if (!form->Has("topic")) {
      return InvalidArgument("specify the topic: /publish?topic=..., or topic=... in the form");
    }
    const Status taken =
        form->Check("a form", {}, {"topic", "payload", "key", "if", "add", "ttl", "ack"});
    if (!taken.ok()) return taken;
    const auto ack = AckOf(form->Find("ack").value_or("accepted"));
    if (!ack.ok()) return ack.status();
    v1::Publish& message = messages.all.emplace_back();
    message.set_topic(std::string(*form->Find("topic")));
    message.set_payload(std::string(form->Find("payload").value_or("")));
    message.set_key(std::string(form->Find("key").value_or("")));
    message.set_ack(*ack);
    if (Status status = SetValueOptions(*form, message); !status.ok()) return status;
  } else {
    auto read = FromJson(request.body);
    if (!read.ok()) return read.status();
    messages = *std::move(read);
  }
  for (v1::Publish& message : messages.all) {
    if (const auto key = query.Find("key")) message.set_key(std::string(*key));
    if (Status status = SetValueOptions(query, message); !status.ok()) return status;
    if (message.ack() == v1::ACK_LEVEL_NONE) message.set_ack(v1::ACK_LEVEL_ACCEPTED);
    if (!query.Has("ack")) continue;
    const auto ack = AckOf(*query.Find("ack"));
    if (!ack.ok()) return ack.status();
    message.set_ack(*ack);
  }
  return messages;
}

class JsonPublishing final : public Publishing {
 public:
  JsonPublishing(Asker& asker, bool is_list) : Publishing(asker), is_list_(is_list) {}

 private:
  Json ToJson(const core::PublishOutcome& outcome) const {
    if (!outcome.ok()) {
      Json json = {{"error", ErrorCodeName(outcome.error)}, {"text", TextOf(outcome.error)}};
      if (outcome.unknown) json["published"] = "unknown";
      if (outcome.position.epoch != 0) json["id"] = IdOf(outcome.position);
      return json;
    }
    Json json = {{"ack", kAcks[outcome.replicated ? 3
                               : outcome.stored   ? 2
                                                  : 1]},
                 {"subscribers", outcome.subscribers},
                 {"nodes", outcome.nodes}};
    if (outcome.position.epoch != 0) json["id"] = IdOf(outcome.position);
    if (outcome.sum) json["sum"] = *outcome.sum;
    return json;
  }
  void Answer(std::span<const core::PublishOutcome> outcomes) override {
    ErrorCode error = ErrorCode::kNone;
    Json all = Json::array();
    for (const core::PublishOutcome& outcome : outcomes) {
      if (error == ErrorCode::kNone) error = outcome.error;
      all.push_back(ToJson(outcome));
    }
    // With a failed condition comes the id of the value.
    const bool is_text = error != ErrorCode::kNone && error != ErrorCode::kConditionFailed;
    if (!is_list_ && is_text) {
      return asker().Answer(Response::Of(error, TextOf(error)));
    }
    asker().Answer({.status = StatusOf(error),
                    .type = "application/json",
                    .body = ToText(is_list_ ? all : all.front()) + "\n"});
  }

  const bool is_list_;
};

}  // namespace

std::unique_ptr<Exchange> Publish(Asker& asker, const Request& request, const Query& query) {
  const auto messages = Read(request, query);
  if (!messages.ok()) return Refuse(asker, 400, MessageOf(messages.status()));
  auto publishing = std::make_unique<JsonPublishing>(asker, messages->is_list);
  if (publishing->Take(messages->all)) return nullptr;
  return publishing;
}

}  // namespace belfry::frontend::web
