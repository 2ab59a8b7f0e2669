// SPDX-License-Identifier: Apache-2.0
//
// One request on a stream of an HTTP/2 connection, and its response.
//
//     fields, DATA ─▶ RequestBuilder ─▶ Handler ─▶ response, as windows allow
//
// Threads: Confined to the connection's reactor. Ownership: owned by the HTTP/2 session. Source:
// RFC 9113, 8.
#pragma once

#include <memory>
#include <string_view>

#include "net/http/handler.h"
#include "net/http/request_builder.h"
#include "net/rpc/http2_stream.h"

namespace belfry::http {

class Http2ServerConnection;

class Http2Request final : public rpc::Http2Stream, private Responder {
 public:
  Http2Request(rpc::Http2Session& session, int32_t id, Http2ServerConnection& client);
  ~Http2Request() override;

  // Starts the handler if the request is complete and the connection is not throttled.
  void BeginIfWaiting();
  void GoAway();

  void OnHeader(std::string_view name, std::string_view value) override;
  void OnHeaders() override;
  void OnData(std::string_view bytes) override;
  void OnPeerEnd() override;
  void OnEndSent() override { SetFinishing(false); }
  void OnWireClosed(uint32_t error_code) override;
  void EndIfStalled(Instant before) override;
  void Close(const Status& how) override;
  void Deliver() override;
  bool over() const override { return wire_closed_ && handler_ == nullptr && !queued_; }
  size_t held_bytes() const override;
  void Evict() override;

 private:
  enum class State : uint8_t {
    kReceiving,
    kWaiting,  // complete, but the connection is throttled
    kBegun,
  };

  void Refuse();
  void Hold(size_t body_bytes);
  void SendHead(const Response& response, std::string_view length, bool ends);
  void OnStreamed();
  void Finish();

  void Answer(const Response& response) override;
  void BeginStream(const Response& response) override;
  void Stream(std::string_view part) override;
  void StreamShared(const Ref<const rpc::SharedBytes>& part) override;
  void EndStream() override;
  bool writable() const override;

  Http2ServerConnection& client_;
  RequestBuilder builder_;
  const Instant begun_at_;
  State state_ = State::kReceiving;
  bool is_head_ = false;
  // The bytes of the request body that are accounted to the session.
  size_t held_bytes_ = 0;
  std::unique_ptr<Handler> handler_;
};

}  // namespace belfry::http
