// SPDX-License-Identifier: Apache-2.0
//
// Converts gaps from the wire format to the public types.
// Threads: Thread-safe, pure functions.
#pragma once

#include "belfry/message.h"
#include "belfry/v1/broker.pb.h"

namespace belfry::client {

inline GapCause GapCauseFromWire(v1::GapCause cause) {
  switch (cause) {
    case v1::GAP_CAUSE_OVERFLOW:
      return GapCause::kOverflow;
    case v1::GAP_CAUSE_RECONNECT:
      return GapCause::kReconnect;
    case v1::GAP_CAUSE_PEER_LINK:
      return GapCause::kPeerLink;
    case v1::GAP_CAUSE_RETENTION:
      return GapCause::kRetention;
    case v1::GAP_CAUSE_MEMORY:
      return GapCause::kMemory;
    case v1::GAP_CAUSE_TOPIC_RESET:
      return GapCause::kTopicReset;
    case v1::GAP_CAUSE_DAMAGED:
      return GapCause::kDamaged;
    default:
      return GapCause::kUnknown;
  }
}

inline Gap GapFromWire(const v1::Gap& wire) {
  Gap gap;
  gap.cause = GapCauseFromWire(wire.cause());
  if (wire.count_known()) gap.count = wire.count();
  for (const v1::TopicGap& topic : wire.topics()) {
    gap.topics.push_back(TopicGap{topic.topic(), topic.count(), topic.epoch(), topic.from_offset(),
                                  topic.to_offset()});
  }
  gap.shared = gap.topics.empty();
  return gap;
}

}  // namespace belfry::client
