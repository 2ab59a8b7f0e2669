// SPDX-License-Identifier: Apache-2.0
//
// Blocking gRPC calls to one server, over net/rpc. The connection lives on a reactor's thread, so
// that it answers the server's pings while the caller is busy.
//
// Lifecycle: connects on first use, and again after a failure. The reactor outlives the channel.
// Threads: Confined to the caller, except for Cancel. Errors: UNAVAILABLE if there is no
// connection; otherwise the status of the call, marked by AsAnswer if the server sent it.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/mutex.h"
#include "net/rpc/client_connection.h"

namespace belfry::cli {

class Channel final : private rpc::ClientConnection::Owner {
 public:
  Channel(reactor::Reactor& reactor, rpc::ClientOptions options);
  ~Channel();

  const std::string& address() const { return options_.address; }
  // Returns DEADLINE_EXCEEDED if the server has neither accepted nor refused the connection in
  // time.
  Status Connect(Duration patience);
  // Passes each response to `take`, which ends the call by returning false. `patience` applies to
  // each response, so a long list may take as long as its reader needs. A slow `take` applies
  // backpressure to the server.
  Status Call(std::string_view path, const rpc::CallOptions& options, const std::string& request,
              Duration patience, const std::function<bool(std::string_view)>& take);
  // Makes the current call and all later calls fail immediately. Thread-safe.
  void Cancel();

 private:
  enum class Link : uint8_t { kClosed, kDialling, kOpen };
  class Receiver;
  // The responses of one call that the caller has not taken yet.
  struct Responses {
    std::deque<std::string> messages;
    size_t bytes = 0;
    std::optional<Status> end;
    // Confined to the reactor. Null once the call has ended.
    rpc::Call* call = nullptr;
  };

  void OnOpen() override { SetLink(Link::kOpen, Status()); }
  void OnDraining() override;
  void OnClosed(const Status& how) override { SetLink(Link::kClosed, Unavailable(MessageOf(how))); }
  void SetLink(Link link, const Status& why);
  // One attempt of Call.
  Status Try(std::string_view path, const rpc::CallOptions& options, const std::string& request,
             Duration patience, const std::function<bool(std::string_view)>& take);
  // Sends the request. Returns false, and sends nothing, if no connection accepts calls.
  bool Open(std::string_view path, const rpc::CallOptions& options, const std::string& request,
            const std::shared_ptr<Responses>& responses);
  // Returns the next response, or nullopt if the call has ended, with its status in `end`.
  std::optional<std::string> Next(Responses& responses, Instant deadline, Status& end);

  reactor::Reactor& reactor_;
  const rpc::ClientOptions options_;
  // Confined to the reactor.
  std::unique_ptr<rpc::ClientConnection> connection_;

  // The mutex also guards Responses.
  Mutex mutex_;
  Condition changed_;
  Link link_ BELFRY_GUARDED_BY(mutex_) = Link::kClosed;
  Status why_closed_ BELFRY_GUARDED_BY(mutex_);
  // The server has sent a GOAWAY on the latest connection.
  bool is_retired_ BELFRY_GUARDED_BY(mutex_) = false;
  bool cancelled_ BELFRY_GUARDED_BY(mutex_) = false;
};

}  // namespace belfry::cli
