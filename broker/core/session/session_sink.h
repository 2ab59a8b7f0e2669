// SPDX-License-Identifier: Apache-2.0
//
// What a protocol brings to a core::Session: the way out. The session decides what goes and in
// which order; the sink encodes it and knows when the wire is full.
//
// Threads: Confined to the session's reactor. Ownership: the sink outlives its session's attachment
// to it. No call of a sink calls back into the session before it returns, but for Close, Yield, and
// a plain call that ends itself (Session::Retire) in SendSubscribeResults or SendGoAway.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "broker/core/message/gap.h"
#include "broker/core/message/parcel.h"
#include "broker/core/publishing/publish.h"
#include "broker/core/replay/record_batch.h"
#include "broker/core/replay/replay_start.h"
#include "common/error_code.h"

namespace belfry::core {

class Session;

struct SubscribeResult {
  using Verdict = core::Verdict;
  uint32_t id = 0;
  Verdict verdict = Verdict::kNew;
  uint32_t lane = 0;
  ErrorCode error = ErrorCode::kNone;
  // Replay: what a resume sends back for topics without a position.
  std::vector<StorePosition> as_of{};
  // Replay: topics without replay may match, too.
  bool live_too = false;
  // Replay: of the logs that were there, the start takes all.
  bool nothing_left_out = false;
  // Replay: so many topics begin with the values of their keys.
  uint32_t topics_with_values = 0;
  // Replay: a gap comes before the messages of some topic.
  bool begins_with_gap = false;
};

class SessionSink {
 public:
  virtual ~SessionSink() = default;

  // False: the session keeps what it has in its lanes until Session::Touch after room has come.
  virtual bool writable() const = 0;
  // The same for results of subscriptions, for which messages may have to wait.
  virtual bool takes_results() const { return writable(); }
  // Whether the client can be told of a gap.
  virtual bool tells_gaps() const { return true; }

  // Numbered frames.
  virtual void SendSubscribeResults(std::span<const SubscribeResult> results) = 0;
  virtual void SendPublishResults(const PublishResults& results) = 0;
  virtual void SendDeliver(uint32_t lane, std::span<const Parcel> parcels) = 0;
  // A chunk of a log, of one topic.
  virtual void SendChunk(uint32_t lane, const Ref<const RecordBatch>& chunk) = 0;
  virtual void SendAttached(uint32_t lane, const TopicAttached& attached) = 0;
  virtual void SendGap(uint32_t lane, const Gap& gap) = 0;
  // Others.
  virtual void SendHeartbeat() = 0;
  // True: with ReadAhead::kLittle, not even one message is read.
  virtual bool is_full() const { return false; }
  // See Session::backlogged.
  virtual void OnPublishesSettled() {}
  // The nodes that serve clients have changed.
  virtual void OnEndpointsChanged() {}
  // Asked with each tick while Node::partitioned. True: the session ends with OWNER_AWAY.
  virtual bool LeavesPartition() { return false; }
  virtual void SendGoAway(ErrorCode reason, uint32_t after_ms) = 0;
  // The session can continue without a gap at the node with this address, if the client leaves now.
  virtual void SendAwayTo(ErrorCode reason, const std::string& /*address*/) { SendGoAway(reason, 0); }
  virtual void SendNotice(ErrorCode code, uint32_t lane) = 0;

  // The connection is over for this reason. The sink ends its stream soon; within the call it parks
  // the session (Broker::Park) if it may come back (HEARTBEAT_TIMEOUT), otherwise it retires it.
  virtual void Close(ErrorCode reason) = 0;
  // Another connection goes on with the session: the sink hands it over and ends its stream. Only
  // asked of sinks whose sessions have a resume token.
  virtual std::unique_ptr<Session> Yield();
};

}  // namespace belfry::core
