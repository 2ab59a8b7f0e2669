// SPDX-License-Identifier: Apache-2.0
//
// The server's end of a WebSocket (RFC 6455) that carries text. wslay reads and checks the frames,
// and answers pings and closes. Data frames are written straight to the output, so that one frame
// can serve many sockets. Extensions are not supported.
//
// Threads: Confined to the connection's reactor. Ownership: owned by the connection; owns its
// handler.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "net/http/paced_output.h"
#include "net/http/request.h"
#include "net/http/response.h"
#include "net/reactor/timer.h"
#include "net/reactor/token_bucket.h"
#include "net/stream/connection.h"

struct wslay_event_context;

namespace belfry::http {

// Returns "101 Switching Protocols", or a refusal if the request is not a valid handshake.
Response AnswerToWebSocket(const Request& request);

class WebSocket final : public stream::Talk {
 public:
  class Handler {
   public:
    virtual ~Handler() = default;
    // `text` is valid UTF-8.
    virtual void OnText(std::string_view text) = 0;
    // Called when writable() becomes true again.
    virtual void OnRoom() = 0;
    // Called when the server drains its clients.
    virtual void OnLeave() = 0;
    // Called when the socket is about to be closed because the node is short of memory.
    virtual void OnEvicted() {}
  };
  struct Limits {
    size_t message_bytes_max = 0;
    // The rate limit counts frames of every kind, including fragments.
    double frames_per_second = 0;
    double frames_burst = 0;
    // A client that is silent for this long gets a ping. After twice this time, the socket is
    // closed with `silent_code`.
    Duration silence{0};
    uint16_t silent_code = 0;
  };

  WebSocket(stream::Connection& connection, const Limits& limits);
  // A WebSocket without a handler can only be closed.
  void SetHandler(std::unique_ptr<Handler> handler) { handler_ = std::move(handler); }
  // Changes only the limits on size and rate. The size applies from the next message on.
  void SetLimits(const Limits& limits);

  static std::string FrameOf(std::string_view text);
  // For a text that still grows by `growth` bytes. Moves `unescaped` to its place in the frame.
  static std::string FrameOf(std::string_view text, size_t growth, Unescaped& unescaped);
  // Sends a frame from FrameOf. Closes the socket if the client has left megabytes unread.
  void SendFrame(std::string_view frame);
  void SendFrame(const Ref<const rpc::SharedBytes>& frame, Unescaped unescaped) {
    if (Admit(frame->view().size())) output_.Stream(frame, unescaped);
  }
  void SendText(std::string_view text) { SendFrame(FrameOf(text)); }
  bool writable() const;
  // Nothing is sent or received afterwards. The handler is not called, and is destroyed later.
  void Close(uint16_t code, std::string_view reason);
  bool closed() const { return closed_; }
  stream::Connection& connection() const { return connection_; }

  void OnInput(std::string_view bytes) override;
  void Continue() override {}
  bool reading() const override;
  bool behind() const override { return false; }
  void EndInput() override { End(); }
  bool OnRoom() override;
  size_t held_bytes() const override { return message_bytes_ + output_.held_bytes(); }
  bool Evict() override;
  void GoAway() override;
  bool ending() const override { return closed_ && output_.idle(); }

 private:
  struct Callbacks;
  class Wire final : public Sink {
   public:
    explicit Wire(stream::Connection& connection) : connection_(connection) {}

    void Stream(std::string_view part) override;
    void StreamShared(const Ref<const rpc::SharedBytes>& part) override;
    void EndStream() override {}
    bool writable() const override;

   private:
    stream::Connection& connection_;
  };

  // Returns true if a frame of this size may be appended to the output.
  bool Admit(size_t frame_bytes);
  void OnSilence();
  void End();

  stream::Connection& connection_;
  Wire wire_{connection_};
  PacedOutput output_{wire_};
  const Duration silence_;
  const uint16_t silent_code_;
  reactor::TokenBucket frames_;
  std::unique_ptr<wslay_event_context, void (*)(wslay_event_context*)> wslay_;
  // The input that wslay has not read yet. Set only during OnInput.
  std::string_view input_;
  Instant heard_at_;
  reactor::Timer silence_timer_;
  size_t largest_frame_ = 0;
  // The number of bytes received since the last complete message.
  size_t message_bytes_ = 0;
  mutable bool was_full_ = false;
  bool closed_ = false;
  // Declared last, because the handler uses the other members until it is destroyed.
  std::unique_ptr<Handler> handler_;
};

}  // namespace belfry::http
