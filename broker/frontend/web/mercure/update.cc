// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/mercure/update.h"

#include <absl/strings/str_join.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "broker/frontend/web/mercure/hub.h"
#include "common/fnv1a.h"
#include "common/random_id.h"
#include "common/topic/mercure_subscriptions.h"
#include "common/topic/topic.h"

namespace belfry::frontend::web::mercure {
namespace {

constexpr size_t kTopicsMax = 100;
// Together, since each message names all.
constexpr size_t kTopicBytesMax = 24 << 10;

Status CheckTopic(std::string_view topic, size_t bytes_max) {
  if (topic == "*") return InvalidArgument("\"*\" matches all topics; specify a single topic");
  if (IsHubTopic(topic) || topic.starts_with(kSubscriptionsTopics)) {
    return InvalidArgument(fmt::format("{} is reserved for the hub; choose another topic", topic));
  }
  return ValidateTopic(topic, bytes_max);
}

Status CheckWord(std::string_view name, std::string_view value) {
  if (IsPlainText(value)) return {};
  return InvalidArgument(fmt::format("{} has control characters, or is not UTF-8", name));
}

}  // namespace

bool IsOwnType(std::string_view type) {
  constexpr std::array<std::string_view, 5> kTypes = {"base64", "gap", "mercure", "refused",
                                                      "subscribed"};
  return std::find(kTypes.begin(), kTypes.end(), type) != kTypes.end();
}

std::string HiddenName(std::string_view topic) { return fmt::format("\t{:016x}", Fnv1a(topic)); }

StatusOr<Update> Update::Read(const Query& form, size_t topic_bytes_max) {
  Update update;
  size_t bytes = 0;
  for (const std::string_view topic : form.All("topic")) {
    if (Status status = CheckTopic(topic, topic_bytes_max); !status.ok()) return status;
    if (std::find(update.topics.begin(), update.topics.end(), topic) != update.topics.end())
      continue;
    update.topics.emplace_back(topic);
    bytes += topic.size() + 1;
    if (update.topics.size() <= kTopicsMax && bytes <= kTopicBytesMax) continue;
    return MakeStatus(StatusCode::kOutOfRange,
                      fmt::format("an update has at most {} topics, with a total of {} bytes",
                                  kTopicsMax, kTopicBytesMax));
  }
  if (update.topics.empty()) return InvalidArgument("specify the topic: topic=... in the form");
  const auto take = [&form](std::string_view name) {
    return std::string(form.Find(name).value_or(""));
  };
  update.data = take("data");
  update.is_private = form.Has("private");
  update.type = take("type");
  update.retry = take("retry");
  update.id = take("id");
  for (const auto& [name, value] : {std::pair("type", &update.type), std::pair("id", &update.id)}) {
    if (Status status = CheckWord(name, *value); !status.ok()) return status;
  }
  if (IsOwnType(update.type)) {
    return InvalidArgument(fmt::format("the type {} is reserved for the hub", update.type));
  }
  if (update.id.starts_with('#') || update.id == "earliest") {
    return InvalidArgument("id must not be earliest or start with #");
  }
  if (update.retry.find_first_not_of("0123456789") != std::string::npos) {
    return InvalidArgument("retry is not a number of milliseconds");
  }
  return update;
}

size_t Update::bytes() const {
  size_t each = data.size() + type.size() + retry.size() + id.size();
  for (const std::string& topic : topics) each += topic.size() + 1;
  return each * topics.size();
}

std::vector<v1::Publish> Update::Messages() const {
  v1::Publish message;
  message.set_payload(data);
  message.set_ack(v1::ACK_LEVEL_ACCEPTED);
  const auto add = [&message](std::string_view name, const std::string& value) {
    if (value.empty()) return;
    v1::Header& header = *message.add_headers();
    header.set_key(std::string(name));
    header.set_value(value);
  };
  add(kTypeHeader, type);
  add(kRetryHeader, retry);
  add(kIdHeader, id);
  if (is_private && topics.size() > 1)
    add(kCopyHeader, fmt::format("{:016x}{:016x}", RandomId(), RandomId()));
  std::vector<v1::Publish> messages;
  for (const std::string& topic : topics) {
    v1::Publish& copy = messages.emplace_back(message);
    copy.set_topic(topic);
    if (topics.size() == 1) break;
    v1::Header& list = *copy.add_headers();
    list.set_key(std::string(kTopicsHeader));
    list.set_value(absl::StrJoin(topics, "\n", [&](std::string* out, const std::string& each) {
      *out += is_private && each != topic ? HiddenName(each) : each;
    }));
  }
  return messages;
}

}  // namespace belfry::frontend::web::mercure
