// SPDX-License-Identifier: Apache-2.0
//
// The HTTP/2 side of one connection, a server's or a client's, without any socket: bytes in by
// Receive, bytes out by Fill. Owns the nghttp2 session and the streams, counts abuse, and decides
// when handlers are told what they must not be told in the midst of nghttp2 (OnWritable, OnClosed,
// what a pause held back): in Deliver.
//
// Flow control. A stream's window is returned as its handler takes the bytes, so a paused one holds
// at most its window. The connection's window is returned on receipt: a paused call must not starve
// the others, nor an unfinished message itself. What unfinished messages hold is bounded by
// refusing the call that crosses partial_bytes_max.
//
// Direct frames. While nghttp2 has nothing to send and the peer says nothing, small DATA frames of
// one stream are written without it (direct_frames.h).
//
// Silence. From the sole stream's MoveTo until Arrive handlers hear nothing, and nghttp2 is stopped
// at the first place where it can be: what is due and the rest of the input wait for Deliver and
// ReceiveHeld on the other reactor. After Silence it stays so until the session dies.
//
// Lifecycle: construct (settings are queued), Receive/Fill/Deliver in turns, CloseAll before it
// dies (without, handlers are destroyed untold). Threads: Confined to its connection's reactor.
// Fails: Receive returns false when the peer has broken HTTP/2 or a guard has cut it; what Fill
// gives then is the last (GOAWAY).
#pragma once

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/status.h"
#include "net/reactor/reactor.h"
#include "net/rpc/byte_chain.h"
#include "net/rpc/call.h"
#include "net/rpc/connection_counters.h"
#include "net/rpc/connection_limits.h"
#include "net/rpc/direct_frames.h"
#include "net/rpc/flood_guard.h"
#include "net/rpc/http2_callbacks.h"
#include "net/rpc/service_table.h"

namespace belfry::rpc {

class Http2Stream;
struct CallOptions;

// What all sessions of a server on one reactor share, or the one of a client has.
struct Http2Environment {
  reactor::Reactor& reactor;
  const ServiceTable* table;  // of gRPC calls; null: a client
  const ConnectionLimits& limits;
  ConnectionCounters& counters;
  const Http2Callbacks& callbacks;
  std::span<char> read_buffer;
  // Of a client's requests.
  std::string_view scheme = {};
  std::string_view authority = {};
  TrafficCounters* traffic = nullptr;  // null: not counted

  void Count(TrafficCounter counter, uint64_t by) const {
    if (traffic != nullptr) (traffic->*counter).fetch_add(by, std::memory_order_relaxed);
  }
};

class Http2Session {
 public:
  class Owner {
   public:
    // There is something for Fill or Deliver to do.
    virtual void OnWork() = 0;
    // Of a server: a client begins a request.
    virtual std::unique_ptr<Http2Stream> Accept(int32_t stream_id) = 0;
    // The sole stream asks to move. If true, Leave and Arrive follow.
    virtual bool MoveTo(reactor::Reactor& target) = 0;

   protected:
    ~Owner() = default;
  };

  Http2Session(const Http2Environment& environment, const PeerInfo& peer, Owner& owner);
  ~Http2Session();
  Http2Session(const Http2Session&) = delete;
  Http2Session& operator=(const Http2Session&) = delete;

  bool Receive(std::string_view bytes);
  // Adds frames to `output` until it holds `output_bytes_max` (the last frame may go beyond) or
  // there are none.
  void Fill(ByteChain& output, size_t output_bytes_max);
  // Calls the handlers that wait for it. True if there was any: they may have made work for others.
  bool Deliver();
  // Nothing more to say or to hear.
  bool finished() const;

  void SendPing();
  // First GOAWAY of a drain: names no stream, so none that is under way is lost. With a PING behind
  // it.
  void SendDrainNotice();
  // Second: names the last stream taken; the connection ends with its streams.
  void SendDrainGoaway();
  // GOAWAY that ends the connection; Receive ignores everything from here on. Within Receive, it
  // stops nghttp2 and takes effect when nghttp2 has returned.
  void Terminate(uint32_t error_code);
  // A client's new call. False if the server takes none (any more).
  bool Open(std::string_view path, const CallOptions& options, const HandlerFactory& make_handler);
  // Ends the calls whose message has begun and made no progress since `before`.
  void EndStalledMessages(Instant before);
  // Resets the finished calls whose output has not moved since `before`.
  void EndStalledFinishes(Instant before);
  // Of all its streams, and of an unfinished header block; see reactor::Account.
  size_t held_bytes() const;
  // Returns false if ending a stream would not help, so that the connection must be closed.
  [[nodiscard]] bool EvictLargestStream();
  // Lets go of the old reactor; from here on the session may go to another thread.
  void Leave();
  // On the new reactor: OnMoved, and all that waited, is due.
  void Arrive(const Http2Environment& environment);
  // Goes on with the input that was held back. As Receive.
  bool ReceiveHeld();
  // No handler hears anything any more, not even its end.
  void Silence() { silent_ = true; }
  // Every call ends now. Nothing more goes in or out; what Fill gave before may still be written.
  void CloseAll(const Status& how);

  bool requested() const { return requested_; }
  bool drain_notice_answered() const { return drain_notice_answered_; }
  // True once for each answer to SendPing.
  bool TakePingAnswer() { return std::exchange(ping_answered_, false); }
  // The peer has said its first frame.
  bool greeted() const { return greeted_; }
  // The peer has sent a GOAWAY.
  bool draining() const { return draining_; }
  // To a client: what the server did wrong, or said when it ended the connection. Empty: nothing.
  const std::string& trouble() const { return trouble_; }
  size_t partial_messages() const { return partial_messages_; }
  // Finished, and their last output has not left.
  size_t finishing_calls() const { return finishing_calls_; }
  bool has_grown_window() const { return has_grown_window_; }
  // Between MoveTo and Arrive, and after Silence.
  bool silent() const { return silent_; }

  // For Http2Stream.
  const Http2Environment& environment() const { return *environment_; }
  bool MoveTo(reactor::Reactor& target);
  // For a call that may change nghttp2's state.
  nghttp2_session* native() {
    if (direct_.active()) SettleDirectFrames();
    return native_;
  }
  // The stream has new output. False: it must resume its data with nghttp2.
  bool OfferDirect(Http2Stream& stream) {
    // A stream that answers its peer would be settled after each frame.
    return !heard_ && !receiving_ && output_ == nullptr && !closed_ && direct_.Offer(stream);
  }
  bool serves() const { return environment_->table != nullptr; }
  const PeerInfo& peer() const { return peer_; }
  size_t open_streams() const { return streams_.size(); }
  std::span<const std::unique_ptr<Http2Stream>> streams() const { return streams_; }
  void Touch() { owner_.OnWork(); }
  // The same if nghttp2 has a frame to send or is done.
  void TouchIfDue();
  void NoteGrownWindow() { has_grown_window_ = true; }
  void DeliverLater(Http2Stream& stream);
  // Whether a stream may hold `after` bytes of an unfinished message instead of `before`.
  bool PartialFits(size_t before, size_t after) const {
    return after <= before || partial_bytes_ - before + after <= partial_bytes_max_;
  }
  void AccountPartialBytes(size_t before, size_t after) { partial_bytes_ += after - before; }
  void AccountFinishing(bool before, bool after) { finishing_calls_ += after - before; }
  void AccountPartial(bool before, bool after) { partial_messages_ += after - before; }
  ByteChain& Dropped();

  // For Http2Callbacks.
  bool termination_due() const { return termination_due_.has_value(); }
  void OnFrameBegins(uint8_t type, uint8_t flags);
  // False: the header block is far too large, and its stream must be reset.
  bool OnField(size_t bytes) { return guard_.OnField(bytes); }
  void OnHeaderBlockEnds() { in_header_block_ = false; }
  void OnStreamOpened(int32_t stream_id);
  void OnData(Http2Stream* stream, std::string_view bytes);
  void OnEmptyData();
  void OnPingAcknowledged(std::string_view payload);
  void OnSettings() { greeted_ = true; }
  void OnGoaway(uint32_t error_code, std::string_view reason);
  void OnResetSent(uint32_t error_code);
  void OnGoawaySent(uint32_t error_code, std::string_view reason);
  ssize_t OnReadData(Http2Stream& stream, size_t length, uint32_t* data_flags);
  int OnSendData(Http2Stream& stream, std::string_view frame_head, size_t length);
  void OnStreamClosed(Http2Stream& stream, uint32_t error_code);

 private:
  void SettleDirectFrames();
  void Guard(bool within_limits);
  void CountReset();
  void SetTrouble(std::string trouble);
  void Recognise(std::string_view bytes);
  // Room for two messages of that size at least.
  void AdmitMessagesOf(size_t bytes) {
    partial_bytes_max_ = std::max(partial_bytes_max_, 2 * bytes);
  }

  const Http2Environment* environment_;  // of the reactor it is on
  const PeerInfo& peer_;
  Owner& owner_;
  nghttp2_session* native_ = nullptr;
  FloodGuard guard_;
  DirectFrames direct_;
  std::vector<std::unique_ptr<Http2Stream>> streams_;
  std::vector<Http2Stream*> deliveries_;
  std::vector<Http2Stream*> delivering_;  // kept for its capacity
  ByteChain dropped_;                     // takes what is written to calls that are over
  std::string held_input_;                // while moving: received, not yet looked at
  // Where Fill is filling to.
  ByteChain* output_ = nullptr;
  size_t output_bytes_max_ = 0;
  size_t partial_bytes_max_;
  size_t partial_bytes_ = 0;
  size_t partial_messages_ = 0;
  size_t finishing_calls_ = 0;
  // nghttp2 buffers a field until it is complete, so the input of an open header block is held.
  size_t header_block_bytes_ = 0;
  bool in_header_block_ = false;
  std::optional<uint32_t> termination_due_;  // the error code of a Terminate within Receive
  std::string trouble_;
  bool requested_ = false;
  bool drain_notice_answered_ = false;
  bool ping_answered_ = false;
  bool greeted_ = false;
  bool draining_ = false;
  bool has_grown_window_ = false;
  bool receiving_ = false;
  bool heard_ = false;  // input has come since the last DATA frame was sent
  bool cut_ = false;
  bool broken_ = false;  // by the peer or a guard: no more input is taken
  bool silent_ = false;
  bool closed_ = false;  // nghttp2 still points at streams that are gone: it must not run any more
};

}  // namespace belfry::rpc
