// SPDX-License-Identifier: Apache-2.0
#include "broker/store/rocks/table_check.h"

#include <fmt/format.h>

#include <cstring>
#include <filesystem>
#include <fstream>
#include <string_view>

#include "common/wire/wire_reader.h"

namespace belfry::store {
namespace {

constexpr uint64_t kTableMagic = 0x88e241b785f4cff7;
// The kind of checksum, two places of up to 20 bytes each, the format's version, the magic.
constexpr size_t kFooterBytes = 1 + 40 + 4 + 8;
// From 6 on the two places are something else. What version it cannot read, RocksDB says itself.
constexpr uint32_t kVersionMax = 5;
// The kind of compression and the checksum behind each block.
constexpr size_t kBlockTrailerBytes = 5;

template <class Number>
bool ReadAt(std::ifstream& file, uint64_t offset, Number* number) {
  file.seekg(static_cast<std::streamoff>(offset));
  return static_cast<bool>(file.read(reinterpret_cast<char*>(number), sizeof *number));
}

bool IsDamaged(const std::filesystem::path& path) {
  std::ifstream file(path, std::ios::binary | std::ios::ate);
  const auto size = static_cast<uint64_t>(file.tellg());
  char footer[kFooterBytes];
  uint64_t magic = 0;
  if (!file || size < kFooterBytes || !ReadAt(file, size - kFooterBytes, &footer)) return false;
  std::memcpy(&magic, footer + kFooterBytes - sizeof magic, sizeof magic);
  uint32_t version = 0;
  std::memcpy(&version, footer + kFooterBytes - sizeof magic - sizeof version, sizeof version);
  uint64_t metaindex = 0;
  wire::WireReader places(std::string_view(footer + 1, kFooterBytes - 1));
  const bool whole =
      magic == kTableMagic && version <= kVersionMax && places.ReadVarint(&metaindex);
  uint32_t restarts = 0;
  // A place that cannot be is found by RocksDB.
  if (!whole || metaindex < kBlockTrailerBytes + sizeof restarts || metaindex > size ||
      !ReadAt(file, metaindex - kBlockTrailerBytes - sizeof restarts, &restarts)) {
    return false;
  }
  return restarts != 1;
}

}  // namespace

Status CheckTables(const std::string& folder) {
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(folder, error)) {
    if (entry.path().extension() != ".sst" || !IsDamaged(entry.path())) continue;
    return DataLoss(fmt::format("the properties of {} are damaged", entry.path().string()));
  }
  return {};
}

}  // namespace belfry::store
