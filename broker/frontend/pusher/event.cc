// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/event.h"

#include <fmt/format.h>

#include <utility>

#include "broker/frontend/pusher/channel.h"
#include "broker/frontend/pusher/json.h"
#include "common/json_string.h"
#include "common/topic/topic.h"
#include "net/http/websocket.h"

namespace belfry::frontend::pusher {
namespace {

using belfry::http::Unescaped;

// Up to the value of "data".
std::string BeginFrame(std::string_view name, std::string_view channel, size_t data_bytes) {
  std::string text;
  text.reserve(name.size() + channel.size() + data_bytes + data_bytes / 4 + 48);
  text += R"({"event":)";
  AppendJsonString(name, text);
  if (!channel.empty()) AppendJsonString(channel, text += R"(,"channel":)");
  return std::move(text += R"(,"data":)");
}

}  // namespace

bool IsReservedName(std::string_view name) {
  return name.starts_with("pusher:") || name.starts_with("pusher_internal:");
}

std::string SystemFrame(std::string_view name, std::string_view channel, std::string_view data) {
  std::string text = BeginFrame(name, channel, data.size());
  AppendJsonString(data, text);
  return belfry::http::WebSocket::FrameOf(text += '}');
}

std::string GapFrame(std::string_view name, std::string_view channel, std::string_view cause,
                     std::string_view count) {
  const std::optional<ChannelType> type = ChannelType::Of(channel);
  // The Java client would try to decrypt anything else.
  if (type && type->kind == ChannelType::Kind::kEncrypted) return SystemFrame(name, channel, "{}");
  return SystemFrame(name, channel, fmt::format(R"({{"cause":"{}","count":{}}})", cause, count));
}

EventHeaders::EventHeaders(const wire::MessageView& message) {
  message.headers.ForEach([this](const wire::HeaderView& header) {
    if (!IsUtf8(header.value)) return;
    if (header.key == kEventHeader) name = header.value;
    if (header.key == kExceptHeader) except = header.value;
    if (header.key == kUserHeader) user = header.value;
  });
}

Event Event::Of(const wire::MessageView& message) {
  const std::optional<TopicParts> parts = PartsOf(message.topic);
  if (!parts) return {};
  if (parts->area == Area::kControl) return {Kind::kTerminate};
  const std::string channel =
      fmt::format("{}{}", parts->area == Area::kUsers ? kUserChannelPrefix : "", parts->rest);
  const EventHeaders headers(message);
  Event event = {.except = std::string(headers.except), .time_unix_us = message.time_unix_us};
  if (!IsUtf8(message.payload)) {
    event.kind = Kind::kNotText;
    event.bytes = rpc::SharedBytes::Of(GapFrame(kGapEvent, channel, "not-utf8", "1"));
    return event;
  }
  const bool of_client = parts->area == Area::kClient;
  std::string_view name = headers.name;
  if (of_client && !name.starts_with(kClientEventPrefix)) name = "client-message";
  if (name.empty() || IsReservedName(name)) name = "message";
  if (!name.starts_with("pusher") && !name.starts_with(kClientEventPrefix)) {
    event.kind = Kind::kCounted;
  }
  std::string text = BeginFrame(name, channel, message.payload.size());
  // A client's data goes on as the JSON that it was.
  if (of_client && json::JsonText::Parse(message.payload).ok()) {
    text += message.payload;
  } else if (Unescaped::IsWorthIt(message.payload)) {
    event.unescaped = Unescaped::Append(message.payload, &AppendJsonEscaped, text += '"');
    text += '"';
  } else {
    AppendJsonString(message.payload, text);
  }
  if (of_client && !headers.user.empty()) AppendJsonString(headers.user, text += R"(,"user_id":)");
  const size_t growth = event.unescaped ? Unescaped::GrowthOf(message.payload) : 0;
  event.bytes =
      rpc::SharedBytes::Of(belfry::http::WebSocket::FrameOf(text += '}', growth, event.unescaped));
  return event;
}

Event Event::Of(const core::Record& record) {
  wire::MessageView message;
  return wire::MessageView::Parse(record.bytes(), &message) ? Of(message) : Event();
}

}  // namespace belfry::frontend::pusher
