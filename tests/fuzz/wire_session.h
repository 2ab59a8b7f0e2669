// SPDX-License-Identifier: Apache-2.0
//
// One Session stream of a hand-driven broker, as its client sees it: frames in, frames out, without
// a connection.
//
// Lifecycle: ends with Break or HalfClose, at the latest when it goes. Threads: Confined to the
// target. Ownership: the broker outlives it.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/frontend/grpc/session_stream.h"
#include "tests/support/api_context.h"
#include "tests/support/fake_call.h"

namespace belfry::test {

class WireSession {
 public:
  explicit WireSession(core::Broker& broker, std::string principal = "")
      : call_(Timers()),
        log_(broker.clock(), observability::LogLevel::kInfo, observability::LogFormat::kText,
             lines_.Writer()),
        api_{Logins(), log_, broker.clock(), {&broker}} {
    // Nobody here sends signs of life.
    context_.heartbeat = Duration(0);
    call_.set_principal(std::move(principal));
    stream_ = std::make_unique<frontend::grpc::SessionStream>(context_, call_);
  }
  ~WireSession() { Break(); }

  static v1::ClientFrame HelloFrame(std::string client_id) {
    v1::ClientFrame frame;
    frame.mutable_hello()->set_min_version(1);
    frame.mutable_hello()->set_max_version(1);
    frame.mutable_hello()->set_client_id(std::move(client_id));
    return frame;
  }

  void Send(const v1::ClientFrame& frame) { SendBytes(frame.SerializeAsString()); }
  void SendBytes(std::string_view frame) { stream_->OnMessage(frame); }
  std::vector<v1::ServerFrame> Take() { return call_.Take<v1::ServerFrame>(); }
  // The broker has ended the stream.
  bool ended() const { return call_.status().has_value(); }

  void HalfClose() { stream_->OnHalfClose(); }
  // The connection is gone; the session may wait for its client.
  void Break() {
    if (stream_ != nullptr) stream_->OnClosed(Unavailable("the connection is lost"));
    stream_.reset();
  }

 private:
  // Its timers never run.
  static reactor::Reactor& Timers() {
    static ManualClock clock;
    static reactor::Reactor reactor(0, clock);
    return reactor;
  }

  // Never destroyed: a session that waits for its client keeps its login beyond the stream.
  static auth::Authenticator& Logins() {
    static ManualClock clock;
    static auto* const api = new ApiContext(clock, {});
    return api->authenticator;
  }

  FakeCall call_;
  observability::LogLines lines_;
  observability::Log log_;
  api::Context api_;
  frontend::grpc::ServiceContext context_{api_};
  std::unique_ptr<frontend::grpc::SessionStream> stream_;
};

}  // namespace belfry::test
