// SPDX-License-Identifier: Apache-2.0
//
// The seam between reading history and the network: one Fetch call, alone on its connection.
// history_call.cc is the real one; tests script another.
//
// Lifecycle: Fetcher::Create, then Next until it says that it is over. Letting go of a call ends
// it. Threads: Next belongs to whoever reads; Cancel is Thread-safe.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <functional>

#include "belfry/error.h"
#include "belfry/v1/broker.pb.h"
#include "client-lib/src/transport.h"

namespace belfry::client {

class FetchCall {
 public:
  struct Answer {
    // A MessageBatch; none: it is over, by `error` or at its end.
    std::optional<FrameBytes> batch;
    Error error;
    // The error says that the topic has no log.
    bool no_log = false;
  };

  virtual ~FetchCall() = default;
  // Waits at most that long; then it is over. Nothing more is read from the network until it is
  // called again.
  virtual Answer Next(std::chrono::milliseconds patience) = 0;
  // Next without blocking: `then` gets the answer on the event loop, and must keep the call alive.
  virtual void NextThen(std::chrono::milliseconds patience, std::function<void(Answer)> then) {
    then(Next(patience));
  }
  // Next ends, now or when it is called.
  virtual void Cancel() = 0;
  // The connection served an earlier call, and may have died since.
  virtual bool reused() const { return false; }
};

class Fetcher {
 public:
  enum class Connection : uint8_t { kIdleOrNew, kNew };
  // Whether the reader will call Next or NextThen.
  enum class Reader : uint8_t { kBlocks, kCallsBack };

  virtual ~Fetcher() = default;
  // Null if no call can be made now; *error then says why.
  virtual std::shared_ptr<FetchCall> Create(const std::string& endpoint,
                                            const v1::FetchRequest& request, Connection connection, Reader reader,
                                            Error* error) = 0;
  // The same for another method, whose response comes as a batch.
  virtual std::shared_ptr<FetchCall> CreateOther(const std::string& /*endpoint*/,
                                                 std::string_view /*method*/,
                                                 const std::string& /*request*/, Error* /*error*/) {
    return nullptr;
  }
  // Closes idle connections.
  virtual void Close() {}
};

}  // namespace belfry::client
