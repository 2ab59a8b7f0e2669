// SPDX-License-Identifier: Apache-2.0
//
// GroupRequest and GroupReply of groups.proto, as far as a worker needs them. Replies are read in
// place.
//
// Threads: pure functions.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "belfry/message.h"
#include "belfry/worker.h"
#include "client-lib/src/record.h"
#include "common/clock.h"

namespace belfry::client {

struct Membership {
  std::string group;
  std::string filter;
  WorkOptions options;
};

// What a worker has finished since its last request.
struct WorkResults {
  std::vector<uint64_t> done;
  std::vector<std::pair<uint64_t, std::string>> failed;

  size_t size() const { return done.size() + failed.size(); }
};

struct WorkerRequest {
  // The numbers of GroupRequest.Kind.
  enum class Kind : uint8_t { kWork = 0, kJoin = 1, kLeave = 2 };
  Kind kind = Kind::kWork;
  std::string_view mailbox;
  std::string_view worker;
  uint32_t window = 0;
  uint32_t held = 0;
};
std::string Encode(const Membership& membership, const WorkerRequest& request,
                   const WorkResults& results);

struct WorkerReply {
  struct Delivery {
    uint64_t id = 0;
    Record record;
  };
  // Has the bytes that the records point into.
  Message carrier;
  Error error{};
  Duration deadline{0};
  std::vector<Delivery> deliveries{};
  std::vector<Gap> gaps{};
};
// Null: malformed.
std::shared_ptr<const WorkerReply> ParseWorkerReply(const Message& carrier);

}  // namespace belfry::client
