// SPDX-License-Identifier: Apache-2.0
//
// Topics with replay in a cluster: the ReplayCatalog of a node that shares logs. Each topic has its
// log on one node (ShardMap), and whoever asks here need not know which: this node's own are behind
// its own catalog, those of others behind a RemoteLog each. A topic with copies is asked for where
// the leader of its group is, be it this node (GroupRoutes). The settings of two nodes may
// differ while a change spreads, so a request that a log refuses follows it to its new place.
//
// Lifecycle: made before the node's brokers run, given to its mesh. Threads: Thread-safe but where
// it says "mesh". Ownership: node, own catalog and clock outlive it.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/cluster/log_sharing.h"
#include "broker/core/node/node.h"
#include "broker/core/replay/replay_catalog.h"
#include "broker/replicas/remote/group_routes.h"
#include "broker/replicas/remote/homes.h"
#include "broker/replicas/remote/log_requests.h"
#include "broker/replicas/remote/remote_log.h"
#include "broker/replicas/remote/shard_map.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::replicas {

struct SharedLogsOptions {
  std::string node_id;
  // Where topics with a single copy are; this node need not be among them. None: the cluster has
  // not decided yet (SetHomes).
  std::vector<std::string> nodes;
  // Null: this node has none.
  LocalCopies* copies = nullptr;
  // A node that is away for so long is given up by those who wait for its logs.
  Duration patience = std::chrono::seconds(3);
};

class SharedLogs final : public core::ReplayCatalog,
                         public cluster::LogSharing,
                         private LogService::Asker,
                         private LogRequests::Places {
 public:
  // Of one node's listing, because reactor 0 also carries the links and Raft.
  static constexpr size_t kLogsPerTurn = 512;

  SharedLogs(core::Node& node, core::ReplayCatalog& own, const Clock& clock,
             SharedLogsOptions options);

  bool IsOwn(std::string_view topic) const { return OwnerOf(topic) == options_.node_id; }
  // The same as if the topic had no copies.
  bool IsOwnAlone(std::string_view topic) const {
    return homes_.OwnerOf(topic) == options_.node_id;
  }

  bool IsDeclaredLive(std::string_view topic) const override { return own_.IsDeclaredLive(topic); }
  bool shared() const override { return true; }
  std::string_view OwnerOf(std::string_view topic) const override;
  std::string_view KeeperOf(std::string_view topic) const override;
  bool Reaches(std::string_view topic) const override;
  bool OthersMayReach(FilterView filter) const override;
  uint64_t TenureOf(std::string_view topic) const override;
  bool IsDecided(std::string_view topic) const override { return own_.IsDecided(topic); }
  Placement PlacementOf(FilterView filter) const override { return own_.PlacementOf(filter); }
  Entry Open(std::string_view topic) override;
  Entry Find(std::string_view topic) const override;
  bool OnlyReplay(FilterView filter) const override { return own_.OnlyReplay(filter); }
  void Delete(std::string topic, std::function<void(Status)> done) override;
  void List(FilterView filter, Query query, std::function<void(Listing)> done) const override;
  // This node's own.
  std::vector<core::StorePosition> committed() const override { return own_.committed(); }
  ErrorCode health() const override { return own_.health(); }

  // For publishes to a topic with so many copies.
  Ref<const core::ReplayTopic> HandleOf(std::string_view topic, uint64_t replicas) const {
    return groups_.Of(topic, replicas).HandleOf(topic);
  }

  // Of the mesh, on reactor 0.
  core::ReplayCatalog& own() { return own_; }
  // The cluster has decided which nodes keep topics with a single copy. Once.
  void SetHomes(const std::vector<std::string>& nodes);
  // These nodes keep topics with copies from now on.
  void SetKeepers(const std::vector<std::string>& nodes);
  std::unique_ptr<cluster::LogServer> ServePeer(core::Broker& broker,
                                                LogService::Asker& asker) override;
  std::unique_ptr<cluster::LogServer> ServeSelf(core::Broker& broker, Instant now) override;
  void OnService(std::string_view node_id, const peer::v1::Service& service, Instant now) override;
  void OnConnected(std::string_view node_id, cluster::PeerConnection& connection,
                   Instant now) override {
    OnUp(node_id, &connection, now);
  }
  void OnDown(std::string_view node_id, Instant now) override;
  void OnGoodbye(std::string_view node_id) override;
  void OnForgotten(const std::string& node_id) override { arrivals_.erase(node_id); }
  bool Answers(std::string_view node_id) const override;
  Status OnAnswer(std::string_view node_id, std::string_view message) override;
  uint64_t long_listing_parts() const override { return long_listing_parts_; }
  void EndTurn() override;
  void Tick(Instant now) override;
  // Why topics with these numbers of copies are unavailable, for people.
  std::vector<std::string> GroupProblems(const std::set<uint64_t>& replicas) const {
    return groups_.Problems(replicas);
  }
  // The homes that this node does not reach.
  std::vector<std::string> AbsentHomes() const;

 private:
  // Gathers what nodes answer, on reactor 0.
  struct Gathering {
    // ups_ when it began.
    uint64_t ups = 0;
    size_t missing = 0;
    Placement placement{};
    std::vector<core::StorePosition> checkpoint{};
    Listing all{};
    // What each node has answered, without its logs.
    std::map<std::string, Listing, std::less<>> parts{};
    std::function<void(Listing)> done;
  };

  using Others = std::map<std::string, std::unique_ptr<RemoteLog>, std::less<>>;

  // That node answers for its logs.
  void OnUp(std::string_view node_id, LogsAt at, Instant now);
  bool takes_answers() const override { return true; }
  void OnAnswer(peer::v1::LogsAnswer answer) override;
  Status OnAnswer(std::string_view node_id, peer::v1::LogsAnswer answer);
  // The nodes that keep logs, other than this one.
  std::vector<std::pair<std::string, RemoteLog*>> OtherKeepers() const;
  void ListOne(FilterView topic, const Query& query, std::function<void(Listing)> done) const;
  // See Query::of_all_nodes.
  void ListOneEverywhere(const Filter& topic, const Query& query,
                         const std::function<void(Listing)>& done) const;
  // The stores of the nodes that answer which may have had this topic, and their evidence for it.
  void ListFormerStores(const Filter& topic, const Query& query,
                        std::function<void(Listing)> done) const;
  // Takes one node's logs from `first` on, in later turns, and then calls OnPart. Thread-safe.
  void TakeLogs(const std::shared_ptr<Gathering>& gathering, const std::string& node_id,
                Listing part, size_t first) const;
  void TakeLog(const std::string& node_id, Ref<const core::ReplayTopic> log, Listing& all) const;
  void OnPart(Gathering& gathering, const std::string& node_id, const Listing& part) const;
  // The numbers of replicas whose places a complete listing covers.
  std::set<uint64_t> ReplicasToCover(const Gathering& gathering) const;
  // kNone: each place that may have such logs was listed by the node that serves it.
  ErrorCode WhyIncomplete(const Gathering& gathering) const;
  // The places that have topics with these numbers of replicas, as bits of Coverage::shards, and
  // the node that serves each. Empty name: none does.
  std::vector<std::pair<uint64_t, std::string_view>> ServersOf(
      const std::set<uint64_t>& replicas) const;
  bool ReachesAll(const std::set<uint64_t>& replicas) const;
  void WatchReach(Instant now);
  // Readers whose listing was incomplete for a reason of which no news will come ask again.
  void RepeatListings(Instant now);
  std::unique_ptr<RemoteLog> MakeLog();
  // Of a topic with one copy: where it is kept. None: nobody knows yet.
  RemoteLog* HomeOf(std::string_view topic) const;
  // None: the same.
  RemoteLog* LogOf(std::string_view topic) const;
  void AddHomes(const std::vector<std::string>& nodes);
  void OnNewRequest() override { MoveOn(); }
  bool HasMoved(const LogRequests& from, const LogRequest& request) const override;
  void Move(LogRequest request) override;
  // After new settings: what waits for a log that is elsewhere now follows it, in its order.
  void MoveOn();
  void ForEachOther(const std::function<void(const std::string&, RemoteLog&)>& visit) const;
  // None: no topics with replay are there.
  RemoteLog* FindOther(std::string_view node_id) const;

  core::Node& node_;
  const Clock& clock_;
  core::ReplayCatalog& own_;
  const SharedLogsOptions options_;
  Homes homes_;
  GroupRoutes groups_;
  // Those that this node keeps alone, for what others were asked before.
  const std::unique_ptr<RemoteLog> here_;
  // By node id: the homes but this one. Complete before homes_ is known.
  Others others_;
  mutable Mutex mutex_;
  // The same of nodes that keep copies since then: none of them goes. Reactor 0, which adds them,
  // reads it without the mutex.
  Others later_;
  // Those that are to keep none any more; and those of them that have gone.
  std::set<std::string> leaving_;
  std::set<std::string> removed_ BELFRY_GUARDED_BY(mutex_);
  // From a node's Goodbye until it answers again.
  std::set<const RemoteLog*> stopped_ BELFRY_GUARDED_BY(mutex_);
  // This node is a home or keeps copies. Otherwise listings leave its stores out.
  std::atomic<bool> keeps_logs_{false};
  // version(), when what waits was looked through last.
  uint64_t moved_as_of_ = 0;
  // peer::v1::Service::arrivals of each node.
  std::map<std::string, uint64_t, std::less<>> arrivals_;
  // Those that are gone, and whose readers were told.
  std::set<std::string_view> gone_;
  // How often one of them came up: what was listed before may be of its last life.
  std::atomic<uint64_t> ups_{0};
  // The numbers of replicas of all topics, as of this version().
  std::pair<uint64_t, std::set<uint64_t>> all_replicas_{};
  std::optional<Instant> unreached_since_;
  // Bit N: OthersMayReach holds for some topics with N replicas.
  std::atomic<uint32_t> cut_off_from_{0};
  uint64_t long_listing_parts_ = 0;
  mutable bool listings_to_repeat_ = false;
  Instant repeated_at_{};
  Duration repeat_after_{0};
};

}  // namespace belfry::replicas
