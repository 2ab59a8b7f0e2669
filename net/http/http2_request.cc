// SPDX-License-Identifier: Apache-2.0
#include "net/http/http2_request.h"

#include <charconv>
#include <string>
#include <utility>
#include <vector>

#include "net/http/http2_server_connection.h"

namespace belfry::http {

Http2Request::Http2Request(rpc::Http2Session& session, int32_t id, Http2ServerConnection& client)
    : Http2Stream(session, id),
      client_(client),
      builder_(client.context().body_bytes_max),
      begun_at_(session.environment().reactor.now()) {
  session_.AccountPartial(false, true);
}

Http2Request::~Http2Request() {
  finished_ = wire_closed_ = true;
  handler_.reset();
}

// ---- the request

void Http2Request::OnHeader(std::string_view name, std::string_view value) {
  if (finished_) return;  // refused within its header block
  if (name == ":method") {
    builder_.SetMethod(value);
  } else if (name == ":path") {
    builder_.AddTarget(value);
  } else if (name != ":scheme") {
    builder_.AddHeader(name == ":authority" ? "host" : name, value);
  }
}

void Http2Request::OnHeaders() {
  const Request& request = builder_.request();
  is_head_ = request.method == "HEAD";
  const std::string_view length = request.Header("content-length");
  size_t body_bytes = 0;
  std::from_chars(length.data(), length.data() + length.size(), body_bytes);
  if (builder_.refused() || !builder_.Expect(body_bytes)) return Refuse();
  if (request.expects_continue()) {
    const Field fields[] = {{":status", "100"}};
    SendInterimFields(fields);
  }
}

void Http2Request::OnData(std::string_view bytes) {
  ReturnWindow(bytes.size());
  // After a refusal, discard the rest of the body instead of resetting the stream: some clients do
  // not show the response of a reset stream.
  if (finished_) return;
  const size_t size = builder_.request().body.size() + bytes.size();
  if (!session_.PartialFits(held_bytes_, size)) {
    builder_.Refuse(
        503, "the combined size of the requests on this connection is too large; try again later");
  }
  if (!builder_.AddBody(bytes)) return Refuse();
  Hold(size);
}

void Http2Request::Hold(size_t body_bytes) {
  session_.AccountPartialBytes(held_bytes_, body_bytes);
  held_bytes_ = body_bytes;
}

void Http2Request::OnPeerEnd() {
  if (state_ != State::kReceiving) return;
  session_.AccountPartial(true, false);
  state_ = State::kWaiting;
  BeginIfWaiting();
}

void Http2Request::BeginIfWaiting() {
  if (state_ != State::kWaiting || finished_ || !client_.begins_requests()) return;
  state_ = State::kBegun;
  handler_ = client_.handlers().Make(builder_.Take(), *this);
  handler_->Begin();
}

void Http2Request::Refuse() {
  if (finished_) return;
  Answer(builder_.Refusal(client_.handlers()));
}

void Http2Request::EndIfStalled(Instant before) {
  if (state_ != State::kReceiving || begun_at_ > before) return;
  if (finished_) return Reset(NGHTTP2_NO_ERROR);
  builder_.Refuse(408, "the request was not completed in time");
  Refuse();
}

void Http2Request::GoAway() {
  if (handler_ != nullptr) handler_->GoAway();
}

// ---- the response

void Http2Request::SendHead(const Response& response, std::string_view length, bool ends) {
  const std::string status = std::to_string(response.status);
  std::vector<Field> fields = {{":status", status}};
  if (!response.type.empty()) fields.emplace_back("content-type", response.type);
  if (!length.empty()) fields.emplace_back("content-length", length);
  fields.insert(fields.end(), response.headers.begin(), response.headers.end());
  SendFields(fields, ends);
}

void Http2Request::Answer(const Response& response) {
  if (finished_) return;
  const bool has_body = !is_head_ && !response.body.empty();
  SendHead(response, response.status == 204 ? "" : std::to_string(response.body.size()), !has_body);
  if (has_body) chain_.Append(response.body);
  Finish();
}

void Http2Request::BeginStream(const Response& response) {
  if (finished_) return;
  SendHead(response, "", is_head_);
  if (is_head_) Finish();
}

void Http2Request::Stream(std::string_view part) {
  if (finished_) return;
  chain_.Append(part);
  OnStreamed();
}

void Http2Request::StreamShared(const Ref<const rpc::SharedBytes>& part) {
  if (finished_) return;
  chain_.AppendShared(part);
  OnStreamed();
}

void Http2Request::OnStreamed() {
  if (chain_.size() >= rpc::kHighWaterBytes) unwritable_ = true;
  Resume();
}

void Http2Request::EndStream() {
  if (!finished_) Finish();
}

bool Http2Request::writable() const { return !finished_ && chain_.size() < rpc::kHighWaterBytes; }

// ---- closing

void Http2Request::Finish() {
  finished_ = true;
  SetFinishing(true);
  Resume();
  // Deliver destroys the handler later, because the handler may be the caller.
  Queue();
}

size_t Http2Request::held_bytes() const {
  // The handler of a finished request is destroyed at the end of the turn.
  const size_t of_handler = handler_ == nullptr || finished_ ? 0 : handler_->held_bytes();
  return chain_.held_bytes() + builder_.held_bytes() + of_handler;
}

void Http2Request::Evict() {
  if (state_ != State::kBegun && !finished_) {
    builder_.Evict();
    Refuse();
    builder_.Take();
    return;
  }
  if (handler_ != nullptr) handler_->OnEvicted();
  finished_ = true;
  chain_.Clear();
  builder_.Take();
  SetFinishing(false);
  // Reset the stream, because END_STREAM would make a truncated response look complete.
  Reset(NGHTTP2_ENHANCE_YOUR_CALM);
  Queue();
}

void Http2Request::OnWireClosed(uint32_t /*error_code*/) { Close({}); }

void Http2Request::Close(const Status& /*how*/) {
  finished_ = wire_closed_ = true;
  SetFinishing(false);
  Queue();
}

void Http2Request::Deliver() {
  if (std::exchange(writable_due_, false) && !finished_) handler_->OnRoom();
  if (finished_) {
    handler_.reset();
    builder_.Take();
    Hold(0);
  }
  if (wire_closed_) {
    chain_.Clear();
    if (std::exchange(state_, State::kBegun) == State::kReceiving) {
      session_.AccountPartial(true, false);
    }
  }
  queued_ = false;
}

}  // namespace belfry::http
