// SPDX-License-Identifier: Apache-2.0
//
// What the HTTP server and an application see of each other, in either version of HTTP.
//
//     connection ─▶ HandlerFactory ─▶ Handler, one for each request ─▶ Responder
//
// Threads: Confined to the connection's reactor. Ownership: the connection owns its factory and the
// handlers. It destroys a handler soon after the response has ended, or when the client is gone.
#pragma once

#include <functional>
#include <memory>
#include <string_view>

#include "net/http/request.h"
#include "net/http/response.h"
#include "net/stream/connection.h"

namespace belfry::http {

// Answer once; or BeginStream, Stream as often as there is something, EndStream. The response to
// HEAD ends with BeginStream, and later calls are ignored.
class Responder {
 public:
  virtual void Answer(const Response& response) = 0;
  virtual void BeginStream(const Response& response) = 0;
  virtual void Stream(std::string_view part) = 0;
  virtual void EndStream() = 0;
  // The client reads fast enough for more.
  virtual bool writable() const = 0;
  // In place of an answer, within Handler::Begin: sends the response, and what `open` returns takes
  // over the connection. False: this version of HTTP cannot, and nothing was done.
  using Opener = std::function<std::unique_ptr<stream::Talk>(stream::Connection&)>;
  virtual bool Upgrade(const Response& /*response*/, const Opener& /*open*/) { return false; }

 protected:
  ~Responder() = default;
};

class Handler {
 public:
  virtual ~Handler() = default;
  // Once. The handler may respond before it returns.
  virtual void Begin() = 0;
  // The client has taken some of the output.
  virtual void OnRoom() = 0;
  // The server asks its clients to leave.
  virtual void GoAway() = 0;
  // The client sends nothing more. It may still wait for the response.
  virtual void OnInputEnd() = 0;
};

class HandlerFactory {
 public:
  virtual ~HandlerFactory() = default;
  virtual std::unique_ptr<Handler> Make(Request request, Responder& responder) = 0;
  // The server refuses a request itself. `head` has at least its headers Origin and Host.
  virtual void CompleteRefusal(const Request& head, Response& refusal) const = 0;
};

// Back-pressure on a connection.
class Throttle {
 public:
  // False: no further request begins.
  virtual void SetReading(bool reading) = 0;

 protected:
  ~Throttle() = default;
};

}  // namespace belfry::http
