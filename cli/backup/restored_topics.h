// SPDX-License-Identifier: Apache-2.0
//
// belfry restore --topic: publishes the messages of a backup to a running broker, topic by topic,
// in their order. Each keeps its uid, by which a second run knows what is back, and continues.
//
// Lifecycle: Run once. Threads: Confined to the main thread.
// Fails: by saying so on standard error; what was published until then stays.
#pragma once

#include <cstdint>
#include <deque>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

#include "belfry/client.h"
#include "cli/backup/restored_keys.h"
#include "cli/connection/client_setup.h"
#include "cli/options/options.h"
#include "cli/terminal/interrupt.h"
#include "cli/terminal/progress.h"
#include "common/clock.h"
#include "common/status.h"

namespace belfry::cli {

class RestoredTopics {
 public:
  RestoredTopics(const GlobalOptions& global, const RestoreCommand& command, Interrupt& interrupt);

  // The exit status.
  int Run();

 private:
  // What the broker has of a topic.
  enum class Found {
    kNothing,
    // Its log begins with messages of a restore.
    kRestored,
    // The log of the backup: the topic was not deleted.
    kSameLog,
    // Messages, entries or offsets that are not from the backup.
    kOtherLog,
    kNoReplay,
  };
  struct Topic {
    std::string name;
    Found found = Found::kNothing;
    // The first offset of its log in the backup.
    uint64_t floor = 0;
    uint64_t published = 0;
    // Were back before.
    uint64_t present = 0;
    // Left out, because the broker has a newer entry of their key.
    uint64_t superseded = 0;
  };
  struct Publishing {
    Message message;
    std::future<PublishOutcome> outcome;
    // Without a value, so that it removes its key's entry.
    bool is_removal = false;
    bool is_conditional = false;
  };

  Status Connect();
  // Those of the backup that match.
  Status Select(const GlobalOptions& backup);
  StatusOr<Found> Look(const std::string& topic);
  // All topics, before anything is published.
  // Whether the backup has entries of a topic that is not a key-value topic in the broker.
  bool LacksKeys(const std::string& topic);
  Status Check();
  // Fills in keys_ and present_. True: retention has removed the oldest messages that were back.
  StatusOr<bool> ReadBroker(const Topic& topic);
  Status Publish(Topic& topic);
  // Reads what the broker has stored of a key-value topic meanwhile, and repeats the deletions
  // that the restore has undone.
  void CatchUp(Topic& topic);
  // `is_back`: an earlier run has published it.
  void PublishMessage(Topic& topic, const Message& message, bool is_back);
  // Until at most `left` publishes have no outcome. False: one has failed, now or before.
  bool Settle(Topic& topic, size_t left);
  int Report(bool is_complete) const;

  const GlobalOptions& global_;
  const RestoreCommand& command_;
  Interrupt& interrupt_;
  const SystemClock clock_;
  Progress progress_;
  std::vector<Topic> topics_;
  // In the order of the publishes.
  std::deque<Publishing> outcomes_;
  // Of the topic that is being restored: the uids of the broker's messages; its keys, unless it is
  // no key-value topic; and the keys that wait for an outcome.
  std::unordered_set<std::string> present_;
  std::optional<RestoredKeys> keys_;
  std::unordered_set<std::string> busy_keys_;
  // The offset up to which keys_ knows the broker's log.
  uint64_t read_to_ = 0;
  std::string problem_;
  LastReason last_reason_;
  std::unique_ptr<Client> backup_;
  std::unique_ptr<Client> broker_;
};

}  // namespace belfry::cli
