// SPDX-License-Identifier: Apache-2.0
#include "broker/core/session/session_replay.h"

#include <utility>

namespace belfry::core {

ReplayLane& SessionReplay::Add(ReplayLanes& lanes, ReplayLane::Owner& owner, OverflowPolicy policy,
                               uint32_t subscription_id, FilterView filter, ReplayStart start) {
  const uint32_t id = next_id_++;
  std::unique_ptr<ReplayLane>& lane = lanes_[id];
  lane = std::make_unique<ReplayLane>(lanes, owner, id, policy, subscription_id, filter,
                                      std::move(start));
  return *lane;
}

void SessionReplay::Remove(uint32_t lane) { lanes_.erase(lane); }

std::optional<SessionReplay::Sent> SessionReplay::SendNext(SentFrames& sent, SessionSink& sink,
                                                           std::vector<Parcel>& scratch) {
  while (!ready_.empty()) {
    const uint32_t id = ready_.front();
    ready_.pop_front();
    const auto found = lanes_.find(id);
    if (found == lanes_.end()) continue;
    ReplayLane& lane = *found->second;
    lane.set_noted(false);
    if (!lane.ready()) {
      // The lane's queue was dropped.
      lane.Pump();
      continue;
    }
    const Sent done = SendFrame(lane, sent, sink, scratch);
    if (lane.ready()) lane.NoteReady();
    lane.Pump();
    return done;
  }
  return std::nullopt;
}

SessionReplay::Sent SessionReplay::SendFrame(ReplayLane& lane, SentFrames& sent, SessionSink& sink,
                                             std::vector<Parcel>& scratch) {
  std::optional<ReplayLane::Item> item = lane.TakeNext(&scratch);
  if (!item) {
    const size_t messages = scratch.size();
    sent.SendDeliver(sink, lane.id(), scratch);
    return {.messages = messages};
  }
  if (const auto* chunk = std::get_if<Ref<const RecordBatch>>(&*item)) {
    sent.SendChunk(sink, lane.id(), *chunk);
    return {.messages = (*chunk)->count()};
  }
  if (const auto* attached = std::get_if<TopicAttached>(&*item)) {
    sent.SendAttached(sink, lane.id(), *attached);
    return {};
  }
  sent.SendGap(sink, lane.id(), std::get<Gap>(*std::move(item)));
  return {.gaps = 1};
}

void SessionReplay::PumpAll() {
  for (const auto& [id, lane] : lanes_) lane->Pump();
}

}  // namespace belfry::core
