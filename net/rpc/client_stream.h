// SPDX-License-Identifier: Apache-2.0
//
// The client's end of one call: sends the request's headers, may half-close while the answer still
// comes in, and ends with the server's status. What ends the call here (a cancel, the deadline, a
// message that is too large) resets the stream.
//
// Threads: Confined to its connection's reactor. Units: bytes. Fails: see call.h.
#pragma once

#include "net/rpc/client_connection.h"
#include "net/rpc/call_stream.h"
#include "net/rpc/response_head.h"

namespace belfry::rpc {

// The text of UNAVAILABLE for a call that the server has not begun to process.
inline constexpr char kCallNotAccepted[] = "the server did not accept the call; it is safe to retry";

class ClientStream final : public CallStream {
 public:
  ClientStream(Http2Session& session, std::string_view path, const CallOptions& options);
  ~ClientStream() override { DropHandler(); }
  // Once the session has it.
  void Start(const HandlerFactory& make_handler);

  std::string_view Metadata(std::string_view lower_case_key) const override {
    return head_.Find(lower_case_key);
  }
  void Finish(const Status& status) override;

  void OnHeader(std::string_view name, std::string_view value) override;
  void OnHeaders() override;
  void OnResetSent() override { reset_ = true; }
  void OnWireClosed(uint32_t error_code) override;

 private:
  void SendHeaders() override {}  // sent at the start
  void OnInputEnds(bool whole) override;
  void OnDeadline() override;
  void HangUp() override;

  void End(const Status& status);

  ResponseHead head_;
  bool reset_ = false;  // by this end
};

}  // namespace belfry::rpc
