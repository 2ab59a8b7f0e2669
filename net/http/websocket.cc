// SPDX-License-Identifier: Apache-2.0
#include "net/http/websocket.h"

#include <absl/strings/ascii.h>
#include <openssl/sha.h>
#include <wslay/wslay.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstring>
#include <utility>

#include "common/base64.h"
#include "common/check.h"

namespace belfry::http {
namespace {

// The time that the client has to read the remaining output and the close frame.
constexpr Duration kClosingTime = std::chrono::seconds(5);
// The limit on unread output. The largest frame so far is allowed on top, because a handler may
// send one message of any size while writable() is true.
constexpr size_t kOutputBytesMax = 4 << 20;
constexpr uint16_t kTryAgainLater = 1013;

bool HeaderContains(const Request& request, std::string_view header, std::string_view token) {
  const std::string_view value = request.Header(header);
  return absl::AsciiStrToLower({value.data(), value.size()}).find(token) != std::string::npos;
}

std::string WebSocketFrame(uint8_t opcode, std::string_view payload, size_t growth = 0) {
  constexpr uint8_t kFinal = 0x80;
  constexpr size_t kShortMax = 125;
  const size_t size = payload.size() + growth;
  const int length_bytes = size <= kShortMax ? 0 : size <= UINT16_MAX ? 2 : 8;
  std::string frame;
  frame.reserve(2 + length_bytes + payload.size());
  frame += static_cast<char>(kFinal | opcode);
  frame += static_cast<char>(length_bytes == 0 ? size : length_bytes == 2 ? 126 : 127);
  for (int byte = length_bytes - 1; byte >= 0; --byte) {
    frame += static_cast<char>(size >> (8 * byte));
  }
  return std::move(frame.append(payload));
}

}  // namespace

Response AnswerToWebSocket(const Request& request) {
  constexpr size_t kKeyBytes = 24;
  constexpr std::string_view kGuid = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
  const bool upgrades = request.method == "GET" &&
                        HeaderContains(request, "upgrade", "websocket") &&
                        HeaderContains(request, "connection", "upgrade");
  if (!upgrades || request.Header("sec-websocket-version") != "13") {
    Response response = Response::Refusal(
        426,
        "this path serves WebSockets (version 13) over HTTP/1.1; a proxy must pass on the headers "
        "Upgrade and Connection");
    response.headers.emplace_back("sec-websocket-version", "13");
    return response;
  }
  std::string key(request.Header("sec-websocket-key"));
  if (key.size() != kKeyBytes) return Response::Refusal(400, "Sec-WebSocket-Key is malformed");
  key += kGuid;
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest{};
  SHA1(reinterpret_cast<const unsigned char*>(key.data()), key.size(), digest.data());
  const std::string accept = Base64({reinterpret_cast<const char*>(digest.data()), digest.size()});
  return {
      .status = 101,
      .type = "",
      .headers = {
          {"upgrade", "websocket"}, {"connection", "Upgrade"}, {"sec-websocket-accept", accept}}};
}

struct WebSocket::Callbacks {
  static WebSocket& Of(void* self) { return *static_cast<WebSocket*>(self); }

  static ssize_t Receive(wslay_event_context* wslay, uint8_t* to, size_t size, int /*flags*/,
                         void* self) {
    WebSocket& socket = Of(self);
    size = std::min(size, socket.input_.size());
    if (size == 0 || socket.closed_) {
      wslay_event_set_error(wslay, WSLAY_ERR_WOULDBLOCK);
      return -1;
    }
    std::memcpy(to, socket.input_.data(), size);
    socket.input_.remove_prefix(size);
    socket.message_bytes_ += size;
    return static_cast<ssize_t>(size);
  }
  static ssize_t Send(wslay_event_context* /*wslay*/, const uint8_t* bytes, size_t size,
                      int /*flags*/, void* self) {
    Of(self).output_.Stream({reinterpret_cast<const char*>(bytes), size});
    return static_cast<ssize_t>(size);
  }
  static void OnFrame(wslay_event_context* /*wslay*/,
                      const wslay_event_on_frame_recv_start_arg* /*frame*/, void* self) {
    WebSocket& socket = Of(self);
    if (socket.frames_.Take(socket.heard_at_)) return;
    socket.Close(WSLAY_CODE_POLICY_VIOLATION, "too many frames");
  }
  static void OnMessage(wslay_event_context* /*wslay*/, const wslay_event_on_msg_recv_arg* message,
                        void* self) {
    WebSocket& socket = Of(self);
    if (!wslay_is_ctrl_frame(message->opcode)) {
      socket.message_bytes_ = 0;
    } else {
      // A control frame is not part of the message. Subtract its payload and its 6 bytes of header
      // and mask.
      socket.message_bytes_ -= std::min(socket.message_bytes_, message->msg_length + 6);
    }
    if (socket.closed_) return;
    if (message->opcode == WSLAY_BINARY_FRAME) {
      socket.Close(WSLAY_CODE_UNSUPPORTED_DATA, "only text messages are supported");
    } else if (message->opcode == WSLAY_TEXT_FRAME) {
      socket.handler_->OnText({reinterpret_cast<const char*>(message->msg), message->msg_length});
    }
  }
};

WebSocket::WebSocket(stream::Connection& connection, const Limits& limits)
    : connection_(connection),
      silence_(limits.silence),
      silent_code_(limits.silent_code),
      frames_(limits.frames_per_second, limits.frames_burst),
      wslay_(nullptr, wslay_event_context_free),
      heard_at_(connection.reactor().now()),
      silence_timer_(connection.reactor(), [this] { OnSilence(); }) {
  wslay_event_callbacks callbacks{};
  callbacks.recv_callback = &Callbacks::Receive;
  callbacks.send_callback = &Callbacks::Send;
  callbacks.on_frame_recv_start_callback = &Callbacks::OnFrame;
  callbacks.on_msg_recv_callback = &Callbacks::OnMessage;
  wslay_event_context* made = nullptr;
  BELFRY_CHECK(wslay_event_context_server_init(&made, &callbacks, this) == 0);
  wslay_.reset(made);
  wslay_event_config_set_max_recv_msg_length(made, limits.message_bytes_max);
  silence_timer_.StartOnce(silence_);
}

void WebSocket::SetLimits(const Limits& limits) {
  frames_ = {limits.frames_per_second, limits.frames_burst};
  wslay_event_config_set_max_recv_msg_length(wslay_.get(), limits.message_bytes_max);
}

// ---- input

void WebSocket::OnInput(std::string_view bytes) {
  if (closed_) return;
  heard_at_ = connection_.reactor().now();
  input_ = bytes;
  const bool failed = wslay_event_recv(wslay_.get()) != 0;
  input_ = {};
  if (closed_) return;
  // Send what wslay has queued: pongs, and the close frame that answers the client's close or a
  // malformed frame.
  wslay_event_send(wslay_.get());
  if (failed || wslay_event_want_read(wslay_.get()) == 0) End();
}

bool WebSocket::reading() const { return closed_ || wire_.writable(); }

void WebSocket::OnSilence() {
  const Duration silent_for = connection_.reactor().now() - heard_at_;
  if (silent_for >= 2 * silence_) return Close(silent_code_, "no reply to a ping");
  if (silent_for >= silence_) SendFrame(WebSocketFrame(WSLAY_PING, ""));
  silence_timer_.StartOnce(silence_ - silent_for % silence_);
}

// ---- output

std::string WebSocket::FrameOf(std::string_view text) {
  return WebSocketFrame(WSLAY_TEXT_FRAME, text);
}

std::string WebSocket::FrameOf(std::string_view text, size_t growth, Unescaped& unescaped) {
  std::string frame = WebSocketFrame(WSLAY_TEXT_FRAME, text, growth);
  unescaped.begin += frame.size() - text.size();
  unescaped.end += frame.size() - text.size();
  return frame;
}

void WebSocket::Wire::Stream(std::string_view part) {
  connection_.output().Append(part);
  connection_.Send();
}

void WebSocket::Wire::StreamShared(const Ref<const rpc::SharedBytes>& part) {
  connection_.output().AppendShared(part);
  connection_.Send();
}

bool WebSocket::Wire::writable() const {
  return connection_.output().size() < rpc::kHighWaterBytes;
}

void WebSocket::SendFrame(std::string_view frame) {
  if (Admit(frame.size())) output_.Stream(frame);
}

bool WebSocket::Admit(size_t frame_bytes) {
  if (closed_) return false;
  if (connection_.output().size() + output_.held_bytes() > kOutputBytesMax + largest_frame_) {
    output_.Cut();
    Close(kTryAgainLater, "the client does not read");
    return false;
  }
  largest_frame_ = std::max(largest_frame_, frame_bytes);
  return true;
}

bool WebSocket::writable() const {
  if (closed_) return false;
  const bool is_full = !output_.writable();
  was_full_ = was_full_ || is_full;
  return !is_full;
}

bool WebSocket::OnRoom() {
  output_.Flush();
  if (!was_full_ || !writable()) return false;
  was_full_ = false;
  handler_->OnRoom();
  return true;
}

// ---- closing

bool WebSocket::Evict() {
  output_.Cut();
  if (!closed_) handler_->OnEvicted();
  Close(kTryAgainLater, "NODE_MEMORY");
  return false;
}

void WebSocket::GoAway() {
  if (!closed_) handler_->OnLeave();
}

void WebSocket::Close(uint16_t code, std::string_view reason) {
  constexpr size_t kReasonBytesMax = 123;
  if (closed_) return;
  std::string payload = {static_cast<char>(code >> 8), static_cast<char>(code)};
  payload += reason.substr(0, kReasonBytesMax);
  output_.Stream(WebSocketFrame(WSLAY_CONNECTION_CLOSE, payload));
  End();
}

void WebSocket::End() {
  if (std::exchange(closed_, true)) return;
  silence_timer_.Cancel();
  connection_.LeaveBy(connection_.reactor().now() + kClosingTime);
  connection_.Send();
}

}  // namespace belfry::http
