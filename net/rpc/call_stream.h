// SPDX-License-Identifier: Apache-2.0
//
// One gRPC call on one HTTP/2 stream, as far as both of its ends do the same: messages in and out,
// windows, pauses, and when the handler may be called. ServerStream and ClientStream add what
// differs: headers, and how a call ends. Between three parties: nghttp2 (the On... methods, from
// inside its callbacks), the handler, and the session, which calls Deliver when it is safe to call
// the handler about endings.
//
// To the endings of a stream (http2_stream.h) a call adds one: it has its status (`ended_`: what
// still comes in is dropped). Once it is finished, writes are dropped, too. OnClosed
// reports the end to the handler, once; after that, a closed stream is over().
//
// Threads: Confined to its connection's reactor. Units: bytes. Fails: see call.h.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "common/clock.h"
#include "common/status.h"
#include "net/reactor/timer.h"
#include "net/rpc/byte_chain.h"
#include "net/rpc/call.h"
#include "net/rpc/growing_window.h"
#include "net/rpc/http2_session.h"
#include "net/rpc/http2_stream.h"
#include "net/rpc/message_reader.h"

namespace belfry::rpc {

class CallStream : public Http2Stream, public Call {
 public:
  using Http2Stream::Http2Stream;

  const PeerInfo& peer() const final { return caller_ ? *caller_ : session_.peer(); }
  void Identify(std::string principal, std::shared_ptr<const rights::Login> login) final;
  std::optional<Instant> deadline() const final { return deadline_; }
  reactor::Reactor& reactor() final { return session_.environment().reactor; }
  ByteChain& StartMessage(size_t bytes) final;
  size_t buffered_bytes() const final { return chain_.size() + (plain_ ? plain_->size() : 0); }
  bool writable() const final { return !finished_ && buffered_bytes() < kHighWaterBytes; }
  void PauseReading() final { paused_ = true; }
  void ResumeReading() final;
  bool sole_stream() const final { return session_.open_streams() == 1; }
  bool MoveTo(reactor::Reactor& target) final { return !ended_ && session_.MoveTo(target); }

  // See Http2Stream.
  void OnData(std::string_view bytes) final;
  void OnPeerEnd() final;
  ssize_t OnReadData(size_t length, uint32_t* data_flags) final;
  void MoveData(size_t length, ByteChain& output) final;
  void EndIfStalled(Instant before) final;
  void Leave() final;
  // Makes OnMoved due, and what waits behind it.
  void Arrive() final;
  void Close(const Status& how) final;
  void Deliver() final;
  bool over() const final { return wire_closed_ && handler_ == nullptr && !queued_; }
  size_t held_bytes() const override {
    return chain_.held_bytes() + (reader_ ? reader_->held_bytes() : 0);
  }

 protected:
  // Before the first message.
  virtual void SendHeaders() = 0;
  // The handler has taken all that the other end had to say. `whole`: it ended with a message.
  virtual void OnInputEnds(bool whole) = 0;
  virtual void OnDeadline() = 0;
  // After OnClosed, if the stream is still open.
  virtual void HangUp() {}

  // Without an OnClosed before it (a move that never arrived) the handler still finds a call, over.
  // For the destructors of those that implement it.
  void DropHandler();
  void StartDeadline(Duration timeout);
  // Ends the call for a reason the handler does not know yet.
  void Fail(const Status& status);
  // OnClosed is due.
  void CloseLater();
  // Large messages go out with gzip, and any may come in with it. After reader_ is made.
  void UseGzip();
  bool uses_gzip() const { return plain_ != nullptr; }
  // The handler has written all of the message that it has begun.
  void CompleteMessage();
  // Frees all input and output, even in the middle of a message.
  void DropBuffers();

  std::unique_ptr<CallHandler> handler_;
  std::optional<MessageReader> reader_;
  std::unique_ptr<GrowingWindow> window_;  // null: it keeps its size
  Status status_;  // how the call ended
  bool headers_sent_ = false;
  bool ended_ = false;
  bool peer_ended_ = false;
  bool close_due_ = false;

 private:
  void ArmDeadline();
  // Whether the handler takes what comes in.
  bool reading() const { return !paused_ && !session_.silent(); }
  void TakeMessages();
  void TakeCompressed(std::string_view message);
  void AppendPrefix(bool compressed, size_t bytes);
  void TakeEnd();
  void ReturnTaken();
  void SetPartial(bool partial);
  void SetPartialBytes(size_t bytes);
  // True once for what is due, but not while silent.
  bool Claim(bool& due) { return !session_.silent() && std::exchange(due, false); }

  std::unique_ptr<PeerInfo> caller_;  // none: as the connection says
  std::optional<Instant> deadline_;
  std::unique_ptr<reactor::Timer> deadline_timer_;
  // With gzip: a message that is being written, and is compressed when it is whole.
  std::unique_ptr<ByteChain> plain_;
  size_t promised_bytes_ = 0;    // buffered_bytes() once the message begun is whole
  size_t unreturned_bytes_ = 0;  // received, their window not yet returned
  Instant progress_at_;          // of a partial message
  size_t partial_bytes_ = 0;     // of it, as accounted with the session

  bool end_told_ = false;
  bool paused_ = false;
  bool partial_ = false;
  bool deadline_kept_ = false;  // while moving: its timer was running
  // What Deliver has to do, beside close_due_ and writable_due_.
  bool moved_due_ = false;
  bool resume_due_ = false;
};

}  // namespace belfry::rpc
