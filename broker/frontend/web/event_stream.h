// SPDX-License-Identifier: Apache-2.0
//
// A session whose messages go out as server-sent events:
//
//     retry: 2173                  spreads clients that reconnect at the same time
//     id: 5bd32507f0d9c4b-41       where to continue; sent back as Last-Event-ID
//     event: subscribed
//     data: {}
//
//     id: 5bd32507f0d9c4b-42
//     data: the payload            one line for each of its own
//
//     event: gap                   messages were lost here
//     data: {"cause":"reconnect","count":null,"topics":[]}
//
// Threads: Confined to the client's reactor.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/replay/replay_start.h"
#include "broker/core/routing/overflow_policy.h"
#include "broker/frontend/web/event_format.h"
#include "broker/frontend/web/exchange.h"
#include "broker/frontend/web/stream_members.h"
#include "common/topic/filter.h"

namespace belfry::frontend::web {

struct StreamRequest {
  struct Subscription {
    Filter filter;
    // None: live.
    std::optional<core::ReplayStart> start{};
  };
  enum class Arrival : uint8_t {
    kNew,
    kBack,  // each start is where the client was
    kLost,  // the last id of the client is unknown here: the stream begins with a gap
  };

  std::vector<Subscription> subscriptions{};
  core::KeySelection keys{};
  core::OverflowPolicy overflow = core::OverflowPolicy::kDropOldest;
  Arrival arrival = Arrival::kNew;
  // Appended to each position: together they are the id of an event.
  std::string id_end{};
  std::unique_ptr<EventFormat> format{};
  // A stream with members begins when they have joined and all its subscriptions are in force. So a
  // list that the client then reads has its own members, and it misses no later change.
  std::vector<StreamMembers::Member> members{};

  std::vector<Filter> Filters() const;
};

// Null: it was answered at once.
std::unique_ptr<Exchange> BeginEvents(Asker& asker, StreamRequest request);

}  // namespace belfry::frontend::web
