// SPDX-License-Identifier: Apache-2.0
//
// Tasks that are scheduled to run at a given time.
//
// Threads: Confined to its owner.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "common/clock.h"

namespace belfry::client {

class Alarms {
 public:
  using Id = std::pair<Instant, uint64_t>;
  using Task = std::function<void()>;

  Id Set(Instant at, Task task) {
    return tasks_.emplace(Id(at, ++last_), std::move(task)).first->first;
  }
  // Returns the task, if it has not run.
  Task Cancel(const Id& id) {
    auto cancelled = tasks_.extract(id);
    return cancelled.empty() ? Task() : std::move(cancelled.mapped());
  }
  Instant NextDue() const { return tasks_.empty() ? Instant::max() : tasks_.begin()->first.first; }
  std::vector<Task> TakeDue(Instant now) {
    std::vector<Task> due;
    while (!tasks_.empty() && NextDue() <= now) due.push_back(Cancel(Id(tasks_.begin()->first)));
    return due;
  }

 private:
  uint64_t last_ = 0;
  std::map<Id, Task> tasks_;
};

}  // namespace belfry::client
