// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/message_fields.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/core/message/value_change.h"
#include "common/wire/header_block.h"

namespace belfry::frontend::web {
namespace {

Status SetAck(std::string_view name, v1::Publish& message) {
  const auto* const level = std::ranges::find(kAcks, name);
  if (level == kAcks.end()) {
    return InvalidArgument(
        fmt::format("ack = \"{}\" is invalid; use none, accepted, stored or replicated", name));
  }
  message.set_ack(static_cast<v1::AckLevel>(level - kAcks.begin()));
  return {};
}

// What becomes of the value of the message's key. The core reads it from a header.
struct ValueOption {
  std::string_view name;
  std::string_view header;
  std::string_view expected;
};
constexpr std::array<ValueOption, 3> kValueOptions = {
    {{"if", kValueIfHeader, "absent, any or the id of a message"},
     {"add", kValueAddHeader, "a whole number"},
     {"ttl", kValueTtlHeader, "a duration such as 30s or 5m, up to 3650 days"}}};

bool IsValid(const v1::Header& header) {
  wire::HeaderBlock headers;
  headers.Add(header.key(), header.value());
  return core::ValueChange::Of(headers.view()).has_value();
}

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

const ValueOption* FindValueOption(std::string_view name) {
  const auto* const option = std::ranges::find(kValueOptions, name, &ValueOption::name);
  return option == kValueOptions.end() ? nullptr : option;
}

}  // namespace

bool IsMessageField(std::string_view name) {
  return name == "topic" || name == "payload" || name == "key" || name == "ack" ||
         name == "idempotency_key" || FindValueOption(name) != nullptr;
}

Status SetMessageField(std::string_view name, std::string text, v1::Publish& message) {
  if (const ValueOption* option = FindValueOption(name)) {
    return SetValueOption(*option, text, message);
  }
  if (name == "ack") return SetAck(text, message);
  if (name == "topic") {
    message.set_topic(std::move(text));
  } else if (name == "payload") {
    message.set_payload(std::move(text));
  } else if (name == "idempotency_key") {
    if (text.empty()) return InvalidArgument("idempotency_key is empty; give a key, or omit it");
    message.set_idempotency_key(std::move(text));
  } else {
    message.set_key(std::move(text));
  }
  return {};
}

}  // namespace belfry::frontend::web
