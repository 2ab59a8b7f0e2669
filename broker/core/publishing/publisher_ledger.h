// SPDX-License-Identifier: Apache-2.0
//
// Counts what each client publishes through one reactor, and remembers why it was refused. Only
// operators read these figures.
//
// A publisher is a session, or else all connections with the same name, user and host, so that the
// requests of an HTTP client add up. The ledger counts a topic's publishers separately only while
// an operator *watches* the topic.
//
// Threads: Confined to its reactor. Ownership: a tally is shared with the connections that publish
// under its name.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/node/session_directory.h"
#include "common/clock.h"
#include "common/error_code.h"

namespace belfry::core {

struct PublisherName {
  // 0 if the publisher has no session.
  SessionId session = 0;
  std::string client_id{};
  std::string user{};
  std::string address{};

  bool operator==(const PublisherName&) const = default;
};

// Running totals, and their values at the starts of the ledger's last two periods.
struct PublishCounts {
  struct Totals {
    uint64_t messages = 0;
    uint64_t bytes = 0;
  };

  void Add(size_t payload_bytes) {
    ++total.messages;
    total.bytes += payload_bytes;
  }

  Totals total{};
  Totals before_period{};
  Totals before_last_period{};
};

struct PublisherTally : std::enable_shared_from_this<PublisherTally> {
  // The last refusal of a publish to one topic.
  struct Refusal {
    std::string topic;
    ErrorCode error = ErrorCode::kNone;
    Instant at;
    // The number of refusals for this topic.
    uint64_t count = 0;
  };

  void NoteRefusal(std::string_view topic, ErrorCode error, Instant now, uint64_t count = 1);
  // Returns null if no refusal for the topic is remembered.
  const Refusal* RefusalOf(std::string_view topic) const;

  PublishCounts counts{};
  PublisherName name{};
  Instant began{};
  // The last publish or refusal, to within a period.
  Instant active_at{};
  uint64_t refused = 0;
  // The refusals for the last few topics, oldest first.
  std::vector<Refusal> refusals{};
};

class PublisherLedger {
 public:
  // How long a publisher stays listed after it has disconnected.
  static constexpr Duration kRemembered = std::chrono::minutes(10);
  // At most this many publishers that have disconnected stay listed.
  static constexpr size_t kGoneMax = 1000;
  static constexpr Duration kWatchedFor = std::chrono::minutes(1);

  struct Rates {
    double messages = 0;
    double bytes = 0;
  };
  struct WatchedTopic {
    struct Share {
      std::shared_ptr<const PublisherTally> publisher;
      PublishCounts counts{};
    };

    void Add(const PublisherTally& publisher, size_t payload_bytes);

    Instant began{};
    Instant until{};
    absl::flat_hash_map<const PublisherTally*, Share> shares{};
  };

  explicit PublisherLedger(Instant now) : period_began_(now), last_period_began_(now) {}

  // Finds or creates the publisher's tally.
  std::shared_ptr<PublisherTally> Open(PublisherName name, Instant now);
  // Returns null if the session has not published.
  const PublisherTally* OfSession(SessionId session) const;
  template <class Visit>
  void ForEach(Visit&& visit) const {
    for (const auto& [session, tally] : by_session_) visit(*tally);
    for (const auto& [name, tally] : by_name_) visit(*tally);
  }
  size_t size() const { return by_session_.size() + by_name_.size(); }
  // Returns the rates per second over the last 5 to 10 seconds, or since `began` if that is later.
  Rates RatesOf(const PublishCounts& counts, Instant began, Instant now) const;

  // Watch and Tick may end other watches, which invalidates the results of Watched.
  const WatchedTopic& Watch(std::string_view topic, Instant now);
  WatchedTopic* Watched(std::string_view topic) {
    if (watched_.empty()) return nullptr;
    const auto found = watched_.find(topic);
    return found == watched_.end() ? nullptr : &found->second;
  }
  // Call about once a second.
  void Tick(Instant now);

 private:
  struct NameHash {
    size_t operator()(const PublisherName& name) const;
  };

  void ForgetGone(Instant now);

  absl::flat_hash_map<SessionId, std::shared_ptr<PublisherTally>> by_session_;
  absl::flat_hash_map<PublisherName, std::shared_ptr<PublisherTally>, NameHash> by_name_;
  std::map<std::string, WatchedTopic, std::less<>> watched_;
  Instant period_began_;
  Instant last_period_began_;
};

}  // namespace belfry::core
