// SPDX-License-Identifier: Apache-2.0
#include "net/rpc/http2_stream.h"

#include <algorithm>
#include <vector>

#include "net/rpc/call.h"
#include "net/rpc/http2_session.h"

namespace belfry::rpc {
namespace {

// What a finished stream must get rid of per finish_stall_timeout: less is a trickle that keeps it
// alive, not a slow link.
constexpr size_t kFinishProgressBytes = 4 * 1024;

std::vector<nghttp2_nv> Native(
    std::span<const std::pair<std::string_view, std::string_view>> fields) {
  std::vector<nghttp2_nv> native;
  native.reserve(fields.size());
  for (const auto& [name, value] : fields) native.push_back(HeaderField(name, value));
  return native;
}

}  // namespace

// ---- out ----

void Http2Stream::SendFields(std::span<const Field> fields, bool ends) {
  const std::vector<nghttp2_nv> native = Native(fields);
  const nghttp2_data_provider provider = DataOf(*this);
  nghttp2_submit_response(session_.native(), id_, native.data(), native.size(),
                          ends ? nullptr : &provider);
  session_.Touch();
}

void Http2Stream::SendInterimFields(std::span<const Field> fields) {
  const std::vector<nghttp2_nv> native = Native(fields);
  nghttp2_submit_headers(session_.native(), NGHTTP2_FLAG_NONE, id_, nullptr, native.data(),
                         native.size(), nullptr);
  session_.Touch();
}

void Http2Stream::Resume() {
  if (deferred_ && (finished_ || !session_.OfferDirect(*this))) Undefer(session_.native());
  session_.Touch();
}

void Http2Stream::Undefer(nghttp2_session* native) {
  if (std::exchange(deferred_, false)) nghttp2_session_resume_data(native, id_);
}

ssize_t Http2Stream::OnReadData(size_t length, uint32_t* data_flags) {
  const size_t size = std::min(length, chain_.size());
  if (size > 0) *data_flags |= NGHTTP2_DATA_FLAG_NO_COPY;
  if (finished_ && size == chain_.size()) {
    *data_flags |= NGHTTP2_DATA_FLAG_EOF;
    OnOutputEnds(data_flags);
  } else if (size == 0) {
    deferred_ = true;
    return NGHTTP2_ERR_DEFERRED;
  }
  return static_cast<ssize_t>(size);
}

void Http2Stream::MoveData(size_t length, ByteChain& output) {
  chain_.MoveFront(length, output);
  if (unwritable_ && chain_.size() <= kLowWaterBytes) {
    unwritable_ = false;
    writable_due_ = true;
    Queue();
  }
}

// ---- windows, endings ----

void Http2Stream::SetWindow(size_t bytes) {
  nghttp2_session_set_local_window_size(session_.native(), NGHTTP2_FLAG_NONE, id_,
                                        static_cast<int32_t>(bytes));
  session_.Touch();
}

void Http2Stream::ReturnWindow(size_t bytes) {
  if (bytes == 0 || wire_closed_) return;
  nghttp2_session_consume_stream(session_.native(), id_, bytes);
  session_.TouchIfDue();
}

void Http2Stream::Reset(uint32_t error_code) {
  if (wire_closed_) return;
  nghttp2_submit_rst_stream(session_.native(), NGHTTP2_FLAG_NONE, id_, error_code);
  session_.Touch();
}

void Http2Stream::SetFinishing(bool finishing) {
  if (finishing) {
    finish_progress_at_ = session_.environment().reactor.now();
    finish_bytes_left_ = chain_.size();
  }
  session_.AccountFinishing(finishing_, finishing);
  finishing_ = finishing;
}

void Http2Stream::EndIfFinishStalled(Instant before) {
  if (!finishing_ || finish_progress_at_ > before) return;
  if (chain_.size() + kFinishProgressBytes <= finish_bytes_left_) return SetFinishing(true);
  OnFinishStalled();
  CancelOnWire();
}

void Http2Stream::CancelOnWire() {
  SetFinishing(false);
  Reset(NGHTTP2_CANCEL);
}

void Http2Stream::Queue() {
  if (std::exchange(queued_, true)) return;
  session_.DeliverLater(*this);
}

}  // namespace belfry::rpc
