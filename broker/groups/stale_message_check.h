// SPDX-License-Identifier: Apache-2.0
//
// Drops messages that wait in a dispatcher but are no longer in their logs, because retention has
// removed them or the topic was deleted. The dispatcher reports them as gaps.
//
// Threads: Confined to the group's reactor. Ownership: the constructor's arguments outlive this
// object.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "broker/core/broker.h"
#include "broker/groups/dispatcher.h"

namespace belfry::groups {

class StaleMessageCheck {
 public:
  // Calls `done` after each check that had topics to look up.
  StaleMessageCheck(core::Broker& broker, Dispatcher& dispatcher, std::function<void()> done)
      : broker_(broker), dispatcher_(dispatcher), done_(std::move(done)) {}

  // Checks the messages that have waited at least `waited`. Does nothing while busy().
  void Begin(Duration waited);
  bool busy() const { return missing_ != 0; }

 private:
  void OnListed(const std::string& topic, const core::ReplayCatalog::Listing& listing);

  core::Broker& broker_;
  Dispatcher& dispatcher_;
  const std::function<void()> done_;
  Instant before_{};
  // Listings not yet answered.
  size_t missing_ = 0;
  // The listed logs by topic. Null if the topic has no log.
  std::map<std::string, Ref<const core::ReplayTopic>, std::less<>> logs_;
  // The last topic checked. A check covers at most 1,000 topics, and the next one continues here.
  std::string last_;
  const std::shared_ptr<StaleMessageCheck*> self_ = std::make_shared<StaleMessageCheck*>(this);
};

}  // namespace belfry::groups
