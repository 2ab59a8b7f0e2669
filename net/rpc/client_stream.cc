// SPDX-License-Identifier: Apache-2.0
#include "net/rpc/client_stream.h"

#include <fmt/format.h>

#include <string>
#include <vector>

#include "net/rpc/grpc_status.h"
#include "net/rpc/grpc_timeout.h"
#include "net/rpc/http2_callbacks.h"
#include "common/check.h"

namespace belfry::rpc {

ClientStream::ClientStream(Http2Session& session, std::string_view path, const CallOptions& options)
    : CallStream(session) {
  headers_sent_ = true;
  reader_.emplace(options.receive_bytes_max, options.trusted_bytes);
  std::string timeout;
  std::vector<nghttp2_nv> headers = {
      HeaderField(":method", "POST"), HeaderField(":scheme", session.environment().scheme),
      HeaderField(":path", path),     HeaderField(":authority", session.environment().authority),
      HeaderField("te", "trailers"),  HeaderField("content-type", "application/grpc")};
  if (options.timeout.has_value()) {
    timeout = FormatGrpcTimeout(*options.timeout);
    headers.push_back(HeaderField("grpc-timeout", timeout));
    StartDeadline(*options.timeout);
  }
  if (options.gzip) {
    UseGzip();
    headers.push_back(HeaderField("grpc-encoding", "gzip"));
    headers.push_back(HeaderField("grpc-accept-encoding", "gzip"));
  }
  for (const auto& [key, value] : options.metadata) headers.push_back(HeaderField(key, value));
  const nghttp2_data_provider provider = DataOf(*this);
  id_ = nghttp2_submit_request(session.native(), nullptr, headers.data(), headers.size(), &provider,
                               static_cast<Http2Stream*>(this));
  BELFRY_CHECK(id_ > 0);  // the session has asked whether a request is allowed
  session.Touch();
}

void ClientStream::Start(const HandlerFactory& make_handler) {
  handler_ = make_handler(*this);
  if (handler_ == nullptr) Finish(Cancelled("the call has no handler"));
}

void ClientStream::Finish(const Status& status) {
  if (status.ok()) {
    if (finished_) return;
    CompleteMessage();
    finished_ = true;
    return Resume();
  }
  if (ended_) return;
  End(status);
  if (!std::exchange(reset_, true)) Reset(NGHTTP2_CANCEL);
}

void ClientStream::OnHeader(std::string_view name, std::string_view value) {
  head_.Add(name, value, session_.environment().limits);
}

void ClientStream::OnHeaders() {
  if (ended_) return;
  if (const Status status = head_.Judge(uses_gzip()); !status.ok()) Finish(status);
}

void ClientStream::OnInputEnds(bool whole) {
  Status status = head_.End();
  if (status.ok() && !whole) status = Internal("the response ended inside a message");
  End(status);
}

void ClientStream::OnDeadline() { Finish(DeadlineExceeded("the call's deadline has passed")); }

void ClientStream::End(const Status& status) {
  finished_ = ended_ = true;
  status_ = status;
  CloseLater();
}

// The server has ended the call, and does not wait for what we had to say.
void ClientStream::HangUp() {
  if (!std::exchange(reset_, true)) Reset(NGHTTP2_NO_ERROR);
}

void ClientStream::OnWireClosed(uint32_t error_code) {
  wire_closed_ = finished_ = true;
  // With the server's end here, its status counts, and it may still wait for a paused handler.
  if (ended_ || peer_ended_) return Queue();
  const std::string_view name = nghttp2_http2_strerror(error_code);
  if (reset_) return End(Internal(fmt::format("the answer does not keep to HTTP/2 ({})", name)));
  if (error_code == NGHTTP2_REFUSED_STREAM) return End(Unavailable(kCallNotAccepted));
  End(MakeStatus(CodeOfReset(error_code), fmt::format("the server reset the call ({})", name)));
}

}  // namespace belfry::rpc
