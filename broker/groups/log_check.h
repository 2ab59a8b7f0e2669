// SPDX-License-Identifier: Apache-2.0
//
// Messages wait in a dispatcher while their logs go on. This asks the logs whether they still have
// them, and drops those that were deleted or have expired.
//
// Threads: Confined to the group's reactor. Ownership: the arguments of the constructor outlive it.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "broker/core/broker.h"
#include "broker/groups/dispatcher.h"

namespace belfry::groups {

class LogCheck {
 public:
  // `done` after each check.
  LogCheck(core::Broker& broker, Dispatcher& dispatcher, std::function<void()> done)
      : broker_(broker), dispatcher_(dispatcher), done_(std::move(done)) {}

  // Of messages that have waited for so long, unless a check is under way.
  void Begin(Duration waited);
  bool busy() const { return missing_ != 0; }

 private:
  void OnListed(const std::string& topic, const core::ReplayCatalog::Listing& listing);

  core::Broker& broker_;
  Dispatcher& dispatcher_;
  const std::function<void()> done_;
  Instant before_{};
  size_t missing_ = 0;
  // Null: the topic has no log.
  std::map<std::string, Ref<const core::ReplayTopic>, std::less<>> logs_;
  // Of many topics, the next check begins behind this one.
  std::string last_;
  const std::shared_ptr<LogCheck*> self_ = std::make_shared<LogCheck*>(this);
};

}  // namespace belfry::groups
