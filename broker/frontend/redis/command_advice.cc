// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/redis/command_advice.h"

#include <algorithm>

namespace belfry::frontend::redis {
namespace {

struct Advice {
  // Of the command.
  std::string_view begin;
  std::string_view text;
};

constexpr std::string_view kScripts =
    "Belfry does not run scripts: set redis.upstream to a Redis server that does "
    "(docs/connect/redis.md)";
constexpr std::string_view kStreams =
    "Belfry has no Redis streams: set redis.upstream to a Redis that has them, or use Socket.IO's "
    "classic or sharded adapter instead of the streams adapter";
constexpr std::string_view kOthers =
    "Belfry implements Redis Pub/Sub, not Redis keys: set redis.upstream to a Redis server that "
    "has the data";
constexpr std::string_view kReplicas =
    "replicas must connect directly to Redis: use the address of redis.upstream";

// The first that fits.
constexpr Advice kAdvice[] = {
    // What node-redis and valkey-go ask for as they connect, and do without.
    {"client|maint_notifications", ""},
    {"client|no-touch", ""},
    {"client|capa", ""},
    {"client|", "`belfry sessions` shows clients, and `belfry session kick` ends one"},
    {"config|", "belfryd reads its settings from a file; `belfryd --print-config` shows them"},
    {"sync", kReplicas},
    {"psync", kReplicas},
    {"pubsub|", "redis-server 7.0 does not have this command either"},
    {"command|", "clients do not need this command"},
    {"eval", kScripts},
    {"script", kScripts},
    {"fcall", kScripts},
    {"function|", kScripts},
    {"xa", kStreams},
    {"xclaim", kStreams},
    {"xdel", kStreams},
    {"xgroup", kStreams},
    {"xinfo", kStreams},
    {"xlen", kStreams},
    {"xpending", kStreams},
    {"xr", kStreams},
    {"xsetid", kStreams},
    {"xtrim", kStreams},
};

}  // namespace

std::string_view AdviceOn(std::string_view command) {
  const auto* const found =
      std::find_if(std::begin(kAdvice), std::end(kAdvice),
                   [&](const Advice& advice) { return command.starts_with(advice.begin); });
  return found == std::end(kAdvice) ? kOthers : found->text;
}

}  // namespace belfry::frontend::redis
