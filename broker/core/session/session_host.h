// SPDX-License-Identifier: Apache-2.0
//
// The environment of one reactor's sessions: the parts of the broker that they use, and the lists
// in which they register themselves.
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

  // All sessions of this reactor, including parked ones, in no particular order.
  std::vector<Session*> sessions{};
  // The sessions that have an id and have not ended.
  absl::btree_map<SessionId, Session*> by_id{};
  SessionNames by_name{};
  Departures departures{};
  // The sessions to flush at the end of this turn, and the sessions being flushed now. An entry is
  // null if its session is gone.
  std::vector<Session*> touched{};
  std::vector<Session*> flushing{};
  // Holds the parcels of the frame being built. Reused to avoid allocations.
  std::vector<Parcel> scratch{};
  // Writes the sinks' output to their sockets during a large flush. If it returns false, the
  // remaining sessions wait for the next turn, which it has requested. If unset, nothing is
  // written.
  std::function<bool()> write_out{};
  // The bytes delivered since the last flush ended, or since the last write_out.
  size_t unwritten_bytes = 0;
};

}  // namespace belfry::core
