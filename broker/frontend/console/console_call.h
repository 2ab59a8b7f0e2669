// SPDX-License-Identifier: Apache-2.0
//
// One request of the console as a call of a gRPC method. The method's own handler serves it on a
// reactor of the broker, with its login gate; this end stays on the listener's reactor.
//
//     HTTP request ─▶ ConsoleCall ═ RelayCall ═▶ handler
//     JSON lines  ◀─ RowWriter  ◀═══════════════╛
//
// The last line is {"end":{"more":false}}, or {"error":{"code":"NOT_FOUND","text":"..."}}. An error
// before any other line is also the HTTP status.
//
// Threads: Confined to the listener's reactor. Ownership: by the connection, so the call ends when
// the browser leaves.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/frontend/console/row_writer.h"
#include "net/http/handler.h"
#include "net/reactor/timer.h"
#include "net/reactor/turn_end.h"
#include "net/rpc/call.h"
#include "net/rpc/metadata.h"

namespace belfry::frontend::console {

class ConsoleCall final : public belfry::http::Handler,
                          private rpc::Call,
                          private reactor::TurnEnd {
 public:
  // A call ends if for so long its handler writes nothing, or the browser reads nothing.
  static constexpr Duration kPatience = std::chrono::seconds(30);

  struct Plan {
    reactor::Reactor* target = nullptr;
    rpc::HandlerFactory make_handler{};
    rpc::Metadata metadata{};
    // The encoded request message.
    std::string request{};
    std::shared_ptr<RowWriter> rows{};
    // The call changes something, so it is not cancelled when the browser stops sending.
    bool is_action = false;
    // A tail skips messages while the browser is behind, instead of waiting for it.
    bool is_tail = false;
    // Released with the call.
    std::shared_ptr<void> place{};
  };

  ConsoleCall(Plan plan, stream::Connection& connection, belfry::http::Responder& responder,
              belfry::http::Response head);
  ~ConsoleCall() override;

  // http::Handler
  void Begin() override;
  void OnRoom() override { reactor_.ScheduleTransmit(this); }
  void GoAway() override {}
  void OnInputEnd() override;

 private:
  // rpc::Call
  const rpc::PeerInfo& peer() const override { return peer_; }
  void Identify(std::string /*principal*/,
                std::shared_ptr<const rights::Login> /*login*/) override {}
  std::string_view Metadata(std::string_view /*lower_case_key*/) const override { return {}; }
  std::optional<Instant> deadline() const override { return std::nullopt; }
  reactor::Reactor& reactor() override { return reactor_; }
  rpc::ByteChain& StartMessage(size_t bytes) override;
  size_t buffered_bytes() const override { return received_.size(); }
  bool writable() const override;
  void Finish(const Status& status) override;
  void PauseReading() override {}
  void ResumeReading() override {}
  bool sole_stream() const override { return false; }
  bool MoveTo(reactor::Reactor& /*target*/) override { return false; }

  void OnTurnEnd() override;
  void OnTick();
  // The lines for the messages that have arrived.
  std::string TakeLines();
  void Send(const std::string& lines);
  void End(const std::string& lines, const Status& status);

  Plan plan_;
  reactor::Reactor& reactor_;
  const rpc::PeerInfo peer_;
  belfry::http::Responder& responder_;
  belfry::http::Response head_;
  reactor::Timer timer_;
  // Response messages, one behind the other.
  rpc::ByteChain received_;
  std::vector<size_t> sizes_;
  Instant active_at_;
  bool streaming_ = false;
  bool ended_ = false;
  std::unique_ptr<rpc::CallHandler> relay_;
};

// The line, and the body of the response, for an error.
std::string ErrorLine(const Status& status);

}  // namespace belfry::frontend::console
