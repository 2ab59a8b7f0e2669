// SPDX-License-Identifier: Apache-2.0
//
// A connection that another node has dialled, for its records, or to ask who this node is. The
// other speaks first.
//
//     ◀─ Hello ─   ─ Hello, Members ─▶   a question: that was all
//                  ─ interest, news ─▶   ◀─ acknowledgements, records ─   a member: until it ends
//                  ─ answers of logs ─▶  ◀─ what it asks of them ─
//
// Threads: Confined to the mesh, which owns it and removes it when it is over.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/cluster/log_sharing.h"
#include "broker/cluster/mesh.h"
#include "broker/cluster/wire/zstd.h"

namespace belfry::cluster {

class Mesh::Calling final : public PeerConnectionHandler, private LogServer::Asker {
 public:
  Calling(Mesh& mesh, std::unique_ptr<PeerConnection> connection);

  // Sends what the turn has brought.
  void EndTurn();
  void Tick(Instant now);
  void Tell(const peer::v1::ControlFrame& frame);
  // Records of this peer that have come by a trunk.
  void OnTrunkRecords(const peer::v1::TrunkFrame& frame);
  // What the mesh can take in now.
  void UpdateReading();
  bool over() const { return over_; }

  void End(const Status& why);

 private:
  void OnMessage(PeerStream stream, std::string_view message) override;
  // The turn ends with another try.
  void OnWritable(PeerStream) override {}
  void OnClosed(const Status& how) override;

  bool takes_answers() const override { return connection_->writable(PeerStream::kLogs); }
  void OnAnswer(peer::v1::LogsAnswer answer) override;

  Status OnControl(const peer::v1::ControlFrame& frame);
  // The peer has not announced a publish.
  bool IsQuiet() const;
  Status OnHello(const peer::v1::Hello& hello);
  void BeginLink(const peer::v1::Hello& hello);
  void Answer();
  Status OnRecords(std::string_view frame);
  Status OnTrunk(std::string_view part);
  Status OnRelay(std::string_view message);
  Status OnLogs(std::string_view request);
  Status OnLook(std::string_view question);

  Mesh& mesh_;
  const std::unique_ptr<PeerConnection> connection_;
  const Instant accepted_at_;
  // With the Hello of a member.
  std::string node_id_;
  Peer* peer_ = nullptr;
  uint64_t connection_id_ = 0;
  bool compresses_ = false;
  ZstdReader trunk_;
  std::optional<InterestFeed::Reader> interest_;
  // The peer's last question for counts; 0: it is answered.
  uint64_t counts_asked_ = 0;
  // Null if this node shares no logs.
  std::unique_ptr<LogServer> logs_;
  bool over_ = false;
  // An answer for an operator that comes when this is gone, or over, finds out by it.
  std::shared_ptr<PeerConnection*> answers_to_;
};

}  // namespace belfry::cluster
