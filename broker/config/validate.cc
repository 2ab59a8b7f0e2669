// SPDX-License-Identifier: Apache-2.0
#include "broker/config/validate.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <string_view>
#include <utility>

#include "broker/config/address.h"
#include "broker/config/peer_access.h"
#include "broker/config/topic_tables.h"
#include "broker/config/value_text.h"
#include "common/quantity.h"
#include "common/topic/mqtt_wildcard.h"

namespace belfry::config {
namespace {

Status ValidateTlsFiles(const TlsConfig& tls) {
  if (tls.cert.empty() != tls.key.empty()) {
    return InvalidArgument(
        fmt::format("security.tls.{} is set without security.tls.{}; set both the certificate and "
                    "its private key",
                    tls.cert.empty() ? "key" : "cert", tls.cert.empty() ? "cert" : "key"));
  }
  if (!tls.client_ca.empty() && tls.cert.empty()) {
    return InvalidArgument(
        "security.tls.client_ca is set without security.tls.cert and security.tls.key; client "
        "certificates require TLS");
  }
  return {};
}

Status ValidatePeerTlsFiles(const PeerTlsConfig& tls) {
  if (tls.cert.empty() == tls.key.empty() && tls.key.empty() == tls.ca.empty()) return {};
  return InvalidArgument(
      "security.peer_tls.cert, security.peer_tls.key and security.peer_tls.ca must be set "
      "together: each node presents its own certificate and verifies its peers' certificates");
}

Status ValidateNodes(const Config& config) {
  const std::vector<std::string>& nodes = config.cluster.nodes;
  if (nodes.empty()) return {};
  if (config.listen.peer.empty()) {
    return InvalidArgument(
        "cluster.nodes is set, but with listen.peer = \"\" no other node can connect; give it an "
        "address, because nodes fetch messages from each other");
  }
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (std::find(nodes.begin(), nodes.begin() + static_cast<ptrdiff_t>(i), nodes[i]) ==
        nodes.begin() + static_cast<ptrdiff_t>(i)) {
      continue;
    }
    return InvalidArgument(fmt::format("cluster.nodes lists {} twice", Quoted(nodes[i])));
  }
  return {};
}

Status ValidateReplicas(const Config& config) {
  for (const TopicRule& rule : config.topics) {
    const uint64_t replicas = rule.settings.replicas;
    if (replicas == 1 || config.cluster.any()) continue;
    return InvalidArgument(
        fmt::format("[[topics]] {} asks for {} replicas, but cluster.seeds is empty; list "
                    "the cluster's nodes in cluster.seeds, the same on every node",
                    NameOf(rule), replicas));
  }
  return {};
}

// Those that can be told without a name server.
Status ValidateAdvertised(std::string_view key, const std::string& text) {
  const StatusOr<Address> address = ParseAddress(text);
  if (!text.ends_with(":0") && !(address.ok() && IsAnyInterface(*address))) return {};
  return InvalidArgument(
      fmt::format("{} = {} cannot be connected to; name the host and port that others use to reach "
                  "this node",
                  key, Quoted(text)));
}

Status ValidateSeeds(const Config& config) {
  if (config.cluster.seeds.empty()) return {};
  if (config.listen.peer.empty()) {
    return InvalidArgument(
        "cluster.seeds is set, but with listen.peer = \"\" no other node can connect; give it an "
        "address, because every node connects to all other nodes");
  }
  const StatusOr<Address> own = ParseAddress(config.listen.peer);
  for (const std::string& seed : config.cluster.seeds) {
    const StatusOr<Address> address = ParseAddress(seed);
    if (!own.ok() || !IsLoopback(*own) || !address.ok() || IsLoopback(*address)) continue;
    return InvalidArgument(
        fmt::format("cluster.seeds lists {}, which is not on loopback and cannot reach listen.peer "
                    "= {}; set listen.peer = \"0.0.0.0:{}\", or an address of this machine",
                    Quoted(seed), Quoted(config.listen.peer), own->port));
  }
  return {};
}

Status ValidatePeerReach(const Config& config, const Address& peer) {
  if (!config.security.peer_tls.ca.empty()) return {};
  return InvalidArgument(fmt::format(
      "listen.peer = {} can be reached from other machines, and any of them could join the "
      "cluster; set security.peer_tls.cert, security.peer_tls.key and security.peer_tls.ca, or "
      "bind it to loopback (127.0.0.1:{}), or turn it off with \"\", or set security.insecure = "
      "true to let everyone in",
      Quoted(config.listen.peer), peer.port));
}

// How a listener knows its clients, besides TLS.
struct ClientProof {
  bool given;
  std::string_view what;
  std::string_view key;
  // A proxy in front of it ends TLS.
  bool proxied = false;
};

Status ValidateTlsAndProof(const Config& config, std::string_view key, const std::string& address,
                           int port, const ClientProof& proof) {
  const bool has_tls = !config.security.tls.cert.empty() || proof.proxied;
  if (has_tls && proof.given) return {};
  const std::string_view both = has_tls || proof.given ? "" : " and ";
  return InvalidArgument(fmt::format(
      "{} = {} can be reached from other machines, without {}{}{}; bind it to loopback "
      "(127.0.0.1:{}), or set {}{}{}, or set security.insecure = true if this is intended",
      key, Quoted(address), has_tls ? "" : "TLS", both, proof.given ? "" : proof.what, port,
      has_tls ? "" : "security.tls.cert and security.tls.key", both, proof.given ? "" : proof.key));
}

Status ValidateRedisReach(const Config& config, const Address& redis) {
  const bool knows_clients = !config.security.tls.client_ca.empty() ||
                             !config.security.redis_password_file.empty() || config.has_users();
  return ValidateTlsAndProof(config, "listen.redis", config.listen.redis, redis.port,
                             {knows_clients, "a password or client certificates",
                              "security.redis_password_file or [[users]]"});
}

Status ValidateWebReach(const Config& config, const Address& web) {
  // Without users, strangers reach only the routes of [[pusher]].
  const bool knows_clients = config.web_knows_clients() || !config.pusher.empty();
  Status status = ValidateTlsAndProof(
      config, "listen.web", config.listen.web, web.port,
      {knows_clients, "users or client certificates", "[[users]]", config.web.behind_proxy});
  if (status.ok() || !knows_clients) return status;
  return InvalidArgument(MessageOf(status) +
                         "; if a proxy terminates TLS, set web.behind_proxy = true");
}

Status ValidateUpstream(const Config& config) {
  const RedisConfig& redis = config.redis;
  if (redis.upstream.empty()) {
    const std::pair<std::string_view, const std::string&> others[] = {
        {"user", redis.upstream_user},
        {"password_file", redis.upstream_password_file},
        {"ca", redis.upstream_ca},
        {"cert", redis.upstream_cert},
        {"key", redis.upstream_key}};
    for (const auto& [name, value] : others) {
      if (value.empty()) continue;
      return InvalidArgument(
          fmt::format("redis.upstream_{} is set without redis.upstream; set redis.upstream to the "
                      "address of your Redis server",
                      name));
    }
    if (redis.relay == RedisRelay::kBoth) {
      return InvalidArgument(
          "redis.relay = \"both\" is set without redis.upstream; set redis.upstream to the address "
          "of your Redis server");
    }
    return {};
  }
  if (config.listen.redis.empty()) {
    return InvalidArgument(
        fmt::format("redis.upstream = {} serves clients of listen.redis, which is disabled; set "
                    "listen.redis = \"127.0.0.1:6379\"",
                    Quoted(redis.upstream)));
  }
  const StatusOr<Address> own = TcpAddressOf(config.listen.redis);
  const StatusOr<Address> upstream = ParseHostPort(redis.upstream);
  if (own.ok() && upstream.ok() && own->port == upstream->port &&
      (own->host == upstream->host || (IsAnyInterface(*own) && IsLoopback(*upstream)))) {
    return InvalidArgument(
        fmt::format("redis.upstream = {} is this node's own listen.redis; set it to the Redis "
                    "server that has the data",
                    Quoted(redis.upstream)));
  }
  if (redis.upstream_cert.empty() != redis.upstream_key.empty()) {
    return InvalidArgument(
        "redis.upstream_cert and redis.upstream_key must be set together: a certificate needs its "
        "private key");
  }
  if (!redis.upstream_cert.empty() && redis.upstream_ca.empty()) {
    return InvalidArgument(
        "redis.upstream_cert is set without redis.upstream_ca, so TLS to redis.upstream is off; "
        "set it to the CA that signs the server's certificate, or to "
        "/etc/ssl/certs/ca-certificates.crt for all public CAs");
  }
  return {};
}

Status ValidateGrpcReach(const Config& config, const Address& grpc) {
  const bool has_tls = !config.security.tls.cert.empty();
  if (has_tls && (!config.security.tls.client_ca.empty() || config.has_users())) return {};
  if (has_tls) {
    return InvalidArgument(
        fmt::format("listen.grpc = {} can be reached from other machines, and clients do not have "
                    "to authenticate; set security.tls.client_ca for client certificates, or "
                    "[[users]] with passwords, or set security.insecure = true to let everyone in",
                    Quoted(config.listen.grpc)));
  }
  return InvalidArgument(fmt::format(
      "listen.grpc = {} can be reached from other machines, without TLS and client certificates; "
      "bind it to loopback (127.0.0.1:{}), or set security.tls.cert, security.tls.key and "
      "security.tls.client_ca (or [[users]] with passwords), or set security.insecure = true to "
      "let "
      "everyone in",
      Quoted(config.listen.grpc), grpc.port));
}

Status ValidateHttpReach(const Config& config, const Address& http) {
  return InvalidArgument(fmt::format(
      "listen.http = {} can be reached from other machines, and HTTP is served without TLS (the "
      "files of security.tls.* are for other listeners); bind it to loopback (127.0.0.1:{}), or "
      "turn it off with \"\", or set security.insecure = true to show everyone its pages, with the "
      "names of topics and clients (Prometheus and probes can use listen.metrics)",
      Quoted(config.listen.http), http.port));
}

Status ValidateMetricsReach(const Config& config, const Address& metrics) {
  const bool has_token = !config.security.metrics_token_file.empty();
  return ValidateTlsAndProof(config, "listen.metrics", config.listen.metrics, metrics.port,
                             {has_token, "a token", "security.metrics_token_file"});
}

// What is to be reached from other machines has to know who comes.
struct Listener {
  std::string_view key;
  std::string ListenConfig::*address;
  // Runs for addresses beyond loopback.
  Status (*validate_reach)(const Config& config, const Address& address);
};
constexpr Listener kListeners[] = {
    {"listen.peer", &ListenConfig::peer, &ValidatePeerReach},
    {"listen.grpc", &ListenConfig::grpc, &ValidateGrpcReach},
    {"listen.redis", &ListenConfig::redis, &ValidateRedisReach},
    {"listen.web", &ListenConfig::web, &ValidateWebReach},
    {"listen.http", &ListenConfig::http, &ValidateHttpReach},
    {"listen.metrics", &ListenConfig::metrics, &ValidateMetricsReach}};

Status ValidateListener(const Config& config, const Listener& listener) {
  const std::string& text = config.listen.*listener.address;
  // All but listen.grpc can be turned off.
  if (text.empty() && listener.address != &ListenConfig::grpc) return {};
  if (const auto [tcp, path] = ListenAddresses::Of(text); path && tcp.empty()) return {};
  const StatusOr<Address> address = TcpAddressOf(text);
  if (!address.ok()) {
    return InvalidArgument(
        fmt::format("{} = {}: {}", listener.key, Quoted(text), MessageOf(address.status())));
  }
  return IsLoopback(*address) ? Status() : listener.validate_reach(config, *address);
}

// Port 0 is another one for each. The default of listen.peer gives way (ClusterHost::Listen).
bool Collide(const Config& config, const Listener& one, const Listener& other) {
  for (const Listener* listener : {&one, &other}) {
    if (listener->address == &ListenConfig::peer && config.listen.peer == ListenConfig().peer) {
      return false;
    }
  }
  const StatusOr<Address> a = TcpAddressOf(config.listen.*one.address);
  const StatusOr<Address> b = TcpAddressOf(config.listen.*other.address);
  if (!a.ok() || !b.ok() || a->port != b->port || a->port == 0) return false;
  const bool same_family =
      (a->host.find(':') == std::string::npos) == (b->host.find(':') == std::string::npos);
  return a->host == b->host || (same_family && (IsAnyInterface(*a) || IsAnyInterface(*b)));
}

Status ValidatePorts(const Config& config) {
  for (const Listener& listener : kListeners) {
    for (const Listener* earlier = kListeners; earlier != &listener; ++earlier) {
      if (!Collide(config, *earlier, listener)) continue;
      return InvalidArgument(
          fmt::format("{} = {} and {} = {} cannot have the same port; change one of them",
                      earlier->key, Quoted(config.listen.*earlier->address), listener.key,
                      Quoted(config.listen.*listener.address)));
    }
  }
  return {};
}

Status ValidateSockets(const ListenConfig& listen) {
  const auto path = ListenAddresses::Of(listen.grpc).path;
  const auto other = ListenAddresses::Of(listen.redis).path;
  const auto normal = [](std::string_view text) {
    return std::filesystem::path(text).lexically_normal();
  };
  if (!path || !other || normal(*path) != normal(*other)) return {};
  return InvalidArgument(fmt::format(
      "listen.grpc and listen.redis cannot have the same Unix socket, {}; change one of them",
      Quoted(*path)));
}

Status ValidateReach(const Config& config) {
  if (config.security.insecure) return {};
  for (const Listener& listener : kListeners) {
    if (Status status = ValidateListener(config, listener); !status.ok()) return status;
  }
  return {};
}

// Less than this an idle node with its libraries nearly has already.
constexpr uint64_t kMemoryMin = uint64_t{16} << 20;
// More slowly the pieces of a copy would come too late for the node that waits for them.
constexpr uint64_t kCopyRateMin = uint64_t{1} << 20;

// `zero`: what 0 stands for.
Status ValidateZeroOrEnough(std::string_view key, uint64_t size, uint64_t enough,
                            std::string_view need, std::string_view zero) {
  if (size == 0 || size >= enough) return {};
  return InvalidArgument(
      fmt::format("{} = {} is less than {}; set it to {} or more, or to 0 for {}", key,
                  Quoted(FormatSize(size)), need, Quoted(FormatSize(enough)), zero));
}

Status ValidateSizes(const Config& config) {
  const Status rate = ValidateZeroOrEnough("cluster.copy_rate", config.cluster.copy_rate,
                                           kCopyRateMin, "a replica needs to catch up", "no limit");
  if (!rate.ok()) return rate;
  const Status memory = ValidateZeroOrEnough("limits.memory", config.limits.memory, kMemoryMin,
                                             "a node needs", "half of the machine's memory");
  if (!memory.ok()) return memory;
  const uint64_t frame_min = config.limits.payload_bytes + kFrameOverheadBytes;
  if (config.limits.frame_bytes < frame_min) {
    return InvalidArgument(fmt::format(
        "limits.frame_bytes = {} cannot hold a message of limits.payload_bytes = {}; set it to {} "
        "or "
        "more",
        Quoted(FormatSize(config.limits.frame_bytes)),
        Quoted(FormatSize(config.limits.payload_bytes)), Quoted(FormatSize(frame_min))));
  }
  const std::pair<std::string_view, uint64_t> queues[] = {
      {"slow.queue_bytes", config.slow.queue_bytes},
      {"slow.redis_queue_bytes", config.slow.redis_queue_bytes}};
  for (const auto& [key, bytes] : queues) {
    if (bytes >= frame_min) continue;
    return InvalidArgument(fmt::format(
        "{} = {} cannot hold a message of limits.payload_bytes = {}; set it to {} or more", key,
        Quoted(FormatSize(bytes)), Quoted(FormatSize(config.limits.payload_bytes)),
        Quoted(FormatSize(frame_min))));
  }
  return {};
}

}  // namespace

Status Validate(const Config& config) {
  if (Status status = ValidateTlsFiles(config.security.tls); !status.ok()) return status;
  if (Status status = ValidatePeerTlsFiles(config.security.peer_tls); !status.ok()) return status;
  if (Status status = ValidateNodes(config); !status.ok()) return status;
  if (Status status = ValidateSeeds(config); !status.ok()) return status;
  for (const Status& status : {ValidateAdvertised("advertise.grpc", config.advertise.grpc),
                               ValidateAdvertised("advertise.peer", config.advertise.peer)}) {
    if (!status.ok()) return status;
  }
  if (Status status = ValidateReplicas(config); !status.ok()) return status;
  if (Status status = ValidateUpstream(config); !status.ok()) return status;
  if (config.listen.metrics.empty() && !config.security.metrics_token_file.empty()) {
    return InvalidArgument(
        "security.metrics_token_file applies to listen.metrics, which is disabled; set "
        "listen.metrics = \"0.0.0.0:7453\"");
  }
  if (config.listen.web.empty() && !config.pusher.empty()) {
    return InvalidArgument(
        "[[pusher]] is served on listen.web, which is disabled; set listen.web = "
        "\"127.0.0.1:7454\"");
  }
  if (Status status = ValidateReach(config); !status.ok()) return status;
  if (const std::string why = WhyPeersAreRefused(config); config.cluster.any() && !why.empty()) {
    return InvalidArgument("this node cannot be part of a cluster, because " + why);
  }
  if (Status status = ValidatePorts(config); !status.ok()) return status;
  if (Status status = ValidateSockets(config.listen); !status.ok()) return status;
  return ValidateSizes(config);
}

std::vector<std::string> DoubtsAbout(const Config& config) {
  std::vector<std::string> doubts;
  const bool named = !config.cluster.nodes.empty();
  const size_t nodes = named ? config.cluster.nodes.size() : config.cluster.seeds.size();
  for (const TopicRule& rule : config.topics) {
    // One seed may stand for many nodes.
    const bool knows_nodes = named || nodes > 1;
    if (knows_nodes && rule.settings.replicas > nodes && rule.settings.replicas != 1) {
      doubts.push_back(
          fmt::format("[[topics]] {} asks for {} replicas, but cluster.{} lists {} node{}: "
                      "its topics reject publishes until you add nodes (belfry cluster add)",
                      NameOf(rule), rule.settings.replicas, named ? "nodes" : "seeds", nodes,
                      nodes == 1 ? "" : "s"));
    }
    if (!HasMqttWildcard(rule.match)) continue;
    doubts.push_back(fmt::format("[[topics]] match = {} has no wildcard: {}", Quoted(rule.match),
                                 kMqttWildcardAdvice));
  }
  if (config.web.behind_proxy && !config.listen.web.empty() && !config.has_users() &&
      config.pusher.empty()) {
    doubts.emplace_back(
        "web.behind_proxy = true without [[users]]: any client that the proxy lets through can "
        "publish and subscribe");
  }
  bool warns_of_peers = config.security.insecure && PeersBypassLogins(config);
  std::vector<std::string> open;
  for (const Listener& listener : kListeners) {
    if (ValidateListener(config, listener).ok()) continue;
    if (listener.address == &ListenConfig::peer) warns_of_peers = false;
    open.push_back(fmt::format("{} = {}", listener.key, Quoted(config.listen.*listener.address)));
  }
  if (!open.empty()) {
    doubts.push_back(
        fmt::format("security.insecure = true: any machine that can reach {} can connect without "
                    "TLS or without authentication",
                    fmt::join(open, " or ")));
  }
  if (warns_of_peers) {
    doubts.push_back(
        fmt::format("security.insecure = true: any program on this machine can join as a node at "
                    "listen.peer = {}, and needs no login there; set security.peer_tls",
                    Quoted(config.listen.peer)));
  }
  return doubts;
}

}  // namespace belfry::config
