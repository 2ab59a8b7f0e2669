// SPDX-License-Identifier: Apache-2.0
//
// Holds the publishes to a topic whose log is still moving to this node, in order, until the log
// has arrived.
//
// Threads: Thread-safe. Ownership: the constructor's arguments outlive the object, and the object
// outlives its handles. Errors: kOwnerAway if the log does not arrive in time.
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
    // Opens the topic's log. Reports kOwnerAway if the log has not arrived yet.
    virtual core::ReplayCatalog::Entry OpenWaited(std::string_view topic) = 0;

   protected:
    ~Catalog() = default;
  };
  WaitingAppends(Catalog& catalog, core::CommitListener& listener, const Clock& clock)
      : catalog_(catalog), listener_(listener), clock_(clock) {}

  // Returns a handle whose appends wait here.
  Ref<const core::ReplayTopic> HandleOf(std::string_view topic);
  // Returns true if any append may be waiting.
  bool any() const { return any_; }
  // Forwards the appends whose log has arrived, and fails those that have waited too long. To
  // preserve the order, call this before appending to such a log directly.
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
  // The waiting appends, by topic.
  std::map<std::string, Waiting, std::less<>> waiting_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::replicas
