// SPDX-License-Identifier: Apache-2.0
#include "broker/config/default_node_id.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "broker/config/kept_node_id.h"
#include "common/fnv1a.h"
#include "common/unix_address.h"

namespace belfry::config {
namespace {

constexpr size_t kBytesMax = 64;

// Of a listener with only a Unix socket: a hash of its path.
std::string PortOf(const std::string& listener) {
  const auto [tcp, path] = ListenAddresses::Of(listener);
  if (path && tcp.empty()) {
    std::error_code ignored;
    const std::string absolute = std::filesystem::absolute(*path, ignored).lexically_normal();
    return fmt::format("{:08x}", static_cast<uint32_t>(Fnv1a(absolute)));
  }
  return std::string(tcp.substr(tcp.rfind(':') + 1));
}

// Several nodes of one machine differ by the port of their clients, or (port 0) by their process.
std::string SuffixFor(const Config& config) {
  const std::string port = PortOf(config.listen.grpc);
  if (port == PortOf(ListenConfig().grpc)) return "";
  return fmt::format("-{}", port == "0" ? std::to_string(getpid()) : port);
}

// Of as much of the name as there is room for.
std::string IdOf(std::string id, const std::string& suffix) {
  id.resize(std::min(id.size(), kBytesMax - suffix.size()));
  id += suffix;
  // The machine's name is not bound to the alphabet of an id.
  for (char& c : id) {
    const bool allowed = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                         (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-';
    if (!allowed) c = '-';
  }
  return id;
}

}  // namespace

std::string MachineName() {
  char name[256] = {};
  return gethostname(name, sizeof(name) - 1) == 0 && name[0] != '\0' ? name : "node";
}

std::string DefaultNodeId(std::string_view machine, const Config& config) {
  const std::string suffix = SuffixFor(config);
  const std::string name = fmt::format("belfry-{}", machine);
  const std::string cut = IdOf(name, suffix);
  // Clusters of earlier releases know the node by that.
  const auto& nodes = config.cluster.nodes;
  const bool is_known = std::find(nodes.begin(), nodes.end(), cut) != nodes.end();
  if (is_known || name.size() + suffix.size() <= kBytesMax) return cut;
  // Names of machines may differ only in what is cut off.
  return IdOf(name, fmt::format("-{:08x}{}", static_cast<uint32_t>(Fnv1a(machine)), suffix));
}

void GiveNodeId(Config& config) {
  if (!config.node.id.empty()) return;
  config.node.id = KeptNodeId(config.node.data_dir);
  config.node.id_from = NodeIdFrom::kDataDirectory;
  if (!config.node.id.empty()) return;
  config.node.id = DefaultNodeId(MachineName(), config);
  config.node.id_from =
      PortOf(config.listen.grpc) == "0" ? NodeIdFrom::kProcess : NodeIdFrom::kMachine;
}

}  // namespace belfry::config
