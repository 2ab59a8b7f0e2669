// SPDX-License-Identifier: Apache-2.0
//
// What this node keeps for one peer, and sends it over the connection that it has dialled: the
// peer's interest, and the records that match it. It outlives connections: while there is none
// records gather, and the next one goes on where the last one broke.
//
//     no connection ─ OnAnswer ─▶ interest is exchanged ─ OnInterest, complete ─▶ up ─┐
//           ▲──────────────────────────── OnDown ─────────────────────────────────────┘
//     no connection for keep_for, or the peer's Goodbye: nothing is kept any more
//     connections break at the same record for keep_for: it is lost, and the rest goes on
//
// Threads: Confined to the mesh. Ownership: the table outlives it; the connection belongs to the
// mesh, which tells when it is over. Fails: by a status, for which the connection is to be closed.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/link_queue.h"
#include "broker/cluster/mesh_options.h"
#include "broker/cluster/peer_interest.h"
#include "broker/cluster/peer_status.h"
#include "broker/cluster/wire/peer_connection.h"
#include "broker/core/node/destination.h"
#include "common/clock.h"
#include "common/status.h"

namespace belfry::cluster {

class SendingLink {
 public:
  SendingLink(core::InterestTable& table, core::DestinationId peer, const MeshOptions& options);

  // The link's part of the Hello. `open`: this node may have taken in messages from clients.
  void FillHello(peer::v1::Hello& hello, bool open);
  // The peer's Hello: from now on everything goes over this connection.
  Status OnAnswer(const peer::v1::Hello& hello, PeerConnection& connection, Instant now);
  Status OnInterest(const peer::v1::InterestDelta& delta, bool open, Instant now);
  Status OnRecordsAck(std::string_view message);
  // OK: the peer has closed the connection, in order.
  void OnDown(const Status& how, Instant now);
  // The peer stops, planned: it wants nothing any more.
  void OnGoodbye(Instant now);

  void Send(std::span<core::RoutedParcel> records);
  // What the turn has brought.
  // `relayed`: see core::KnownInterest. Newer interest of the peer is acknowledged later.
  void EndTurn(uint64_t relayed);
  void Tick(Instant now);
  void ShedHalf() { queue_.ShedHalf(); }

  // While the connection stands: its frames take the trunk to this node, which the mesh fills by
  // SendFrame.
  void SetEntry(const std::string& node_id, Instant now);
  // Empty: the frames take the connection.
  const std::string& entry() const { return entry_; }
  // Frames on the trunk have waited too long for their acknowledgement.
  bool IsStalled(Instant now) const;
  // An entry node has failed to pass frames on, and the link takes the peer's own trunk for a
  // while.
  void AvoidRelays(Instant now);
  bool AvoidsRelays(Instant now) const { return now < avoids_relays_until_; }
  bool SendFrame(PeerWriter& to) { return queue_.SendFrame(to); }
  uint64_t connection_id() const { return connection_id_; }

  // The peer is to tell all its counts now. Numbers rise.
  void AskCounts(uint64_t question, core::Cut cut = 0);
  void OnCountsTold(uint64_t question) { counts_told_ = question; }
  // Nothing is to be had of the peer that would answer that question better.
  bool HasAnswered(uint64_t question) const {
    if (connection_ == nullptr) return true;
    return up() && !interest_.cleaning() && (counts_asked_ < question || counts_told_ >= question);
  }

  // How many records were sent so far, and whether the peer has so many. One that is away is not
  // waited for.
  uint64_t records() const { return queue_.records_in(); }
  bool HasArrived(uint64_t records) const {
    return connection_ == nullptr || queue_.HasDone(records);
  }

  // The same, but records that wait for the next connection have not arrived.
  bool HasSettled(uint64_t records) const {
    return !kept_ || (queue_.HasDone(records) && !queue_.owes_gap());
  }

  // The same for a cut, where silence is no proof. `lost`: lost() when `records` was read.
  enum class Receipt : uint8_t { kPending, kComplete, kFailed };
  uint64_t lost() const { return queue_.records_lost(); }
  Receipt ReceiptOf(uint64_t records, uint64_t lost) const {
    if (!up() || lost != queue_.records_lost()) return Receipt::kFailed;
    return queue_.HasDone(records) && !queue_.owes_gap() ? Receipt::kComplete : Receipt::kPending;
  }

  // This node stops: behind what waits the peer gets a Goodbye, and closes the connection.
  void Stop() { stopping_ = true; }
  // It may still get it.
  bool OwesGoodbye(Instant now) const;

  // The peer's interest is known, as of this connection.
  bool up() const { return state_ == LinkState::kUp; }
  size_t waiting_bytes() const { return queue_.waiting_bytes(); }
  void FillStatus(PeerStatus& status) const;

  // The peer is no member any more: nothing of it stays in the interest table.
  void Abandon();

 private:
  void SetState(LinkState state, Instant now);
  // The peer has everything through this sequence, and the queue goes on behind.
  void Resume(uint64_t through, Instant now);
  void Forget();
  void GiveUp();

  const MeshOptions& options_;
  uint64_t link_id_;
  // The peer's life to which all of this belongs.
  uint64_t incarnation_ = 0;
  PeerInterest interest_;
  LinkQueue queue_;
  // There is something to give up.
  bool kept_ = false;

  LinkState state_ = LinkState::kDown;
  Instant since_;
  // Null: there is none, or it has not answered.
  PeerConnection* connection_ = nullptr;
  // Where the last connections broke, all at the same place; 0: nothing was under way.
  uint64_t blocked_at_ = 0;
  Instant blocked_since_;
  // So many messages there are lost next.
  size_t blocked_by_ = 1;
  // What the last Hello said: this link, and that this node has taken in nothing yet.
  uint64_t told_link_id_ = 0;
  bool told_closed_ = false;
  bool owes_ack_ = false;
  // The version in the last acknowledgement, if the relay has kept it below the applied one.
  std::optional<uint64_t> partly_acknowledged_;
  // On this connection.
  uint64_t counts_asked_ = 0;
  uint64_t counts_told_ = 0;
  bool stopping_ = false;
  bool goodbye_sent_ = false;

  uint64_t connections_ = 0;
  uint64_t connection_id_ = 0;
  std::string entry_;
  // Since the last tick.
  bool was_acknowledged_ = false;
  // When the link last had nothing to wait for, or took another trunk.
  Instant progress_at_;
  Instant avoids_relays_until_;
};

}  // namespace belfry::cluster
