// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/settings/open_commands.h"

#include <chrono>
#include <utility>

namespace belfry::replicas {
namespace {

// A gap between ticks that counts as a pause. Shorter than the time after which another node takes
// over as coordinator.
constexpr Duration kPause = std::chrono::milliseconds(1500);
constexpr Duration kBacklogRead = std::chrono::seconds(1);

}  // namespace

void OpenCommands::Tick(Duration now, uint64_t digest) {
  const uint64_t earlier = std::exchange(digest_, digest);
  if (now - std::exchange(ticked_at_, now).value_or(now) < kPause) {
    if (now - resumed_at_ >= kBacklogRead) before_pause_.reset();
    return;
  }
  resumed_at_ = now;
  before_pause_ = earlier;
  for (auto& [number, before] : open_) before = before.value_or(earlier);
}

uint64_t OpenCommands::Open(uint64_t incarnation) {
  constexpr uint64_t kSpread = 0x9e37'79b9'7f4a'7c15;
  return open_.emplace(incarnation * kSpread + ++opened_, before_pause_).first->first;
}

bool OpenCommands::IsWanted(uint64_t number, uint64_t digest) const {
  const auto found = open_.find(number);
  return found != open_.end() && found->second.value_or(digest) == digest;
}

}  // namespace belfry::replicas
