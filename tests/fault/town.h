// SPDX-License-Identifier: Apache-2.0
//
// A cluster on a network that can be harmed: each broker in a network namespace of its own, with
// one cable to a switch in that of the test. Clients of the test reach every broker by the switch,
// so what is cut between brokers does not concern them.
//
//     a 10.77.0.1 ──┐
//     b 10.77.0.2 ──┤ switch ── the test, 10.77.0.100
//     c 10.77.0.3 ──┘
//
// Lifecycle: the constructor starts the brokers, at the same time; the destructor ends them.
// Nothing outside of these namespaces is touched, and they end with their processes, which end with
// the test, however that ends. Threads: Confined to the main thread, which has to make the first
// one before any other thread starts: those would stay in the network of the machine. Errors: needs
// root, ip and nft, and fails the test without.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tests/fault/loop_disk.h"
#include "tests/support/belfryd_process.h"
#include "tests/support/disk_filler.h"

namespace belfry::test {

class Town {
 public:
  // `settings`: KEY=VALUE, for all brokers. `keeps_log`: topics below "log." are on disk, each on
  // so many of the nodes, and those below "mem." in memory. `disk_mib`: each node has a disk of its
  // own, of this size; 0: none has. `spare`: the last so many nodes keep nothing at first.
  explicit Town(int nodes = 3, std::vector<std::string> settings = {}, bool keeps_log = false,
                int replicas = 1, uint64_t disk_mib = 0, int spare = 0);
  ~Town();
  Town(const Town&) = delete;
  Town& operator=(const Town&) = delete;

  int size() const { return static_cast<int>(nodes_.size()); }
  // "a" is node 0.
  static std::string Name(int node) { return std::string(1, static_cast<char>('a' + node)); }
  BelfrydProcess& broker(int node) { return *nodes_[static_cast<size_t>(node)].process; }
  // Where clients reach it, and where peers do.
  std::string address(int node) const { return Ip(node) + ":7450"; }
  std::string peer_address(int node) const { return Ip(node) + ":7451"; }
  // A command that begins with these words runs beside this broker, and is cut off with it.
  std::vector<std::string> Beside(int node) const;

  // Between two brokers: what one sends does not arrive at the other, and nobody is told.
  void CutOneWay(int from, int to);
  void Cut(int a, int b);
  void Isolate(int node);
  void Mend(int a, int b);
  // All cuts are mended, and nothing is lost any more.
  void Heal();
  // So many of a hundred packets between brokers are lost, until Heal.
  void Lose(int percent);
  // Packets of more than so many bytes are lost, between brokers, between them and clients, or on
  // the way to clients alone, until Heal.
  void LoseLarge(int bytes);
  void LoseLargeOfClients(int bytes);
  void LoseLargeToClients(int bytes);
  // How many that were so far.
  uint64_t lost_packets();
  // What goes to this broker is held to a rate, "8mbit", also from clients; "" sets it free.
  void Slow(int node, const std::string& rate);
  // Its cable is pulled out or put in: also its clients lose it.
  void Unplug(int node);
  void PlugIn(int node);
  // TCP resets for all connections between this broker and others. Returns how many there were.
  int ResetLinks(int node);

  // Whether `node` says that its links with `peer` are up, both.
  bool Linked(int node, int peer);
  // All say so of all; otherwise the test fails with a log.
  bool WaitUntilJoined();
  // These two have noticed that there is no way between them.
  bool WaitUntilParted(int a, int b);
  // All but one have noticed that it is gone.
  bool WaitUntilMissed(int node);
  // Kills all brokers, and starts them again.
  void RestartAll();
  // Every node has all of its copies, as all say.
  bool WaitUntilWhole();
  // Its copies are gone. While it does not run.
  void LoseCopies(int node) const;
  // Something else takes the room of its own disk, but for so many bytes, and gives it back.
  void FillDisk(int node, uint64_t free_bytes);
  void FreeDisk(int node);

  // Of /metrics, summed over peers; the name as it stands there.
  double Metric(int node, const std::string& name);

 private:
  // A network namespace, which is there as long as it is open or has processes.
  class Namespace {
   public:
    Namespace();
    ~Namespace();
    Namespace(const Namespace&) = delete;
    Namespace& operator=(const Namespace&) = delete;
    // For nsenter.
    std::string path() const;

   private:
    int fd_ = -1;
  };
  struct Node {
    std::unique_ptr<Namespace> network;
    std::unique_ptr<LoopDisk> disk;
    std::unique_ptr<BelfrydProcess> process;
  };

  static std::string Ip(int node) { return "10.77.0." + std::to_string(node + 1); }
  // Of the switch, to this node.
  static std::string Port(int node) { return "port-" + Name(node); }
  std::string DataFolder(int node) const;
  DiskFiller FillerOf(int node) const;
  void Wire(int node);
  void Nft(const std::string& command);
  // `where`: a chain, and which of its packets.
  void DropLarge(const std::string& where, int bytes);
  std::string Metrics(int node);

  TempFolder folder_;
  std::vector<Node> nodes_;
};

}  // namespace belfry::test
