// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/moves/waiting_appends.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "broker/store/log/append_plan.h"

namespace belfry::replicas {
namespace {

// Sorts each producer's appends by sequence, within the positions that they occupy. Appends that
// were first sent to the log's previous place may have arrived after newer ones.
void PutInOrder(std::vector<core::Append>& appends) {
  std::map<std::string, std::vector<size_t>, std::less<>> places;
  for (size_t place = 0; place < appends.size(); ++place) {
    const core::Append& append = appends[place];
    if (!append.producer_id.empty()) places[append.producer_id].push_back(place);
  }
  for (const auto& [producer, taken] : places) {
    std::vector<core::Append> own;
    for (const size_t place : taken) own.push_back(std::move(appends[place]));
    std::stable_sort(own.begin(), own.end(), [](const core::Append& a, const core::Append& b) {
      return a.sequences.front().first < b.sequences.front().first;
    });
    for (size_t each = 0; each < taken.size(); ++each) appends[taken[each]] = std::move(own[each]);
  }
}

}  // namespace

Ref<const core::ReplayTopic> WaitingAppends::HandleOf(std::string_view topic) {
  return Ref<const core::ReplayTopic>::Adopt(
      new core::ReplayTopic(*this, std::string(topic), 0, 0));
}

void WaitingAppends::Append(core::Append append) {
  MutexLock lock(mutex_);
  const auto [place, is_first] = waiting_.try_emplace(append.topic->name());
  if (is_first) place->second.since = clock_.Now();
  place->second.appends.push_back(std::move(append));
  any_ = true;
}

void WaitingAppends::Retry() {
  // Hold the lock throughout, so that later appends cannot overtake the waiting ones.
  MutexLock lock(mutex_);
  const Instant now = clock_.Now();
  for (auto each = waiting_.begin(); each != waiting_.end();) {
    auto& [topic, waiting] = *each;
    const core::ReplayCatalog::Entry entry = catalog_.OpenWaited(topic);
    if (entry.error == ErrorCode::kOwnerAway && now - waiting.since < core::kArrivalPatience) {
      ++each;
      continue;
    }
    PutInOrder(waiting.appends);
    for (core::Append& append : waiting.appends) {
      if (entry.topic) {
        append.topic = entry.topic;
        if (entry.replicas != 1) append.rerouted = true;
        entry.topic->log().Append(std::move(append));
      } else {
        const bool is_live = entry.error == ErrorCode::kNone;
        store::RefuseAtOnce(append, is_live ? ErrorCode::kNoReplay : entry.error, listener_);
      }
    }
    each = waiting_.erase(each);
  }
  any_ = !waiting_.empty();
}

void WaitingAppends::Read(core::ReadRequest /*request*/,
                          std::function<void(core::ReadAnswer)> done) {
  done({.error = ErrorCode::kOwnerAway});
}

void WaitingAppends::Locate(Ref<const core::ReplayTopic> /*topic*/, core::Landmark /*landmark*/,
                            std::function<void(ErrorCode, core::Offset)> done) {
  done(ErrorCode::kOwnerAway, 0);
}

}  // namespace belfry::replicas
