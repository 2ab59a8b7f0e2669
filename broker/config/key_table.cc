// SPDX-License-Identifier: Apache-2.0
#include "broker/config/key_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "common/spelling.h"
#include "common/url.h"

namespace belfry::config {
namespace {

constexpr uint64_t kKiB = uint64_t{1} << 10;
constexpr uint64_t kMiB = uint64_t{1} << 20;
constexpr uint64_t kGiB = uint64_t{1} << 30;
constexpr uint64_t kMilli = 1'000'000;
constexpr uint64_t kSecond = 1'000 * kMilli;
constexpr uint64_t kHour = 3'600 * kSecond;

// Names compared by edit distance are cut here, so that a name of a megabyte costs nothing.
constexpr size_t kComparedBytesMax = 64;

// clang-format off
const Key kKeys[] = {
    {.name = "node.id", .kind = KeyKind::kName,
     .field = +[](Config& c) { return &c.node.id; }, .may_be_empty = true,
     .doc = "Unique name of this node; empty: its previous name, or belfry- plus the host name"},
    {.name = "node.region", .kind = KeyKind::kName,
     .field = +[](Config& c) { return &c.node.region; }, .may_be_empty = true,
     .doc = "Region in which this node runs; messages cross between regions once, compressed; "
            "empty: none"},
    {.name = "node.zone", .kind = KeyKind::kName,
     .field = +[](Config& c) { return &c.node.zone; }, .may_be_empty = true,
     .doc = "Availability zone in which this node runs; a shard's replicas are placed in different "
            "zones; empty: none"},
    {.name = "node.data_dir", .kind = KeyKind::kPath,
     .field = +[](Config& c) { return &c.node.data_dir; },
     .doc = "Directory for persistent replay topics and for topic settings made at run time"},
    {.name = "node.runtime_dir", .kind = KeyKind::kPath,
     .field = +[](Config& c) { return &c.node.runtime_dir; }, .may_be_empty = true,
     .doc = "Directory in which failed starts of the store are counted; empty: "
            "$RUNTIME_DIRECTORY, or a temporary directory"},

    {.name = "listen.grpc", .kind = KeyKind::kListener,
     .field = +[](Config& c) { return &c.listen.grpc; },
     .doc = "Address for gRPC clients, unix:PATH, or one of each"},
    {.name = "listen.peer", .kind = KeyKind::kAddress,
     .field = +[](Config& c) { return &c.listen.peer; }, .may_be_empty = true,
     .doc = "Address for other cluster nodes; empty: disabled, and the node runs standalone"},
    {.name = "listen.http", .kind = KeyKind::kAddress,
     .field = +[](Config& c) { return &c.listen.http; }, .may_be_empty = true,
     .doc = "Address for the console, /metrics, /healthz and /readyz; empty: disabled"},
    {.name = "listen.metrics", .kind = KeyKind::kAddress,
     .field = +[](Config& c) { return &c.listen.metrics; }, .may_be_empty = true,
     .doc = "Address that serves only /metrics, /healthz and /readyz, for Prometheus and probes "
            "on other machines; empty: disabled"},
    {.name = "listen.redis", .kind = KeyKind::kListener,
     .field = +[](Config& c) { return &c.listen.redis; }, .may_be_empty = true,
     .doc = "Address for Redis Pub/Sub clients, unix:PATH, or one of each; empty: disabled"},
    {.name = "listen.web", .kind = KeyKind::kAddress,
     .field = +[](Config& c) { return &c.listen.web; }, .may_be_empty = true,
     .doc = "Address for applications and browsers that publish and subscribe over HTTP/1.1 or "
            "HTTP/2; empty: disabled"},
    {.name = "listen.socket_mode", .kind = KeyKind::kFileMode,
     .field = +[](Config& c) { return &c.listen.socket_mode; },
     .doc = "Permissions of the Unix sockets of listen.grpc and listen.redis"},

    {.name = "advertise.grpc", .kind = KeyKind::kHost,
     .field = +[](Config& c) { return &c.advertise.grpc; }, .may_be_empty = true,
     .doc = "HOST:PORT at which clients reach this node behind NAT or a port mapping; empty: "
            "listen.grpc"},
    {.name = "advertise.peer", .kind = KeyKind::kAddress,
     .field = +[](Config& c) { return &c.advertise.peer; }, .may_be_empty = true,
     .doc = "Address at which other nodes reach this node behind NAT or a port mapping; empty: "
            "listen.peer"},

    {.name = "web.origins", .kind = KeyKind::kTexts,
     .field = +[](Config& c) { return &c.web.origins; }, .may_be_empty = true,
     .doc = "Origins whose pages may use listen.web (CORS), such as \"https://shop.example\"; "
            "\"*\": any origin"},
    {.name = "web.behind_proxy", .kind = KeyKind::kBoolean,
     .field = +[](Config& c) { return &c.web.behind_proxy; },
     .doc = "Whether a proxy terminates TLS for listen.web and names each client in "
            "X-Forwarded-For; listen.web then uses no TLS itself"},

    {.name = "console.allow_anonymous", .kind = KeyKind::kBoolean,
     .field = +[](Config& c) { return &c.console.allow_anonymous; },
     .doc = "Whether the console shows payloads and makes changes for visitors without a login"},
    {.name = "console.origins", .kind = KeyKind::kTexts,
     .field = +[](Config& c) { return &c.console.origins; }, .may_be_empty = true,
     .doc = "Origins with host names under which browsers open the console, such as "
            "\"http://ops.internal:7452\""},

    {.name = "redis.master_name", .kind = KeyKind::kName,
     .field = +[](Config& c) { return &c.redis.master_name; },
     .doc = "Master name reported to clients that are configured for Redis Sentinel"},
    {.name = "redis.upstream", .kind = KeyKind::kRedis,
     .field = +[](Config& c) { return &c.redis.upstream; }, .may_be_empty = true,
     .doc = "Redis server to which listen.redis forwards the commands that Belfry does not "
            "implement; empty: none"},
    {.name = "redis.upstream_user", .kind = KeyKind::kName,
     .field = +[](Config& c) { return &c.redis.upstream_user; }, .may_be_empty = true,
     .doc = "User name for logging in to redis.upstream; empty: the default user"},
    {.name = "redis.upstream_password_file", .kind = KeyKind::kPath,
     .field = +[](Config& c) { return &c.redis.upstream_password_file; }, .may_be_empty = true,
     .doc = "File with the password for redis.upstream; empty: no password"},
    {.name = "redis.upstream_database", .kind = KeyKind::kInteger,
     .field = +[](Config& c) { return &c.redis.upstream_database; },
     .min = 0, .max = 2'147'483'647,
     .doc = "Database of redis.upstream that clients use until they SELECT another"},
    {.name = "redis.upstream_ca", .kind = KeyKind::kPath,
     .field = +[](Config& c) { return &c.redis.upstream_ca; }, .may_be_empty = true,
     .doc = "PEM file with the CAs that verify the certificate of redis.upstream; empty: no TLS"},
    {.name = "redis.upstream_cert", .kind = KeyKind::kPath,
     .field = +[](Config& c) { return &c.redis.upstream_cert; }, .may_be_empty = true,
     .doc = "PEM file with the client certificate and chain that this node presents to "
            "redis.upstream"},
    {.name = "redis.upstream_key", .kind = KeyKind::kPath,
     .field = +[](Config& c) { return &c.redis.upstream_key; }, .may_be_empty = true,
     .doc = "PEM file with the private key for redis.upstream_cert"},
    {.name = "redis.relay", .kind = KeyKind::kChoice,
     .field = +[](Config& c) { return &c.redis.relay; },
     .doc = "Which messages are relayed between redis.upstream and this node"},

    {.name = "io.threads", .kind = KeyKind::kInteger,
     .field = +[](Config& c) { return &c.io.threads; }, .min = 0, .max = 64,
     .doc = "Number of I/O threads (reactors); 0: one per CPU core"},

    {.name = "cluster.id", .kind = KeyKind::kName,
     .field = +[](Config& c) { return &c.cluster.id; },
     .doc = "Cluster name, visible to clients; nodes with a different name are refused"},
    {.name = "cluster.seeds", .kind = KeyKind::kHosts,
     .field = +[](Config& c) { return &c.cluster.seeds; }, .may_be_empty = true,
     .doc = "The listen.peer addresses of the cluster's nodes; use the same list on every node"},
    {.name = "cluster.nodes", .kind = KeyKind::kNames,
     .field = +[](Config& c) { return &c.cluster.nodes; }, .may_be_empty = true,
     .doc = "IDs of the nodes that initially store replay topics; empty: the nodes in "
            "cluster.seeds"},
    {.name = "cluster.join_timeout", .kind = KeyKind::kDuration,
     .field = +[](Config& c) { return &c.cluster.join_timeout; }, .min = 0, .max = kHour,
     .doc = "How long a starting node waits for the other nodes before it serves clients without "
            "them"},
    {.name = "cluster.copy_rate", .kind = KeyKind::kSize,
     .field = +[](Config& c) { return &c.cluster.copy_rate; }, .min = 0, .max = 1024 * kGiB,
     .reloadable = true,
     .doc = "Maximum bytes per second that this node receives to rebuild missing replicas; 0: no "
            "limit"},
    {.name = "cluster.trunks", .kind = KeyKind::kBoolean,
     .field = +[](Config& c) { return &c.cluster.trunks; },
     .doc = "Whether messages for the nodes of another region share one compressed stream; false: "
            "each node gets its own uncompressed copy"},

    {.name = "limits.payload_bytes", .kind = KeyKind::kSize,
     .field = +[](Config& c) { return &c.limits.payload_bytes; }, .min = 1, .max = 16 * kMiB,
     .doc = "Maximum payload size of a message, excluding framing"},
    {.name = "limits.topic_bytes", .kind = KeyKind::kSize,
     .field = +[](Config& c) { return &c.limits.topic_bytes; }, .min = 1, .max = 4 * kKiB,
     .doc = "Maximum length of a topic name or filter"},
    {.name = "limits.subscriptions", .kind = KeyKind::kInteger,
     .field = +[](Config& c) { return &c.limits.subscriptions; }, .min = 1, .max = 1'000'000,
     .doc = "Maximum number of subscriptions per session"},
    {.name = "limits.connections", .kind = KeyKind::kInteger,
     .field = +[](Config& c) { return &c.limits.connections; }, .min = 0, .max = 1'000'000,
     .doc = "Maximum number of client connections; 0: 10000 to 100000, by the node's memory"},
    {.name = "limits.connections_per_address", .kind = KeyKind::kInteger,
     .field = +[](Config& c) { return &c.limits.connections_per_address; },
     .min = 0, .max = 1'000'000,
     .doc = "Maximum number of client connections per IP address; 0: no limit of its own"},
    {.name = "limits.accept_rate", .kind = KeyKind::kInteger,
     .field = +[](Config& c) { return &c.limits.accept_rate; }, .min = 1, .max = 1'000'000,
     .doc = "Maximum number of new connections accepted per second"},
    {.name = "limits.frame_bytes", .kind = KeyKind::kSize,
     .field = +[](Config& c) { return &c.limits.frame_bytes; }, .min = 64 * kKiB, .max = 64 * kMiB,
     .doc = "Maximum size of a client frame or a Redis request"},
    {.name = "limits.topics", .kind = KeyKind::kInteger,
     .field = +[](Config& c) { return &c.limits.topics; }, .min = 0, .max = 1'000'000,
     .doc = "Maximum number of topics for which the node tracks publish statistics; 0: none"},

    {.name = "limits.memory", .kind = KeyKind::kSize,
     .field = +[](Config& c) { return &c.limits.memory; }, .min = 0, .max = 1024 * kGiB,
     .doc = "Memory limit of this node; 0: half the memory of the machine or its cgroup"},

    {.name = "session.heartbeat", .kind = KeyKind::kDuration,
     .field = +[](Config& c) { return &c.session.heartbeat; }, .min = 100 * kMilli, .max = kHour,
     .doc = "Heartbeat interval; a session is considered dead after three missed heartbeats"},
    {.name = "session.hello_timeout", .kind = KeyKind::kDuration,
     .field = +[](Config& c) { return &c.session.hello_timeout; }, .min = 100 * kMilli, .max = kHour,
     .doc = "How long a new stream may take to send its Hello"},
    {.name = "session.grace", .kind = KeyKind::kDuration,
     .field = +[](Config& c) { return &c.session.grace; }, .min = 0, .max = kHour,
     .doc = "How long a disconnected session waits for its client to reconnect"},
    {.name = "session.resume_window", .kind = KeyKind::kSize,
     .field = +[](Config& c) { return &c.session.resume_window; }, .min = 0, .max = 256 * kMiB,
     .doc = "Maximum unacknowledged output that a session buffers to resend after a reconnect"},
    {.name = "session.drain_window", .kind = KeyKind::kDuration,
     .field = +[](Config& c) { return &c.session.drain_window; }, .min = 0, .max = kHour,
     .doc = "Period over which the node asks sessions to disconnect after SIGTERM"},

    {.name = "slow.queue_bytes", .kind = KeyKind::kSize,
     .field = +[](Config& c) { return &c.slow.queue_bytes; }, .min = 64 * kKiB, .max = 16 * kGiB,
     .reloadable = true,
     .doc = "Maximum unsent bytes per lane; a session has one lane (queue) for each overflow "
            "policy in use"},
    {.name = "slow.queue_messages", .kind = KeyKind::kInteger,
     .field = +[](Config& c) { return &c.slow.queue_messages; }, .min = 1, .max = 100'000'000,
     .reloadable = true,
     .doc = "Maximum number of unsent messages per lane"},
    {.name = "slow.queue_age", .kind = KeyKind::kDuration,
     .field = +[](Config& c) { return &c.slow.queue_age; }, .min = 10 * kMilli, .max = 24 * kHour,
     .reloadable = true,
     .doc = "Maximum time that a message may wait unsent"},
    {.name = "slow.redis_queue_bytes", .kind = KeyKind::kSize,
     .field = +[](Config& c) { return &c.slow.redis_queue_bytes; },
     .min = 64 * kKiB, .max = 16 * kGiB, .reloadable = true,
     .doc = "Maximum unsent bytes per Redis client; a client that exceeds it is disconnected"},

    {.name = "store.free_min", .kind = KeyKind::kSize,
     .field = +[](Config& c) { return &c.store.free_min; }, .min = 16 * kMiB, .max = 1024 * kGiB,
     .doc = "Minimum free space in node.data_dir; below it, or below 5% of the file system, "
            "publishes to persistent topics are refused"},
    {.name = "store.ballast", .kind = KeyKind::kSize,
     .field = +[](Config& c) { return &c.store.ballast; }, .min = 0, .max = 16 * kGiB,
     .doc = "Size of a file that reserves space for recovering from a full disk; 0: none"},
    {.name = "store.queue_bytes", .kind = KeyKind::kSize,
     .field = +[](Config& c) { return &c.store.queue_bytes; }, .min = 16 * kMiB, .max = 64 * kGiB,
     .doc = "Maximum bytes of messages waiting to be written to disk; above it, publishes are "
            "refused"},
    {.name = "store.readers", .kind = KeyKind::kInteger,
     .field = +[](Config& c) { return &c.store.readers; }, .min = 1, .max = 64,
     .doc = "Number of threads that read history"},
    {.name = "store.empty_topics", .kind = KeyKind::kInteger,
     .field = +[](Config& c) { return &c.store.empty_topics; }, .min = 0, .max = 100'000'000,
     .doc = "Number of topics without messages or keys that a store keeps; it forgets those that "
            "have been empty for longest"},

    {.name = "log.level", .kind = KeyKind::kChoice,
     .field = +[](Config& c) { return &c.log.level; }, .reloadable = true,
     .doc = "Minimum level of the lines that are logged"},
    {.name = "log.format", .kind = KeyKind::kChoice,
     .field = +[](Config& c) { return &c.log.format; },
     .doc = "Log format: plain text, or one JSON object per line"},
    {.name = "log.traces", .kind = KeyKind::kBoolean,
     .field = +[](Config& c) { return &c.log.traces; }, .reloadable = true,
     .doc = "Log each message that has a sampled traceparent header"},

    {.name = "security.insecure", .kind = KeyKind::kBoolean,
     .field = +[](Config& c) { return &c.security.insecure; },
     .doc = "Allow listeners on non-loopback addresses without TLS and client authentication, and "
            "peers without security.peer_tls on a node that has logins"},
    {.name = "security.redis_password_file", .kind = KeyKind::kPath,
     .field = +[](Config& c) { return &c.security.redis_password_file; }, .may_be_empty = true,
     .doc = "File with the SHA-256 hash of the password that Redis clients must send"},
    {.name = "security.password_file", .kind = KeyKind::kPath,
     .field = +[](Config& c) { return &c.security.password_file; }, .may_be_empty = true,
     .reloadable = true,
     .doc = "File with the hashes of the users' passwords and tokens"},
    {.name = "security.metrics_token_file", .kind = KeyKind::kPath,
     .field = +[](Config& c) { return &c.security.metrics_token_file; }, .may_be_empty = true,
     .doc = "File with the bearer token that Prometheus must send to listen.metrics"},
    {.name = "security.tls.cert", .kind = KeyKind::kPath,
     .field = +[](Config& c) { return &c.security.tls.cert; }, .may_be_empty = true,
     .reloadable = true,
     .doc = "PEM file with the certificate and chain that this node presents to clients"},
    {.name = "security.tls.key", .kind = KeyKind::kPath,
     .field = +[](Config& c) { return &c.security.tls.key; }, .may_be_empty = true,
     .reloadable = true,
     .doc = "PEM file with the private key for security.tls.cert"},
    {.name = "security.tls.client_ca", .kind = KeyKind::kPath,
     .field = +[](Config& c) { return &c.security.tls.client_ca; }, .may_be_empty = true,
     .reloadable = true,
     .doc = "PEM file with the CAs that verify client certificates"},
    {.name = "security.peer_tls.cert", .kind = KeyKind::kPath,
     .field = +[](Config& c) { return &c.security.peer_tls.cert; }, .may_be_empty = true,
     .reloadable = true,
     .doc = "PEM file with the certificate and chain that this node presents to other nodes"},
    {.name = "security.peer_tls.key", .kind = KeyKind::kPath,
     .field = +[](Config& c) { return &c.security.peer_tls.key; }, .may_be_empty = true,
     .reloadable = true,
     .doc = "PEM file with the private key for security.peer_tls.cert"},
    {.name = "security.peer_tls.ca", .kind = KeyKind::kPath,
     .field = +[](Config& c) { return &c.security.peer_tls.ca; }, .may_be_empty = true,
     .reloadable = true,
     .doc = "PEM file with the CA that signs this cluster's node certificates and no others"},
};

const Key kTopicKeys[] = {
    {.name = "topics.match", .kind = KeyKind::kFilter,
     .field = +[](Config& c) { return &c.topics.back().match; }, .may_be_empty = true,
     .reloadable = true, .doc = "Filter that selects the topics to which this table applies"},
    {.name = "topics.glob", .kind = KeyKind::kGlob,
     .field = +[](Config& c) { return &c.topics.back().glob; }, .may_be_empty = true,
     .reloadable = true, .doc = "Redis pattern that selects the topics, instead of match"},
    {.name = "topics.replay", .kind = KeyKind::kChoice,
     .field = +[](Config& c) { return &c.topics.back().settings.replay; }, .reloadable = true,
     .doc = "Where messages are stored for replay, if at all"},
    {.name = "topics.durability", .kind = KeyKind::kChoice,
     .field = +[](Config& c) { return &c.topics.back().settings.durability; }, .reloadable = true,
     .doc = "Whether a publish is acknowledged only after it is synced to disk"},
    {.name = "topics.retain_age", .kind = KeyKind::kDuration,
     .field = +[](Config& c) { return &c.topics.back().settings.retain_age; },
     .min = 0, .max = static_cast<uint64_t>(kRetainAgeMax.count()),
     .zero_is_none = true, .reloadable = true,
     .doc = "Maximum age of retained messages; 0s: no limit"},
    {.name = "topics.retain_bytes", .kind = KeyKind::kSize,
     .field = +[](Config& c) { return &c.topics.back().settings.retain_bytes; },
     .min = 0, .max = kRetainBytesMax,
     .zero_is_none = true, .reloadable = true,
     .doc = "Maximum retained bytes per topic; 0: no limit"},
    {.name = "topics.retain_messages", .kind = KeyKind::kInteger,
     .field = +[](Config& c) { return &c.topics.back().settings.retain_messages; },
     .min = 0, .max = kRetainMessagesMax,
     .zero_is_none = true, .reloadable = true,
     .doc = "Maximum number of retained messages per topic; 0: no limit"},
    {.name = "topics.replicas", .kind = KeyKind::kInteger,
     .field = +[](Config& c) { return &c.topics.back().replicas; },
     .min = 0, .max = 5, .reloadable = true,
     .doc = "Replication factor: 1, 3 or 5; 0: the default, which is 3 in new clusters"},
    {.name = "topics.keys", .kind = KeyKind::kInteger,
     .field = +[](Config& c) { return &c.topics.back().keys; },
     .min = 0, .max = kKeysMax,
     .zero_is_none = true, .reloadable = true,
     .doc = "Maximum number of keys in each topic's key-value store; 0: no key-value store"},
};
// clang-format on

// ---- lists

// In the order of Right.
constexpr std::string_view kRightDocs[] = {
    "Topics on which publishing is allowed", "Topics on which subscribing is allowed",
    "Topics whose stored messages may be read", "Topics whose status and settings may be viewed",
    "Topics that may be configured and deleted; \">\" also covers the node itself"};

// What lists are put together from stays for as long as the process lives. Called while they are
// made.
template <class T>
const T& Keep(T value) {
  static auto& all = *new std::deque<T>();
  return all.emplace_back(std::move(value));
}

template <auto kList, auto kLists, size_t kRight>
Key GrantKey(std::string_view list, std::string_view prefix, std::string_view doc) {
  return {.name = Keep(fmt::format("{}.{}{}", list, prefix, kRightNames[kRight])),
          .kind = KeyKind::kTopicPatterns,
          .field = +[](Config& c) { return &((c.*kList).back().grants.*kLists)[kRight]; },
          .may_be_empty = true,
          .reloadable = true,
          .doc = doc};
}

constexpr uint64_t kUserLimitMax = uint64_t{1} << 40;

template <auto kList, auto kLimit>
Key LimitKey(std::string_view list, std::string_view name, KeyKind kind, std::string_view doc) {
  return {.name = Keep(fmt::format("{}.{}", list, name)),
          .kind = kind,
          .field = +[](Config& c) { return &((c.*kList).back().grants.limits.*kLimit); },
          .min = 0,
          .max = kUserLimitMax,
          .zero_is_none = true,
          .reloadable = true,
          .doc = doc};
}

// With what several lists have: the rights and limits of a user or a group.
template <auto kList, size_t... kRight>
std::span<const Key> WithGrants(std::string_view list, std::vector<Key> keys,
                                std::index_sequence<kRight...>) {
  ((keys.push_back(GrantKey<kList, &GrantsConfig::allow, kRight>(list, "", kRightDocs[kRight])),
    keys.push_back(GrantKey<kList, &GrantsConfig::deny, kRight>(
        list, "deny_",
        "Topics on which this permission is denied, even if another rule allows it"))),
   ...);
  keys.push_back({.name = Keep(fmt::format("{}.upstream", list)),
                  .kind = KeyKind::kBoolean,
                  .field = +[](Config& c) { return &(c.*kList).back().grants.upstream; },
                  .reloadable = true,
                  .doc = "Whether Redis clients may access the keys in redis.upstream"});
  keys.push_back(LimitKey<kList, &UserLimits::connections>(
      list, "connections", KeyKind::kInteger,
      "Maximum number of connections per user on this node; 0: no limit"));
  keys.push_back(LimitKey<kList, &UserLimits::subscriptions>(
      list, "subscriptions", KeyKind::kInteger,
      "Maximum number of subscriptions per user on this node; 0: no limit"));
  keys.push_back(LimitKey<kList, &UserLimits::publishes_per_second>(
      list, "publishes_per_second", KeyKind::kInteger,
      "Maximum messages per second that a user may publish on this node; 0: no limit"));
  keys.push_back(LimitKey<kList, &UserLimits::bytes_per_second>(
      list, "bytes_per_second", KeyKind::kSize,
      "Maximum payload bytes per second that a user may publish on this node; 0: no limit"));
  return Keep(std::move(keys));
}

template <auto kList>
TableList ListOf(std::string_view name, std::span<const Key> keys) {
  return {
      .name = name,
      .keys = keys,
      .size = +[](const Config& c) { return (c.*kList).size(); },
      .add = +[](Config& c) { (c.*kList).emplace_back(); },
      .copy_one = +[](const Config& from, size_t element,
                      Config& to) { to.*kList = {(from.*kList)[element]}; },
      .same = +[](const Config& left, const Config& right) { return left.*kList == right.*kList; },
      .copy = +[](const Config& from, Config& to) { to.*kList = from.*kList; }};
}

// clang-format off
const Key kPusherKeys[] = {
    {.name = "pusher.id", .kind = KeyKind::kName,
     .field = +[](Config& c) { return &c.pusher.back().id; }, .reloadable = true,
     .doc = "App ID, and the first segment of the app's topics"},
    {.name = "pusher.key", .kind = KeyKind::kName,
     .field = +[](Config& c) { return &c.pusher.back().key; }, .reloadable = true,
     .doc = "App key, which clients connect with"},
    {.name = "pusher.secret_file", .kind = KeyKind::kPath,
     .field = +[](Config& c) { return &c.pusher.back().secret_file; }, .reloadable = true,
     .doc = "File with the app secret, which signs API requests, subscriptions and webhooks"},
    {.name = "pusher.old_secret_file", .kind = KeyKind::kPath,
     .field = +[](Config& c) { return &c.pusher.back().old_secret_file; }, .may_be_empty = true,
     .reloadable = true,
     .doc = "File with a second secret that is accepted during a rotation; empty: none"},
    {.name = "pusher.client_events", .kind = KeyKind::kBoolean,
     .field = +[](Config& c) { return &c.pusher.back().client_events; }, .reloadable = true,
     .doc = "Whether clients may trigger events on private and presence channels"},
    {.name = "pusher.resume", .kind = KeyKind::kDuration,
     .field = +[](Config& c) { return &c.pusher.back().resume; }, .min = 0, .max = 24 * kHour,
     .zero_is_none = true, .reloadable = true,
     .doc = "Maximum age of the events that a reconnecting client receives; none: clients cannot "
            "resume"},
    {.name = "pusher.webhook_url", .kind = KeyKind::kPath,
     .field = +[](Config& c) { return &c.pusher.back().webhook_url; }, .may_be_empty = true,
     .reloadable = true,
     .doc = "URL to which webhooks are posted; empty: none", .shown = &WithoutPathOrSecrets},
    {.name = "pusher.webhook_events", .kind = KeyKind::kNames,
     .field = +[](Config& c) { return &c.pusher.back().webhook_events; }, .may_be_empty = true,
     .reloadable = true,
     .doc = "Events to post: channel_occupied, channel_vacated, member_added, member_removed, "
            "client_event, cache_miss; empty: all"},
    {.name = "pusher.channels", .kind = KeyKind::kInteger,
     .field = +[](Config& c) { return &c.pusher.back().channels; }, .min = 1, .max = 10'000,
     .reloadable = true,
     .doc = "Maximum number of channels per socket"},
    {.name = "pusher.message_bytes", .kind = KeyKind::kSize,
     .field = +[](Config& c) { return &c.pusher.back().message_bytes; }, .min = kKiB,
     .max = 16 * kMiB, .reloadable = true,
     .doc = "Maximum size of a message from a socket"},
    {.name = "pusher.client_events_per_second", .kind = KeyKind::kInteger,
     .field = +[](Config& c) { return &c.pusher.back().client_events_per_second; }, .min = 1,
     .max = 100'000, .reloadable = true,
     .doc = "Maximum rate of client events per socket"},
    {.name = "pusher.subscribes_per_second", .kind = KeyKind::kInteger,
     .field = +[](Config& c) { return &c.pusher.back().subscribes_per_second; }, .min = 1,
     .max = 100'000, .reloadable = true,
     .doc = "Maximum rate of subscriptions per socket, after a burst of twice pusher.channels"},
    {.name = "pusher.sockets_per_address", .kind = KeyKind::kInteger,
     .field = +[](Config& c) { return &c.pusher.back().sockets_per_address; }, .min = 0,
     .max = 1'000'000, .reloadable = true,
     .doc = "Maximum number of sockets per client address on this node, of which a tenth may "
            "connect per second; 0: no limit"},
};

const Key kWebhookKeys[] = {
    {.name = "webhooks.app", .kind = KeyKind::kName,
     .field = +[](Config& c) { return &c.webhooks.back().app; }, .reloadable = true,
     .doc = "ID of the app in [[pusher]]"},
    {.name = "webhooks.url", .kind = KeyKind::kPath,
     .field = +[](Config& c) { return &c.webhooks.back().url; }, .reloadable = true,
     .doc = "URL to which webhooks are posted", .shown = &WithoutPathOrSecrets},
    {.name = "webhooks.events", .kind = KeyKind::kNames,
     .field = +[](Config& c) { return &c.webhooks.back().events; }, .may_be_empty = true,
     .reloadable = true, .doc = "Events to post, as in pusher.webhook_events; empty: all"},
    {.name = "webhooks.channel_prefix", .kind = KeyKind::kPath,
     .field = +[](Config& c) { return &c.webhooks.back().channel_prefix; }, .may_be_empty = true,
     .reloadable = true, .doc = "Only channels whose names begin so; empty: all"},
};
// clang-format on

std::vector<TableList> MakeTableLists() {
  std::vector<Key> user = {{.name = "users.name",
                            .kind = KeyKind::kName,
                            .field = +[](Config& c) { return &c.users.back().name; },
                            .reloadable = true,
                            .doc = "Name of the user"},
                           {.name = "users.certificate",
                            .kind = KeyKind::kPath,
                            .field = +[](Config& c) { return &c.users.back().certificate; },
                            .may_be_empty = true,
                            .reloadable = true,
                            .doc = "Name in a client certificate that identifies this user"},
                           {.name = "users.roles",
                            .kind = KeyKind::kNames,
                            .field = +[](Config& c) { return &c.users.back().groups; },
                            .may_be_empty = true,
                            .reloadable = true,
                            .doc = "Roles whose permissions this user inherits"}};
  std::vector<Key> group = {{.name = "roles.name",
                             .kind = KeyKind::kName,
                             .field = +[](Config& c) { return &c.groups.back().name; },
                             .reloadable = true,
                             .doc = "Name of the role"}};
  std::vector<Key> issuer = {
      {.name = "issuers.issuer",
       .kind = KeyKind::kPath,
       .field = +[](Config& c) { return &c.issuers.back().issuer; },
       .reloadable = true,
       .doc = "Identity provider that signs the tokens (the iss claim)"},
      {.name = "issuers.audience",
       .kind = KeyKind::kTexts,
       .field = +[](Config& c) { return &c.issuers.back().audiences; },
       .reloadable = true,
       .doc = "Accepted audience, or a list of audiences (the aud claim)"},
      {.name = "issuers.keys",
       .kind = KeyKind::kPath,
       .field = +[](Config& c) { return &c.issuers.back().keys; },
       .reloadable = true,
       .doc = "The issuer's public keys: a JWKS file or its https:// URL",
       .shown = &WithoutSecrets},
      {.name = "issuers.secret_file",
       .kind = KeyKind::kPath,
       .field = +[](Config& c) { return &c.issuers.back().secret_file; },
       .may_be_empty = true,
       .reloadable = true,
       .doc = "File with a Mercure publisher's shared secret (HS256), for tokens on listen.web"},
      {.name = "issuers.user_claim",
       .kind = KeyKind::kPath,
       .field = +[](Config& c) { return &c.issuers.back().user_claim; },
       .reloadable = true,
       .doc = "Claim that has the user's name"},
      {.name = "issuers.roles",
       .kind = KeyKind::kNames,
       .field = +[](Config& c) { return &c.issuers.back().groups; },
       .may_be_empty = true,
       .reloadable = true,
       .doc = "Roles whose permissions the issuer's users inherit"}};
  constexpr auto all = std::make_index_sequence<kRights>();
  return {
      ListOf<&Config::topics>("topics", kTopicKeys),
      ListOf<&Config::users>("users", WithGrants<&Config::users>("users", std::move(user), all)),
      ListOf<&Config::groups>("roles", WithGrants<&Config::groups>("roles", std::move(group), all)),
      ListOf<&Config::issuers>("issuers",
                               WithGrants<&Config::issuers>("issuers", std::move(issuer), all)),
      ListOf<&Config::pusher>("pusher", kPusherKeys),
      ListOf<&Config::webhooks>("webhooks", kWebhookKeys)};
}

std::string_view LastSegment(std::string_view name) { return name.substr(name.rfind('.') + 1); }

// A right word in the wrong table, or in none, is nearer than any misspelling of three letters.
size_t Distance(std::string_view known, std::string_view name) {
  return std::min(EditDistance(name, known),
                  EditDistance(LastSegment(name), LastSegment(known)) + 2);
}

const Key* Find(std::span<const Key> keys, std::string_view name) {
  const auto found =
      std::find_if(keys.begin(), keys.end(), [&](const Key& key) { return key.name == name; });
  return found == keys.end() ? nullptr : &*found;
}

std::string_view TableOf(std::string_view name) {
  return name.substr(0, std::min(name.rfind('.'), name.size()));
}

std::vector<std::string_view> NamesOf(std::span<const Key> keys) {
  std::vector<std::string_view> names;
  for (const Key& key : keys) names.push_back(key.name);
  return names;
}

std::string_view Nearest(const std::vector<std::string_view>& known, std::string_view name) {
  name = name.substr(0, kComparedBytesMax);
  return *std::min_element(known.begin(), known.end(), [&](auto left, auto right) {
    return Distance(left, name) < Distance(right, name);
  });
}

}  // namespace

std::span<const Key> Keys() { return kKeys; }

std::span<const TableList> TableLists() {
  static const auto* const lists = new std::vector<TableList>(MakeTableLists());
  return *lists;
}

const Key* FindKey(std::string_view name) { return Find(kKeys, name); }

const Key* FindKey(const TableList& list, std::string_view name) { return Find(list.keys, name); }

const TableList* FindTableList(std::string_view name) {
  for (const TableList& list : TableLists()) {
    if (list.name == name) return &list;
  }
  return nullptr;
}

bool IsTable(std::string_view name) {
  return std::any_of(std::begin(kKeys), std::end(kKeys), [&](const Key& key) {
    return key.name.size() > name.size() && key.name.substr(0, name.size()) == name &&
           key.name[name.size()] == '.';
  });
}

std::string_view NearestKey(std::string_view name) {
  std::vector<std::string_view> known = NamesOf(kKeys);
  for (const TableList& list : TableLists()) {
    for (const std::string_view key : NamesOf(list.keys)) known.push_back(key);
  }
  // Tables, each once for each of its keys.
  for (size_t i = 0, keys = known.size(); i < keys; ++i) known.push_back(TableOf(known[i]));
  return Nearest(known, name);
}

std::string_view NearestKey(const TableList& list, std::string_view name) {
  return Nearest(NamesOf(list.keys), name);
}

}  // namespace belfry::config
