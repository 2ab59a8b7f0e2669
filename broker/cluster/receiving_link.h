// SPDX-License-Identifier: Apache-2.0
//
// What comes from one peer over the connection that it has dialled: its records, for this node's
// sessions alone; and the rules by which what may be missing is told, always as a Gap PEER_LINK at
// its place among the peer's records:
//
//     the peer lost records, and says so          those lanes that match; of a bare total, all
//     its process has ended without a Goodbye     all lanes, at once; its return adds nothing
//       and it never published: see below         nobody
//     it was away for keep_for                    all lanes, once
//     its link ended without a Goodbye, and it    all lanes, once it routes for them again
//     has another one now
//     it was not told of subscriptions made       the lanes of those, once it routes for them
//     while it was away, or ran before it knew
//     any
//
// A Gap for a subscription that the peer does not route for yet would come too early: it would
// stand before the last message that is lost. Nor does such a subscription get records of the peer
// before; if the peer has learnt of only some, a first Gap precedes their records. For the same
// reason, lanes that have been told of a peer's absence get a second Gap when it returns, leaves, or
// its process is found gone.
//
// A peer announces its first publish before it acknowledges that (Service.quiet). So it has
// published nothing if its connection ends in order without that news, and its process is then
// gone; or if it routes for this node before that news.
//
// Threads: Confined to the mesh. Ownership: the broker outlives it; the connection belongs to the
// mesh. Fails: by a status, for which the connection is to be closed.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/mesh_options.h"
#include "broker/cluster/peer_status.h"
#include "broker/cluster/wire/peer_connection.h"
#include "broker/cluster/wire/records_frame.h"
#include "broker/core/broker.h"
#include "common/clock.h"
#include "common/status.h"

namespace belfry::cluster {

class ReceivingLink {
 public:
  // `logs_of`: the peer's id, if it commits messages that this node's readers may wait for.
  ReceivingLink(core::Broker& broker, const MeshOptions& options, std::string logs_of)
      : broker_(broker), options_(options), logs_of_(std::move(logs_of)) {}

  // The Hello of a peer that was let in. Then tell what it begins with.
  void OnHello(const peer::v1::Hello& hello, uint64_t own_incarnation, PeerConnection& connection,
               Instant now);
  // As versions of this node's interest table: subscriptions up to `joined` may be in the fan-out,
  // and the peer is being told everything up to `told`, at least.
  void BeginInterest(uint64_t joined, uint64_t told);
  // The last record of its link that has come: for this node's Hello.
  uint64_t received_through() const { return received_through_; }
  // After a Goodbye the state is kLeft, and the connection is to be closed.
  Status OnRecords(std::string_view frame, Instant now);
  // The same by a trunk, which may have lost the frames before: then the sender repeats them all.
  Status OnTrunkRecords(std::string_view frame, Instant now);
  // Something was sent that the peer has to acknowledge, up to this version.
  void OnInterestSent(uint64_t through, Instant now);
  // `is_quiet`: the peer has not announced a publish.
  Status OnInterestAck(uint64_t version, bool is_quiet, Instant now);
  void OnDown(const Status& how, bool is_quiet, Instant now);

  // Acknowledges what the turn has brought.
  void EndTurn();
  void Tick(uint64_t joined, Instant now);

  // It answers, but has not acknowledged anything for dead_after: its connection is to be closed,
  // and nobody waits for it.
  bool stuck(Instant now) const;
  void GiveUpWaiting() { awaited_ = false; }
  // The peer's process has ended, and what it still had for this node with it. `joined` as above.
  void OnProcessGone(uint64_t joined, Instant now);
  // The peer has left the cluster, perhaps without a Goodbye on this link, and is not dialled
  // again.
  void OnLeft(uint64_t joined);
  // The peer lives, with this incarnation: an earlier one has ended.
  void OnIncarnation(uint64_t incarnation, uint64_t joined, Instant now);

  LinkState state() const { return state_; }
  // The peer's process has ended or was never here, and no gap is due for it.
  bool is_gone() const {
    return connection_ == nullptr && settled_ && !may_publish_unheard_ && !debt_;
  }
  // New subscriptions wait until the peer knows them: it is there, or was a moment ago.
  bool awaited() const { return awaited_; }
  uint64_t acknowledged() const { return acknowledged_; }
  // A loss was told a moment ago. Who waits for the peer is to join behind that, for it is not
  // theirs.
  bool just_told() const { return just_told_; }
  void FillStatus(PeerStatus& status, Instant now) const;

  // The peer is no member any more: what may be missing is told now.
  void Abandon(uint64_t joined) {
    OnLeft(joined);
    TellMissing(joined);
  }

 private:
  // What the peer owes since its Hello: to route for all that this node wanted then.
  struct Debt {
    // So far it has known all along.
    uint64_t known = 0;
    // Of this node's interest: with it the debt is paid.
    uint64_t version = 0;
    // There are subscriptions that have missed something.
    bool missed = false;
    // Those up to this version have had a gap, ahead of a record for them.
    uint64_t told = 0;
  };

  void SetState(LinkState state, Instant now);
  // It has owed the acknowledgement of this node's interest for dead_after.
  bool overdue(Instant now) const;
  void OnRouting(Instant now);
  // Of frame_.
  Status TakeFrame(Instant now);
  void TellMissing(uint64_t joined);
  void TellUnknownLoss(uint64_t known);
  Status Receive(std::string_view bytes, const core::Position& position,
                 const Ref<const core::DeliveryTimer>& timer);

  core::Broker& broker_;
  const MeshOptions& options_;
  const std::string logs_of_;
  // Null: there is none.
  PeerConnection* connection_ = nullptr;
  LinkState state_ = LinkState::kDown;
  // Why the last connection ended.
  std::string problem_;
  Instant since_;
  bool awaited_ = false;

  // 0: the peer was never there.
  uint64_t incarnation_ = 0;
  uint64_t link_id_ = 0;
  uint64_t received_through_ = 0;
  uint64_t acknowledged_through_ = 0;
  // Since the last tick, while all of it came by a trunk: acknowledging each turn would send as
  // many packets between regions as there are nodes.
  std::optional<size_t> trunk_bytes_;
  uint64_t received_ = 0;
  IncomingRecords frame_;

  uint64_t acknowledged_ = 0;
  uint64_t interest_sent_ = 0;
  std::optional<Instant> owes_ack_since_;

  // Nothing that its last link had for this node can be missing without a Gap: it said Goodbye, or
  // every lane was told, or there was none.
  bool settled_ = true;
  // Lanes have been told of the peer's absence, and its process may have lived on since.
  bool may_publish_unheard_ = false;
  // The peer had published nothing when its last connection ended.
  bool ended_quiet_ = false;
  std::optional<Debt> debt_;
  bool just_told_ = false;
};

}  // namespace belfry::cluster
