// SPDX-License-Identifier: Apache-2.0
//
// What a client sees of the members of a topic, for tests.
//
// Threads: Thread-safe.
#pragma once

#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "belfry/client.h"
#include "tests/support/belfryd_process.h"

namespace belfry::test {

class PresenceLog {
 public:
  PresenceLog(Client& client, const std::string& topic)
      : mirror_(client.Presence(Literal(topic), [this](MemberEvent event, const Message& message) {
          constexpr const char* kNames[] = {"joined ", "updated ", "left ", "gone "};
          const std::lock_guard lock(mutex_);
          events_.push_back(kNames[static_cast<int>(event)] + std::string(message.key()));
        })) {}

  Mirror& mirror() { return mirror_; }
  // Waits for so many events, and returns all since the last call, as "joined ann".
  std::vector<std::string> Take(size_t count) {
    WaitFor([&] {
      const std::lock_guard lock(mutex_);
      return events_.size() >= count;
    });
    const std::lock_guard lock(mutex_);
    return std::exchange(events_, {});
  }

 private:
  std::mutex mutex_;
  std::vector<std::string> events_;
  Mirror mirror_;
};

}  // namespace belfry::test
