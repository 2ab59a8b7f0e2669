// SPDX-License-Identifier: Apache-2.0
//
// The checksum of a row of a store: over its key and itself, so that a flipped bit is found as well
// as a row that stands where another belongs.
//
// Threads: Immutable; functions of their arguments. Errors: Unseal gives none for a row that is not
// what was sealed under this key.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace belfry::store {

uint64_t SealHash(std::string_view bytes, uint64_t seed = 0);
std::string Seal(std::string_view key, std::string row);
std::optional<std::string_view> Unseal(std::string_view key, std::string_view value);

}  // namespace belfry::store
