// SPDX-License-Identifier: Apache-2.0
//
// A connection that the mesh has dialled: to a member, over which this node's records go, or to a
// seed, which is asked who it is. It speaks first.
//
//     ─ Hello ─▶  ◀─ Hello, Members ─   a seed: that was all
//                 ◀─ interest, news ─   ─ acknowledgements, records ─▶   a member: until it ends
//
// Threads: Confined to the mesh, which owns it and removes it when it is over.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "broker/cluster/mesh.h"

namespace belfry::cluster {

class Mesh::Dialled final : public PeerConnectionHandler {
 public:
  Dialled(Mesh& mesh, Membership::Dial dial);

  void Tick(Instant now);
  void Tell(const peer::v1::ControlFrame& frame);
  void Flush() {
    if (link_ != nullptr) connection_->Flush();
  }
  bool over() const { return over_; }

  // None: this is no connection to that node. Otherwise as Mesh::TellReplica.
  std::optional<bool> TellReplica(std::string_view node_id, std::string_view message);

  // False: this is no connection to that node.
  bool Relay(std::string_view node_id, const peer::v1::TrunkFrame& frame);

  // That node answers what operators ask.
  bool LooksAt(std::string_view node_id) const;
  void Look(peer::v1::LookQuestion question, Looks::Done done);

  void End(const Status& why);

 private:
  void OnMessage(PeerStream stream, std::string_view message) override;
  // The turn ends with another try.
  void OnWritable(PeerStream) override {}
  void OnClosed(const Status& how) override;

  Status OnControl(const peer::v1::ControlFrame& frame);
  Status OnAnswer(const peer::v1::Hello& hello);
  void OnService(const peer::v1::Service& service);
  Status OnLogsAnswer(std::string_view message);
  // So that the parts of a long listing are decoded one in a turn.
  void PauseLogsForATurn();

  Mesh& mesh_;
  const Membership::Dial dial_;
  const std::unique_ptr<PeerConnection> connection_;
  const Instant dialled_at_;
  // The answer has come.
  bool greeted_ = false;
  // With the answer of a member.
  SendingLink* link_ = nullptr;
  // Its logs can be asked.
  bool logs_up_ = false;
  bool over_ = false;
  // Expires with this object.
  const std::shared_ptr<Dialled*> self_ = std::make_shared<Dialled*>(this);
};

}  // namespace belfry::cluster
