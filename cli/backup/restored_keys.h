// SPDX-License-Identifier: Apache-2.0
//
// Keeps belfry restore --topic from replacing a key-value entry that is newer than the backup. A
// message is restored only if the broker's latest message for its key is its predecessor in the
// backup, or if the broker has none. The publish is conditional on that, which also protects what
// an application writes while the command runs. A deletion leaves nothing for a condition to fail
// on, so the command follows the log, and repeats any deletion that it has undone.
//
// Threads: Confined to the main thread. Lifecycle: one for each topic.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>

#include "belfry/message.h"
#include "belfry/publish.h"

namespace belfry::cli {

class RestoredKeys {
 public:
  // Call with each message in the broker's log, in order, and then with each of its entries.
  void OnBrokerMessage(const Message& message);

  // Call with each message of the backup, in order. Returns the value of its belfry-if header, or
  // nullopt if it must not be published because the broker already has it or something newer.
  std::optional<std::string> ConditionFor(const Message& message);
  // Returns true if the broker's entry for the key came from this backup, but may have expired
  // since.
  bool MayHaveExpired(const Message& message) const;
  void OnPublished(const Message& message, const PublishResult& outcome, bool is_removal);
  // Call with each message that the broker has stored since OnBrokerMessage, in order.
  void OnLaterMessage(const Message& message);
  // Returns the keys that were restored after an application deleted them, each with the condition
  // for removing its entry again.
  std::map<std::string, std::string> TakeRevived() { return std::exchange(revived_, {}); }
  // Records whether the backup's latest message for its key, so far, has outlived its TTL.
  void SetExpired(const Message& message, bool has_expired);
  // Returns the keys whose restored entry has expired, with the conditions for removing them.
  std::map<std::string, std::string> Expired() const;

 private:
  struct Last {
    // The uid of the broker's latest message for the key. Cleared when the restore reaches that
    // message.
    std::string awaited;
    std::string condition = "absent";
    bool expires = false;
    bool has_expired = false;
    // Set if an application deleted the key while the command ran.
    bool was_deleted = false;
  };

  std::unordered_map<std::string, Last> keys_;
  std::map<std::string, std::string> revived_;
};

}  // namespace belfry::cli
