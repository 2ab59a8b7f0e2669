// SPDX-License-Identifier: Apache-2.0
//
// The seam between the session's state machine and the network: one attempt to hold one stream to
// one endpoint. session_call.cc is the real one; tests script another.
//
// Lifecycle: Connector::Create, then Start once, and any number of Writes with at most one in
// flight. OnClosed is the last event, comes exactly once after Start, and only when no other event
// is running.
// Threads: Write and Cancel are Thread-safe and never call an event before they return. They may
// come at any time, even before or during Start, and then take effect with it. Events of one
// transport never overlap, but for OnWriteDone beside OnFrame.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "belfry/error.h"

namespace belfry::client {

// Received bytes in one piece, shared with whoever still looks at them.
struct FrameBytes {
  std::shared_ptr<const void> owner;
  std::string_view bytes;

  static FrameBytes Copy(std::string_view message) {
    std::shared_ptr<char[]> copy = std::make_shared_for_overwrite<char[]>(message.size());
    std::copy(message.begin(), message.end(), copy.get());
    const std::string_view bytes(copy.get(), message.size());
    return FrameBytes{std::move(copy), bytes};
  }
  // What stands in `buffer` from `begin` on.
  static FrameBytes Keep(std::string buffer, size_t begin) {
    auto owner = std::make_shared<const std::string>(std::move(buffer));
    const std::string_view bytes = std::string_view(*owner).substr(begin);
    return FrameBytes{std::move(owner), bytes};
  }
};

// An encoded ClientFrame: buffer from `begin` on. Publish batches leave room in front for their
// head, and keep their bytes until the outcome, in case they must be sent again.
struct OutFrame {
  std::shared_ptr<const std::string> buffer;
  size_t begin = 0;

  std::string_view bytes() const { return std::string_view(*buffer).substr(begin); }
};

struct Endpoint {
  // HOST:PORT, as the application or the cluster calls it.
  std::string name;
  // Other addresses of the very node that is wanted, tried first: `name` may stand for many nodes.
  std::vector<std::string> shortcuts = {};
  // Which address of several behind `name` is tried first; counts round and round. One that takes
  // connections and never answers would otherwise keep the others from being tried.
  size_t first_address = 0;
};

class TransportEvents {
 public:
  virtual ~TransportEvents() = default;
  // The numeric address that answered. Before any frame.
  virtual void OnReached(std::string address) = 0;
  virtual void OnFrame(FrameBytes frame) = 0;
  // The write in flight was taken; the next may come.
  virtual void OnWriteDone() = 0;
  virtual void OnClosed(Error reason) = 0;
};

class Transport {
 public:
  virtual ~Transport() = default;
  virtual void Start(std::shared_ptr<TransportEvents> events) = 0;
  virtual void Write(OutFrame frame) = 0;
  // The same, by the calling thread if it can be done at once. True: it was, and OnWriteDone does
  // not come.
  virtual bool WriteHere(OutFrame frame) {
    Write(std::move(frame));
    return false;
  }
  // True: input does not wake the transport's thread, and this thread must call ReadUntil next.
  virtual bool TakeInput() { return false; }
  // OnFrame comes on this thread, until `done` says so or for a few milliseconds.
  virtual void ReadUntil(const std::function<bool()>& /*done*/) {}
  // Ends the stream at once; OnClosed follows.
  virtual void Cancel() = 0;
};

class Connector {
 public:
  virtual ~Connector() = default;
  // Null if no attempt can be made now; *error then says why. `authorization` says who we are; may
  // be empty.
  virtual std::shared_ptr<Transport> Create(const Endpoint& endpoint,
                                            const std::string& authorization, Error* error) = 0;
};

}  // namespace belfry::client
