// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/redis/redis_info.h"

#include <fmt/format.h>
#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <iterator>
#include <random>

#include "broker/frontend/redis/word.h"
#include "common/topic/channel.h"
#include "common/version.h"

namespace belfry::frontend::redis {
namespace {

using v1::NodeStatus;

void Line(std::string& text, std::string_view key, const auto& value) {
  fmt::format_to(std::back_inserter(text), "{}:{}\r\n", key, value);
}

// "894.89K", as redis-server writes it.
std::string Human(uint64_t bytes) {
  if (bytes < 1024) return fmt::format("{}B", bytes);
  auto value = static_cast<double>(bytes) / 1024;
  std::string_view units = "KMGTP";
  for (; value >= 1024 && units.size() > 1; units.remove_prefix(1)) value /= 1024;
  return fmt::format("{:.2f}{}", value, units.front());
}

void Bytes(std::string& text, std::string_view key, uint64_t bytes) {
  Line(text, key, bytes);
  Line(text, fmt::format("{}_human", key), Human(bytes));
}

// By which programs tell servers apart; another one after each start.
const std::string& RunId() {
  static const std::string id = [] {
    std::random_device random;
    std::string text;
    while (text.size() < 40) fmt::format_to(std::back_inserter(text), "{:08x}", random());
    return text;
  }();
  return id;
}

uint64_t UptimeSeconds(const RedisContext& context) {
  const Duration up = context.sources->clock->Now() - context.sources->started_at;
  return static_cast<uint64_t>(std::chrono::duration_cast<std::chrono::seconds>(up).count());
}

size_t CountChannels(const RedisContext& context, bool of_shards) {
  const core::InterestTable& interest = context.sources->node().interest;
  size_t channels = 0;
  for (size_t part = 0; part < core::InterestTable::kParts; ++part) {
    interest.ForEachActiveLiteral(part, of_shards ? kShardMark : "", [&](std::string_view topic) {
      if (of_shards || ChannelOf(topic)) ++channels;
    });
  }
  return channels;
}

// ---- what clients look at before they trust a server, without an upstream

void Server(const RedisContext& context, const NodeStatus&, std::string& text) {
  utsname system = {};
  uname(&system);
  const uint64_t up = UptimeSeconds(context);
  Line(text, "redis_version", VersionFor(context));
  Line(text, "redis_mode", "standalone");
  Line(text, "os", fmt::format("{} {} {}", system.sysname, system.release, system.machine));
  Line(text, "arch_bits", 8 * sizeof(void*));
  Line(text, "process_id", getpid());
  Line(text, "run_id", RunId());
  Line(text, "uptime_in_seconds", up);
  Line(text, "uptime_in_days", up / 86'400);
}

void Clients(const RedisContext& context, const NodeStatus&, std::string& text) {
  Line(text, "connected_clients", context.clients.load());
  Line(text, "blocked_clients", 0);
}

void Memory(const RedisContext&, const NodeStatus& totals, std::string& text) {
  rusage usage = {};
  getrusage(RUSAGE_SELF, &usage);
  const uint64_t peak = static_cast<uint64_t>(usage.ru_maxrss) * 1024;
  Bytes(text, "used_memory", totals.memory_used());
  Bytes(text, "used_memory_rss", totals.resident_bytes());
  Bytes(text, "used_memory_peak", std::max<uint64_t>(peak, totals.memory_used()));
  Bytes(text, "total_system_memory",
        static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) *
            static_cast<uint64_t>(sysconf(_SC_PAGESIZE)));
  Bytes(text, "maxmemory", totals.memory_limit());
  Line(text, "maxmemory_policy", "noeviction");
}

void Persistence(const RedisContext&, const NodeStatus&, std::string& text) {
  Line(text, "rdb_bgsave_in_progress", 0);
  Line(text, "aof_enabled", 0);
}

void Stats(const RedisContext& context, const NodeStatus&, std::string& text) {
  Line(text, "total_connections_received", context.clients_ever.load());
  Line(text, "total_commands_processed", context.Sum(&ReactorPart::commands));
  for (const std::string_view key :
       {"expired_keys", "evicted_keys", "keyspace_hits", "keyspace_misses"}) {
    Line(text, key, 0);
  }
}

void Replication(const RedisContext&, const NodeStatus&, std::string& text) {
  Line(text, "master_replid", RunId());
  Line(text, "master_repl_offset", 0);
}

void Cpu(const RedisContext&, const NodeStatus&, std::string& text) {
  rusage usage = {};
  getrusage(RUSAGE_SELF, &usage);
  const auto line = [&](std::string_view key, const timeval& time) {
    Line(text, key, fmt::format("{}.{:06}", time.tv_sec, time.tv_usec));
  };
  line("used_cpu_sys", usage.ru_stime);
  line("used_cpu_user", usage.ru_utime);
}

void Cluster(const RedisContext&, const NodeStatus&, std::string& text) {
  Line(text, "cluster_enabled", 0);
}

void Nothing(const RedisContext&, const NodeStatus&, std::string&) {}

// ---- what is about this node with an upstream, too

void OwnServer(const RedisContext& context, const NodeStatus&, std::string& text) {
  const admin::NodeSources& sources = *context.sources;
  Line(text, "tcp_port", context.port);
  Line(text, "belfry_version", kVersionText);
  Line(text, "belfry_node", sources.node_id);
  Line(text, "belfry_cluster", sources.cluster_id);
  Line(text, "belfry_uptime_in_seconds", UptimeSeconds(context));
  if (context.upstream != nullptr) {
    Line(text, "belfry_upstream", context.upstream->options().address);
  }
}

void OwnClients(const RedisContext& context, const NodeStatus& totals, std::string& text) {
  Line(text, "belfry_connected_clients", context.clients.load());
  Line(text, "belfry_sessions", totals.sessions());
}

void OwnMemory(const RedisContext&, const NodeStatus& totals, std::string& text) {
  Line(text, "belfry_used_memory", totals.memory_used());
  Line(text, "belfry_used_memory_rss", totals.resident_bytes());
  Line(text, "belfry_maxmemory", totals.memory_limit());
}

// Pub/Sub goes on while the upstream loads its data, and clients do nothing before this is 0.
void OwnPersistence(const RedisContext&, const NodeStatus&, std::string& text) {
  Line(text, "loading", 0);
}

void OwnStats(const RedisContext& context, const NodeStatus& totals, std::string& text) {
  const core::InterestTable& interest = context.sources->node().interest;
  Line(text, "pubsub_channels", CountChannels(context, /*of_shards=*/false));
  Line(text, "pubsub_patterns", interest.CountActive(FilterKind::kChannelGlob));
  Line(text, "pubsubshard_channels", CountChannels(context, /*of_shards=*/true));
  Line(text, "belfry_messages_in", totals.messages_in());
  Line(text, "belfry_deliveries_out", totals.deliveries_out());
}

// As ROLE says it: clients that look for replicas here would pass this node by.
void OwnReplication(const RedisContext&, const NodeStatus&, std::string& text) {
  Line(text, "role", "master");
  Line(text, "connected_slaves", 0);
}

struct Section {
  using Write = void (*)(const RedisContext&, const NodeStatus&, std::string&);

  std::string_view name;
  // Without an upstream; always.
  Write write;
  Write write_own;
};
constexpr Section kSections[] = {
    {"Server", Server, OwnServer}, {"Clients", Clients, OwnClients},
    {"Memory", Memory, OwnMemory}, {"Persistence", Persistence, OwnPersistence},
    {"Stats", Stats, OwnStats},    {"Replication", Replication, OwnReplication},
    {"CPU", Cpu, Nothing},         {"Cluster", Cluster, Nothing},
    {"Keyspace", Nothing, Nothing}};

NodeStatus TotalsOf(const RedisContext& context) {
  NodeStatus totals;
  if (context.sources->count) context.sources->count(totals);
  return totals;
}

// "slave0:ip=10.0.0.8,port=6379,…"
bool NamesReplica(std::string_view line) {
  constexpr std::string_view kReplica = "slave";
  return line.starts_with(kReplica) && line.size() > kReplica.size() &&
         line[kReplica.size()] >= '0' && line[kReplica.size()] <= '9';
}

}  // namespace

std::string VersionFor(const RedisContext& context) {
  std::string version = context.upstream == nullptr ? "" : context.upstream->version();
  return version.empty() ? std::string(kRedisVersion) : version;
}

std::string_view InfoValue(std::string_view info, std::string_view key) {
  for (size_t at = info.find(key); at != std::string_view::npos; at = info.find(key, at + 1)) {
    const size_t colon = at + key.size();
    const bool begins_line = at == 0 || info[at - 1] == '\n';
    if (!begins_line || colon == info.size() || info[colon] != ':') continue;
    const std::string_view rest = info.substr(colon + 1);
    return rest.substr(0, rest.find_first_of("\r\n"));
  }
  return {};
}

std::string InfoText(const RedisContext& context, std::span<const std::string_view> sections) {
  bool all = sections.empty();
  std::vector<std::string> wanted;
  for (const std::string_view section : sections) {
    const std::string& name = wanted.emplace_back(Lower(std::string(section)));
    all = all || name == "all" || name == "default" || name == "everything";
  }
  const NodeStatus totals = TotalsOf(context);
  std::string text;
  for (const Section& section : kSections) {
    if (!all &&
        std::find(wanted.begin(), wanted.end(), Lower(std::string(section.name))) == wanted.end()) {
      continue;
    }
    fmt::format_to(std::back_inserter(text), "{}# {}\r\n", text.empty() ? "" : "\r\n",
                   section.name);
    section.write(context, totals, text);
    section.write_own(context, totals, text);
  }
  return text;
}

std::string InfoTextWith(const RedisContext& context, std::string_view upstream) {
  const NodeStatus totals = TotalsOf(context);
  std::string text;
  std::string own;
  while (!upstream.empty()) {
    const std::string_view line =
        upstream.substr(0, std::min(upstream.find('\n'), upstream.size() - 1) + 1);
    upstream.remove_prefix(line.size());
    const std::string_view key = line.substr(0, line.find(':'));
    if (line.starts_with("# ")) {
      const std::string_view name = line.substr(2, line.find_first_of("\r\n") - 2);
      own.clear();
      for (const Section& section : kSections) {
        if (section.name == name) section.write_own(context, totals, own);
      }
      // The lines that these replace are left out below.
      text.append(line).append(own);
    } else if (InfoValue(own, key).empty() && !NamesReplica(line)) {
      text += line;
    }
  }
  return text;
}

}  // namespace belfry::frontend::redis
