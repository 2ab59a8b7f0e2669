// SPDX-License-Identifier: Apache-2.0
//
// The state that a node announces for its relay of redis.upstream. See peer::v1::RelayState.
//
// Threads: a value.
#pragma once

namespace belfry::cluster {

struct RelayState {
  bool chosen = false;
  bool working = false;
  bool upstream_away = false;
};

}  // namespace belfry::cluster
