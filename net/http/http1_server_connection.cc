// SPDX-License-Identifier: Apache-2.0
#include "net/http/http1_server_connection.h"

#include <utility>

namespace belfry::http {

Http1ServerConnection::Http1ServerConnection(const Http1Context& context,
                                             stream::Connection& connection)
    : connection_(connection),
      request_time_(context.request_time),
      one_request_(context.one_request),
      reader_(context.body_bytes_max),
      handlers_(context.open(connection, static_cast<Throttle&>(*this))) {
  connection_.LeaveBy(connection_.reactor().now() + request_time_);
}

// ---- requests

void Http1ServerConnection::OnInput(std::string_view bytes) {
  if (input_.empty()) Take(bytes);
  input_ += bytes;
}

void Http1ServerConnection::Continue() {
  if (!behind()) return;
  const std::string input = std::exchange(input_, {});
  std::string_view bytes = input;
  Take(bytes);
  input_ = bytes;
}

void Http1ServerConnection::Take(std::string_view& bytes) {
  while (!bytes.empty() && !busy() && keep_alive_) {
    if (!reader_.in_request()) connection_.LeaveBy(connection_.reactor().now() + request_time_);
    bytes.remove_prefix(reader_.Read(bytes));
    if (reader_.TakeExpectation() && !reader_.has_request() && !reader_.refused()) {
      connection_.output().Append("HTTP/1.1 100 Continue\r\n\r\n");
      connection_.Send();
    }
    if (reader_.refused()) {
      bytes = {};
      return SendRefusal();
    }
    if (reader_.has_request()) Begin();
    if (successor_ != nullptr) {
      return connection_.GoOnWith(std::move(successor_), std::string(std::exchange(bytes, {})));
    }
  }
}

void Http1ServerConnection::SendRefusal() {
  keep_alive_ = false;
  Write(reader_.builder().Refusal(*handlers_), Afterwards::kClose, /*head=*/false,
        connection_.output());
  connection_.Send();
}

void Http1ServerConnection::Begin() {
  takes_chunks_ = !reader_.is_http10();
  keep_alive_ = reader_.keep_alive() && !one_request_;
  Request request = reader_.Take();
  is_head_ = request.method == "HEAD";
  connection_.Stay();
  state_ = State::kBeginning;
  handler_ = handlers_->Make(std::move(request), *this);
  handler_->Begin();
  if (state_ == State::kBeginning) {
    state_ = State::kPending;
  } else {
    handler_.reset();
    state_ = State::kDone;
  }
}

void Http1ServerConnection::SetReading(bool reading) {
  reading_ = reading;
  if (reading) connection_.ReadOn();
}

// ---- responses

Afterwards Http1ServerConnection::afterwards() const {
  if (!keep_alive_) return Afterwards::kClose;
  return takes_chunks_ ? Afterwards::kKeepAlive : Afterwards::kConfirmKeepAlive;
}

void Http1ServerConnection::Answer(const Response& response) {
  Write(response, afterwards(), is_head_, connection_.output());
  Finish();
}

void Http1ServerConnection::BeginStream(const Response& response) {
  if (!takes_chunks_) keep_alive_ = false;
  http::BeginStream(response, afterwards(), takes_chunks_, connection_.output());
  is_streaming_ = true;
  is_head_ ? Finish() : connection_.Send();
}

void Http1ServerConnection::Stream(std::string_view part) {
  if (is_head_) return;
  WriteChunk(part, takes_chunks_, connection_.output());
  connection_.Send();
}

void Http1ServerConnection::StreamShared(const Ref<const rpc::SharedBytes>& part) {
  if (is_head_) return;
  WriteChunk(part, takes_chunks_, connection_.output());
  connection_.Send();
}

void Http1ServerConnection::EndStream() {
  if (is_head_) return;
  http::EndStream(takes_chunks_, connection_.output());
  Finish();
}

bool Http1ServerConnection::Upgrade(const Response& response, const Opener& open) {
  if (!takes_chunks_) return false;
  Write(response, Afterwards::kKeepAlive, /*head=*/true, connection_.output());
  connection_.Send();
  state_ = State::kAnswered;
  successor_ = open(connection_);
  return true;
}

void Http1ServerConnection::Finish() {
  is_streaming_ = false;
  connection_.Send();
  if (keep_alive_) connection_.LeaveBy(connection_.reactor().now() + kIdleTime);
  if (one_request_) connection_.LeaveBy(connection_.reactor().now() + request_time_);
  if (std::exchange(state_, State::kAnswered) != State::kPending) return;
  connection_.AtHome([this] {
    handler_.reset();
    state_ = State::kDone;
    connection_.ReadOn();
    // Send closes the connection if this was the client's last request.
    connection_.Send();
  })();
}

bool Http1ServerConnection::writable() const {
  const bool is_full = connection_.output().size() >= rpc::kHighWaterBytes;
  was_full_ = was_full_ || is_full;
  return !is_full;
}

bool Http1ServerConnection::OnRoom() {
  if (state_ != State::kPending || !was_full_ || !writable()) return false;
  was_full_ = false;
  handler_->OnRoom();
  return true;
}

void Http1ServerConnection::OnGone() {
  if (!is_streaming_) return;
  keep_alive_ = false;
  Finish();
}

size_t Http1ServerConnection::held_bytes() const {
  return input_.size() + reader_.held_bytes() + (handler_ == nullptr ? 0 : handler_->held_bytes());
}

bool Http1ServerConnection::Evict() {
  if (handler_ != nullptr) {
    handler_->OnEvicted();
  } else if (reader_.in_request() && !reader_.refused()) {
    reader_.Evict();
    SendRefusal();
  }
  keep_alive_ = false;
  return false;
}

void Http1ServerConnection::GoAway() {
  // A response in progress is still completed.
  keep_alive_ = false;
  if (handler_ != nullptr) return handler_->GoAway();
  connection_.Send();
}

void Http1ServerConnection::EndInput() {
  input_ended_ = true;
  if (handler_ != nullptr) handler_->OnInputEnd();
  connection_.Send();
}

}  // namespace belfry::http
