// SPDX-License-Identifier: Apache-2.0
//
// The interfaces between the HTTP server and an application, for both versions of HTTP.
//
//     connection ─▶ HandlerFactory ─▶ Handler, one for each request ─▶ Responder
//
// Threads: Confined to the connection's reactor. Ownership: the connection owns its factory and the
// handlers. The connection destroys a handler soon after the response has ended, or when the client
// is gone.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string_view>

#include "net/http/request.h"
#include "net/http/response.h"
#include "net/stream/connection.h"

namespace belfry::http {

// Takes output of unknown length: Stream any number of times, then EndStream.
class Sink {
 public:
  virtual void Stream(std::string_view part) = 0;
  // Like Stream, for bytes that many clients get.
  virtual void StreamShared(const Ref<const rpc::SharedBytes>& part) { Stream(part->view()); }
  virtual void EndStream() = 0;
  // Returns true if the output has room for more bytes.
  virtual bool writable() const = 0;

 protected:
  ~Sink() = default;
};

// Sends one response. Call Answer once; or call BeginStream, then Stream any number of times, then
// EndStream. A response to HEAD ends with BeginStream, and later calls are ignored.
class Responder : public Sink {
 public:
  virtual void Answer(const Response& response) = 0;
  virtual void BeginStream(const Response& response) = 0;
  // Sends `response`, and hands the connection to the Talk that `open` returns. Call it within
  // Handler::Begin, instead of Answer. Returns false and does nothing unless this is HTTP/1.1.
  using Opener = std::function<std::unique_ptr<stream::Talk>(stream::Connection&)>;
  virtual bool Upgrade(const Response& /*response*/, const Opener& /*open*/) { return false; }

 protected:
  ~Responder() = default;
};

class Handler {
 public:
  virtual ~Handler() = default;
  // Called once. The handler may respond before it returns.
  virtual void Begin() = 0;
  // Called when the client has read some of the output.
  virtual void OnRoom() = 0;
  // Called when the server drains its clients.
  virtual void GoAway() = 0;
  // Called when the client has stopped sending. The client may still wait for the response.
  virtual void OnInputEnd() = 0;
  // Called when the response is cut off because the node is short of memory.
  virtual void OnEvicted() {}
  // Returns the memory that the handler holds: what it keeps of the request, and unsent output.
  virtual size_t held_bytes() const { return 0; }
};

class HandlerFactory {
 public:
  virtual ~HandlerFactory() = default;
  virtual std::unique_ptr<Handler> Make(Request request, Responder& responder) = 0;
  // Lets the application amend an error response that the server itself generates. `head` retains
  // at least the request's Origin and Host headers.
  virtual void CompleteRefusal(const Request& head, Response& refusal) const = 0;
};

// Back-pressure on a connection.
class Throttle {
 public:
  // While `reading` is false, no new request begins.
  virtual void SetReading(bool reading) = 0;

 protected:
  ~Throttle() = default;
};

}  // namespace belfry::http
