// SPDX-License-Identifier: Apache-2.0
//
// Where the sessions of one reactor live: what they need of its broker, and the lists in which they
// enter themselves.
//
// Threads: Confined to its reactor. Ownership: by Sessions; owns no session.
#pragma once

#include <absl/container/btree_map.h>

#include <functional>
#include <vector>

#include "broker/core/message/parcel.h"
#include "broker/core/node/broker_context.h"
#include "broker/core/node/session_directory.h"
#include "broker/core/publishing/ingress.h"
#include "broker/core/replay/replay_lanes.h"
#include "broker/core/routing/router.h"
#include "broker/core/session/departures.h"
#include "broker/core/session/leftovers.h"
#include "broker/core/session/live_lane.h"
#include "broker/core/session/session_names.h"

namespace belfry::core {

class Session;

struct SessionHost {
  BrokerContext& context;
  Router& router;
  Ingress& ingress;
  ReplayLanes& replay_lanes;
  LaneBounds lane_bounds;
  Leftovers leftovers{context, router};

  // All that live here, parked ones included, in no order.
  std::vector<Session*> sessions{};
  // Those that have a number, and are not over.
  absl::btree_map<SessionId, Session*> by_id{};
  SessionNames by_name{};
  Departures departures{};
  // With something to do at the end of this turn, and those of which the turn has come. Null: gone.
  std::vector<Session*> touched{};
  std::vector<Session*> flushing{};
  // Of a frame that is being made; kept for its capacity.
  std::vector<Parcel> scratch{};
  // Writes the sinks' output to their sockets, in the midst of a large flush. If it returns false,
  // the other sessions wait for the next turn, which it has requested. Unset: nothing is written.
  std::function<bool()> write_out{};
  // Delivered since the last flush ended, or since write_out.
  size_t unwritten_bytes = 0;
};

}  // namespace belfry::core
