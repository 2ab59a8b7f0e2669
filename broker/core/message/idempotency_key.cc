// SPDX-License-Identifier: Apache-2.0
#include "broker/core/message/idempotency_key.h"

#include <fmt/format.h>
#include <openssl/sha.h>

#include <cstring>
#include <iterator>

namespace belfry::core {
namespace {

using Name = IdempotencyKey::Name;

Name DigestOf(const fmt::memory_buffer& text) {
  std::array<uint8_t, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const uint8_t*>(text.data()), text.size(), digest.data());
  Name name;
  std::memcpy(name.data(), digest.data(), name.size());
  return name;
}

void AddField(std::string_view field, fmt::memory_buffer& text) {
  fmt::format_to(std::back_inserter(text), "{}:{}", field.size(), field);
}

// The key without the message's number, if it has one.
std::string_view GivenKeyOf(const wire::PublishView& publish) {
  const std::string_view key = publish.idempotency_key;
  return publish.idempotency_occurrence == 0 ? key : key.substr(0, key.rfind(':'));
}

// The text of NameOf begins with a digit, so no user's key has such a name.
Name DerivedNameOf(std::string_view user, const wire::PublishView& publish, uint64_t occurrence) {
  fmt::memory_buffer text;
  fmt::format_to(std::back_inserter(text), "#{}#", occurrence);
  AddField(user, text);
  AddField(GivenKeyOf(publish), text);
  text.append(IdempotencyKey::ContentOf(publish));
  return DigestOf(text);
}

}  // namespace

Name IdempotencyKey::NameOf(std::string_view user, std::string_view key) {
  fmt::memory_buffer text;
  AddField(user, text);
  text.append(key);
  return DigestOf(text);
}

Name IdempotencyKey::ContentOf(const wire::PublishView& publish) {
  fmt::memory_buffer text;
  for (const std::string_view field : {publish.topic, publish.key, publish.payload}) {
    AddField(field, text);
  }
  publish.headers.ForEach([&text](const wire::HeaderView& header) {
    if (header.key == "traceparent" || header.key == "tracestate") return;
    AddField(header.key, text);
    AddField(header.value, text);
  });
  return DigestOf(text);
}

bool IdempotencyKey::IsValid(const wire::PublishView& publish) {
  if (!publish.restored_key.empty()) {
    return wire::RestoredKey::Decode(publish.restored_key).has_value();
  }
  const std::string_view key = GivenKeyOf(publish);
  return !key.empty() && key.size() <= kIdempotencyKeyBytesMax;
}

IdempotencyKey IdempotencyKey::Of(std::string_view user, const wire::PublishView& publish) {
  if (const auto restored = wire::RestoredKey::Decode(publish.restored_key)) {
    return {.name = restored->name, .is_chosen = restored->is_chosen != 0, .restored = restored};
  }
  const Name given = NameOf(user, publish.idempotency_key);
  if (publish.idempotency_occurrence != 0) {
    return {.name = DerivedNameOf(user, publish, publish.idempotency_occurrence), .alias = given};
  }
  IdempotencyKey key = {.name = given, .is_chosen = true};
  if (publish.may_repeat_series) key.alias = DerivedNameOf(user, publish, 1);
  return key;
}

}  // namespace belfry::core
