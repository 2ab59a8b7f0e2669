// SPDX-License-Identifier: Apache-2.0
//
// The server's end of a WebSocket (RFC 6455) that carries text. wslay reads and checks the frames,
// and answers pings and closes. Data frames are written straight to the output, so that one frame
// can serve many sockets. No extensions.
//
// Threads: Confined to the connection's reactor. Ownership: by the connection; it owns its handler.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "net/http/request.h"
#include "net/http/response.h"
#include "net/reactor/timer.h"
#include "net/reactor/token_bucket.h"
#include "net/stream/connection.h"

struct wslay_event_context;

namespace belfry::http {

// "101 Switching Protocols", or why the request opens no WebSocket.
Response AnswerToWebSocket(const Request& request);

class WebSocket final : public stream::Talk {
 public:
  class Handler {
   public:
    virtual ~Handler() = default;
    // Valid UTF-8.
    virtual void OnText(std::string_view text) = 0;
    // writable() was false, and is true again.
    virtual void OnRoom() = 0;
    // The server asks its clients to leave.
    virtual void OnLeave() = 0;
  };
  struct Limits {
    size_t message_bytes_max = 0;
    // Of any kind, fragments too.
    double frames_per_second = 0;
    double frames_burst = 0;
    // A client that is silent for so long gets a ping, and is closed with `silent_code` after as
    // long again.
    Duration silence{0};
    uint16_t silent_code = 0;
  };

  WebSocket(stream::Connection& connection, const Limits& limits);
  // Without one, it can only be closed.
  void SetHandler(std::unique_ptr<Handler> handler) { handler_ = std::move(handler); }
  // Those on size and rate. The size applies from the next message on.
  void SetLimits(const Limits& limits);

  static std::string FrameOf(std::string_view text);
  // Of FrameOf. A client that lets megabytes gather is closed.
  void SendFrame(std::string_view frame);
  void SendText(std::string_view text) { SendFrame(FrameOf(text)); }
  bool writable() const;
  // Nothing is sent or received afterwards. The handler is not called, and goes in a later turn.
  void Close(uint16_t code, std::string_view reason);
  bool closed() const { return closed_; }
  stream::Connection& connection() const { return connection_; }

  void OnInput(std::string_view bytes) override;
  void Continue() override {}
  bool reading() const override;
  bool behind() const override { return false; }
  void EndInput() override { End(); }
  bool OnRoom() override;
  void GoAway() override;
  bool ending() const override { return closed_; }

 private:
  struct Callbacks;

  void OnSilence();
  void End();

  stream::Connection& connection_;
  const Duration silence_;
  const uint16_t silent_code_;
  reactor::TokenBucket frames_;
  std::unique_ptr<wslay_event_context, void (*)(wslay_event_context*)> wslay_;
  // During OnInput: what wslay has not read yet.
  std::string_view input_;
  Instant heard_at_;
  reactor::Timer silence_timer_;
  size_t largest_frame_ = 0;
  mutable bool was_full_ = false;
  bool closed_ = false;
  // Last, because it uses the rest until it is gone.
  std::unique_ptr<Handler> handler_;
};

}  // namespace belfry::http
