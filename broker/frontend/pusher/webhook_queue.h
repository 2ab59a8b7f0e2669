// SPDX-License-Identifier: Apache-2.0
//
// Posts the webhook events of one app, in order, some at a time. A request that fails is repeated
// with growing pauses until its events are five minutes old. What does not fit into the queue is
// lost, counted and logged.
//
// Threads: Confined to its reactor. Ownership: the context outlives it.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "broker/api/context.h"
#include "broker/auth/http_get.h"
#include "broker/frontend/pusher/apps.h"

namespace belfry::frontend::pusher {

class WebhookQueue {
 public:
  // The app has a webhook.
  WebhookQueue(const api::Context& context, reactor::Reactor& reactor,
               std::shared_ptr<const App> app);

  // After a reload.
  void SetApp(std::shared_ptr<const App> app) { app_ = std::move(app); }
  const App& app() const { return *app_; }
  // If the app wants such events. `more`: further members of the event's JSON, each after a comma.
  void Add(std::string_view name, std::string_view channel, std::string_view more = {});

 private:
  struct Waiting {
    std::string json;
    Instant since;
  };

  void Post();
  void OnPosted(const Status& status);
  void Pop(size_t count);
  void Lose(size_t count, std::string_view why);

  reactor::Reactor& reactor_;
  const Clock& clock_;
  std::shared_ptr<const App> app_;
  observability::RepeatedWarning failures_;
  observability::RepeatedWarning losses_;
  std::deque<Waiting> waiting_;
  size_t bytes_ = 0;
  // Of the first `posted_` events. It stays the same for each attempt, so that a receiver can tell
  // a repeat. Empty: none is under way.
  std::string body_;
  size_t posted_ = 0;
  Duration pause_{0};
  std::unique_ptr<auth::HttpGet> request_;
  reactor::Timer next_post_;
};

}  // namespace belfry::frontend::pusher
