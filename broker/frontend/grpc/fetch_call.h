// SPDX-License-Identifier: Apache-2.0
//
// Broker.Fetch: the history of one topic (core/history.h) as a stream of MessageBatch.
//
// Threads: Confined to the call's reactor. Ownership: by the connection, as every CallHandler.
#pragma once

#include <optional>
#include <span>

#include "belfry/v1/broker.pb.h"
#include "broker/core/history.h"
#include "broker/frontend/grpc/service_context.h"
#include "net/rpc/call.h"

namespace belfry::frontend::grpc {

class FetchCall final : public rpc::CallHandler, private core::History::Reader {
 public:
  FetchCall(const ServiceContext& context, const v1::FetchRequest& request, rpc::Call& call);

  void OnMessage(std::string_view) override {}
  void OnHalfClose() override {}
  void OnWritable() override {
    if (history_) history_->ReadOn();
  }
  void OnClosed(const Status&) override { history_.reset(); }

 private:
  void Begin(const v1::FetchRequest& request);
  bool writable() const override { return call_.writable(); }
  void OnChunk(const Ref<const core::RecordBatch>& chunk) override;
  void OnRecords(std::span<const core::Parcel> records) override;
  bool OnValues(const core::RecordBatch& chunk, std::span<const core::Offset> offsets) override;
  void OnRemoved(const core::ReplayTopic& topic, core::Offset through,
                 const std::optional<core::Gap>& gap) override;
  void OnCount(uint64_t values) override;
  void OnNoLog() override;
  void OnEnd(ErrorCode error) override;

  rpc::Call& call_;
  api::Caller caller_;
  const std::string topic_;
  // Null: the request was refused, or the call is over.
  std::unique_ptr<core::History> history_;
};

}  // namespace belfry::frontend::grpc
