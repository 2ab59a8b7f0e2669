// SPDX-License-Identifier: Apache-2.0
#include "broker/store/forgotten_logs.h"

#include <algorithm>

namespace belfry::store {
namespace {

// The cells are stored, so these numbers and the hash are part of the store's format. Short
// prefixes have cells of their own, because few of them exist and most filters have one.
constexpr uint32_t kShortPrefixCells = 1 << 10;
constexpr uint32_t kOtherCells = 1 << 14;

uint32_t CellOf(std::string_view text) {
  // FNV-1a.
  uint64_t hash = 0xcbf29ce484222325;
  for (const char byte : text) hash = (hash ^ static_cast<uint8_t>(byte)) * 0x100000001b3;
  const auto folded = static_cast<uint32_t>(hash ^ hash >> 32);
  const bool is_short = text.empty() || text.find('.') == text.size() - 1;
  return is_short ? folded % kShortPrefixCells : kShortPrefixCells + folded % kOtherCells;
}

}  // namespace

std::vector<uint32_t> ForgottenLogs::Add(std::string_view topic, const Stored& last) {
  std::vector<uint32_t> changed;
  const MutexLock lock(mutex_);
  for (size_t size = 0; size <= topic.size(); ++size) {
    if (size != 0 && size != topic.size() && topic[size - 1] != '.') continue;
    const uint32_t number = CellOf(topic.substr(0, size));
    if (Raise(number, last)) changed.push_back(number);
  }
  return changed;
}

ForgottenLogs::Stored ForgottenLogs::LastOf(FilterView filter) const {
  return cell(CellOf(PrefixOf(filter)));
}

ForgottenLogs::Stored ForgottenLogs::cell(uint32_t number) const {
  const MutexLock lock(mutex_);
  return number < cells_.size() ? cells_[number] : Stored();
}

void ForgottenLogs::Load(uint32_t number, const Stored& last) {
  const MutexLock lock(mutex_);
  if (number < kShortPrefixCells + kOtherCells) Raise(number, last);
}

bool ForgottenLogs::Raise(uint32_t number, const Stored& last) {
  cells_.resize(kShortPrefixCells + kOtherCells);
  Stored& cell = cells_[number];
  if (last.commit <= cell.commit && last.time_unix_us <= cell.time_unix_us) return false;
  cell = {std::max(cell.commit, last.commit), std::max(cell.time_unix_us, last.time_unix_us)};
  return true;
}

}  // namespace belfry::store
