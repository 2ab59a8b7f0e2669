// SPDX-License-Identifier: Apache-2.0
//
// Blocking gRPC calls to one server, over net/rpc. The connection lives on a reactor's thread, so
// that it answers the server's pings while the caller is busy.
//
// Lifecycle: connects when first asked, and again after a failure. The reactor outlives it.
// Threads: Confined to the caller, but for Cancel. Fails: UNAVAILABLE if there is no connection;
// otherwise with the status of the call, marked by AsAnswer if the server has sent it.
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
  // DEADLINE_EXCEEDED: the server has neither answered nor refused.
  Status Connect(Duration patience);
  // `take` gets each response, and ends the call by returning false. `patience` is for each of
  // them: a long list takes as long as whoever reads it. While `take` is slow, the server waits.
  Status Call(std::string_view path, const rpc::CallOptions& options, const std::string& request,
              Duration patience, const std::function<bool(std::string_view)>& take);
  // What is being asked ends at once, and so does all that is asked later. Thread-safe.
  void Cancel();

 private:
  enum class Link : uint8_t { kClosed, kDialling, kOpen };
  class Receiver;
  // The responses of one call that the caller has not taken yet.
  struct Responses {
    std::deque<std::string> messages;
    size_t bytes = 0;
    std::optional<Status> end;
    // Of the reactor. Null: it is over.
    rpc::Call* call = nullptr;
  };

  void OnOpen() override { SetLink(Link::kOpen, Status()); }
  void OnDraining() override { SetLink(Link::kClosed, Unavailable("the server is shutting down")); }
  void OnClosed(const Status& how) override { SetLink(Link::kClosed, Unavailable(MessageOf(how))); }
  void SetLink(Link link, const Status& why);
  // None: the call has ended, as `end` says.
  std::optional<std::string> Next(Responses& responses, Instant deadline, Status& end);

  reactor::Reactor& reactor_;
  const rpc::ClientOptions options_;
  // Of the reactor.
  std::unique_ptr<rpc::ClientConnection> connection_;

  // Also guards Responses.
  Mutex mutex_;
  Condition changed_;
  Link link_ BELFRY_GUARDED_BY(mutex_) = Link::kClosed;
  Status why_closed_ BELFRY_GUARDED_BY(mutex_);
  bool cancelled_ BELFRY_GUARDED_BY(mutex_) = false;
};

}  // namespace belfry::cli
