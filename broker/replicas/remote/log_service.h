// SPDX-License-Identifier: Apache-2.0
//
// Answers what one node asks of this node's own logs (LogRequests is the other end): another node,
// or this one for logs of groups that it leads. It appends as a publisher of this node does, and
// reads as a subscriber does; a few reads at a time, and none while the asker does not take what
// there is. A long list goes out part by part, as it is taken.
//
// Threads: Confined to the mesh; logs answer on threads of their own, and each answer is posted to
// reactor 0. Ownership: the mesh; broker, catalog and asker outlive it. Fails: OnRequest, by a
// status for which the connection is to be closed.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/log_sharing.h"
#include "broker/core/broker.h"
#include "broker/core/publishing/append_waiter.h"
#include "broker/core/replay/replay_catalog.h"
#include "common/status.h"
#include "common/topic/filter.h"

namespace belfry::replicas {

class LogService final : public cluster::LogServer {
 public:
  // `broker` is that of reactor 0, `own` the catalog of this node's logs alone.
  LogService(core::Broker& broker, core::ReplayCatalog& own, Asker& asker);
  ~LogService() override;
  LogService(const LogService&) = delete;
  LogService& operator=(const LogService&) = delete;

  Status OnRequest(std::string_view message) override;
  // The same for an append of this node's own publishers. `route`: without `copies`.
  void Append(uint64_t id, core::Append append, core::ReplayCatalog::Route route);
  // Of this node's own requests. For those of another one, its connection is read or not.
  bool takes_requests() const { return takes_requests_; }
  void SetTakesRequests(bool takes) override { takes_requests_ = takes; }
  void EndTurn() override;

 private:
  // Waits for the outcome of one append.
  class Appending;
  struct Listed {
    uint64_t id = 0;
    core::ReplayCatalog::Listing listing{};
    uint32_t parts_told = 0;
    size_t topics_told = 0;
  };

  Status OnAppend(const peer::v1::LogsRequest& request);
  // The topic is live by now, and the sender did not know that yet.
  void PassOn(uint64_t id, const core::Append& append);
  void OnSettled(uint64_t id, const core::SettledAppend& settled);
  void Read(uint64_t id, const peer::v1::LogRead& read);
  void Locate(uint64_t id, const peer::v1::LogLocate& locate);
  Status List(uint64_t id, const peer::v1::LogList& list);
  void Delete(uint64_t id, const peer::v1::LogDeletion& deletion);
  ErrorCode WhyNotListed(uint64_t id, const Filter& filter) const;
  void OnListed(uint64_t id, const Filter& filter, const core::ReplayCatalog::Listing& listing);
  // Of the first of lists_, which is gone with its last part.
  peer::v1::LogsAnswer NextPart();
  // What is here of the topic. kOwnerAway: another node has it, or this one does not know yet that
  // its log has moved here.
  core::ReplayCatalog::Entry Find(uint64_t id, const std::string& topic) const;
  // The same, without a log of another epoch. Take the error and the log from one call, because the
  // log may move between two.
  core::ReplayCatalog::Entry Find(uint64_t id, const std::string& topic, core::Epoch epoch) const;
  void Refuse(uint64_t id, ErrorCode error);
  void Answer(uint64_t id, peer::v1::LogsAnswer& answer);
  // Runs it on reactor 0 if this is still there: function(LogService&, what was answered…).
  template <class Function>
  auto AtHome(Function function);

  core::Broker& broker_;
  core::ReplayCatalog& own_;
  Asker& asker_;
  bool takes_requests_ = false;
  // By the request.
  absl::flat_hash_map<uint64_t, std::unique_ptr<Appending>> appending_;
  std::deque<std::pair<uint64_t, peer::v1::LogRead>> reads_;
  size_t reading_ = 0;
  std::deque<peer::v1::LogsAnswer> answers_;
  std::deque<Listed> lists_;
  // An answer that comes when this is gone finds out by it.
  const std::shared_ptr<LogService*> self_ = std::make_shared<LogService*>(this);
};

}  // namespace belfry::replicas
