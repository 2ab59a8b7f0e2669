// SPDX-License-Identifier: Apache-2.0
//
// Broker.Subscribe: a server stream for scripts and other languages. It is a core::Session like any
// other, with fixed filters and MessageBatch on the wire. Its client says nothing after the
// request, so HTTP/2 keepalive finds dead ones; heartbeats and notices go to who has asked for
// them.
//
// Threads: Confined to the call's reactor. Ownership: by the connection, as every CallHandler.
#pragma once

#include <memory>

#include "belfry/v1/broker.pb.h"
#include "broker/core/session/session.h"
#include "broker/core/session/session_sink.h"
#include "broker/frontend/grpc/service_context.h"
#include "net/rpc/call.h"

namespace belfry::frontend::grpc {

class SubscribeStream final : public rpc::CallHandler, public core::SessionSink {
 public:
  SubscribeStream(const ServiceContext& context, const v1::SubscribeRequest& request,
                  rpc::Call& call);

  // rpc::CallHandler
  void OnMessage(std::string_view) override {}
  void OnHalfClose() override {}
  void OnWritable() override;
  void OnClosed(const Status& how) override;

  // core::SessionSink
  bool writable() const override { return !ended_ && call_.writable(); }
  void SendSubscribeResults(std::span<const core::SubscribeResult> results) override;
  void SendPublishResults(const core::PublishResults&) override {}
  void SendDeliver(uint32_t lane, std::span<const core::Parcel> parcels) override;
  void SendChunk(uint32_t, const Ref<const core::RecordBatch>& chunk) override;
  void SendAttached(uint32_t lane, const core::TopicAttached& attached) override;
  void SendGap(uint32_t lane, const core::Gap& gap) override;
  void SendHeartbeat() override;
  void SendNotice(ErrorCode code, uint32_t lane) override;
  // A plain call has no frame for it: it ends, and the caller's library opens another elsewhere.
  void SendGoAway(ErrorCode reason, uint32_t) override { End(reason); }
  void Close(ErrorCode reason) override;

 private:
  void End(ErrorCode reason);

  rpc::Call& call_;
  api::Caller caller_;
  const bool notices_;
  std::unique_ptr<core::Session> session_;
  bool ended_ = false;
};

}  // namespace belfry::frontend::grpc
