// SPDX-License-Identifier: Apache-2.0
//
// One HTTP/2 stream, as its session and nghttp2 know it, for any protocol above it: its output goes
// out as far as windows allow, and the session calls Deliver when it is safe to call what is above.
//
// Endings come in any order: this end has said everything (`finished_`), and the stream is gone
// (`wire_closed_`: nghttp2 has forgotten it). On a server the last output must make progress, else
// the stream is reset. The session destroys a stream that is over().
//
// Threads: Confined to its connection's reactor. Units: bytes.
#pragma once

#include <nghttp2/nghttp2.h>
#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>

#include "common/clock.h"
#include "common/status.h"
#include "net/rpc/byte_chain.h"

namespace belfry::rpc {

class Http2Session;

class Http2Stream {
 public:
  explicit Http2Stream(Http2Session& session, int32_t id = 0) : session_(session), id_(id) {}
  virtual ~Http2Stream() = default;
  Http2Stream(const Http2Stream&) = delete;
  Http2Stream& operator=(const Http2Stream&) = delete;

  // For Http2Callbacks and Http2Session. A block of fields, each and then all of them.
  virtual void OnHeader(std::string_view name, std::string_view value) = 0;
  virtual void OnHeaders() = 0;
  // The implementation returns the window of the bytes it has taken (ReturnWindow).
  virtual void OnData(std::string_view bytes) = 0;
  virtual void OnPeerEnd() = 0;
  virtual ssize_t OnReadData(size_t length, uint32_t* data_flags);
  virtual void MoveData(size_t length, ByteChain& output);
  // The last frame of this end is out.
  virtual void OnEndSent() {}
  virtual void OnResetSent() {}
  virtual void OnWireClosed(uint32_t error_code) = 0;
  // Ends the stream if a message or request has made no progress since `before`.
  virtual void EndIfStalled(Instant before) = 0;
  void EndIfFinishStalled(Instant before);
  // The halves of a move to another reactor.
  virtual void Leave() {}
  virtual void Arrive() {}
  // The connection is lost: ends it without the wire.
  virtual void Close(const Status& how) = 0;
  virtual void Deliver() = 0;
  virtual bool over() const = 0;
  size_t unsent_bytes() const { return chain_.size(); }
  // See reactor::Account. Only a server's streams are evicted.
  virtual size_t held_bytes() const { return chain_.held_bytes(); }
  virtual void Evict() {}

  // For DirectFrames.
  int32_t id() const { return id_; }
  bool finished() const { return finished_; }
  // nghttp2 asks for its data again.
  void Undefer(nghttp2_session* native);

 protected:
  using Field = std::pair<std::string_view, std::string_view>;

  // Of a server's response: ":status" first. `ends`: nothing follows.
  void SendFields(std::span<const Field> fields, bool ends);
  // Before them, with a status of 1xx.
  void SendInterimFields(std::span<const Field> fields);
  // There is more in the chain, or it is finished.
  void Resume();
  void Reset(uint32_t error_code);
  void SetWindow(size_t bytes);
  void ReturnWindow(size_t bytes);
  // Deliver is due.
  void Queue();
  // With the last bytes of this end: what else nghttp2 must know.
  virtual void OnOutputEnds(uint32_t* /*data_flags*/) {}
  // Of a server's stream, finished: its last output is not yet out.
  void SetFinishing(bool finishing);
  // Resets the stream: the peer does not get the rest of the output.
  void CancelOnWire();
  // The peer did not take the last output in time.
  virtual void OnFinishStalled() {}

  Http2Session& session_;
  int32_t id_;
  ByteChain chain_;  // written, not yet given to the connection
  bool finished_ = false;
  bool wire_closed_ = false;
  bool queued_ = false;
  bool unwritable_ = false;  // over the high-water mark, and not yet below the low one
  bool writable_due_ = false;

 private:
  bool deferred_ = false;  // nghttp2 waits for Resume
  bool finishing_ = false;
  Instant finish_progress_at_{};
  size_t finish_bytes_left_ = 0;  // at that instant
};

}  // namespace belfry::rpc
