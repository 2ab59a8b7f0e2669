// SPDX-License-Identifier: Apache-2.0
#include "broker/core/message/idempotency_key.h"

#include <fmt/format.h>
#include <openssl/sha.h>

#include <cstring>
#include <iterator>

namespace belfry::core {

IdempotencyKey::Name IdempotencyKey::NameOf(std::string_view user, std::string_view key) {
  fmt::memory_buffer text;
  fmt::format_to(std::back_inserter(text), "{}:{}{}", user.size(), user, key);
  std::array<uint8_t, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const uint8_t*>(text.data()), text.size(), digest.data());
  Name name;
  std::memcpy(name.data(), digest.data(), name.size());
  return name;
}

}  // namespace belfry::core
