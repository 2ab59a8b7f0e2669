// SPDX-License-Identifier: Apache-2.0
//
// Broker.Session: one bidirectional stream of one client process, between rpc::Call and
// core::Session. Frames in become operations of the session; what the session sends becomes frames
// out.
//
//     OnMessage → Hello → (Welcome) → subscribe | unsubscribe | publish | ping | … → Goodbye
//
// A Hello that resumes a session of another reactor moves the whole connection there first. A
// proxy's connection has other calls, and stays: then a stream on that reactor serves the call
// through a relay.
// The same goes for a Hello that claims a standby, which then waits until that is released.
// When the stream breaks, the session is parked for its client to come back.
//
// Reading stops while the stream's output is full, the reactor's intake is closed or the session is
// backlogged, so that back-pressure reaches the client.
//
// Threads: Confined to the call's reactor. Ownership: by the connection, as every CallHandler.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "belfry/v1/broker.pb.h"
#include "broker/core/session/session.h"
#include "broker/core/session/session_sink.h"
#include "broker/frontend/grpc/home_region.h"
#include "broker/frontend/grpc/service_context.h"
#include "net/reactor/timer.h"
#include "net/rpc/call.h"

namespace belfry::frontend::grpc {

class SessionStream final : public rpc::CallHandler, public core::SessionSink, public core::Intake {
 public:
  SessionStream(const ServiceContext& context, rpc::Call& call);
  ~SessionStream() override;

  // rpc::CallHandler
  void OnMessage(std::string_view message) override;
  void OnHalfClose() override;
  void OnWritable() override;
  void OnMoved() override;
  void OnClosed(const Status& how) override;

  // core::SessionSink
  bool writable() const override { return !ended_ && call_.writable(); }
  void SendSubscribeResults(std::span<const core::SubscribeResult> results) override;
  void SendPublishResults(const core::PublishResults& results) override;
  void SendDeliver(uint32_t lane, std::span<const core::Parcel> parcels) override;
  void SendChunk(uint32_t lane, const Ref<const core::RecordBatch>& chunk) override;
  void SendAttached(uint32_t lane, const core::TopicAttached& attached) override;
  void SendGap(uint32_t lane, const core::Gap& gap) override;
  void SendHeartbeat() override;
  void OnPublishesSettled() override { UpdateReading(); }
  void OnEndpointsChanged() override;
  void SendGoAway(ErrorCode reason, uint32_t after_ms) override;
  void SendAwayTo(ErrorCode reason, const std::string& address) override;
  void SendNotice(ErrorCode code, uint32_t lane) override;
  void Close(ErrorCode reason) override;
  std::unique_ptr<core::Session> Yield() override;

  // core::Intake
  void OnIntake(bool open) override;

 private:
  void OnHello(const v1::Hello& hello);
  static std::string LibraryOf(const v1::Hello& hello);
  Status CheckHello(const v1::Hello& hello) const;
  Status LogIn(const std::string& token);
  void OnPing(const v1::Ping& ping);
  v1::ServerFrame HeartbeatFrame();
  void OnAuth(const v1::Auth& auth);
  // 0: never.
  uint64_t LoginEndsMs() const;
  void BeginSession(const v1::Hello& hello);
  core::SessionDirectory::Client ClientOf(const v1::Hello& hello) const;
  // The session that the Hello asks for, if this reactor has it. Null with `*moving` set: it is on
  // another, and the connection or a relay is on its way there; or the Hello waits for its standby.
  std::unique_ptr<core::Session> Resume(const v1::Hello& hello, bool* moving);
  void MoveTo(core::DestinationId reactor, const v1::Hello& hello);
  // Returns true if the Hello has to wait for the release of its standby.
  bool AwaitStandby(const v1::Hello& hello, const core::SessionDirectory::Client& client);
  void SendWelcome(bool resumed);
  // Where clients reach the cluster, if it was not told since it has changed.
  template <class Frame>
  void TellEndpoints(Frame& frame);
  void OnFrame(const v1::ClientFrame& frame);
  // False: it was impossible, and the stream has ended.
  bool OnAcknowledged(uint64_t frames_through);
  void OnSubscribe(const v1::SubscribeBatch& batch);
  void OnPublish(std::string_view batch);
  void Send(const v1::ServerFrame& frame);
  void End(const Status& status);
  void LogDebug(std::string_view what, std::string_view reason) const;
  void UpdateReading();
  void CheckHome();

  const ServiceContext& context_;
  rpc::Call& call_;
  core::Broker* broker_;
  // Recreated when the connection moves to another reactor.
  std::optional<api::Caller> caller_;
  // From the Hello on, for the log.
  std::string client_id_;
  // Until the Hello.
  std::optional<reactor::Timer> hello_timer_;
  // While the connection moves to the reactor of the session that it resumes.
  std::optional<v1::Hello> moving_hello_;
  // While the Hello waits for its standby.
  std::shared_ptr<std::function<void()>> on_release_;
  // If another reactor serves the call. This stream has ended then.
  std::unique_ptr<rpc::CallHandler> relay_;
  // From the Hello on.
  std::unique_ptr<core::Session> session_;
  // While the client is outside its own region.
  std::optional<HomeRegion> home_;
  std::optional<reactor::Timer> home_timer_;
  // The version of the context's endpoints that the client knows.
  uint64_t endpoints_told_ = 0;
  const Instant began_;
  uint64_t received_bytes_ = 0;
  bool in_intake_ = false;
  bool intake_open_ = true;
  bool reading_ = true;
  bool ended_ = false;
  // By sequence: topics of refused publishes, until the client has their outcomes.
  absl::flat_hash_map<uint64_t, std::string> denied_topics_;
};

}  // namespace belfry::frontend::grpc
