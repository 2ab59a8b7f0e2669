// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/json.h"

#include <string_view>
#include <utility>

#include "broker/api/subscriber.h"
#include "broker/core/message/message_id.h"
#include "common/base64.h"
#include "common/headers.h"
#include "common/json_string.h"
#include "common/message_id.h"
#include "common/topic/topic.h"

namespace belfry::frontend::web {

using Json = nlohmann::json;

Unescaped AppendJson(const wire::MessageView& message, const core::Position& position,
                     std::string& out, Json fields) {
  Json json = std::move(fields);
  json["topic"] = message.topic;
  json["time"] = message.time_unix_us / 1000;
  if (position.epoch != 0) json["id"] = IdOf(position);
  if (!message.key.empty()) json["key"] = message.key;
  if (!message.publisher.empty()) json["publisher"] = message.publisher;
  std::optional<std::string_view> origin;
  message.headers.ForEach([&](const wire::HeaderView& header) {
    json["headers"][std::string(header.key)] = header.value;
    if (header.key == kOriginHeader && !origin) origin = header.value;
  });
  if (position.epoch != 0) {
    json["uid"] = MessageUid(
        message.topic, MessageOrigin(message.time_unix_us, position.offset, origin.value_or("")));
  }
  if (!IsUtf8(message.payload)) {
    json["base64"] = Base64(message.payload);
  } else if (!Unescaped::IsWorthIt(message.payload)) {
    json["payload"] = message.payload;
  } else {
    (out += ToText(json)).back() = ',';
    const Unescaped payload =
        Unescaped::Append(message.payload, &AppendJsonEscaped, out += R"("payload":")");
    out += "\"}";
    return payload;
  }
  out += ToText(json);
  return {};
}

Json JsonOf(const core::Gap& gap) {
  Json topics = Json::array();
  for (const core::TopicGap& lost : gap.topics) {
    topics.push_back({{"topic", lost.topic}, {"count", lost.count}});
  }
  return {{"cause", api::NameOf(gap.cause)},
          {"count", gap.count_known ? Json(gap.count) : Json()},
          {"topics", std::move(topics)}};
}

std::string ToText(const Json& json) {
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace belfry::frontend::web
