// SPDX-License-Identifier: Apache-2.0
//
// A network between meshes without sockets: what is sent lies under way until the test delivers it.
// Hosts can be cut off from each other, in one direction or both; their connections find out after
// three seconds, as PING does, and go on as if nothing had happened if the cut ends before.
//
// Lifecycle: outlives the hosts' meshes. Threads: Confined to the test.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/wire/peer_connection.h"
#include "common/clock.h"

namespace belfry::test {

class FakePeerNetwork {
 public:
  using Accept = std::function<void(std::unique_ptr<cluster::PeerConnection>)>;

  explicit FakePeerNetwork(const Clock& clock) : clock_(clock) {}
  ~FakePeerNetwork();
  FakePeerNetwork(const FakePeerNetwork&) = delete;
  FakePeerNetwork& operator=(const FakePeerNetwork&) = delete;

  // A host that can be dialled at this address, "10.0.0.1:7451", and dials by what is returned.
  std::unique_ptr<cluster::PeerDialer> AddHost(const std::string& address, Accept accept);
  // Its process is gone: others are told at once, and what was under way is lost.
  void RemoveHost(const std::string& address);
  // Before RemoveHost: its connections that are not cut deliver their control frames, and end in
  // order.
  void CloseHost(const std::string& address);

  // Nothing from one host arrives at the other any more; or again.
  void Cut(const std::string& from, const std::string& to) { cuts_.insert({from, to}); }
  void Mend(const std::string& from, const std::string& to) { cuts_.erase({from, to}); }
  // As a firewall does: `from` cannot dial `to` any more. What stands goes on.
  void Bar(const std::string& from, const std::string& to) { bars_.insert({from, to}); }
  // Longer messages of this host do not arrive, nor does what it sends behind them.
  void LoseLarge(const std::string& from, size_t bytes) { largest_[from] = bytes; }
  // Connections between the two break now, and lose what is under way.
  void Break(const std::string& a, const std::string& b);

  // Whatever is under way arrives, but for what that brings about. False: nothing was.
  bool Deliver();
  // One stream alone: those of a connection know nothing of each other's order.
  // With addresses, only what the one host has sent to the other.
  bool Deliver(cluster::PeerStream stream, const std::string& from = {}, const std::string& to = {});
  // From `from`, that is: records, and acknowledgements of records.
  size_t records_bytes_sent(const std::string& from) const;

 private:
  class Wire;
  class End;
  class Dialer;

  bool IsCut(const std::string& from, const std::string& to) const {
    return cuts_.contains({from, to});
  }
  bool IsLost(const std::string& from, const std::string& message) const {
    const auto largest = largest_.find(from);
    return largest != largest_.end() && message.size() > largest->second;
  }
  std::vector<std::shared_ptr<Wire>> Wires();

  const Clock& clock_;
  std::map<std::string, Accept> hosts_;
  std::set<std::pair<std::string, std::string>> cuts_;
  std::set<std::pair<std::string, std::string>> bars_;
  std::vector<std::shared_ptr<Wire>> wires_;
  std::map<std::string, size_t> largest_;
  std::map<std::string, size_t> records_bytes_;
};

}  // namespace belfry::test
