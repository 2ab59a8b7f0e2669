// SPDX-License-Identifier: Apache-2.0
//
// A session that publishes to topics under "log.", and reads all of them from their beginning.
// Reports what it observes to a MessageTruth. The topics keep all their messages, so a gap or a new
// epoch is a loss. It also subscribes live, where a gap must precede each jump in the offsets.
//
// Lifecycle: ends with the process of its node. Threads: Confined to the broker's thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "broker/core/broker.h"
#include "tests/sim/hosts/message_truth.h"

namespace belfry::sim {

class HostClient final : private core::SessionSink {
 public:
  // Only clients that move use it.
  static constexpr const char* kLiveTopic = "live.all";

  // kPlain has no producer id and subscribes live, like a client of the Redis listener. It reports
  // only its outcomes and gaps.
  enum class Kind : uint8_t { kLibrary, kPlain };

  HostClient(core::Broker& broker, std::string name, MessageTruth& truth,
             Kind kind = Kind::kLibrary);

  // One batch.
  void Publish(const std::string& topic, size_t messages);
  void KeepAlive(Instant now) { session_.Heard(now); }

  // What this client still waits for; empty: nothing.
  std::string Lacks() const;
  // The error of the last publish that was not acknowledged, since the last call.
  ErrorCode TakeError() { return std::exchange(error_, ErrorCode::kNone); }

 private:
  void Fail(std::string_view what);
  void Read(std::string_view record, core::Offset offset);
  void ReadLive(const core::Record& record);

  bool writable() const override { return true; }
  void SendSubscribeResults(std::span<const core::SubscribeResult> results) override;
  void SendPublishResults(const core::PublishResults& results) override;
  void SendDeliver(uint32_t lane, std::span<const core::Parcel> parcels) override;
  void SendChunk(uint32_t lane, const Ref<const core::RecordBatch>& chunk) override;
  void SendAttached(uint32_t lane, const core::TopicAttached& attached) override;
  void SendGap(uint32_t lane, const core::Gap& gap) override;
  void SendHeartbeat() override {}
  // It stays with a node that is drained.
  void SendGoAway(ErrorCode, uint32_t) override {}
  void SendNotice(ErrorCode, uint32_t) override {}
  void Close(ErrorCode) override { Fail("loses its session"); }

  core::Broker& broker_;
  const std::string name_;
  const Kind kind_;
  MessageTruth& truth_;
  uint64_t last_ = 0;
  uint64_t abandoned_through_ = 0;
  // Sequences without an outcome.
  std::set<uint64_t> open_;
  ErrorCode error_ = ErrorCode::kNone;
  MessageTruth::Lengths read_;
  // The offsets that the live subscription expects, of topics without a gap since their last
  // message.
  MessageTruth::Lengths live_next_;
  core::Session session_;
};

}  // namespace belfry::sim
