// SPDX-License-Identifier: Apache-2.0
//
// The apps of [[pusher]], with their secrets. Each app acts as a user with permissions for its own
// topics only. A reload creates new App objects.
//
// Threads: Thread-safe; an App is Immutable except for its AppState.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/config.h"
#include "broker/frontend/pusher/address_limits.h"
#include "broker/http_client/web_address.h"
#include "broker/rights/login.h"
#include "common/mutex.h"
#include "common/status.h"

namespace belfry::frontend::pusher {

// The counters and limits that an app keeps across reloads.
struct AppState {
  std::atomic<uint64_t> sockets{0};
  std::atomic<uint64_t> events{0};
  std::atomic<uint64_t> client_events{0};
  std::atomic<uint64_t> refused{0};
  std::atomic<uint64_t> webhooks{0};
  std::atomic<uint64_t> webhook_failures{0};
  std::atomic<uint64_t> webhook_events_lost{0};
  AddressLimits addresses;
};

// One webhook URL of an app.
struct WebhookTarget {
  // Whether this URL receives `event`, one of config::kPusherWebhookEvents.
  bool Posts(std::string_view event) const;

  // Identifies the target on all nodes. The id of pusher.webhook_url survives a change of the URL.
  std::string id;
  http_client::WebAddress address;
  // The events to post. Empty means all events.
  std::vector<std::string> events;
  std::string channel_prefix;
};

struct App : config::PusherConfig {
  // Whether `auth`, in the form "KEY:SIGNATURE", is this app's signature of `text`.
  bool Signs(std::string_view auth, std::string_view text) const;
  bool IsSignature(std::string_view signature, std::string_view text) const;
  // Whether any webhook of the app receives `event`.
  bool Posts(std::string_view event) const;

  // Any of these secrets verifies a signature. The first one signs webhooks.
  std::vector<std::string> secrets{};
  std::vector<WebhookTarget> webhooks{};
  std::shared_ptr<const rights::Login> login{};
  std::shared_ptr<AppState> state{};
};

class Apps {
 public:
  using List = std::vector<std::shared_ptr<const App>>;

  // `users` must outlive this object and its apps.
  explicit Apps(const rights::UsersInForce& users) : users_(users) {}

  // Reads the secrets, and returns a function that activates the new apps.
  StatusOr<std::function<void()>> Prepare(const config::Config& config);
  // Returns the error that Prepare would return for `config`.
  static Status Check(const config::Config& config);

  std::shared_ptr<const List> all() const;
  // Returns the app whose `field` equals `value`, or null.
  std::shared_ptr<const App> Find(std::string config::PusherConfig::*field,
                                  std::string_view value) const;

 private:
  const rights::UsersInForce& users_;
  mutable Mutex mutex_;
  std::shared_ptr<const List> all_ BELFRY_GUARDED_BY(mutex_) = std::make_shared<const List>();
};

}  // namespace belfry::frontend::pusher
