// SPDX-License-Identifier: Apache-2.0
//
// Lets the shards of a lagging follower catch up a few at a time. A leader sends entries only after
// a response, so the pacer delays the responses of the shards that wait for their turn. To Raft,
// that is a slow network, and it works with leaders of any version.
//
// A lagging follower acknowledges only entries that are committed already, so no commit waits for a
// delayed response.
//
// Threads: Confined to the thread that drives MultiRaft.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "broker/replicas/raft/raft_core.h"

namespace belfry::replicas {

class CatchUpPacer {
 public:
  using Send = std::function<void(GroupId group, MemberId to, std::string_view message)>;

  // A turn ends after this many ticks if no append has come.
  static constexpr int kTurnTicks = 2;

  CatchUpPacer(size_t turns_max, Send send) : turns_max_(turns_max), send_(std::move(send)) {}

  // Sends a lagging follower's response now, or in its shard's turn. Sends a keep-alive only in the
  // place of a delayed response.
  void Pace(GroupId group, const RaftOutput::Message& message);
  // Ends the shard's turn and drops its delayed responses, because it has caught up or is gone.
  void Forget(GroupId group);
  void Tick();
  bool idle() const { return turns_.empty(); }

 private:
  struct Response {
    MemberId to = 0;
    std::string bytes{};
  };
  // The latest of each kind supersedes the earlier ones.
  struct Waiting {
    GroupId group = 0;
    std::optional<Response> to_append{};
    std::optional<Response> to_heartbeat{};
  };

  std::deque<Waiting>::iterator Find(GroupId group);
  void GiveTurns();

  const size_t turns_max_;
  const Send send_;
  // The shards that expect entries, and the ticks for which they have.
  std::map<GroupId, int> turns_;
  std::deque<Waiting> waiting_;
};

}  // namespace belfry::replicas
