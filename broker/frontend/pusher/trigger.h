// SPDX-License-Identifier: Apache-2.0
//
// Parses the events in the body of POST /events or /batch_events. All are checked before any is
// published.
//
// Threads: values and pure functions. Errors: INVALID_ARGUMENT, or OUT_OF_RANGE for too many
// events.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/frontend/pusher/channel_facts.h"
#include "common/status.h"

namespace belfry::frontend::pusher {

struct Trigger {
  std::string name;
  std::string data;
  // Valid channel names, sorted and without duplicates.
  std::vector<std::string> channels;
  // The id of the socket that is excluded from the event.
  std::string except;
  ChannelFacts::Wanted info;
};

StatusOr<std::vector<Trigger>> ReadTriggers(std::string_view body, bool is_batch);

}  // namespace belfry::frontend::pusher
