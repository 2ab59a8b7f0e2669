// SPDX-License-Identifier: Apache-2.0
#include "broker/store/log/forgotten_logs.h"

#include <algorithm>
#include <utility>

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

std::vector<uint32_t> ForgottenLogs::Add(std::string_view topic, const Cell& lost) {
  std::vector<uint32_t> changed;
  const MutexLock lock(mutex_);
  for (size_t size = 0; size <= topic.size(); ++size) {
    if (size != 0 && size != topic.size() && topic[size - 1] != '.') continue;
    const uint32_t number = CellOf(topic.substr(0, size));
    if (Raise(number, lost)) changed.push_back(number);
  }
  return changed;
}

ForgottenLogs::Cell ForgottenLogs::LastOf(FilterView filter) const {
  return cell(CellOf(PrefixOf(filter)));
}

ForgottenLogs::Cell ForgottenLogs::cell(uint32_t number) const {
  const MutexLock lock(mutex_);
  return number < cells_.size() ? cells_[number] : Cell();
}

void ForgottenLogs::Load(uint32_t number, const Cell& lost) {
  const MutexLock lock(mutex_);
  if (number < kShortPrefixCells + kOtherCells) Raise(number, lost);
}

bool ForgottenLogs::Raise(uint32_t number, const Cell& lost) {
  cells_.resize(kShortPrefixCells + kOtherCells);
  Cell& cell = cells_[number];
  const auto raise = [](uint64_t& to, uint64_t value) {
    return std::exchange(to, std::max(to, value)) < value;
  };
  bool changed = raise(cell.last.commit, lost.last.commit);
  changed = raise(cell.last.time_unix_us, lost.last.time_unix_us) || changed;
  return raise(cell.since, lost.since) || changed;
}

}  // namespace belfry::store
