// SPDX-License-Identifier: Apache-2.0
//
// Hands committed messages on, in commit order: finds who wants them in the interest table, gives
// the records to each reactor (and peer) concerned, and the outcomes to the reactors that wait for
// them. A node has one for all its logs; a topic has one log, so all sessions see it in one order.
//
//     MessageLog ─▶ OnCommits ─▶ InterestTable ─▶ Destination of each reactor ─▶ Broker::Receive
//                              └▶ control lane ─▶ Broker::OnSettled
//
// Threads: OnCommits and BeginCommits are Thread-safe. OnCommits waits for a reactor whose inbox is
// full; whatever else it was given has gone its way by then, and commits that other threads hand on
// go on beside it. Ownership: node and destinations outlive it, and it outlives the logs.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "broker/core/node/destination.h"
#include "broker/core/node/node.h"
#include "broker/core/publishing/append_waiter.h"
#include "broker/core/replay/message_log.h"
#include "common/mutex.h"

namespace belfry::core {

class CommitDispatcher final : public CommitListener {
 public:
  explicit CommitDispatcher(Node& node) : node_(node) { node_.commits = this; }
  ~CommitDispatcher() { node_.commits = nullptr; }
  CommitDispatcher(const CommitDispatcher&) = delete;
  CommitDispatcher& operator=(const CommitDispatcher&) = delete;

  // Before the first commit. It is offered to from the threads of all logs, and calls back on any
  // but theirs.
  void Connect(DestinationId id, Destination& destination);

  void OnCommits(std::vector<Commit> commits) override;
  std::function<void()> BeginCommits(std::vector<Commit> commits) override;
  void AwaitDelivery(const std::function<void()>& done) override;
  void OnDeleted(const std::string& topic) override;
  // Sends the marker behind the records of all commits that have begun. Thread-safe; never waits.
  void SendMarker(Ref<const Marker> marker, DestinationSet destinations);

 private:
  // The commits between two markers share it, until they have handed their records on.
  struct Period {
    Period() = default;
    ~Period();
    Period(const Period&) = delete;
    Period& operator=(const Period&) = delete;

    std::function<void()> on_end;
    // Keeps the periods in order.
    std::shared_ptr<Period> next;
  };
  // What one OnCommits has for a destination.
  struct Way {
    std::vector<RoutedParcel> records{};
    size_t taken = 0;
    std::vector<SettledAppend> settled{};
  };

  void Take(Commit& commit, std::vector<Way>& ways) const;
  // Waits for destinations that have not taken all.
  void Finish(std::vector<Way>& ways) const;

  Node& node_;
  std::vector<Destination*> destinations_;
  Mutex mutex_;
  std::shared_ptr<Period> period_ BELFRY_GUARDED_BY(mutex_) = std::make_shared<Period>();
};

}  // namespace belfry::core
