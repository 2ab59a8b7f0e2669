// SPDX-License-Identifier: Apache-2.0
//
// GroupRequest and GroupReply of groups.proto, as far as a worker needs them. Replies are read in
// place.
//
// Threads: pure functions.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "belfry/message.h"
#include "belfry/worker.h"
#include "client-lib/src/delivery_deadline.h"
#include "client-lib/src/record.h"
#include "common/clock.h"

namespace belfry::client {

struct Membership {
  std::string group;
  std::string filter;
  WorkOptions options;
};

// The results that a worker has collected since its last request.
struct WorkResults {
  std::vector<uint64_t> done;
  std::vector<std::pair<uint64_t, std::string>> failed;
  // Messages whose handlers were not started.
  std::vector<uint64_t> returned;

  size_t size() const { return done.size() + failed.size() + returned.size(); }
  void Append(const WorkResults& more);
};

// The results that a worker repeats in GroupRequest.Inventory, because a crash of the group's node
// may have lost them.
class RecentResults {
 public:
  // `sent` is when the group sent the message.
  void Add(uint64_t id, const std::optional<std::string>& failure, Instant sent, Instant now);
  // Returns an encoded Inventory.
  std::string Inventory(const std::vector<uint64_t>& held, Instant now);

 private:
  // The time and the encoded field of each result.
  std::deque<std::pair<Instant, std::string>> results_;
};

struct WorkerRequest {
  // The numbers of GroupRequest.Kind.
  enum class Kind : uint8_t { kWork = 0, kJoin = 1, kLeave = 2 };
  Kind kind = Kind::kWork;
  std::string_view mailbox;
  std::string_view worker;
  uint32_t window = 0;
  uint32_t held = 0;
  Instant now{};
  // Receipts, each with the deadline that its handler has asked for.
  std::vector<std::pair<uint64_t, Instant>> extended{};
  std::optional<std::string> inventory{};
};
std::string Encode(const Membership& membership, const WorkerRequest& request,
                   const WorkResults& results);

struct WorkerReply {
  struct Delivery {
    uint64_t id = 0;
    Record record;
    DeliveryDeadline deadline;
  };
  // Owns the bytes that the records point into.
  Message carrier;
  Error error{};
  DeliveryDeadline::Group group{};
  std::deque<Delivery> deliveries{};
  std::vector<Gap> gaps{};
  // Zero if the broker expects no acknowledgement of the gaps.
  uint64_t gaps_receipt = 0;
  // Asks this worker to return its queued messages, because another worker is idle.
  bool give_back = false;
  // When the group sent the reply, which may have been delayed in transit.
  Instant sent{};
  std::vector<uint64_t> voided{};
};
// Returns null if the reply is malformed.
std::shared_ptr<const WorkerReply> ParseWorkerReply(const Message& carrier, Instant now,
                                                    std::function<void()> on_extended);

}  // namespace belfry::client
