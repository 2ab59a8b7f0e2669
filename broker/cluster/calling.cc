// SPDX-License-Identifier: Apache-2.0
#include "broker/cluster/calling.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/cluster/move_receiver.h"
#include "broker/cluster/wire/control_frame.h"
#include "broker/core/node/mutant.h"

namespace belfry::cluster {

Mesh::Calling::Calling(Mesh& mesh, std::unique_ptr<PeerConnection> connection)
    : mesh_(mesh), connection_(std::move(connection)), accepted_at_(mesh.clock_.Now()) {
  connection_->Start(*this);
  UpdateReading();
}

void Mesh::Calling::UpdateReading() {
  if (over_) return;
  for (const PeerStream stream : {PeerStream::kRecords, PeerStream::kTrunk, PeerStream::kRelay}) {
    connection_->SetReading(stream, mesh_.broker_.intake_open());
  }
  connection_->SetReading(PeerStream::kLogs, mesh_.answers_logs());
}

void Mesh::Calling::Tell(const peer::v1::ControlFrame& frame) {
  if (peer_ != nullptr) WriteControlFrame(*connection_, frame);
}

void Mesh::Calling::EndTurn() {
  if (peer_ == nullptr) return;
  if (interest_->SendTo(*connection_)) {
    peer_->receiving.OnInterestSent(interest_->sent_through(), mesh_.clock_.Now());
  }
  if (counts_asked_ != 0 && interest_->at_end()) {
    peer::v1::ControlFrame frame;
    frame.mutable_counts_told()->set_number(std::exchange(counts_asked_, 0));
    WriteControlFrame(*connection_, frame);
  }
  peer_->receiving.EndTurn();
  if (logs_) logs_->EndTurn();
}

void Mesh::Calling::Tick(Instant now) {
  if (over_) return;
  if (peer_ == nullptr) {
    if (now - accepted_at_ < mesh_.options_.dead_after) return;
    return End(DeadlineExceeded("the peer connected and sent no Hello"));
  }
  if (Status same = mesh_.membership_.CheckHomes(node_id_); !same.ok()) return End(same);
  if (!peer_->receiving.stuck(now)) return;
  ReceivingLink& link = peer_->receiving;
  End(DeadlineExceeded("the peer answers, but does not acknowledge new subscriptions"));
  link.GiveUpWaiting();
}

void Mesh::Calling::OnMessage(PeerStream stream, std::string_view message) {
  Status status;
  if (stream == PeerStream::kRecords) {
    status = OnRecords(message);
  } else if (stream == PeerStream::kTrunk) {
    status = OnTrunk(message);
  } else if (stream == PeerStream::kRelay) {
    status = OnRelay(message);
  } else if (stream == PeerStream::kLogs) {
    status = OnLogs(message);
  } else if (stream == PeerStream::kLooks) {
    status = OnLook(message);
  } else if (stream == PeerStream::kReplicas) {
    if (peer_ != nullptr && mesh_.hear_replicas_) mesh_.hear_replicas_(message);
  } else {
    peer::v1::ControlFrame frame;
    const bool parsed = frame.ParseFromArray(message.data(), static_cast<int>(message.size()));
    status = parsed ? OnControl(frame) : InvalidArgument("malformed control frame from a peer");
  }
  if (!status.ok()) End(status);
}

Status Mesh::Calling::OnControl(const peer::v1::ControlFrame& frame) {
  if ((peer_ != nullptr) == frame.has_hello()) {
    return InvalidArgument("a peer must send Hello as its first control frame, and only once");
  }
  if (frame.has_hello()) return OnHello(frame.hello());
  if (frame.has_counts_question()) {
    counts_asked_ = frame.counts_question().number();
    mesh_.node_.cut.RaiseTo(frame.counts_question().cut());
    mesh_.GatherCounts();
  }
  if (frame.has_service()) mesh_.OnService(node_id_, frame.service());
  if (frame.has_clock_question()) {
    Tell(ClockComparison::Answer(frame.clock_question(), mesh_.clock_));
  }
  if (!frame.has_interest_ack()) return {};
  Status status =
      peer_->receiving.OnInterestAck(frame.interest_ack().version(), IsQuiet(), mesh_.clock_.Now());
  mesh_.UpdateKnownInterest();
  return status;
}

bool Mesh::Calling::IsQuiet() const {
  const auto& members = mesh_.membership_.members();
  const auto member = members.find(node_id_);
  return member != members.end() && member->second.service.quiet();
}

Status Mesh::Calling::OnHello(const peer::v1::Hello& hello) {
  Membership& membership = mesh_.membership_;
  if (mesh_.stopping_) {
    return Unavailable(fmt::format("node {} is stopping", membership.options().node_id));
  }
  Status status = membership.OnCall(hello, connection_->address(), mesh_.clock_.Now());
  if (!status.ok()) return status;
  const bool is_question =
      hello.to().empty() || hello.self().node_id() == membership.options().node_id;
  if (!is_question) BeginLink(hello);
  Answer();
  if (is_question) End({});
  return {};
}

void Mesh::Calling::BeginLink(const peer::v1::Hello& hello) {
  const Instant now = mesh_.clock_.Now();
  node_id_ = hello.self().node_id();
  Peer& peer = mesh_.PeerOf(node_id_);
  // It has found its last connection dead, and we have not yet.
  if (peer.calling != nullptr) peer.calling->End(Unavailable("replaced by a newer connection"));
  peer_ = &peer;
  ++mesh_.links_begun_;
  peer.calling = this;
  connection_id_ = hello.connection_id();
  compresses_ = mesh_.Compresses(hello.self().service());
  peer.receiving.OnIncarnation(hello.self().incarnation(), mesh_.JoinedThrough(), now);
  // In this order, a new subscription waits for the peer, or the peer is told of it now, and it
  // counts among those that may have missed something.
  peer.receiving.OnHello(hello, mesh_.membership_.options().incarnation, *connection_, now);
  mesh_.UpdateKnownInterest();
  mesh_.GatherInterest();
  peer.receiving.BeginInterest(std::min(mesh_.JoinedThrough(), mesh_.feed_.version()),
                               mesh_.feed_.version());
  interest_.emplace(mesh_.feed_, peer.receiving.acknowledged());
  if (mesh_.logs_ != nullptr) {
    logs_ = mesh_.logs_->ServePeer(mesh_.broker_, *this);
  }
}

void Mesh::Calling::Answer() {
  peer::v1::ControlFrame answer;
  mesh_.membership_.FillHello(*answer.mutable_hello());
  if (peer_ != nullptr) {
    answer.mutable_hello()->set_received_through(peer_->receiving.received_through());
  }
  WriteControlFrame(*connection_, answer);
  peer::v1::ControlFrame members;
  mesh_.membership_.FillMembers(*members.mutable_members());
  WriteControlFrame(*connection_, members);
}

Status Mesh::Calling::OnRecords(std::string_view frame) {
  if (peer_ == nullptr) return InvalidArgument("records from a peer before its Hello");
  if (Status status = peer_->receiving.OnRecords(frame, mesh_.clock_.Now()); !status.ok()) {
    return status;
  }
  if (peer_->receiving.state() != LinkState::kLeft) return {};
  mesh_.OnGoodbye(node_id_);
  peer_->sending.OnGoodbye(mesh_.clock_.Now());
  End({});
  return {};
}

Status Mesh::Calling::OnTrunk(std::string_view part) {
  if (peer_ == nullptr) return InvalidArgument("records from a peer before its Hello");
  const StatusOr<std::string> plain = trunk_.Read(part);
  if (!plain.ok()) return plain.status();
  peer::v1::TrunkFrames frames;
  if (!frames.ParseFromString(*plain)) return InvalidArgument("malformed trunk frames from a peer");
  for (peer::v1::TrunkFrame& frame : *frames.mutable_frames()) mesh_.OnTrunkFrame(node_id_, frame);
  return {};
}

Status Mesh::Calling::OnRelay(std::string_view message) {
  peer::v1::TrunkFrame frame;
  const bool parsed = frame.ParseFromArray(message.data(), static_cast<int>(message.size()));
  if (!parsed || peer_ == nullptr) return InvalidArgument("malformed relayed frame from a peer");
  mesh_.OnRelayed(frame);
  return {};
}

void Mesh::Calling::OnTrunkRecords(const peer::v1::TrunkFrame& frame) {
  // After a break, the same sequences may stand for other records.
  const bool is_stale = frame.connection_id() != connection_id_;
  if (is_stale && !core::Mutated(core::Mutant::kStaleTrunkFrameTaken)) return;
  const Status status = peer_->receiving.OnTrunkRecords(frame.frame(), mesh_.clock_.Now());
  if (!status.ok()) End(status);
}

Status Mesh::Calling::OnLogs(std::string_view request) {
  if (!logs_) {
    return FailedPrecondition("the peer requested logs, but this node does not share its logs");
  }
  return logs_->OnRequest(request);
}

void Mesh::Calling::OnAnswer(peer::v1::LogsAnswer answer) {
  constexpr size_t kCompressedAboveBytes = 1024;
  std::string bytes = answer.SerializeAsString();
  if (compresses_ && peer_ != nullptr && bytes.size() > kCompressedAboveBytes) {
    answer.Clear();
    answer.set_zstd(ZstdOf(bytes));
    peer_->compressed.before += bytes.size();
    bytes = answer.SerializeAsString();
    peer_->compressed.after += bytes.size();
  }
  connection_->StartMessage(PeerStream::kLogs, bytes.size()).Append(bytes);
}

Status Mesh::Calling::OnLook(std::string_view message) {
  peer::v1::LookQuestion question;
  const bool parsed = question.ParseFromArray(message.data(), static_cast<int>(message.size()));
  if (!parsed || peer_ == nullptr || !mesh_.answer_look_) {
    return InvalidArgument("the peer requested a service that this node does not offer");
  }
  if (answers_to_ == nullptr) answers_to_ = std::make_shared<PeerConnection*>(connection_.get());
  mesh_.node_.cut.RaiseTo(question.cut());
  Reply reply = [&cut = mesh_.node_.cut, id = question.id(),
                 to = std::weak_ptr(answers_to_)](peer::v1::LookAnswer answer) {
    const auto connection = to.lock();
    if (connection == nullptr) return;
    answer.set_id(id);
    answer.set_cut(cut.Get());
    const std::string bytes = answer.SerializeAsString();
    (*connection)->StartMessage(PeerStream::kLooks, bytes.size()).Append(bytes);
  };
  if (question.has_move()) return mesh_.move_receiver_->Answer(question.move(), std::move(reply));
  if (question.has_deleted()) {
    for (const std::string& topic : question.deleted().topics())
      core::TellLogDeleted(mesh_.node_, topic);
    reply({});
    return {};
  }
  mesh_.answer_look_(question, std::move(reply));
  return {};
}

void Mesh::Calling::End(const Status& why) {
  if (over_) return;
  connection_->Close(why);
  OnClosed(why);
}

void Mesh::Calling::OnClosed(const Status& how) {
  over_ = true;
  answers_to_.reset();
  if (peer_ == nullptr) return;
  const Instant now = mesh_.clock_.Now();
  interest_.reset();
  logs_.reset();
  Peer& peer = *std::exchange(peer_, nullptr);
  peer.calling = nullptr;
  peer.receiving.OnDown(how, IsQuiet(), now);
  if (!how.ok()) mesh_.node_.interest.NoteBrokenLink(now);
  mesh_.membership_.OnCallOver(node_id_, now);
}

}  // namespace belfry::cluster
