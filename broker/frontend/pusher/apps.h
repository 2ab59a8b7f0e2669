// SPDX-License-Identifier: Apache-2.0
//
// The apps of [[pusher]], with their secrets. Each acts as a user that has permissions for its own
// topics alone. A reload makes new ones.
//
// Threads: Thread-safe; an App is Immutable but for its counters.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/auth/web_address.h"
#include "broker/config/config.h"
#include "broker/frontend/pusher/address_limits.h"
#include "broker/rights/login.h"
#include "common/mutex.h"
#include "common/status.h"

namespace belfry::frontend::pusher {

// What an app keeps across reloads.
struct AppState {
  std::atomic<uint64_t> sockets{0};
  std::atomic<uint64_t> events{0};
  std::atomic<uint64_t> client_events{0};
  std::atomic<uint64_t> refused{0};
  std::atomic<uint64_t> webhooks{0};
  std::atomic<uint64_t> webhook_failures{0};
  std::atomic<uint64_t> webhook_events_lost{0};
  AddressLimits addresses;
  // See occupancy.h.
  std::atomic<bool> has_older_nodes{false};
};

// One URL of an app.
struct WebhookTarget {
  // Of config::kPusherWebhookEvents.
  bool Posts(std::string_view event) const;

  // The same on all nodes. That of pusher.webhook_url stays when the URL changes.
  std::string id;
  auth::WebAddress address;
  // Empty: all.
  std::vector<std::string> events;
  std::string channel_prefix;
};

struct App : config::PusherConfig {
  // Whether `auth`, "KEY:SIGNATURE", is this app's for the text.
  bool Signs(std::string_view auth, std::string_view text) const;
  bool IsSignature(std::string_view signature, std::string_view text) const;
  // It has a webhook for this one of config::kPusherWebhookEvents.
  bool Posts(std::string_view event) const;

  // The first signs webhooks.
  std::vector<std::string> secrets{};
  std::vector<WebhookTarget> webhooks{};
  std::shared_ptr<const rights::Login> login{};
  std::shared_ptr<AppState> state{};
};

class Apps {
 public:
  using List = std::vector<std::shared_ptr<const App>>;

  // `users` outlives it and its apps.
  explicit Apps(const rights::UsersInForce& users) : users_(users) {}

  // Reads the secrets. What it returns puts the apps in force.
  StatusOr<std::function<void()>> Prepare(const config::Config& config);
  // Whether Prepare would take them.
  static Status Check(const config::Config& config);

  std::shared_ptr<const List> all() const;
  // Null: there is none.
  std::shared_ptr<const App> Find(std::string config::PusherConfig::*field,
                                  std::string_view value) const;

 private:
  const rights::UsersInForce& users_;
  mutable Mutex mutex_;
  std::shared_ptr<const List> all_ BELFRY_GUARDED_BY(mutex_) = std::make_shared<const List>();
};

}  // namespace belfry::frontend::pusher
