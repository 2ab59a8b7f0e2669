// SPDX-License-Identifier: Apache-2.0
#include "net/rpc/http2_session.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "net/rpc/client_stream.h"
#include "common/check.h"

namespace belfry::rpc {
namespace {

constexpr std::string_view kKeepalivePing = "belfryka";
constexpr std::string_view kDrainPing = "belfrydr";

const uint8_t* Bytes(std::string_view text) {
  return reinterpret_cast<const uint8_t*>(text.data());
}

// The peer's own words, fit for a log.
std::string Printable(std::string_view text) {
  constexpr size_t kWordsBytesMax = 200;
  std::string printable(text.substr(0, kWordsBytesMax));
  std::replace_if(
      printable.begin(), printable.end(), [](char c) { return c < ' ' || c > '~'; }, '?');
  return printable;
}

}  // namespace

Http2Session::Http2Session(const Http2Environment& environment, const PeerInfo& peer, Owner& owner)
    : environment_(&environment),
      peer_(peer),
      owner_(owner),
      guard_(environment.limits),
      partial_bytes_max_(environment.limits.partial_bytes_max),
      requested_(!serves()) {
  const auto make = serves() ? &nghttp2_session_server_new2 : &nghttp2_session_client_new2;
  BELFRY_CHECK(make(&native_, environment_->callbacks.callbacks(), this,
                    environment_->callbacks.option()) == 0);
  if (serves()) AdmitMessagesOf(environment_->table->receive_bytes_max());
  const ConnectionLimits& limits = environment_->limits;
  const nghttp2_settings_entry settings[] = {
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, limits.stream_window_bytes},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, static_cast<uint32_t>(limits.metadata_bytes_max)},
      serves() ? nghttp2_settings_entry{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, limits.streams_max}
               : nghttp2_settings_entry{NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
      {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1},
  };
  const size_t count = std::size(settings) - (limits.equal_streams ? 0 : 1);
  BELFRY_CHECK(nghttp2_submit_settings(native_, NGHTTP2_FLAG_NONE, settings, count) ==
               0);
  BELFRY_CHECK(nghttp2_session_set_local_window_size(
                   native_, NGHTTP2_FLAG_NONE, 0,
                   static_cast<int32_t>(limits.connection_window_bytes)) == 0);
}

Http2Session::~Http2Session() {
  closed_ = true;
  direct_.Abandon();
  streams_.clear();  // handlers may still use their calls
  // nghttp2 does not call back while it is deleted, so nothing looks at the streams any more.
  nghttp2_session_del(native_);
}

bool Http2Session::Receive(std::string_view bytes) {
  BELFRY_CHECK(!closed_ && !silent_);
  if (broken_) return false;
  if (!greeted_ && !serves()) Recognise(bytes);
  nghttp2_session* const session = native();
  receiving_ = heard_ = true;
  const ssize_t taken = nghttp2_session_mem_recv(session, Bytes(bytes), bytes.size());
  receiving_ = false;
  TouchIfDue();
  if (taken < 0 || termination_due_) {
    broken_ = true;
    // FLOODED: it does not read the acknowledgements that it makes us write.
    Guard(taken != NGHTTP2_ERR_FLOODED);
    Terminate(termination_due_.value_or(NGHTTP2_PROTOCOL_ERROR));
  } else if (silent_) {
    held_input_ = bytes.substr(static_cast<size_t>(taken));
  }
  header_block_bytes_ = in_header_block_ ? header_block_bytes_ + bytes.size() : 0;
  return !broken_;
}

void Http2Session::Fill(ByteChain& output, size_t output_bytes_max) {
  if (closed_) return;
  if (direct_.active()) {
    const size_t before = output.size();
    if (before < output_bytes_max && direct_.Write(native_, output)) {
      if (output.size() != before) guard_.OnDataSent();
      return;
    }
    SettleDirectFrames();
  }
  if (nghttp2_session_want_write(native_) == 0) return;
  output_ = &output;
  output_bytes_max_ = output_bytes_max;
  while (output.size() < output_bytes_max) {
    const uint8_t* bytes = nullptr;
    // DATA does not come back here: nghttp2 hands it to OnSendData in between.
    const ssize_t size = nghttp2_session_mem_send(native_, &bytes);
    if (size <= 0) break;
    output.Append({reinterpret_cast<const char*>(bytes), static_cast<size_t>(size)});
  }
  output_ = nullptr;
}

void Http2Session::SettleDirectFrames() {
  if (!direct_.Settle(native_)) Terminate(NGHTTP2_INTERNAL_ERROR);
}

bool Http2Session::Deliver() {
  if (silent_ || deliveries_.empty()) return false;
  delivering_.swap(deliveries_);
  for (Http2Stream* stream : delivering_) stream->Deliver();
  // What is closed on the wire and told to its handler can go. A handler may have made new
  // deliveries for others, never for one that is over.
  for (Http2Stream* stream : delivering_) {
    if (!stream->over()) continue;
    const auto entry = std::find_if(streams_.begin(), streams_.end(),
                                    [stream](const auto& owned) { return owned.get() == stream; });
    BELFRY_CHECK(entry != streams_.end());
    std::swap(*entry, streams_.back());
    streams_.pop_back();
  }
  delivering_.clear();
  if (!deliveries_.empty()) owner_.OnWork();
  return true;
}

bool Http2Session::finished() const {
  if (closed_) return true;
  // A call that is paused still has messages to take, however long it has been over on the wire.
  if (!serves() && !streams_.empty()) return false;
  return nghttp2_session_want_read(native_) == 0 && nghttp2_session_want_write(native_) == 0;
}

void Http2Session::SendPing() {
  nghttp2_submit_ping(native(), NGHTTP2_FLAG_NONE, Bytes(kKeepalivePing));
  owner_.OnWork();
}

void Http2Session::SendDrainNotice() {
  nghttp2_submit_shutdown_notice(native());
  nghttp2_submit_ping(native_, NGHTTP2_FLAG_NONE, Bytes(kDrainPing));
  owner_.OnWork();
}

void Http2Session::SendDrainGoaway() {
  nghttp2_submit_goaway(native(), NGHTTP2_FLAG_NONE,
                        nghttp2_session_get_last_proc_stream_id(native_), NGHTTP2_NO_ERROR, nullptr,
                        0);
  owner_.OnWork();
}

void Http2Session::Terminate(uint32_t error_code) {
  // nghttp2 reads on after a termination inside one of its callbacks, and then fails an assertion
  // at a malformed frame (CVE-2026-27135). Debian's backports do not cover every callback.
  if (receiving_) {
    if (!termination_due_) termination_due_ = error_code;
    return;
  }
  nghttp2_session_terminate_session(native(), error_code);
  owner_.OnWork();
}

bool Http2Session::Open(std::string_view path, const CallOptions& options,
                        const HandlerFactory& make_handler) {
  if (broken_ || closed_ || silent_ || nghttp2_session_check_request_allowed(native_) == 0) {
    return false;
  }
  AdmitMessagesOf(options.receive_bytes_max);
  guard_.OnStreamOpened(environment_->reactor.now());
  auto stream = std::make_unique<ClientStream>(*this, path, options);
  ClientStream& opened = *stream;
  streams_.push_back(std::move(stream));
  opened.Start(make_handler);
  return true;
}

void Http2Session::EndStalledMessages(Instant before) {
  for (const auto& stream : streams_) stream->EndIfStalled(before);
}

void Http2Session::EndStalledFinishes(Instant before) {
  for (const auto& stream : streams_) stream->EndIfFinishStalled(before);
}

size_t Http2Session::held_bytes() const {
  size_t bytes = header_block_bytes_;
  for (const auto& stream : streams_) bytes += stream->held_bytes();
  return bytes;
}

bool Http2Session::EvictLargestStream() {
  const auto largest = std::ranges::max_element(streams_, {}, &Http2Stream::held_bytes);
  if (largest == streams_.end() || (*largest)->held_bytes() <= header_block_bytes_) return false;
  if (!closed_ && !silent_) (*largest)->Evict();
  return true;
}

bool Http2Session::MoveTo(reactor::Reactor& target) {
  if (silent_ || broken_ || closed_ || streams_.size() != 1) return false;
  silent_ = owner_.MoveTo(target);
  return silent_;
}

void Http2Session::Leave() {
  for (const auto& stream : streams_) stream->Leave();
}

void Http2Session::Arrive(const Http2Environment& environment) {
  environment_ = &environment;
  silent_ = false;
  for (const auto& stream : streams_) stream->Arrive();
}

bool Http2Session::ReceiveHeld() {
  // Also if there is none: nghttp2 may have stopped before the end of a frame that is here whole.
  const std::string input = std::exchange(held_input_, {});
  return Receive(input);
}

void Http2Session::CloseAll(const Status& how) {
  closed_ = true;
  direct_.Abandon();
  for (const auto& stream : streams_) stream->Close(how);
  while (Deliver()) {
  }
}

void Http2Session::TouchIfDue() {
  // Receive looks at its end.
  if (receiving_) return;
  if (nghttp2_session_want_write(native_) != 0 || nghttp2_session_want_read(native_) == 0) Touch();
}

void Http2Session::DeliverLater(Http2Stream& stream) {
  deliveries_.push_back(&stream);
  owner_.OnWork();
}

ByteChain& Http2Session::Dropped() {
  dropped_.Clear();
  return dropped_;
}

void Http2Session::Guard(bool within_limits) {
  if (within_limits || cut_) return;
  cut_ = broken_ = true;
  SetTrouble("the server floods the connection");
  environment_->counters.floods_cut.fetch_add(1, std::memory_order_relaxed);
  Terminate(NGHTTP2_ENHANCE_YOUR_CALM);
}

// What came first is nearest to the cause.
void Http2Session::SetTrouble(std::string trouble) {
  if (trouble_.empty() && !serves()) trouble_ = std::move(trouble);
}

// Servers that are something else are told by their first bytes.
void Http2Session::Recognise(std::string_view bytes) {
  if (bytes.starts_with("HTTP/")) SetTrouble("the server speaks HTTP/1, not gRPC");
  if (bytes.starts_with("\x15\x03")) SetTrouble("the server wants TLS");
}

void Http2Session::OnFrameBegins(uint8_t type, uint8_t flags) {
  const Instant now = environment_->reactor.now();
  in_header_block_ = type == NGHTTP2_HEADERS || type == NGHTTP2_CONTINUATION;
  switch (type) {
    case NGHTTP2_RST_STREAM:
      return CountReset();
    case NGHTTP2_HEADERS:
      header_block_bytes_ = 0;
      return Guard(guard_.OnHeaders());
    case NGHTTP2_PING:
      return Guard((flags & NGHTTP2_FLAG_ACK) != 0 || guard_.OnPing(now));
    case NGHTTP2_SETTINGS:
      return Guard((flags & NGHTTP2_FLAG_ACK) != 0 || guard_.OnSettings(now));
    case NGHTTP2_WINDOW_UPDATE:
      return Guard(guard_.OnWindowUpdate());
    case NGHTTP2_PRIORITY:
      return Guard(guard_.OnPriority());
    default:
      return;
  }
}

void Http2Session::OnStreamOpened(int32_t stream_id) {
  guard_.OnStreamOpened(environment_->reactor.now());
  requested_ = true;
  streams_.push_back(owner_.Accept(stream_id));
  nghttp2_session_set_stream_user_data(native_, stream_id, streams_.back().get());
  constexpr nghttp2_extpri kEqual = {.urgency = NGHTTP2_EXTPRI_DEFAULT_URGENCY, .inc = 1};
  if (environment_->limits.equal_streams) {
    nghttp2_session_change_extpri_stream_priority(native_, stream_id, &kEqual,
                                                  /*ignore_client_signal=*/1);
  }
}

void Http2Session::OnData(Http2Stream* stream, std::string_view bytes) {
  if (stream != nullptr) stream->OnData(bytes);
  nghttp2_session_consume_connection(native_, bytes.size());
}

void Http2Session::OnEmptyData() { Guard(guard_.OnEmptyData(environment_->reactor.now())); }

void Http2Session::OnPingAcknowledged(std::string_view payload) {
  if (payload == kDrainPing) drain_notice_answered_ = true;
  if (payload == kKeepalivePing) ping_answered_ = true;
}

void Http2Session::OnGoaway(uint32_t error_code, std::string_view reason) {
  draining_ = true;
  if (error_code == NGHTTP2_NO_ERROR) return;
  SetTrouble(fmt::format("the server ended the connection: {} {}",
                         nghttp2_http2_strerror(error_code), Printable(reason)));
}

void Http2Session::OnGoawaySent(uint32_t error_code, std::string_view reason) {
  if (error_code == NGHTTP2_NO_ERROR || cut_) return;
  SetTrouble(fmt::format("the server does not keep to HTTP/2: {} {}",
                         nghttp2_http2_strerror(error_code), reason));
  environment_->counters.protocol_errors.fetch_add(1, std::memory_order_relaxed);
}

// A server's own resets are its clients' doing; a client's are its own. NO_ERROR follows the
// status of a call that was refused, or has ended, while its client could still send.
void Http2Session::OnResetSent(uint32_t error_code) {
  if (serves() && error_code != NGHTTP2_NO_ERROR) CountReset();
}

void Http2Session::CountReset() {
  const FloodGuard::Resets verdict = guard_.OnReset(environment_->reactor.now());
  Guard(verdict != FloodGuard::Resets::kCut &&
        (serves() || verdict != FloodGuard::Resets::kRetire));
  if (verdict != FloodGuard::Resets::kRetire || !serves()) return;
  // No second GOAWAY names the last stream: Go's proxies can answer a PING before they write a
  // request that they have already begun, and cannot retry it. The client closes the connection.
  nghttp2_submit_shutdown_notice(native());
  owner_.OnWork();
}

ssize_t Http2Session::OnReadData(Http2Stream& stream, size_t length, uint32_t* data_flags) {
  if (direct_.uncounted_bytes() == 0) return stream.OnReadData(length, data_flags);
  *data_flags |= NGHTTP2_DATA_FLAG_NO_COPY;
  return static_cast<ssize_t>(std::min(length, direct_.uncounted_bytes()));
}

int Http2Session::OnSendData(Http2Stream& stream, std::string_view frame_head, size_t length) {
  if (direct_.uncounted_bytes() != 0) {
    direct_.OnCounted(length);
    return NGHTTP2_ERR_PAUSE;
  }
  heard_ = false;
  guard_.OnDataSent();
  output_->Append(frame_head);
  stream.MoveData(length, *output_);
  // Done with this frame; PAUSE makes mem_send return although there may be more.
  return output_->size() < output_bytes_max_ ? 0 : NGHTTP2_ERR_PAUSE;
}

void Http2Session::OnStreamClosed(Http2Stream& stream, uint32_t error_code) {
  stream.OnWireClosed(error_code);
}

}  // namespace belfry::rpc
