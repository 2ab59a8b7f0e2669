// SPDX-License-Identifier: Apache-2.0
#include "net/http/http2_server_connection.h"

#include <chrono>
#include <utility>

#include "net/http/http2_request.h"

namespace belfry::http {
namespace {

constexpr Duration kTickEvery = std::chrono::seconds(5);
// The time that a client has to read the GOAWAY after a protocol error.
constexpr Duration kProtocolErrorLingerTime = std::chrono::seconds(1);

}  // namespace

Http2ServerConnection::Http2ServerConnection(const ConnectionContext& context,
                                             stream::Connection& connection)
    : context_(context),
      connection_(connection),
      handlers_(context.open(connection, static_cast<Throttle&>(*this))),
      session_(context.http2, connection.peer(), static_cast<rpc::Http2Session::Owner&>(*this)),
      tick_(connection.reactor(), [this] { OnTick(); }) {
  connection_.Stay();
  connection_.Send();
}

// ---- input

void Http2ServerConnection::OnInput(std::string_view bytes) {
  if (broken_) return;
  broken_ = !session_.Receive(bytes);
  connection_.Send();  // OnTurnEnd updates the idle time and arms the timer
  if (broken_) return connection_.LeaveBy(connection_.reactor().now() + kProtocolErrorLingerTime);
  if (leaving_ == Leaving::kNotified && session_.drain_notice_answered()) SendFinalGoaway();
}

std::unique_ptr<rpc::Http2Stream> Http2ServerConnection::Accept(int32_t stream_id) {
  return std::make_unique<Http2Request>(session_, stream_id, *this);
}

void Http2ServerConnection::SetReading(bool reading) {
  begins_requests_ = reading;
  for (const auto& stream : session_.streams()) {
    static_cast<Http2Request&>(*stream).BeginIfWaiting();
  }
}

void Http2ServerConnection::EndInput() {
  input_ended_ = true;
  connection_.Send();
}

// ---- output

void Http2ServerConnection::OnTurnEnd() {
  // The application sees the work of these callbacks only in the next turn, so request one.
  if (session_.Deliver()) connection_.reactor().RequestTurn();
  session_.Fill(connection_.output(), rpc::kHighWaterBytes);
  output_full_ = connection_.output().size() >= rpc::kHighWaterBytes;
  if (session_.open_streams() > 0) {
    idle_since_.reset();
  } else if (!idle_since_) {
    idle_since_ = connection_.reactor().now();
  }
  ArmTick();
}

bool Http2ServerConnection::OnRoom() {
  if (output_full_) connection_.Send();
  return false;
}

bool Http2ServerConnection::Evict() {
  if (session_.EvictLargestStream()) return true;
  session_.Terminate(NGHTTP2_ENHANCE_YOUR_CALM);
  return false;
}

// ---- timeouts and draining

// The timer stays off while the connection only carries streamed responses.
void Http2ServerConnection::ArmTick() {
  const bool waits = idle_since_ || leaving_ == Leaving::kNotified ||
                     session_.partial_messages() > 0 || session_.finishing_calls() > 0;
  if (waits && !tick_.active()) tick_.StartOnce(kTickEvery);
}

void Http2ServerConnection::OnTick() {
  const Instant now = connection_.reactor().now();
  session_.EndStalledMessages(now - kRequestTime);
  session_.EndStalledFinishes(now - session_.environment().limits.finish_stall_timeout);
  if (leaving_ == Leaving::kNotified) SendFinalGoaway();
  if (idle_since_ && now - *idle_since_ >= kIdleTime) GoAway();
  ArmTick();
}

void Http2ServerConnection::GoAway() {
  if (leaving_ != Leaving::kNo) return;
  leaving_ = Leaving::kNotified;
  session_.SendDrainNotice();
  for (const auto& stream : session_.streams()) static_cast<Http2Request&>(*stream).GoAway();
}

void Http2ServerConnection::SendFinalGoaway() {
  leaving_ = Leaving::kLast;
  session_.SendDrainGoaway();
  for (const auto& stream : session_.streams()) static_cast<Http2Request&>(*stream).GoAway();
}

}  // namespace belfry::http
