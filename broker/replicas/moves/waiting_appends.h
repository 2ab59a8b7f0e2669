// SPDX-License-Identifier: Apache-2.0
//
// Publishes to a topic whose log is still moving to this node. They wait, in order, until it has
// arrived.
//
// Threads: Thread-safe. Ownership: what it is given outlives it, and it its handles. Errors:
// kOwnerAway when the log does not come in time.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/replay/message_log.h"
#include "broker/core/replay/replay_catalog.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::replicas {

class WaitingAppends final : public core::MessageLog {
 public:
  class Catalog {
   public:
    // The topic's log. kOwnerAway: it has not arrived yet.
    virtual core::ReplayCatalog::Entry OpenWaited(std::string_view topic) = 0;

   protected:
    ~Catalog() = default;
  };
  WaitingAppends(Catalog& catalog, core::CommitListener& listener, const Clock& clock)
      : catalog_(catalog), listener_(listener), clock_(clock) {}

  // Appends to it wait.
  Ref<const core::ReplayTopic> HandleOf(std::string_view topic);
  // Some may wait.
  bool any() const { return any_; }
  // Appends whose log has arrived go on, and those that have waited too long fail. Call it before
  // you append to that log directly, so that the order stays.
  void Retry();

  void Append(core::Append append) override;
  void Read(core::ReadRequest request, std::function<void(core::ReadAnswer)> done) override;
  void Locate(Ref<const core::ReplayTopic> topic, core::Landmark landmark,
              std::function<void(ErrorCode, core::Offset)> done) override;
  core::StorePosition committed() const override { return {}; }

 private:
  struct Waiting {
    Instant since;
    std::vector<core::Append> appends{};
  };

  Catalog& catalog_;
  core::CommitListener& listener_;
  const Clock& clock_;
  std::atomic<bool> any_{false};
  Mutex mutex_;
  // By topic.
  std::map<std::string, Waiting, std::less<>> waiting_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::replicas
