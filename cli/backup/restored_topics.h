// SPDX-License-Identifier: Apache-2.0
//
// belfry restore --topic: publishes the messages of a backup to a running broker, topic by topic
// and in order. Each message keeps its uid, so a second run can skip what is already restored.
//
// Lifecycle: Run once. Threads: Confined to the main thread.
// Errors: printed to standard error. Messages published before an error remain.
#pragma once

#include <cstdint>
#include <deque>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

#include "belfry/client.h"
#include "cli/backup/backup_broker.h"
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

  // Returns the exit status.
  int Run();

 private:
  // The state of a topic on the running broker.
  enum class Found {
    kNothing,
    // A log that begins with restored messages.
    kRestored,
    // The same log as in the backup: the topic was not deleted.
    kSameLog,
    // Messages, entries or offsets that are not from the backup.
    kOtherLog,
    kNoReplay,
  };
  struct Topic {
    std::string name;
    Found found = Found::kNothing;
    // The first offset of the topic's log in the backup.
    uint64_t floor = 0;
    uint64_t published = 0;
    // Messages that an earlier run has restored.
    uint64_t present = 0;
    // Messages left out because the broker has a newer entry for their key.
    uint64_t superseded = 0;
  };
  struct Publishing {
    Message message;
    PublishOptions options;
    bool is_conditional = false;
    // Not valid until the message is sent.
    std::future<PublishResult> outcome{};
  };

  Status Connect();
  // Fills `topics_` with the backup's topics that match the filter.
  Status Select(const GlobalOptions& backup);
  StatusOr<Found> Classify(const std::string& topic);
  // Returns true if the backup has entries for a topic that has no key-value store in the broker.
  bool LacksKeys(const std::string& topic);
  // Fails if this user may not restore the topic's idempotency keys.
  Status CheckIdempotencyKeys(const std::string& topic);
  // Returns the message's encoded key, or an empty string if it has none whose window is open.
  std::string IdempotencyKeyOf(const Message& message) const;
  // Checks all topics before anything is published.
  Status Check();
  // Fills `keys_` and `present_`. Returns true if retention has removed the oldest restored
  // messages.
  StatusOr<bool> ReadBroker(const Topic& topic);
  Status Publish(Topic& topic);
  // Reads what the broker has stored in a key-value topic meanwhile, and repeats the deletions that
  // the restore has undone.
  void CatchUp(Topic& topic);
  // Removes the entries that still meet their conditions, and returns their number. `why` is the
  // value of the header belfry-removed, if any.
  uint64_t RemoveEntries(const Topic& topic, const std::map<std::string, std::string>& conditions,
                         std::string_view why = {});
  // `was_restored` is true if an earlier run has published the message.
  void PublishMessage(Topic& topic, const Message& message, bool was_restored);
  // Sends the prepared messages in one burst, so that they share few syncs.
  void SendPrepared();
  // Sends them, and waits until at most `left` publishes are in flight. Returns false if any
  // publish has failed, now or earlier.
  bool AwaitPublishes(Topic& topic, size_t left);
  int Report(bool is_complete) const;

  const GlobalOptions& global_;
  const RestoreCommand& command_;
  Interrupt& interrupt_;
  const SystemClock clock_;
  Progress progress_;
  std::vector<Topic> topics_;
  BackupBroker::IdempotencyKeys idempotency_keys_;
  // The publishes in flight, oldest first, followed by those that are only prepared.
  std::deque<Publishing> outcomes_;
  size_t prepared_ = 0;
  size_t prepared_bytes_ = 0;
  // The state of the topic that is being restored: the uids of the broker's messages, its keys
  // (nullopt without a key-value store), and the keys with a publish in flight.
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
