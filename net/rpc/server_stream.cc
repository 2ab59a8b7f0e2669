// SPDX-License-Identifier: Apache-2.0
#include "net/rpc/server_stream.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <string>
#include <tuple>
#include <utility>

#include "net/rpc/grpc_status.h"
#include "net/rpc/http2_callbacks.h"

namespace belfry::rpc {
namespace {

constexpr std::string_view kContentType = "application/grpc";

bool ListsGzip(std::string_view encodings) {
  while (!encodings.empty()) {
    const std::string_view first = encodings.substr(0, encodings.find_first_of(", "));
    if (first == "gzip") return true;
    encodings.remove_prefix(std::min(first.size() + 1, encodings.size()));
  }
  return false;
}

}  // namespace

// ---- the request ----

void ServerStream::OnHeader(std::string_view name, std::string_view value) {
  if (!finished_) head_.Add(name, value, session_.environment().limits);
}

void ServerStream::OnHeaders() {
  if (finished_) return;  // evicted within its header block
  head_.Finish();
  session_.environment().Count(&TrafficCounters::calls_started, 1);
  if (const auto refusal = head_.Judge()) return Refuse(*refusal);
  const ServiceTable& table = *session_.environment().table;
  const ServiceTable::Method* method = table.Find(head_.path());
  if (method == nullptr) {
    const std::string_view gap = table.hint().empty() ? "" : "; ";
    return Refuse({200,
                   Unimplemented(fmt::format("no method {}{}{}", head_.path(), gap, table.hint())),
                   false});
  }
  Start(*method);
}

void ServerStream::Refuse(const RequestHead::Refusal& refusal) {
  finished_ = ended_ = true;
  status_ = refusal.status;
  if (refusal.http_status == 200 && !refusal.name_accepted_encoding) return SendTrailersOnly();
  const std::string http_status = std::to_string(refusal.http_status);
  const GrpcStatusText text(refusal.status);
  nghttp2_nv headers[5] = {
      HeaderField(":status", http_status), HeaderField("content-type", kContentType),
      HeaderField("grpc-status", text.code), HeaderField("grpc-message", text.message)};
  size_t count = 4;
  if (refusal.name_accepted_encoding) {
    headers[count++] = HeaderField("grpc-accept-encoding", "identity,gzip");
  }
  headers_sent_ = true;
  nghttp2_submit_response(session_.native(), id_, headers, count, nullptr);
  session_.Touch();
}

void ServerStream::Start(const ServiceTable::Method& method) {
  const MethodOptions& options = method.options;
  reader_.emplace(options.receive_bytes_max);
  if (head_.Find("grpc-encoding") == "gzip") {
    // Most clients accept gzip by default, so only one that also sends it gets it.
    ListsGzip(head_.Find("grpc-accept-encoding")) ? UseGzip() : reader_->AcceptCompressed();
  }
  if (options.stream_window_bytes > session_.environment().limits.stream_window_bytes) {
    SetWindow(options.stream_window_bytes);
  }
  const auto& allowance = session_.environment().limits.window_allowance;
  if (options.window_grows && allowance != nullptr) {
    window_ = std::make_unique<GrowingWindow>(options.stream_window_bytes, allowance);
  }
  if (const auto timeout = head_.timeout()) StartDeadline(*timeout);
  handler_ = method.make_handler(*this);
  if (handler_ == nullptr) {
    if (!finished_) Finish(Internal("the method created no handler"));
    return;
  }
  if (options.long_lived && !headers_sent_) SendHeaders();
}

void ServerStream::OnInputEnds(bool whole) {
  if (whole) {
    handler_->OnHalfClose();
  } else {
    Fail(Internal("the request ended inside a message"));
  }
}

// ---- the response ----

void ServerStream::SendHeaders() {
  headers_sent_ = true;
  const nghttp2_nv headers[] = {
      HeaderField(":status", "200"), HeaderField("content-type", kContentType),
      HeaderField("grpc-encoding", "gzip"), HeaderField("grpc-accept-encoding", "identity,gzip")};
  const nghttp2_data_provider provider = DataOf(*this);
  nghttp2_submit_response(session_.native(), id_, headers, uses_gzip() ? std::size(headers) : 2,
                          &provider);
  session_.Touch();
}

void ServerStream::SendTrailersOnly() {
  headers_sent_ = true;
  const GrpcStatusText text(status_);
  const nghttp2_nv headers[] = {
      HeaderField(":status", "200"), HeaderField("content-type", kContentType),
      HeaderField("grpc-status", text.code), HeaderField("grpc-message", text.message)};
  nghttp2_submit_response(session_.native(), id_, headers, text.message.empty() ? 3 : 4, nullptr);
  session_.Touch();
}

void ServerStream::Finish(const Status& status) {
  if (finished_) return;
  CompleteMessage();
  finished_ = ended_ = true;
  status_ = status;
  if (!wire_closed_) SetFinishing(true);
  if (headers_sent_) {
    Resume();
  } else {
    SendTrailersOnly();
  }
}

void ServerStream::OnOutputEnds(uint32_t* data_flags) {
  *data_flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
  const GrpcStatusText text(status_);
  const nghttp2_nv trailers[] = {HeaderField("grpc-status", text.code),
                                 HeaderField("grpc-message", text.message)};
  nghttp2_submit_trailer(session_.native(), id_, trailers, text.message.empty() ? 1 : 2);
}

void ServerStream::OnEndSent() {
  trailers_sent_ = true;
  // The client may still be sending: tell it that nobody listens, as gRPC servers do.
  if (!peer_ended_) {
    nghttp2_submit_rst_stream(session_.native(), NGHTTP2_FLAG_NONE, id_, NGHTTP2_NO_ERROR);
  }
}

void ServerStream::OnDeadline() {
  if (finished_ && chain_.empty()) return;  // the status is on its way
  const bool unsent = headers_sent_ && !chain_.empty();
  const Status status = DeadlineExceeded("the call's deadline has passed");
  Fail(status);
  status_ = status;
  // What the client did not take by now it does not want. Messages may be cut in the middle, so no
  // trailers.
  if (unsent && !wire_closed_) CancelOnWire();
}

// ---- the end ----

void ServerStream::Evict() {
  DropBuffers();
  // An assignment would keep the capacity of its strings.
  std::ignore = std::exchange(head_, {});
  const Status status = ResourceExhausted(kEvicted);
  Fail(status);
  // A call that had finished must not look complete.
  status_ = status;
  // The status takes no memory, so it waits for the client as long as the connection does.
  SetFinishing(false);
  if (headers_sent_ && !wire_closed_) Resume();
}

void ServerStream::OnFinishStalled() {
  if (handler_ != nullptr && !close_due_) {
    status_ = Cancelled("the client did not read the rest of the call");
  }
  CloseLater();
}

void ServerStream::OnWireClosed(uint32_t error_code) {
  wire_closed_ = true;
  SetFinishing(false);
  if (!finished_) {
    finished_ = ended_ = true;
    status_ =
        error_code == NGHTTP2_CANCEL
            ? Cancelled("the client cancelled the call")
            : Cancelled(fmt::format("the client reset the stream (HTTP/2 error {})", error_code));
  } else if (!trailers_sent_ && !close_due_ && handler_ != nullptr) {
    status_ = Cancelled("the client disconnected before it received the status");
  }
  CloseLater();
}

}  // namespace belfry::rpc
