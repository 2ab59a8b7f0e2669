// SPDX-License-Identifier: Apache-2.0
//
// belfry restore --topic: publishes the messages of a backup to a running broker, topic by topic,
// in their order. Each gets a header that says which message of the old log it is. By that a second
// run knows what is back, and continues.
//
// Lifecycle: Run once. Threads: Confined to the main thread.
// Fails: by saying so on standard error; what was published until then stays.
#pragma once

#include <cstdint>
#include <deque>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "belfry/client.h"
#include "cli/client_setup.h"
#include "cli/interrupt.h"
#include "cli/options.h"
#include "cli/progress.h"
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
    // Messages that were published since it was deleted.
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
  };

  Status Connect();
  // Those of the backup that match.
  Status Select(const GlobalOptions& backup);
  StatusOr<Found> Look(const std::string& topic);
  // All topics, before anything is published.
  Status Check();
  Status Publish(Topic& topic);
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
  std::deque<std::future<PublishOutcome>> outcomes_;
  std::string problem_;
  LastReason last_reason_;
  std::unique_ptr<Client> backup_;
  std::unique_ptr<Client> broker_;
};

}  // namespace belfry::cli
