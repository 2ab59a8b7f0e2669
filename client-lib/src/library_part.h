// SPDX-License-Identifier: Apache-2.0
//
// The base class of Requests and HeldValues. Both are built on publishes and subscriptions, and
// must not depend on the application's executor, whose threads may be waiting for them. So their
// events arrive on any thread, mostly the network thread, and run in a SerialQueue. Each part
// subscribes to a private topic (common/topic/client_topics.h) when it is first used.
//
// Threads: the protected members are confined to the queue, except Run, Queued and core_.
// Ownership: by the ClientCore, which events keep alive while they run.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "belfry/error.h"
#include "belfry/subscription.h"
#include "client-lib/src/serial_queue.h"
#include "common/topic/client_topics.h"

namespace belfry::client {

class ClientCore;

class LibraryPart {
 public:
  // Fails all pending operations with kClientClosed.
  void Close();

 protected:
  LibraryPart(ClientCore& core, ClientTopic::Kind kind);
  ~LibraryPart() = default;

  void Run(std::function<void()> task) { queue_.Run(std::move(task)); }
  // Returns a callback that runs `task` in the queue with copies of its arguments, if the client
  // still exists.
  template <class Task>
  auto Queued(Task task) {
    return [this, core = weak_core_, task = std::move(task)](const auto&... arguments) {
      if (const auto alive = core.lock()) Run([task, arguments...] { task(arguments...); });
    };
  }

  // Subscribes to the private topic, unless that has begun. Returns false if the subscription is
  // not confirmed yet; OnOpen or OnFailed then follows.
  bool Open();
  const std::string& own_topic() const { return own_topic_; }

  ClientCore& core_;

 private:
  enum class Stage : uint8_t { kUnused, kOpening, kOpen, kClosed };

  virtual void OnOpen() = 0;
  virtual void OnOwnMessage(const Message& /*message*/) {}
  // Called when the private topic cannot be used. The next call of Open tries again.
  virtual void OnFailed(const Error& error) = 0;

  void Subscribe();
  void Fail(const Error& error);

  const std::weak_ptr<ClientCore> weak_core_;
  const ClientTopic::Kind kind_;
  SerialQueue queue_;
  Stage stage_ = Stage::kUnused;
  std::string own_topic_;
  Subscription own_subscription_;
};

}  // namespace belfry::client
