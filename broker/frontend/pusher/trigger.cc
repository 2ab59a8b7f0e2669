// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/trigger.h"

#include <algorithm>
#include <utility>

#include "broker/frontend/pusher/event.h"
#include "broker/frontend/pusher/json.h"
#include "common/topic/topic.h"

namespace belfry::frontend::pusher {
namespace {

constexpr size_t kTriggerChannelsMax = 100;
constexpr size_t kBatchEventsMax = 1000;

Status ReadChannels(const Fields& event, bool is_batch, std::vector<std::string>& channels) {
  const std::optional<json::JsonText> list = is_batch ? std::nullopt : event.Find("channels");
  if (!list) {
    channels.push_back(event.Text("channel"));
  } else {
    list->ForEachElement([&](json::JsonText element) {
      channels.push_back(element.Text().value_or(""));
      return channels.size() <= kTriggerChannelsMax;
    });
  }
  if (channels.empty() || channels.size() > kTriggerChannelsMax) {
    return InvalidArgument("channels must be a list of 1 to 100 names");
  }
  const auto is_name = [](const std::string& name) { return ChannelType::Of(name).has_value(); };
  if (!std::ranges::all_of(channels, is_name)) return InvalidArgument(kChannelNameRule);
  std::ranges::sort(channels);
  channels.erase(std::unique(channels.begin(), channels.end()), channels.end());
  return {};
}

StatusOr<Trigger> ReadTrigger(const Fields& event, bool is_batch) {
  Trigger trigger;
  trigger.name = event.Text("name");
  if (trigger.name.empty() || trigger.name.size() > kNameBytesMax || !IsUtf8(trigger.name)) {
    return InvalidArgument("an event needs a name of 1 to 200 characters");
  }
  if (IsReservedName(trigger.name)) {
    return InvalidArgument("event names that start with pusher: or pusher_internal: are reserved");
  }
  const std::optional<json::JsonText> data = event.Find("data");
  std::optional<std::string> text = data ? data->Text() : std::nullopt;
  if (!text || !IsUtf8(*text)) return InvalidArgument("an event needs data, as a string of UTF-8");
  trigger.data = *std::move(text);
  trigger.except = event.Text("socket_id");
  if (trigger.except.size() > kSocketIdBytesMax ||
      trigger.except.find_first_not_of("0123456789.") != std::string::npos) {
    return InvalidArgument("socket_id must be two numbers and a dot");
  }
  const auto info = ChannelFacts::Wanted::Parse(event.Text("info"));
  if (!info.ok()) return info.status();
  trigger.info = *info;
  if (Status read = ReadChannels(event, is_batch, trigger.channels); !read.ok()) return read;
  return trigger;
}

}  // namespace

StatusOr<std::vector<Trigger>> ReadTriggers(std::string_view body, bool is_batch) {
  const Fields fields = Fields::Parse(body);
  if (!fields.is_object()) return InvalidArgument("the body must be a JSON object");
  std::vector<Trigger> triggers;
  Status status;
  const auto read = [&](const Fields& event) {
    StatusOr<Trigger> trigger = ReadTrigger(event, is_batch);
    status = triggers.size() < kBatchEventsMax
                 ? trigger.status()
                 : MakeStatus(StatusCode::kOutOfRange, "a batch has at most 1000 events");
    if (status.ok()) triggers.push_back(*std::move(trigger));
    return status.ok();
  };
  const std::optional<json::JsonText> batch = fields.Find("batch");
  if (!is_batch) {
    read(fields);
  } else if (batch && batch->is_array()) {
    batch->ForEachElement([&](json::JsonText event) { return read(Fields(event)); });
  } else {
    return InvalidArgument("batch must be a list of events");
  }
  if (!status.ok()) return status;
  return triggers;
}

}  // namespace belfry::frontend::pusher
