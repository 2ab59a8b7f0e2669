// SPDX-License-Identifier: Apache-2.0
//
// This node among its peers: owns the links to and from each of them, the feed of this node's own
// interest and the membership. A pure state machine: whoever drives it brings time, connections and
// records, and calls EndTurn and Tick.
//
//     records of all reactors ─ Send ─▶ SendingLink    ══ connection that we dialled ══▶ peer
//     interest table ◀─ its interest ── SendingLink    ◀═
//     own reactors ◀─ records, gaps ─── ReceivingLink  ◀═ connection that the peer dialled
//     interest table ─ own interest ─▶  InterestFeed   ═▶
//     topics with replay: what is asked of others' logs goes over the first, of this node's over
//     the second (LogSharing)
//
// The driver's part:
//   - Before the first publish, every broker of the node, and its core::CommitDispatcher, is
//     connected to the destinations [reactors, reactors + peers_max). What they offer there comes
//     to Send.
//   - EndTurn after each turn of reactor 0, behind its broker's; Node::control causes one, by which
//     the mesh hears of what other reactors want. Tick every 50 ms or so.
//   - The node opens to clients when ready() is true, not before.
//   - To stop: end the sessions, Stop, go on with turns and ticks until stopped().
//
// Threads: Confined to reactor 0. Ownership: broker, node, dialer and clock outlive it. Fails:
// never; what is wrong with a peer ends its connection, with a text that says why on both sides.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/cluster/clock_comparison.h"
#include "broker/cluster/interest_feed.h"
#include "broker/cluster/log_sharing.h"
#include "broker/cluster/looks.h"
#include "broker/cluster/membership.h"
#include "broker/cluster/mesh_options.h"
#include "broker/cluster/peer_status.h"
#include "broker/cluster/receiving_link.h"
#include "broker/cluster/sending_link.h"
#include "broker/cluster/trunk.h"
#include "broker/cluster/wire/peer_connection.h"
#include "broker/core/broker.h"
#include "broker/core/node_news.h"
#include "common/clock.h"
#include "common/status.h"

namespace belfry::cluster {

class MoveReceiver;
class MoveSender;

class Mesh final : private core::PeerNews, private core::Intake {
 public:
  // `broker` is that of reactor 0. Before the node's first subscription.
  Mesh(core::Broker& broker, PeerDialer& dialer, const Clock& clock, MembershipOptions membership,
       MeshOptions options);
  ~Mesh();
  Mesh(const Mesh&) = delete;
  Mesh& operator=(const Mesh&) = delete;

  // Seeds go in here; who is there can be seen here.
  Membership& membership() { return membership_; }
  const Membership& membership() const { return membership_; }
  core::Node& node() const { return node_; }
  // This node shares these. Before the first tick; they outlive the mesh.
  void Share(LogSharing& logs);

  // What copies of logs say to each other (peer::v1::ReplicaMessage). Before the first tick.
  void HearReplicasBy(std::function<void(std::string_view message)> hear) {
    hear_replicas_ = std::move(hear);
  }
  // False: the node cannot take it now. To one that is not there it is lost.
  bool TellReplica(std::string_view node_id, std::string_view message);

  // A connection that another node has dialled.
  void Accept(std::unique_ptr<PeerConnection> connection);
  // Records for the peer that has this destination, as one reactor's outbox offers them. Takes them
  // all, and never makes anybody wait: what the peer cannot take is lost for it alone, announced.
  void Send(core::DestinationId peer, std::span<core::RoutedParcel> records);

  // Calls `done` when the interest table has the counts of subscribers that all nodes have now, or
  // a little later. For one that does not answer in time its last counts stand.
  void AskCounts(std::function<void()> done);

  // Calls `done` when every peer has the records that it was sent up to the end of this turn. One
  // that does not answer in time is not waited for.
  void AskArrival(std::function<void()> done);

  // For an operator who looks at the whole cluster. `done`: see Looks.
  void Look(const std::string& node_id, peer::v1::LookQuestion question, Looks::Done done);
  // What other nodes ask of this one for theirs. `reply` is called on reactor 0, at any time: also
  // when the mesh has gone. Before the first tick.
  using Reply = std::function<void(peer::v1::LookAnswer answer)>;
  using AnswerLook = std::function<void(const peer::v1::LookQuestion& question, Reply reply)>;
  void AnswerLooksBy(AnswerLook answer) { answer_look_ = std::move(answer); }

  // For sessions that move (mesh_moves.cc).
  // The peers that are linked in both directions, and a digest of them and this node. None: some
  // other peer is not known to be gone, so it may route records that a cut would miss.
  struct Roster {
    std::vector<const Member*> peers;
    uint64_t digest = 0;
  };
  std::optional<Roster> roster() const;
  // Counts the connections over which peers have begun to send.
  uint64_t links_begun() const { return links_begun_; }
  // See core::AwaitRouted.
  void AwaitRouted(std::function<void()> done);
  // Calls `done` with true when these nodes have all that this node has routed so far, or with false
  // if that is in doubt. One of them may be this node.
  void AwaitReceipt(std::vector<std::string> node_ids, std::function<void(bool)> done);
  // Calls `done` when the peers have this node's present counts of subscribers, or do not answer.
  void SpreadCounts(std::function<void()> done);
  // What another node does has changed.
  void OnService(const std::string& node_id, const peer::v1::Service& service);

  // An operator has replaced this node: if it is away, nobody waits for it any more, as after its
  // planned stop.
  void GiveUp(const std::string& node_id);

  void EndTurn();
  void Tick();

  // Whether this node takes clients, and whether an operator has taken it out of service. Tells the
  // others when it changes; the rest of `service` is the mesh's own.
  void SetService(peer::v1::Service service);

  // This node has the interest of everybody it could reach, and they have its own; or it has waited
  // for cluster.join_timeout, and asked each of them once. Once true it stays so.
  bool ready() const { return ready_; }
  // What it waits for, for /readyz: `the subscriptions of node b`. Empty: it is ready.
  std::string waiting_for() const;

  // What peers ask of this node's logs from now on waits, until they ask its next life. Before a
  // planned stop, so that all that is committed is sent before the Goodbye.
  void HoldLogs();
  // See core::Node::is_quiet. Afterwards the news is in the sockets of all links.
  void EndQuiet();
  // A planned stop: what waits for peers still goes out, then each gets a Goodbye.
  void Stop();
  // All peers that are there have had everything.
  bool stopped() const;

  // All members, by their ids.
  std::vector<PeerStatus> Peers() const;

 private:
  // A connection that this node has dialled, and one that a peer has.
  class Dialled;
  class Calling;
  // Of a link whose relayed frames are not acknowledged: see WatchRelays.
  struct RelayProbe {
    // Questions for counts, which serve as pings. 0: not asked yet.
    uint64_t of_entry = 0;
    uint64_t of_peer = 0;
    // When the entry node's answer came.
    std::optional<Instant> answered_at{};
  };
  struct Peer {
    Peer(core::Broker& broker, core::DestinationId id, const MeshOptions& options,
         std::string logs_of)
        : destination(id),
          sending(broker.node().interest, id, options),
          receiving(broker, options, std::move(logs_of)) {}

    const core::DestinationId destination;
    SendingLink sending;
    RelayProbe probe{};
    ReceivingLink receiving;
    ClockComparison clock{};
    // Null: there is none.
    Calling* calling = nullptr;
    CompressedBytes compressed{};
    // While our connection to it stands, if it is in another region.
    std::optional<Trunk> trunk{};
  };

  void OnIntake(bool) override { UpdateReading(); }
  Peer& PeerOf(const std::string& node_id);
  // Its process is gone, and no connection of it is left: new subscriptions need not wait for it.
  void OnNobodyThere(const std::string& node_id);
  void OnGoodbye(std::string_view node_id);
  // Those that are no members any more.
  void ForgetGone();
  void Dial();
  void EndLinks();
  void TellNews();
  peer::v1::ControlFrame ServiceNews() const;
  void TellCounts(Instant now);
  // Has readers ask for what nobody tells them.
  void AskSilentLogs(Instant now);
  void GatherCounts();
  void AskPeers();
  void TellArrivals();
  void AwaitDelivery(std::function<void()> done) override;
  void SendLogDeleted(const std::string& topic) override;
  // Calls `done` when the peer has the records that are in its link now, or will hear of their
  // loss.
  void AwaitSettled(const std::string& node_id, std::function<void()> done);
  void EndWaits();
  // Subscribers of peers that are away are not counted.
  void UpdateAway();
  void GatherInterest();
  // Who waits for peers may go on, or has to wait, as far as all live ones know what it wants.
  void UpdateKnownInterest();
  // Subscriptions up to this version of the table may be in the fan-out.
  uint64_t JoinedThrough() const;
  void ShedMemory();
  // Before this node knows who wants what its logs commit, and while it stops, that would be lost.
  bool answers_logs() const { return ready_ && !holding_logs_; }
  void UpdateReading();
  // Connections that are over.
  void Sweep();

  // Regions (mesh_regions.cc). Whether what goes to a node with this service is compressed.
  bool Compresses(const peer::v1::Service& service) const;
  // At each tick, and whenever a Peer::trunk has come or gone.
  void ChooseTrunks(Instant now);
  // Has links give up entry nodes that do not pass their frames on.
  void WatchRelays(Instant now);
  void FillTrunks();
  void OnTrunkFrame(const std::string& sender, peer::v1::TrunkFrame& frame);
  void OnRelayed(const peer::v1::TrunkFrame& frame);

  core::Broker& broker_;
  core::Node& node_;
  PeerDialer& dialer_;
  const Clock& clock_;
  const MeshOptions options_;
  const Instant started_;
  Instant news_repeated_ = started_;
  Membership membership_;

  std::map<std::string, std::unique_ptr<Peer>, std::less<>> peers_;
  // By destination, from the first behind the reactors; null where there is none.
  std::vector<Peer*> slots_;
  // The links that take each trunk, with the ids of their peers.
  std::map<Trunk*, std::vector<std::pair<std::string_view, SendingLink*>>> trunk_users_;

  // Set on any thread.
  std::atomic<bool> interest_changed_{true};
  // There is somebody to tell.
  std::atomic<bool> has_callers_{false};
  bool counts_changed_ = false;
  Instant counts_told_;
  // Who asks since the last turn, and who waits for answers, in order.
  std::vector<std::function<void()>> asking_;
  struct CountsQuestion {
    uint64_t number;
    Instant until;
    std::vector<std::function<void()>> asked_by;
  };
  std::deque<CountsQuestion> questions_;
  uint64_t last_question_ = 0;
  // Who waits for AskArrival, in order; by peer, how many records each has to have.
  struct Arrival {
    std::map<std::string, uint64_t> records;
    Instant until;
    std::vector<std::function<void()>> asked_by;
  };
  std::vector<std::function<void()>> asking_arrival_;
  std::deque<Arrival> arrivals_;
  // Each returns true once it has called back.
  std::vector<std::function<bool()>> waits_;
  uint64_t links_begun_ = 0;
  std::unique_ptr<MoveSender> move_sender_;
  std::unique_ptr<MoveReceiver> move_receiver_;
  InterestFeed feed_;
  bool is_quiet_;
  uint64_t joined_through_ = 0;
  // Null: this node shares none.
  LogSharing* logs_ = nullptr;
  // Of what this node asks itself.
  std::unique_ptr<LogServer> own_logs_;
  // None: this node keeps no copies.
  std::function<void(std::string_view message)> hear_replicas_;
  bool holding_logs_ = false;
  Instant silent_logs_asked_;
  Looks looks_;
  // None: it does not say that it answers.
  AnswerLook answer_look_;

  std::vector<std::unique_ptr<Dialled>> dialled_;
  std::vector<std::unique_ptr<Calling>> calling_;
  uint64_t memory_observation_ = 0;
  bool ready_ = false;
  bool stopping_ = false;
};

}  // namespace belfry::cluster
