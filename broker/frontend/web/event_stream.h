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
// The response begins when all subscriptions are in force, so that its first id covers them all. A
// subscription whose node is away does not hold up the others for long.
//
// Threads: Confined to the client's reactor.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/api/members.h"
#include "broker/core/replay/replay_start.h"
#include "broker/core/routing/overflow_policy.h"
#include "broker/frontend/web/event_format.h"
#include "broker/frontend/web/exchange.h"
#include "broker/frontend/web/stream_id.h"
#include "common/topic/filter.h"

namespace belfry::frontend::web {

struct StreamRequest {
  struct Subscription {
    Filter filter;
    // None: live.
    std::optional<core::ReplayStart> start{};
  };

  std::vector<Subscription> subscriptions{};
  core::KeySelection keys{};
  core::OverflowPolicy overflow = core::OverflowPolicy::kDropOldest;
  // The starts are Belfry's choice, not the client's: a subscription whose logs cannot be read
  // becomes live.
  bool may_be_live = false;
  // An event "caught-up" follows the stored messages.
  bool wants_caught_up = false;
  // None: the client has no id.
  std::optional<Resume> resume{};
  // Appended to each position: together they are the id of an event.
  std::string id_end{};
  std::unique_ptr<EventFormat> format{};
  // A stream with members begins when they have joined and all its subscriptions are in force. So a
  // list that the client then reads has its own members, and it misses no later change.
  std::vector<api::Members::Member> members{};

  std::vector<Filter> Filters() const;
};

// The id after which the client wants to continue. Empty: it has none.
std::string_view LastEventId(const Request& request, const Query& query);

// Answers with a stream that ends at once. Browsers come back after that, but not after an error
// status.
void SendElsewhere(Asker& asker, ErrorCode why);

// Null: it was answered at once.
std::unique_ptr<Exchange> BeginEvents(Asker& asker, StreamRequest request);

}  // namespace belfry::frontend::web
