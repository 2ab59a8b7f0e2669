// SPDX-License-Identifier: Apache-2.0
//
// A base class for the sinks of the broker's internal sessions (Broker::OpenInternal). Passes each
// delivered record to OnRecord, and ignores all other events by default.
//
// Threads: Confined to the session's reactor.
#pragma once

#include <cstdint>
#include <span>

#include "broker/core/session/session_sink.h"

namespace belfry::groups {

class InternalSink : public core::SessionSink {
 protected:
  virtual void OnRecord(Ref<const core::Record> record) = 0;

  bool writable() const override { return true; }
  bool takes_results() const override { return true; }
  void SendSubscribeResults(std::span<const core::SubscribeResult> /*results*/) override {}
  void SendPublishResults(const core::PublishResults& /*results*/) override {}
  void SendDeliver(uint32_t /*lane*/, std::span<const core::Parcel> parcels) override {
    core::ForEachRecord(parcels, [this](const core::Record& record) {
      OnRecord(Ref<const core::Record>::Share(record));
    });
  }
  void SendChunk(uint32_t /*lane*/, const Ref<const core::RecordBatch>& /*chunk*/) override {}
  void SendAttached(uint32_t /*lane*/, const core::TopicAttached& /*attached*/) override {}
  void SendGap(uint32_t /*lane*/, const core::Gap& /*gap*/) override {}
  void SendHeartbeat() override {}
  void SendGoAway(ErrorCode /*reason*/, uint32_t /*after_ms*/) override {}
  void SendNotice(ErrorCode /*code*/, uint32_t /*lane*/) override {}
  void Close(ErrorCode /*reason*/) override {}
};

}  // namespace belfry::groups
