// SPDX-License-Identifier: Apache-2.0
//
// Serves one HTTP/2 client, with many requests at once, each on a stream of its own. A response
// that the client does not read delays no other.
//
// Threads: Confined to the connection's reactor. Ownership: owned by the connection.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "net/http/connection_context.h"
#include "net/reactor/timer.h"

namespace belfry::http {

class Http2ServerConnection final : public stream::Talk,
                                    private rpc::Http2Session::Owner,
                                    private Throttle {
 public:
  Http2ServerConnection(const ConnectionContext& context, stream::Connection& connection);

  void OnInput(std::string_view bytes) override;
  void Continue() override {}
  // Reads even while throttled, because streamed responses need the client's window updates.
  bool reading() const override { return true; }
  bool behind() const override { return false; }
  void EndInput() override;
  bool OnRoom() override;
  void OnTurnEnd() override;
  size_t held_bytes() const override { return session_.held_bytes(); }
  bool Evict() override;
  void GoAway() override;
  bool ending() const override { return input_ended_ || session_.finished(); }

  // Http2Request uses these accessors.
  const ConnectionContext& context() const { return context_; }
  HandlerFactory& handlers() { return *handlers_; }
  bool begins_requests() const { return begins_requests_; }

 private:
  enum class Leaving : uint8_t {
    kNo,
    kNotified,  // the first GOAWAY is sent; requests may still be in flight
    kLast,      // the second GOAWAY is sent; the connection ends with its last stream
  };

  void OnWork() override { connection_.Send(); }
  std::unique_ptr<rpc::Http2Stream> Accept(int32_t stream_id) override;
  bool MoveTo(reactor::Reactor&) override { return false; }
  void SetReading(bool reading) override;

  void SendFinalGoaway();
  void OnTick();
  void ArmTick();

  const ConnectionContext& context_;
  stream::Connection& connection_;
  const std::unique_ptr<HandlerFactory> handlers_;
  rpc::Http2Session session_;
  reactor::Timer tick_;
  // Unset while any stream is open.
  std::optional<Instant> idle_since_;
  Leaving leaving_ = Leaving::kNo;
  bool output_full_ = false;
  bool broken_ = false;
  bool input_ended_ = false;
  bool begins_requests_ = true;
};

}  // namespace belfry::http
