// SPDX-License-Identifier: Apache-2.0
//
// SENTINEL and ROLE, for clients that are configured for Redis Sentinel: each node is a Sentinel,
// and all name the same node that is up as the master. Any node would do, but clients connect again
// whenever the master changes.
//
// Source: the answers of redis-sentinel 7.0.15, as far as ioredis, node-redis, redis-py, Jedis and
// Lettuce read them.
#include <fmt/format.h>

#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/frontend/redis/conversation.h"
#include "broker/frontend/redis/redis_nodes.h"
#include "common/topic/channel.h"
#include "net/reactor/host_port.h"

namespace belfry::frontend::redis {
namespace {

std::string_view PortOf(std::string_view address) { return address.substr(address.rfind(':') + 1); }

// `others`: how many nodes are up besides.
void Tell(const RedisNode& node, std::string_view name, std::string_view flags, size_t others,
          ReplyWriter& reply) {
  const std::string count = std::to_string(others);
  const std::pair<std::string_view, std::string_view> fields[] = {
      {"name", name},
      {"ip", reactor::HostOf(node.address)},
      {"port", PortOf(node.address)},
      {"runid", node.node_id},
      {"flags", flags},
      {"num-slaves", count},
      {"num-other-sentinels", count},
      {"quorum", "1"},
      {"master-link-status", "ok"}};
  reply.Map(std::size(fields));
  for (const auto& [key, value] : fields) {
    reply.Bulk(key);
    reply.Bulk(value);
  }
}

void TellAllBut(std::string_view node_id, const std::vector<RedisNode>& nodes,
                std::string_view flags, ReplyWriter reply) {
  reply.Array(nodes.size() - 1);
  for (const RedisNode& node : nodes) {
    if (node.node_id != node_id) Tell(node, node.node_id, flags, nodes.size() - 1, reply);
  }
}

}  // namespace

// On every node: each takes publishes.
void Conversation::Role(Arguments) {
  ReplyWriter reply = Reply();
  reply.Array(3);
  reply.Bulk("master");
  reply.Integer(0);
  reply.Array(0);
}

std::vector<RedisNode> Conversation::SentinelNodesOrRefuse() {
  const std::string own = owner_.OwnAddress();
  if (!own.empty()) return LivingNodes(*context_.sources, own);
  Reply().Error(
      "ERR SENTINEL needs a TCP address in listen.redis; this node has only a Unix socket");
  return {};
}

void Conversation::SentinelAddress(Arguments) {
  const std::vector<RedisNode> nodes = SentinelNodesOrRefuse();
  if (nodes.empty()) return;
  ReplyWriter reply = Reply();
  reply.Array(2);
  reply.Bulk(reactor::HostOf(nodes.front().address));
  reply.Bulk(PortOf(nodes.front().address));
}

void Conversation::SentinelMaster(Arguments arguments) {
  const std::vector<RedisNode> nodes = SentinelNodesOrRefuse();
  if (nodes.empty()) return;
  ReplyWriter reply = Reply();
  Tell(nodes.front(), arguments[2], "master", nodes.size() - 1, reply);
}

void Conversation::SentinelMasters(Arguments) {
  const std::vector<RedisNode> nodes = SentinelNodesOrRefuse();
  if (nodes.empty()) return;
  ReplyWriter reply = Reply();
  reply.Array(1);
  Tell(nodes.front(), context_.master_name, "master", nodes.size() - 1, reply);
}

void Conversation::SentinelReplicas(Arguments) {
  const std::vector<RedisNode> nodes = SentinelNodesOrRefuse();
  if (nodes.empty()) return;
  TellAllBut(nodes.front().node_id, nodes, "slave", Reply());
}

void Conversation::SentinelSentinels(Arguments) {
  const std::vector<RedisNode> nodes = SentinelNodesOrRefuse();
  if (nodes.empty()) return;
  TellAllBut(context_.sources->node_id, nodes, "sentinel", Reply());
}

// As a Sentinel, each node tells its own subscribers.
void Conversation::TellMaster(const RedisNode& before, const RedisNode& now) {
  // A client in the middle of a long reply is none that waits for this.
  if (subscriptions_ == nullptr || ending_ || !writable()) return;
  if (owner_.OwnAddress().empty()) return;
  const auto address_of = [this](const RedisNode& node) {
    const std::string address = node.address.empty() ? owner_.OwnAddress() : node.address;
    return fmt::format("{} {}", reactor::HostOf(address), PortOf(address));
  };
  constexpr std::string_view kChannel = "+switch-master";
  const std::string payload =
      fmt::format("{} {} {}", context_.master_name, address_of(before), address_of(now));
  const auto tell = [&](std::string_view verb, std::optional<std::string_view> pattern) {
    ReplyWriter push = Push();
    push.Push(pattern ? 4 : 3);
    push.Bulk(verb);
    if (pattern) push.Bulk(*pattern);
    push.Bulk(kChannel);
    push.Bulk(payload);
  };
  const std::optional<uint32_t> id =
      subscriptions_->Find({FilterKind::kLiteral, TopicOfChannel(kChannel, &room_)});
  if (id && subscriptions_->IsTold(*id)) tell("message", {});
  subscriptions_->MatchPatterns(kChannel,
                                [&](std::string_view pattern) { tell("pmessage", pattern); });
  owner_.OnOutput();
}

}  // namespace belfry::frontend::redis
