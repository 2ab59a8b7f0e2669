// SPDX-License-Identifier: Apache-2.0
//
// Everything an operator can set, grouped as the tables of the file conf/belfry.toml. The values
// written here are the defaults; key_table.cc gives each member its key, its bounds and its
// meaning.
//
// Lifecycle: made by Load (load.h), which returns only what Validate (validate.h) accepts; a reload
// makes a new one (reload.h), and whoever keeps a part of it takes a copy. Threads: Immutable once
// loaded. Units: sizes in bytes; times as Duration; rates per second.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/observability/log_level.h"
#include "common/clock.h"
#include "common/right.h"
#include "common/topic/topic_settings.h"

namespace belfry::config {

enum class NodeIdFrom : uint8_t {
  kConfiguration,
  // This node had it before (kept_node_id.h).
  kDataDirectory,
  kMachine,
  // The system chooses its port: it has another id at its next start.
  kProcess,
};

struct NodeConfig {
  // Load replaces an empty id by the one that the data directory keeps, or else by "belfry-" and
  // the name of the machine.
  std::string id;
  NodeIdFrom id_from = NodeIdFrom::kConfiguration;
  // Empty: the node counts as near to all others.
  std::string region;
  // Within its region. Empty: it shares a zone with no other node.
  std::string zone;
  // Made when the first topic with replay on disk needs it.
  std::string data_dir = "./belfry-data";
  // Empty: $RUNTIME_DIRECTORY, or a folder of this data directory among the temporary files.
  std::string runtime_dir;
};

struct ListenConfig {
  std::string grpc = "127.0.0.1:7450";
  // Other nodes of the cluster. Empty: there are none, ever.
  std::string peer = "127.0.0.1:7451";
  // Empty: no HTTP listener.
  std::string http = "127.0.0.1:7452";
  // Prometheus and probes on other machines. Empty: no such listener.
  std::string metrics;
  // Clients of Redis Pub/Sub. Empty: no such listener.
  std::string redis;
  // Applications that speak HTTP. Empty: no such listener.
  std::string web;
  // Of the Unix sockets that `grpc` and `redis` may name (ListenAddresses), in octal.
  std::string socket_mode = "660";
};

// Where others reach a node behind NAT or a port mapping. Empty: where it listens.
struct AdvertiseConfig {
  std::string grpc;
  std::string peer;
};

// For clients of listen.web.
struct WebConfig {
  // Web sites whose pages may use it, as they were written; see origin.h.
  std::vector<std::string> origins;
  // A proxy ends TLS, and names each client in X-Forwarded-For.
  bool behind_proxy = false;
};

// For the console on listen.http.
struct ConsoleConfig {
  // Visitors without a login may see payloads and make changes.
  bool allow_anonymous = false;
  // Addresses under which browsers open the console, as they were written; see origin.h.
  std::vector<std::string> origins;
};

// Which messages go between the upstream and this node.
enum class RedisRelay : uint8_t { kNone, kIn, kBoth };

// For clients of listen.redis.
struct RedisConfig {
  // Of the one master that SENTINEL knows.
  std::string master_name = "mymaster";
  // The Redis behind that listener, for the commands that Belfry does not have.
  // "host:port". Empty: there is none.
  std::string upstream;
  std::string upstream_user;
  // The password itself.
  std::string upstream_password_file;
  // From a URL in `upstream`. It has no key, so it is never shown.
  std::string upstream_password;
  uint64_t upstream_database = 0;
  // PEM files. An empty authority: no TLS; an empty certificate: none is shown.
  std::string upstream_ca;
  std::string upstream_cert;
  std::string upstream_key;
  RedisRelay relay = RedisRelay::kIn;
};

struct IoConfig {
  // 0: one reactor per core.
  uint64_t threads = 0;
};

struct ClusterConfig {
  std::string id = "belfry";
  // "host:port" of the listen.peer of some nodes; a host may be a name that stands for many.
  std::vector<std::string> seeds;
  // The ids of those that keep the logs of replay topics at first, the same list on each. Empty:
  // the nodes in `seeds`.
  std::vector<std::string> nodes;
  // The node is of a cluster, and not merely found by others.
  bool any() const { return !seeds.empty() || !nodes.empty(); }
  // How long a starting node waits with its clients until it has found the others.
  Duration join_timeout = std::chrono::seconds(10);
  // Bytes per second of copies that a node lacks. 0: no limit.
  uint64_t copy_rate = 0;
  // Messages for the nodes of another region share one compressed stream.
  bool trunks = true;
};

struct LimitsConfig {
  // The payload alone. It holds what Socket.IO makes of a message of 1 MB, and with all that stands
  // beside it a message stays below the 4 MiB at which other languages' gRPC refuses it.
  uint64_t payload_bytes = uint64_t{3} << 20;
  uint64_t topic_bytes = 512;
  // Per session.
  uint64_t subscriptions = 1'000'000;
  // 0: by the node's memory.
  uint64_t connections = 0;
  // 0: no limit of its own.
  uint64_t connections_per_address = 0;
  // New connections per second; a burst of twice as many is taken.
  uint64_t accept_rate = 1'000;
  // The largest ClientFrame, or request of a Redis client.
  uint64_t frame_bytes = uint64_t{8} << 20;
  // Published topics that operators are shown.
  uint64_t topics = 100'000;
  // Of the whole process. 0: half of what there is.
  uint64_t memory = 0;
};

struct SessionConfig {
  // A peer is dead after three of them without a sign of life.
  Duration heartbeat = std::chrono::seconds(5);
  Duration hello_timeout = std::chrono::seconds(10);
  // How long a session whose connection broke is kept, and how much of what it sent.
  Duration grace = std::chrono::seconds(30);
  uint64_t resume_window = uint64_t{4} << 20;
  Duration drain_window = std::chrono::seconds(5);
};

// The bounds of one session's queue of messages not yet sent.
struct SlowConfig {
  uint64_t queue_bytes = uint64_t{16} << 20;
  uint64_t queue_messages = 1'000'000;
  Duration queue_age = std::chrono::seconds(10);
  // Of a Redis client, instead of the three above. redis-server cuts at 32 MB as sent, which take
  // up to 170 MB here if the messages are tiny.
  uint64_t redis_queue_bytes = uint64_t{256} << 20;
};

// The store of the replay topics on disk.
struct StoreConfig {
  // Durable publishes stop while its file system has less space than this.
  uint64_t free_min = uint64_t{256} << 20;
  // A file that only takes up space: deleting it is the way out when a disk is full to the last
  // byte.
  uint64_t ballast = uint64_t{64} << 20;
  // Published and not yet stored; beyond it publishes are refused.
  uint64_t queue_bytes = uint64_t{256} << 20;
  // Threads that read history.
  uint64_t readers = 2;
  // Logs without messages and values that each store keeps; it forgets older ones.
  uint64_t empty_topics = 10'000;
};

struct LogConfig {
  observability::LogLevel level = observability::LogLevel::kInfo;
  observability::LogFormat format = observability::LogFormat::kText;
  // Messages that belong to a traced request.
  bool traces = false;
};

// PEM files of the gRPC listener. Empty paths: no TLS; an empty client_ca: clients show no
// certificate.
struct TlsConfig {
  std::string cert;
  std::string key;
  std::string client_ca;
};

// PEM files for the links between nodes, of both sides: all three, or none for no TLS. Whoever has
// a certificate of `ca` is a node of the cluster, so it is another authority than that of clients.
struct PeerTlsConfig {
  std::string cert;
  std::string key;
  std::string ca;
};

struct SecurityConfig {
  bool insecure = false;
  TlsConfig tls;
  PeerTlsConfig peer_tls;
  // The SHA-256 of what Redis clients have to say. Empty: nothing.
  std::string redis_password_file{};
  // What Prometheus has to send to listen.metrics, itself. Empty: nothing.
  std::string metrics_token_file{};
  // Hashes of the passwords and tokens of [[users]]. Empty: they have none.
  std::string password_file{};
};

// One [[topics]] table: what the topics that match keep, unless an earlier one matches them.
struct TopicRule {
  // A wildcard filter. A glob after "glob:", if that text is no wildcard filter.
  std::string match;
  // `replicas` is 1 also where the file does not say it.
  TopicSettings settings;
  // As the file has it. 0: as many copies as the cluster keeps usually.
  uint64_t replicas = 0;
  uint64_t keys = 0;
  // Instead of `match`.
  std::string glob{};

  bool operator==(const TopicRule&) const = default;
};

// What one user may have and send on this node, over all its connections; 0: no limit.
struct UserLimits {
  uint64_t connections = 0;
  uint64_t subscriptions = 0;
  uint64_t publishes_per_second = 0;
  uint64_t bytes_per_second = 0;

  bool operator==(const UserLimits&) const = default;
};

// Topics for each right, as TopicPattern takes them; {user} stands for the user's name.
struct GrantsConfig {
  using Lists = std::array<std::vector<std::string>, kRights>;
  Lists allow{};
  Lists deny{};
  // Commands of Redis clients that redis.upstream does.
  bool upstream = false;
  // A group's are for each of its users that has none of its own.
  UserLimits limits{};

  bool operator==(const GrantsConfig&) const = default;
};

// One [[roles]] table: rights that several users have.
struct GroupConfig {
  std::string name{};
  GrantsConfig grants{};

  bool operator==(const GroupConfig&) const = default;
};

// One [[users]] table.
struct UserConfig {
  std::string name{};
  // The name in a client certificate that stands for this user. Empty: none does.
  std::string certificate{};
  // By their names.
  std::vector<std::string> groups{};
  GrantsConfig grants{};

  bool operator==(const UserConfig&) const = default;
};

// One [[issuers]] table: who may say by a JSON Web Token who somebody is.
struct IssuerConfig {
  // The claim "iss".
  std::string issuer{};
  // One of them must be in the claim "aud".
  std::vector<std::string> audiences{};
  // A JWKS file, or an https:// address of one.
  std::string keys{};
  // Of tokens that are signed with a secret, for listen.web alone.
  std::string secret_file{};
  // The claim that has the user's name.
  std::string user_claim = "sub";
  std::vector<std::string> groups{};
  // What its users may do at most.
  GrantsConfig grants{};

  bool operator==(const IssuerConfig&) const = default;
};

// One [[pusher]] table: an application of Pusher's protocol.
struct PusherConfig {
  // Also the first segment of its topics.
  std::string id{};
  std::string key{};
  std::string secret_file{};
  // Also accepted, during a rotation. Empty: none.
  std::string old_secret_file{};
  bool client_events = false;
  // How old the events may be that a resuming socket gets. Zero: sockets cannot resume.
  Duration resume{0};
  // Empty: no webhooks.
  std::string webhook_url{};
  // Empty: all.
  std::vector<std::string> webhook_events{};
  // Of each socket.
  uint64_t channels = 100;
  uint64_t message_bytes = uint64_t{64} << 10;
  uint64_t client_events_per_second = 10;
  uint64_t subscribes_per_second = 10;
  // Of each client address on this node. 0: no limit.
  uint64_t sockets_per_address = 1'000;

  bool operator==(const PusherConfig&) const = default;
};

// One [[webhooks]] table: a further URL of an app.
struct WebhookConfig {
  std::string app{};
  std::string url{};
  // Empty: all.
  std::vector<std::string> events{};
  std::string channel_prefix{};

  bool operator==(const WebhookConfig&) const = default;
};

inline bool IsPusherChannelCharacter(char c) {
  return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
         std::string_view("_-=@,.;").find(c) != std::string_view::npos;
}

// What a webhook can report.
inline constexpr std::array<std::string_view, 6> kPusherWebhookEvents = {
    "channel_occupied", "channel_vacated", "member_added",
    "member_removed",   "client_event",    "cache_miss"};

struct Config {
  NodeConfig node;
  ListenConfig listen;
  AdvertiseConfig advertise;
  RedisConfig redis;
  WebConfig web;
  ConsoleConfig console;
  IoConfig io;
  ClusterConfig cluster;
  LimitsConfig limits;
  SessionConfig session;
  SlowConfig slow;
  StoreConfig store;
  LogConfig log;
  SecurityConfig security;
  // In the order of the file: the first match wins.
  std::vector<TopicRule> topics;
  std::vector<UserConfig> users;
  std::vector<GroupConfig> groups;
  std::vector<IssuerConfig> issuers;
  std::vector<PusherConfig> pusher;
  std::vector<WebhookConfig> webhooks;

  // Otherwise everybody may do everything.
  bool has_users() const { return !users.empty() || !issuers.empty(); }

  // Clients of listen.web have to say who they are.
  bool web_knows_clients() const {
    return has_users() || (!security.tls.client_ca.empty() && !web.behind_proxy);
  }

  // This node may relay what redis.upstream publishes.
  bool relays_redis() const {
    return !listen.redis.empty() && !redis.upstream.empty() && redis.relay != RedisRelay::kNone;
  }
};

}  // namespace belfry::config
