// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/json_messages.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "broker/frontend/web/message_fields.h"
#include "broker/json/json_text.h"

namespace belfry::frontend::web {
namespace {

using json::JsonText;

Status BrokenString() {
  return InvalidArgument("a JSON string has half of a surrogate pair, which UTF-8 cannot hold");
}

// In the order of their names; of two with one name, the last counts.
Status AddHeaders(JsonText object, size_t bytes_max, v1::Publish& message) {
  // PHP writes an empty map as a list.
  if (!object.is_object() && object.bytes() != "[]") {
    return InvalidArgument("headers is an object, as in {\"lang\": \"en\"}");
  }
  std::map<std::string, std::string> headers;
  size_t bytes = 0;
  Status status;
  object.ForEachMember([&](JsonText name, JsonText value) {
    if (value.is_null()) return true;
    std::optional<std::string> key = name.Text();
    std::optional<std::string> text = value.Text();
    if (!key || !text) {
      status = BrokenString();
      return false;
    }
    const auto [header, is_new] = headers.try_emplace(*std::move(key));
    bytes += (is_new ? header->first.size() : 0) + text->size() - header->second.size();
    header->second = *std::move(text);
    return bytes <= bytes_max;
  });
  for (auto& [key, text] : headers) {
    v1::Header& header = *message.add_headers();
    header.set_key(key);
    header.set_value(std::move(text));
  }
  return status;
}

using JsonFields = std::map<std::string, JsonText, std::less<>>;

// Those that are given. Of two with one name, the last counts.
StatusOr<JsonFields> FieldsOf(JsonText object) {
  JsonFields fields;
  Status status;
  object.ForEachMember([&](JsonText written, JsonText value) {
    const std::string name = written.Text().value_or(std::string(written.bytes()));
    if (!IsMessageField(name) && name != "base64" && name != "headers") {
      status = InvalidArgument(
          fmt::format("unknown message field \"{}\"; the fields are topic, payload or base64, "
                      "key, if, add, ttl, headers, ack and idempotency_key",
                      name));
      return false;
    }
    fields.erase(name);
    if (!value.is_null() || name == "payload") fields.emplace(name, value);
    return true;
  });
  if (!status.ok()) return status;
  // Serializers write null for the one of the two that is not used.
  const auto payload = fields.find("payload");
  if (payload != fields.end() && payload->second.is_null() && fields.contains("base64")) {
    fields.erase(payload);
  }
  return fields;
}

Status SetField(std::string_view name, JsonText value, size_t headers_bytes_max,
                v1::Publish& message) {
  if (name == "headers") return AddHeaders(value, headers_bytes_max, message);
  std::optional<std::string> text = value.Text();
  if (!text) return BrokenString();
  if (name != "base64") return SetMessageField(name, *std::move(text), message);
  if (absl::Base64Unescape(*text, message.mutable_payload())) return {};
  return InvalidArgument("the base64 field is not valid base64");
}

Status AddMessage(JsonText object, size_t headers_bytes_max, Messages& messages) {
  if (!object.is_object()) return InvalidArgument("a message is an object with topic and payload");
  if (messages.all.size() == Messages::kCountMax) {
    return InvalidArgument(fmt::format("a list has at most {} messages", Messages::kCountMax));
  }
  const StatusOr<JsonFields> fields = FieldsOf(object);
  if (!fields.ok()) return fields.status();
  v1::Publish& message = messages.all.emplace_back();
  for (const auto& [name, value] : *fields) {
    if (Status set = SetField(name, value, headers_bytes_max, message); !set.ok()) return set;
  }
  return {};
}

}  // namespace

StatusOr<Messages> ReadJsonMessages(std::string_view body, size_t headers_bytes_max,
                                    const std::function<Status(size_t)>& admit) {
  const StatusOr<JsonText> json = JsonText::Parse(body);
  if (!json.ok()) {
    return InvalidArgument(fmt::format(
        "the body {}; to publish it as is, put the topic in the URL (/publish?topic=...)",
        MessageOf(json.status())));
  }
  Messages messages{.is_list = json->is_array()};
  Status status;
  const auto add = [&](JsonText each) {
    // A v1::Header and its two strings.
    constexpr size_t kHeaderOverheadBytes = 128;
    status = AddMessage(each, headers_bytes_max, messages);
    if (status.ok() && admit) {
      const size_t headers = messages.all.back().headers().size();
      status = admit(each.bytes().size() + headers * kHeaderOverheadBytes);
    }
    return status.ok();
  };
  if (messages.is_list) {
    json->ForEachElement(add);
  } else {
    add(*json);
  }
  if (!status.ok()) return status;
  return messages;
}

}  // namespace belfry::frontend::web
