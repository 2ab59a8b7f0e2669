// SPDX-License-Identifier: Apache-2.0
//
// Keeps belfry restore --topic from replacing an entry of a key-value topic that is newer than the
// backup. A message of a key is restored only if the broker's last message of that key is the one
// before it in the backup, or if there is none. It is published with a condition that says so,
// which also protects what an application writes while the command runs. A deletion leaves nothing
// for a condition to fail on, so the command follows the log, and repeats one that it has undone.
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
  // First the broker's messages, in order, and then its entries.
  void OnBrokerMessage(const Message& message);

  // For each message of the backup, in order: the value of its header belfry-if. None: it must not
  // be published, because the broker has it already, or something newer.
  std::optional<std::string> ConditionFor(const Message& message);
  // Whether the broker's entry of that key came from this backup, but may have expired since.
  bool MayHaveExpired(const Message& message) const;
  void OnPublished(const Message& message, const PublishOutcome& outcome, bool is_removal);
  // Each message that the broker has stored since OnBrokerMessage, in order.
  void OnLaterMessage(const Message& message);
  // By key, the restored entries that have come after a deletion: the condition for removing each.
  std::map<std::string, std::string> TakeRevived() { return std::exchange(revived_, {}); }

 private:
  struct Last {
    // Until the backup has come to it: the uid of the broker's last message. Empty afterwards.
    std::string awaited;
    std::string condition = "absent";
    bool expires = false;
    // An application has deleted the key while the command ran.
    bool was_deleted = false;
  };

  std::unordered_map<std::string, Last> keys_;
  std::map<std::string, std::string> revived_;
};

}  // namespace belfry::cli
