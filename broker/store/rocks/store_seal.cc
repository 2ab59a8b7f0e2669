// SPDX-License-Identifier: Apache-2.0
#include "broker/store/rocks/store_seal.h"

#include <xxhash.h>

#include <utility>

#include "broker/store/files/store_bytes.h"

namespace belfry::store {

uint64_t SealHash(std::string_view bytes, uint64_t seed) {
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

std::string Seal(std::string_view key, std::string row) {
  PutNumber(row, SealHash(row, SealHash(key)));
  return row;
}

std::optional<std::string_view> Unseal(std::string_view key, std::string_view value) {
  if (value.size() < sizeof(uint64_t)) return std::nullopt;
  const std::string_view row = value.substr(0, value.size() - sizeof(uint64_t));
  BytesReader checksum(value.substr(row.size()));
  if (checksum.Take<uint64_t>() != SealHash(row, SealHash(key))) return std::nullopt;
  return row;
}

}  // namespace belfry::store
