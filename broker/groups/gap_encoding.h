// SPDX-License-Identifier: Apache-2.0
//
// Converts a gap to and from an encoded belfry.v1.Gap, the form in GroupReply and StoredGroup.
//
// Threads: pure functions.
#pragma once

#include <optional>
#include <string>

#include "belfry/v1/broker.pb.h"
#include "broker/core/message/gap.h"

namespace belfry::groups {

inline std::string EncodeGap(const core::Gap& gap) {
  v1::Gap out;
  out.set_cause(static_cast<v1::GapCause>(gap.cause));
  out.set_count(gap.count);
  out.set_count_known(gap.count_known);
  for (const core::TopicGap& lost : gap.topics) {
    v1::TopicGap& topic = *out.add_topics();
    topic.set_topic(lost.topic);
    topic.set_count(lost.count);
    topic.set_epoch(lost.epoch);
    topic.set_from_offset(lost.from);
    topic.set_to_offset(lost.to);
  }
  return out.SerializeAsString();
}

// Returns nullopt if the bytes are malformed.
inline std::optional<core::Gap> DecodeGap(const std::string& bytes) {
  v1::Gap in;
  if (!in.ParseFromString(bytes)) return std::nullopt;
  core::Gap gap{static_cast<core::GapCause>(in.cause()), {}, in.count(), in.count_known()};
  for (const v1::TopicGap& lost : in.topics()) {
    gap.topics.push_back(
        {lost.topic(), lost.count(), lost.epoch(), lost.from_offset(), lost.to_offset()});
  }
  return gap;
}

}  // namespace belfry::groups
