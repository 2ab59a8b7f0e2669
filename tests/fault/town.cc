// SPDX-License-Identifier: Apache-2.0
#include "tests/fault/town.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <utility>

namespace belfry::test {
namespace {

// Commands of a shell; the test fails with what they say.
std::string Shell(const std::string& commands) {
  const ProgramResult result = RunProgram({"/bin/sh", "-ec", "PATH=$PATH:/usr/sbin\n" + commands});
  EXPECT_EQ(result.exit_status, 0) << commands << "\n" << result.err;
  return result.out;
}

constexpr char kOwnNetwork[] = "/proc/thread-self/ns/net";

// This thread and all that it starts from now on are in a network of their own.
void EnterOwnNetwork() {
  static const bool done = unshare(CLONE_NEWNET) == 0;
  ASSERT_TRUE(done) << "this test needs root to make networks of its own: " << std::strerror(errno);
}

}  // namespace

// ---- the network

Town::Namespace::Namespace() {
  const int back = open(kOwnNetwork, O_RDONLY | O_CLOEXEC);
  EXPECT_EQ(unshare(CLONE_NEWNET), 0) << std::strerror(errno);
  fd_ = open(kOwnNetwork, O_RDONLY | O_CLOEXEC);
  EXPECT_EQ(setns(back, CLONE_NEWNET), 0) << std::strerror(errno);
  close(back);
}

Town::Namespace::~Namespace() { close(fd_); }

std::string Town::Namespace::path() const {
  return "/proc/" + std::to_string(getpid()) + "/fd/" + std::to_string(fd_);
}

void Town::Wire(int node) {
  const std::string network = nodes_[static_cast<size_t>(node)].network->path();
  const std::string inside = "nsenter --net=" + network + " ip ";
  Shell("ip link add " + Port(node) + " type veth peer name cable netns " + network + "\n" +
        "ip link set " + Port(node) + " master switch up\n" +     //
        inside + "address add " + Ip(node) + "/24 dev cable\n" +  //
        inside + "link set cable up\n" + inside + "link set lo up\n");
}

void Town::Nft(const std::string& command) { Shell("nft '" + command + "'"); }

Town::Town(int nodes, std::vector<std::string> settings, bool keeps_log, int replicas,
           uint64_t disk_mib, int spare) {
  EnterOwnNetwork();
  Shell(
      "ip link set lo up\n"
      "ip link add switch type bridge\n"
      "ip address add 10.77.0.100/24 dev switch\n"
      "ip link set switch up\n"
      "nft -f - <<END\n"
      "table bridge town {\n"
      "  set cut { type ipv4_addr . ipv4_addr; }\n"
      "  chain loss { }\n"
      "  chain client_loss { }\n"
      "  chain to_clients { type filter hook input priority 0; jump client_loss; }\n"
      "  chain of_clients { type filter hook output priority 0; jump client_loss; }\n"
      "  chain wires {\n"
      "    type filter hook forward priority 0; policy accept;\n"
      "    ip saddr . ip daddr @cut drop\n"
      "    jump loss\n"
      "  }\n"
      "}\n"
      "END\n");
  std::string seeds;
  std::string names;
  for (int node = 0; node < nodes; ++node) {
    seeds += (node > 0 ? "," : "") + peer_address(node);
    if (node < nodes - spare) names += (node > 0 ? "," : "") + Name(node);
  }
  if (keeps_log) {
    std::ofstream(folder_.Path("topics"))
        << "[[topics]]\nmatch = \"log.>\"\nreplay = \"disk\"\nreplicas = " << replicas
        << "\n[[topics]]\nmatch = \"mem.>\"\nreplay = \"memory\"\nreplicas = " << replicas << "\n";
  }
  for (int node = 0; node < nodes; ++node) {
    Node& made = nodes_.emplace_back();
    made.network = std::make_unique<Namespace>();
    // Of any size at once, and it takes only what is written.
    if (disk_mib != 0) made.disk = std::make_unique<LoopDisk>(LoopDisk::Type::kXfs, disk_mib);
    Wire(node);
    std::vector<std::string> words;
    for (const std::string& setting :
         {"node.id=" + Name(node), "listen.grpc=" + address(node),
          "listen.peer=" + peer_address(node), "listen.http=" + Ip(node) + ":7452",
          "cluster.seeds=" + seeds, std::string("security.insecure=true")}) {
      words.insert(words.end(), {"--set", setting});
    }
    for (const std::string& setting : settings) words.insert(words.end(), {"--set", setting});
    if (keeps_log) {
      words.insert(words.end(),
                   {"--config", folder_.Path("topics"), "--set", "cluster.nodes=" + names, "--set",
                    "node.data_dir=" + DataFolder(node), "--set",
                    "node.runtime_dir=" + folder_.Path(Name(node) + "-run")});
    }
    made.process = std::make_unique<BelfrydProcess>(
        words, std::vector<std::string>{"/usr/bin/nsenter", "--net=" + made.network->path(),
                                        "/usr/bin/setpriv", "--pdeathsig", "KILL"});
  }
}

Town::~Town() {
  for (Node& node : nodes_) node.process.reset();
  std::string commands = "nft delete table bridge town\n";
  for (int node = 0; node < size(); ++node) commands += "ip link delete " + Port(node) + "\n";
  Shell(commands + "ip link delete switch\n");
}

void Town::CutOneWay(int from, int to) {
  Nft("add element bridge town cut { " + Ip(from) + " . " + Ip(to) + " }");
}

void Town::Cut(int a, int b) {
  Nft("add element bridge town cut { " + Ip(a) + " . " + Ip(b) + ", " + Ip(b) + " . " + Ip(a) +
      " }");
}

void Town::Isolate(int node) {
  for (int other = 0; other < size(); ++other) {
    if (other != node) Cut(node, other);
  }
}

std::vector<std::string> Town::Beside(int node) const {
  return {"/usr/bin/nsenter", "--net=" + nodes_[static_cast<size_t>(node)].network->path()};
}

void Town::RestartAll() {
  for (int node = 0; node < size(); ++node) broker(node).Kill();
  for (int node = 0; node < size(); ++node) broker(node).Launch();
  for (int node = 0; node < size(); ++node) EXPECT_TRUE(broker(node).WaitUntilServing());
}

void Town::Mend(int a, int b) {
  Nft("delete element bridge town cut { " + Ip(a) + " . " + Ip(b) + ", " + Ip(b) + " . " + Ip(a) +
      " }");
}

void Town::Heal() {
  Nft("flush set bridge town cut; flush chain bridge town loss; "
      "flush chain bridge town client_loss");
}

void Town::Lose(int percent) {
  Nft("flush chain bridge town loss; add rule bridge town loss numgen random mod 100 < " +
      std::to_string(percent) + " counter drop");
}

void Town::DropLarge(const std::string& where, int bytes) {
  // Otherwise the kernel passes small packets of new connections on as one large packet.
  std::string commands = "ip link set switch gso_max_segs 1\n";
  for (const Node& node : nodes_) {
    commands += "nsenter --net=" + node.network->path() + " ip link set cable gso_max_segs 1\n";
  }
  Shell(commands);
  Nft("add rule bridge town " + where + " meta length > " + std::to_string(bytes) + " drop");
}

void Town::LoseLarge(int bytes) { DropLarge("loss", bytes); }
void Town::LoseLargeOfClients(int bytes) { DropLarge("client_loss", bytes); }
void Town::LoseLargeToClients(int bytes) { DropLarge("client_loss ip daddr 10.77.0.100", bytes); }

uint64_t Town::lost_packets() {
  const std::string rule = Shell("nft list chain bridge town loss");
  constexpr char kCounter[] = "counter packets ";
  const size_t at = rule.find(kCounter);
  return at == std::string::npos ? 0 : std::stoull(rule.substr(at + sizeof kCounter - 1));
}

void Town::Slow(int node, const std::string& rate) {
  const std::string queue = " dev " + Port(node) + " root";
  Shell(rate.empty()
            ? "tc qdisc delete" + queue
            : "tc qdisc replace" + queue + " tbf rate " + rate + " burst 32kb latency 200ms");
}

void Town::Unplug(int node) { Shell("ip link set " + Port(node) + " down"); }

void Town::PlugIn(int node) { Shell("ip link set " + Port(node) + " up"); }

int Town::ResetLinks(int node) {
  const std::string killed =
      Shell("nsenter --net=" + nodes_[static_cast<size_t>(node)].network->path() +
            " ss -HKtn state established '( sport = 7451 or dport = 7451 )'");
  return static_cast<int>(std::count(killed.begin(), killed.end(), '\n'));
}

// ---- what the brokers say

std::string Town::Metrics(int node) {
  return RunProgram({"/usr/bin/curl", "-s", "-m", "5", "http://" + Ip(node) + ":7452/metrics"}).out;
}

bool Town::Linked(int node, int peer) {
  return Metrics(node).find("belfry_cluster_link_up{peer=\"" + Name(peer) + "\"} 1\n") !=
         std::string::npos;
}

double Town::Metric(int node, const std::string& name) {
  std::istringstream lines(Metrics(node));
  double sum = 0;
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with(name) && line.find_first_of("{ ") == name.size()) {
      sum += std::stod(line.substr(line.rfind(' ')));
    }
  }
  return sum;
}

bool Town::WaitUntilWhole() {
  return WaitFor(
      [&] {
        for (int node = 0; node < size(); ++node) {
          if (Metric(node, "belfry_copies_groups") == 0) return false;
          if (Metric(node, "belfry_copies_missing") != 0) return false;
        }
        return true;
      },
      std::chrono::minutes(10));
}

std::string Town::DataFolder(int node) const {
  const std::unique_ptr<LoopDisk>& disk = nodes_[static_cast<size_t>(node)].disk;
  return disk ? disk->path() + "/data" : folder_.Path(Name(node));
}

void Town::LoseCopies(int node) const {
  std::filesystem::remove_all(DataFolder(node) + "/replicas");
}

DiskFiller Town::FillerOf(int node) const {
  return DiskFiller(nodes_[static_cast<size_t>(node)].disk->path() + "/filler");
}

void Town::FillDisk(int node, uint64_t free_bytes) { FillerOf(node).FillUpTo(free_bytes); }

void Town::FreeDisk(int node) { FillerOf(node).Remove(); }

bool Town::WaitUntilJoined() {
  for (int node = 0; node < size(); ++node) {
    for (int peer = 0; peer < size(); ++peer) {
      if (peer == node || WaitFor([&] { return Linked(node, peer); })) continue;
      ADD_FAILURE() << Name(node) << " has no link with " << Name(peer) << ":\n"
                    << broker(node).log();
      return false;
    }
  }
  return true;
}

bool Town::WaitUntilParted(int a, int b) {
  return WaitFor([&] { return !Linked(a, b) && !Linked(b, a); });
}

bool Town::WaitUntilMissed(int node) {
  for (int other = 0; other < size(); ++other) {
    if (other != node && !WaitFor([&] { return !Linked(other, node); })) return false;
  }
  return true;
}

}  // namespace belfry::test
