// SPDX-License-Identifier: Apache-2.0
//
// A request that is not answered at once: it waits for a log, or its answer is a stream. It must
// not refer to the Request, which is freed.
//
// Threads: Confined to its client's reactor. Ownership: owned by its RequestHandler, which is
// destroyed soon after Requester::Answer or Requester::EndStream.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "broker/api/admission.h"
#include "broker/api/caller.h"
#include "broker/frontend/web/http.h"
#include "common/status.h"

namespace belfry::frontend::web {

class SharedEventLines;

class Exchange {
 public:
  virtual ~Exchange() = default;
  // Called when the client has read some of the output.
  virtual void OnRoom() {}
  // Called when the node drains its clients.
  virtual void GoAway() {}
  // Called when the client has stopped sending. It may still wait for the response.
  virtual void OnInputEnd() {}
  // Called when the response is cut off because the node is short of memory.
  virtual void OnEvicted() {}
};

// The sender of a request: its identity, and the means to answer it.
class Requester {
 public:
  virtual api::Caller& caller() = 0;
  core::Broker& broker() { return caller().broker(); }
  // Of the batch that the request publishes.
  virtual api::Admission& admission() = 0;
  virtual reactor::Reactor& reactor() = 0;
  virtual SharedEventLines& shared_lines() = 0;
  // Returns this node's origin as the client sees it, such as "https://hub.example". Call it before
  // BeginStream.
  virtual std::string Origin() const = 0;

  virtual void Answer(Response response) = 0;
  // Starts a streamed response. Stream sends each part, and EndStream ends it.
  virtual void BeginStream(Response response) = 0;
  virtual void Stream(std::string_view part) = 0;
  virtual void StreamShared(const Ref<const rpc::SharedBytes>& part, Unescaped unescaped) = 0;
  virtual void EndStream() = 0;
  // Whether the output has room for more.
  virtual bool writable() const = 0;

 protected:
  ~Requester() = default;
};

int StatusOf(ErrorCode error);
// Returns a plain-text response with the error's name, what is wrong, and what to do.
Response ResponseOf(ErrorCode error, std::string_view text = {});

// Refuses a request that is invalid or not permitted. Returns null, in place of an Exchange.
inline std::nullptr_t Refuse(Requester& requester, int status, std::string_view why) {
  requester.Answer(Response::Refusal(status, why));
  return nullptr;
}
inline std::nullptr_t Refuse(Requester& requester, ErrorCode error) {
  requester.Answer(ResponseOf(error));
  return nullptr;
}
// Chooses the HTTP status from the code: too large, unknown format, not permitted, no memory now,
// or invalid.
inline std::nullptr_t Refuse(Requester& requester, const Status& why) {
  const int status = why.code() == StatusCode::kOutOfRange         ? 413
                     : why.code() == StatusCode::kUnimplemented    ? 415
                     : why.code() == StatusCode::kPermissionDenied ? 403
                     : why.code() == StatusCode::kUnavailable      ? 503
                                                                   : 400;
  return Refuse(requester, status, MessageOf(why));
}

}  // namespace belfry::frontend::web
