// SPDX-License-Identifier: Apache-2.0
//
// Serves one HTTP/1 client. Each request is answered before the next one begins.
//
//     bytes ─▶ RequestReader ─▶ Handler ─▶ response
//
// Threads: Confined to the connection's reactor. Ownership: owned by the connection.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "net/http/connection_context.h"
#include "net/http/http1_parser.h"

namespace belfry::http {

class Http1ServerConnection final : public stream::Talk, private Throttle, private Responder {
 public:
  Http1ServerConnection(const Http1Context& context, stream::Connection& connection);

  void OnInput(std::string_view bytes) override;
  void Continue() override;
  bool reading() const override { return reading_ && input_.size() < kInputBytesMax; }
  bool behind() const override { return !input_.empty() && !busy() && reading_; }
  void EndInput() override;
  bool OnRoom() override;
  void OnGone() override;
  size_t held_bytes() const override;
  bool Evict() override;
  void GoAway() override;
  bool ending() const override { return !busy() && (!keep_alive_ || (input_ended_ && !behind())); }

 private:
  // Limits the pipelined input behind the request that is being answered.
  static constexpr size_t kInputBytesMax = 64 << 10;

  // The state of the last request that was read.
  enum class State : uint8_t {
    kDone,
    kBeginning,  // in Handler::Begin
    kPending,    // the response is sent later, or is streamed
    kAnswered,   // the handler may still be on the stack, so it is destroyed later
  };

  bool busy() const { return state_ != State::kDone; }
  Afterwards afterwards() const;
  void Take(std::string_view& bytes);
  void Begin();
  void Finish();
  void SendRefusal();

  void Answer(const Response& response) override;
  void BeginStream(const Response& response) override;
  void Stream(std::string_view part) override;
  void StreamShared(const Ref<const rpc::SharedBytes>& part) override;
  void EndStream() override;
  bool writable() const override;
  bool Upgrade(const Response& response, const Opener& open) override;
  void SetReading(bool reading) override;

  stream::Connection& connection_;
  const Duration request_time_;
  const bool one_request_;
  RequestReader reader_;
  std::string input_;
  State state_ = State::kDone;
  // Properties of the request that is being answered.
  bool is_head_ = false;
  bool takes_chunks_ = true;
  bool is_streaming_ = false;
  // Whether another request may follow.
  bool keep_alive_ = true;

  bool input_ended_ = false;
  mutable bool was_full_ = false;  // set once writable() has returned false
  bool reading_ = true;
  const std::unique_ptr<HandlerFactory> handlers_;
  std::unique_ptr<Handler> handler_;
  // The Talk that Upgrade created, until the connection takes it over.
  std::unique_ptr<stream::Talk> successor_;
};

}  // namespace belfry::http
