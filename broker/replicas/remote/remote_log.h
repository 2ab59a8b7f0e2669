// SPDX-License-Identifier: Apache-2.0
//
// The logs that another node keeps, behind the same seam as this node's own: appends go there and
// their outcomes come back, readers get its messages. Committed messages come as all that the node
// publishes does, by its link.
//
//     any reactor ─ Append, Read, Locate ─▶ LogRequests on reactor 0 ══▶ LogService of the owner
//
// What a handle (ReplayTopic) of such a log says is as of the last answer about it. Handles for
// publishers know no epoch: they are good for appends alone.
//
// Threads: Thread-safe but where it says "mesh". Ownership: node and clock outlive it, and it its
// handles, and functions that wait on reactor 0. Errors: kOwnerAway and kOwnerLost, see
// LogRequests; kStoreBusy while more than `kAppendBytesMax` wait for outcomes.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "broker/core/node/node.h"
#include "broker/core/publishing/append_waiter.h"
#include "broker/core/replay/message_log.h"
#include "broker/core/replay/replay_catalog.h"
#include "broker/replicas/remote/log_requests.h"
#include "common/clock.h"
#include "common/topic/filter.h"

namespace belfry::replicas {

// This node's copies of groups. Thread-safe.
class LocalCopies {
 public:
  using Done = std::function<void(std::optional<core::ReadAnswer>)>;
  // Reads history; `done` gets none if the copy lacks it. False: this node has no copy of the
  // group.
  virtual bool ReadCopy(uint32_t group, const core::ReadRequest& request, Done done) = 0;

 protected:
  ~LocalCopies() = default;
};

class RemoteLog final : public core::MessageLog {
 public:
  static constexpr size_t kAppendBytesMax = 64 << 20;

  // `group`: it is of a group of nodes, whose requests can be told from those of others by
  // GroupOf; 0: of one other node. `copies`, if any, are read before the leader is asked.
  RemoteLog(core::Node& node, const Clock& clock, Duration patience, uint32_t group = 0,
            LocalCopies* copies = nullptr)
      : node_(node),
        clock_(clock),
        group_(group),
        copies_(copies),
        requests_(patience, clock.Now(), /*moves=*/group != 0) {}

  // What another log was asked for, and this one has by now. On the mesh.
  void TakeOver(LogRequest request);

  static uint32_t GroupOf(uint64_t request) {
    return static_cast<uint32_t>(request >> kGroupShift);
  }

  void Append(core::Append append) override;
  void Read(core::ReadRequest request, std::function<void(core::ReadAnswer)> done) override;
  void Locate(Ref<const core::ReplayTopic> topic, core::Landmark landmark,
              std::function<void(ErrorCode, core::Offset)> done) override;
  bool far() const override { return requests_.far(); }
  // Only the other node knows.
  core::StorePosition committed() const override { return {}; }
  uint64_t StoreOf(const core::ReplayTopic& topic) const override { return topic.id(); }

  // For publishers.
  Ref<const core::ReplayTopic> HandleOf(std::string_view topic);
  // For readers: as another log, or this node's own, says now.
  Ref<const core::ReplayTopic> Adopt(const core::ReplayTopic& topic);
  // As ReplayCatalog::List, of that node's logs.
  void List(FilterView filter, const core::ReplayCatalog::Query& query,
            std::function<void(core::ReplayCatalog::Listing)> done);

  // As ReplayCatalog::Delete.
  void Delete(std::string_view topic, std::function<void(Status)> done);

  // Of the mesh, on reactor 0.
  LogRequests& requests() { return requests_; }

 private:
  static constexpr int kGroupShift = 48;

  void ReadThere(core::ReadRequest request, std::function<void(core::ReadAnswer)> done);
  uint64_t IdOf(uint64_t number) const;
  uint64_t NextId();
  void Add(LogRequest request);
  void Ask(LogRequest::Kind kind, peer::v1::LogsRequest request,
           std::function<void(const peer::v1::LogsAnswer&)> done,
           Ref<const core::ReplayTopic> topic = {});
  // Hands the outcome to who waits for it.
  void Settle(const core::AppendOwner& owner, core::SettledAppend settled);
  Ref<const core::ReplayTopic> HandleOf(const peer::v1::LogListing::Log& log);
  core::ReadAnswer ReadOf(const core::ReadRequest& request, const peer::v1::LogChunk& chunk) const;

  core::Node& node_;
  const Clock& clock_;
  const uint32_t group_;
  LocalCopies* const copies_;
  std::atomic<size_t> append_bytes_{0};
  LogRequests requests_;
};

}  // namespace belfry::replicas
