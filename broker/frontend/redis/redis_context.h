// SPDX-License-Identifier: Apache-2.0
//
// What all conversations of the Redis listener share. Filled by the application before it listens.
//
// Threads: Immutable once serving; the functions are Thread-safe. Ownership: everything pointed at
// outlives it.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/api/context.h"
#include "broker/frontend/admin/node_sources.h"
#include "broker/frontend/redis/reactor_part.h"
#include "broker/frontend/redis/refused_commands.h"
#include "broker/frontend/redis/upstream_server.h"
#include "broker/observability/repeated_warning.h"
#include "common/error_code.h"

namespace belfry::frontend::redis {

struct RedisContext {
  explicit RedisContext(const api::Context& context) : shared(context) {}

  const api::Context& shared;
  // What INFO tells.
  const admin::NodeSources* sources = nullptr;
  size_t request_bytes_max = 4 << 20;
  // What a subscriber may leave unread.
  std::atomic<size_t> queue_bytes{256 << 20};
  uint16_t port = 0;
  // Of the cluster, for SENTINEL.
  std::string master_name = "mymaster";
  // Whether that is the password, on a node without users. None: there is none.
  std::function<bool(std::string_view)> is_password;
  // Calls back, on any thread, when this node knows how many subscribers all nodes have now. False:
  // it knows. None: it is alone.
  std::function<bool(std::function<void()> done)> ask_counts;
  // The same, when all nodes have the messages that were published here so far. False: there are no
  // others.
  std::function<bool(std::function<void()> done)> ask_arrival;
  // With an upstream: the same, when they have the messages that it has published so far.
  std::function<void(std::function<void()> done)> ask_relayed;
  // With an upstream: what it says to INFO with these sections. Answers on any thread; none: it
  // does not say.
  std::function<void(std::vector<std::string> sections,
                     std::function<void(const std::optional<std::string>& text)> answer)>
      ask_info;
  // Of clients that were not let in.
  observability::RepeatedWarning refusals{shared.log, shared.clock};
  RefusedCommands refused_commands{shared.log, shared.clock};
  // None: commands that Belfry does not have are refused.
  UpstreamServer* upstream = nullptr;
  std::atomic<uint64_t> clients{0};
  std::atomic<uint64_t> clients_ever{0};
  // Of all reactors.
  std::vector<const ReactorPart*> parts{};

  uint64_t Sum(core::Counter ReactorPart::*which) const {
    uint64_t sum = 0;
    for (const ReactorPart* part : parts) sum += (part->*which).value();
    return sum;
  }
};

}  // namespace belfry::frontend::redis
