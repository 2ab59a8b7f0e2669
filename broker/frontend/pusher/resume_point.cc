// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/resume_point.h"

#include <absl/strings/str_split.h>

#include "broker/core/message/message_id.h"

namespace belfry::frontend::pusher {
namespace {

constexpr std::string_view kAfterMark = "after:";

}  // namespace

std::string PositionText(const core::Position& next) { return core::IdOf(next); }

std::string PositionText(const std::vector<core::StorePosition>& as_of) {
  std::string text(kAfterMark);
  for (const core::StorePosition& store : as_of) {
    if (text.size() > kAfterMark.size()) text += ',';
    text += core::IdOf({store.store, store.sequence});
  }
  return text;
}

std::optional<core::ReplayStart> StartAt(std::string_view position, uint64_t events_since,
                                         const std::string& topic) {
  // More than a cluster has stores.
  constexpr size_t kStoresMax = 256;
  core::ReplayStart start = {.at = core::ReplayStart::At::kResume};
  if (!position.starts_with(kAfterMark)) {
    const std::optional<core::Position> told = core::ParseId(position);
    if (!told || told->offset + events_since < told->offset) return std::nullopt;
    start.topics.push_back({topic, {told->epoch, told->offset + events_since}});
    return start;
  }
  position.remove_prefix(kAfterMark.size());
  const absl::string_view stores(position.data(), position.size());
  for (const absl::string_view text : absl::StrSplit(stores, ',', absl::SkipEmpty())) {
    const std::optional<core::Position> store = core::ParseId({text.data(), text.size()});
    if (!store || start.others_after.size() == kStoresMax) return std::nullopt;
    start.others_after.push_back({store->epoch, store->offset});
  }
  // A position always comes before the first event.
  return events_since == 0 ? std::optional(start) : std::nullopt;
}

}  // namespace belfry::frontend::pusher
