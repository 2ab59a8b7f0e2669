// SPDX-License-Identifier: Apache-2.0
//
// Admin.ListDeadLetters: asks the consumer group for the offsets of its waiting dead letters, and
// reads those messages with the caller's permissions, at the caller's pace.
//
// Threads: Confined to the call's reactor. Ownership: owned by the connection, as every
// CallHandler.
#pragma once

#include <memory>
#include <optional>

#include "broker/api/caller.h"
#include "broker/core/history.h"
#include "broker/frontend/grpc/service_context.h"
#include "broker/groups/group_call.h"
#include "broker/groups/offset_ranges.h"
#include "net/rpc/call.h"

namespace belfry::frontend::grpc {

class DeadLetterList final : public rpc::CallHandler, private core::History::Reader {
 public:
  DeadLetterList(const ServiceContext& context, const v1::ListDeadLettersRequest& request,
                 rpc::Call& call);

  void OnMessage(std::string_view /*message*/) override {}
  void OnHalfClose() override {}
  void OnWritable() override;
  void OnClosed(const Status& how) override;

 private:
  bool writable() const override { return call_.writable(); }
  void OnChunk(const Ref<const core::RecordBatch>& chunk) override;
  void OnRecords(std::span<const core::Parcel> /*records*/) override {}
  void OnRemoved(const core::ReplayTopic& /*topic*/, core::Offset /*through*/,
                 const std::optional<core::Gap>& /*gap*/) override {}
  void OnNoLog() override { call_.Finish(Status()); }
  void OnEnd(ErrorCode error) override;

  void OnReply(const v1::GroupReply& reply);
  // Reads the next ranges of offsets, several at once if they are close together.
  void ReadOn();

  rpc::Call& call_;
  api::Caller caller_;
  std::optional<groups::GroupCall> group_call_;
  v1::GroupStatus group_;
  core::Epoch epoch_ = 0;
  groups::OffsetRanges waiting_;
  // The dead letters before this offset have been listed, or are being read.
  core::Offset next_ = 0;
  std::unique_ptr<core::History> history_;
  // Null once the call is closed.
  std::shared_ptr<DeadLetterList*> self_ = std::make_shared<DeadLetterList*>(this);
};

}  // namespace belfry::frontend::grpc
