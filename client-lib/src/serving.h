// SPDX-License-Identifier: Apache-2.0
//
// Calls request handlers, and publishes their replies. A request whose timeout has passed is not
// started. A request that a closing server will not start fails at once.
//
// Threads: Thread-safe. Ownership: by the ClientCore.
#pragma once

#include <atomic>
#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "belfry/request.h"
#include "belfry/subscription.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::client {

class ClientCore;
class LocalSubscription;

// The handlers that answer or decline a request. Both ignore messages that are not requests.
struct Server {
  MessageHandler answer;
  MessageHandler decline;
};

class Serving {
 public:
  explicit Serving(ClientCore& core) : core_(core) {}

  // A client counts as one subscriber for each filter or group, so of its servers with the same
  // `subscriber` only the first to finish replies.
  Server MakeServer(const std::string& subscriber, RequestHandler handler);
  // Replies to a request, with a failure if `error` is set. Ignores messages that are not requests.
  void Reply(const Message& request, std::string_view payload,
             const std::optional<std::string>& error = {});

  void Add(const std::shared_ptr<LocalSubscription>& server);
  // Ends the subscriptions of all servers, and waits for their handlers. Returns false on timeout.
  bool Stop(Instant until);
  // Whether a request has been declined since the last call.
  bool TakeDeclined() { return declined_.exchange(false); }

 private:
  void Answer(std::string_view subscriber, const RequestHandler& handler, const Message& request);
  void Decline(std::string_view subscriber, const Message& request);
  bool IsFirstReply(std::string_view subscriber, const Message& request);

  ClientCore& core_;
  std::atomic<bool> declined_{false};
  Mutex mutex_;
  std::vector<std::weak_ptr<LocalSubscription>> servers_ BELFRY_GUARDED_BY(mutex_);
  // Hashes of the latest requests that got a reply, and their order.
  std::unordered_set<size_t> replied_ BELFRY_GUARDED_BY(mutex_);
  std::deque<size_t> replied_order_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::client
