// SPDX-License-Identifier: Apache-2.0
//
// The overview of the node or of its cluster, for however many look at it. What costs the reactors
// time is gathered only while somebody looks, at most once a second and a tenth of the time, and
// shared by all. What the node says of itself is as of each look, so that it is true also when a
// reactor hangs.
//
// Lifecycle: Stop, before the reactors or the stores do.
// Threads: Thread-safe. Look may wait for the gathering that is under way, but at most `patience`
// after its beginning: later ones get the lists from before. Ask does not wait.
// On a node with many topics, a client that polls gets the cached lists without waiting.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "belfry/v1/admin.pb.h"
#include "broker/frontend/admin/node_sources.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::frontend::admin {

class OverviewBoard {
 public:
  // As GatherLists.
  using Gather = std::function<void(const NodeSources&, std::function<void(v1::Overview)> done)>;

  // `share`: gathering may take one part in so many of the time. 1: it mostly waits for others.
  OverviewBoard(const NodeSources& sources, Gather gather,
                Duration patience = std::chrono::seconds(1), int share = 10)
      : sources_(sources), gather_(std::move(gather)), patience_(patience), share_(share) {}

  v1::Overview Look();
  // Calls back once, now or when the gathering that is under way has ended, on any thread.
  using Answer = std::function<void(v1::Overview)>;
  void Ask(Answer answer);
  // Waits for the gathering that is under way. From then on nothing is gathered.
  void Stop();

 private:
  // Begins to gather, if it is time for that.
  void Refresh();
  void OnGathered(v1::Overview lists);
  // The latest lists, with the node's status of this moment.
  v1::Overview Compose();

  const NodeSources& sources_;
  const Gather gather_;
  const Duration patience_;
  const int share_;
  const SystemClock waiting_clock_;  // condition variables wait in real time

  Mutex mutex_;
  Condition gathered_;
  bool gathering_ BELFRY_GUARDED_BY(mutex_) = false;
  bool stopped_ BELFRY_GUARDED_BY(mutex_) = false;
  Instant began_ BELFRY_GUARDED_BY(mutex_);
  Instant patient_until_ BELFRY_GUARDED_BY(mutex_);
  // The next gathering.
  Instant due_ BELFRY_GUARDED_BY(mutex_);
  // None: not yet.
  std::shared_ptr<const v1::Overview> lists_ BELFRY_GUARDED_BY(mutex_);
  Instant lists_made_ BELFRY_GUARDED_BY(mutex_);
  // For the gathering that is under way.
  std::vector<Answer> waiting_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::frontend::admin
