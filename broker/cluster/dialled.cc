// SPDX-License-Identifier: Apache-2.0
#include "broker/cluster/dialled.h"

#include <fmt/format.h>

#include <utility>

#include "broker/cluster/wire/control_frame.h"
#include "broker/cluster/wire/zstd.h"
#include "common/wire/wire_reader.h"

namespace belfry::cluster {

Mesh::Dialled::Dialled(Mesh& mesh, Membership::Dial dial)
    : mesh_(mesh),
      dial_(std::move(dial)),
      connection_(mesh.dialer_.Dial(dial_.address)),
      dialled_at_(mesh.clock_.Now()) {
  connection_->Start(*this);
  peer::v1::ControlFrame frame;
  peer::v1::Hello& hello = *frame.mutable_hello();
  mesh_.membership_.FillHello(hello, dial_.node_id);
  if (!dial_.node_id.empty()) {
    mesh_.PeerOf(dial_.node_id).sending.FillHello(hello, mesh_.ready_);
  }
  WriteControlFrame(*connection_, frame);
}

void Mesh::Dialled::Tick(Instant now) {
  if (link_ != nullptr) {
    // One of them may have decided since the Hellos.
    if (Status same = mesh_.membership_.CheckHomes(dial_.node_id); !same.ok()) return End(same);
    const auto question = mesh_.PeerOf(dial_.node_id).clock.TakeQuestion(mesh_.clock_);
    if (question) Tell(*question);
  }
  // A member's connection finds out by itself when it is dead.
  if (over_ || link_ != nullptr || now - dialled_at_ < mesh_.options_.dead_after) return;
  End(DeadlineExceeded(fmt::format("no answer from {}", dial_.address)));
}

void Mesh::Dialled::Tell(const peer::v1::ControlFrame& frame) {
  if (link_ != nullptr) WriteControlFrame(*connection_, frame);
}

void Mesh::Dialled::OnMessage(PeerStream stream, std::string_view message) {
  Status status;
  if (stream == PeerStream::kControl) {
    peer::v1::ControlFrame frame;
    const bool parsed = frame.ParseFromArray(message.data(), static_cast<int>(message.size()));
    status = parsed ? OnControl(frame) : InvalidArgument("malformed control frame from a peer");
  } else if (link_ == nullptr) {
    // A seed has nothing to say here.
  } else if (stream == PeerStream::kRecords) {
    status = link_->OnRecordsAck(message);
  } else if (stream == PeerStream::kLooks) {
    status = mesh_.looks_.OnAnswer(dial_.node_id, message);
  } else if (stream == PeerStream::kLogs && mesh_.logs_ != nullptr) {
    const uint64_t parts = mesh_.logs_->long_listing_parts();
    status = OnLogsAnswer(message);
    if (status.ok() && mesh_.logs_->long_listing_parts() != parts) PauseLogsForATurn();
  }
  if (!status.ok()) End(status);
}

void Mesh::Dialled::PauseLogsForATurn() {
  connection_->SetReading(PeerStream::kLogs, false);
  mesh_.node_.control(0, [weak = std::weak_ptr(self_)](core::Broker&) {
    const auto self = weak.lock();
    if (self != nullptr && !(*self)->over_)
      (*self)->connection_->SetReading(PeerStream::kLogs, true);
  });
}

Status Mesh::Dialled::OnLogsAnswer(std::string_view message) {
  wire::WireReader reader(message);
  uint32_t field = 0;
  wire::WireType type{};
  std::string_view packed;
  const bool is_packed = reader.ReadTag(&field, &type) &&
                         field == peer::v1::LogsAnswer::kZstdFieldNumber &&
                         reader.ReadBytes(&packed);
  if (!is_packed) return mesh_.logs_->OnAnswer(dial_.node_id, message);
  const StatusOr<std::string> plain = ZstdReader().Read(packed);
  return plain.ok() ? mesh_.logs_->OnAnswer(dial_.node_id, *plain) : plain.status();
}

Status Mesh::Dialled::OnControl(const peer::v1::ControlFrame& frame) {
  if (greeted_ == frame.has_hello()) {
    return InvalidArgument("a peer must send Hello as its first control frame, and only once");
  }
  const Instant now = mesh_.clock_.Now();
  if (frame.has_hello()) return OnAnswer(frame.hello());
  if (frame.has_members()) {
    mesh_.membership_.OnMembers(frame.members(), dial_.address, now);
    if (link_ == nullptr) End({});
  } else if (link_ == nullptr) {
    // A seed has nothing else to say.
  } else if (frame.has_interest()) {
    return link_->OnInterest(frame.interest(), mesh_.ready_, now);
  } else if (frame.has_counts_told()) {
    link_->OnCountsTold(frame.counts_told().number());
  } else if (frame.has_service()) {
    OnService(frame.service());
  } else if (frame.has_clock_answer()) {
    mesh_.PeerOf(dial_.node_id).clock.OnAnswer(frame.clock_answer(), mesh_.clock_);
  } else if (frame.has_goodbye()) {
    mesh_.OnGoodbye(dial_.node_id);
    link_->OnGoodbye(now);
    End({});
  }
  return {};
}

Status Mesh::Dialled::OnAnswer(const peer::v1::Hello& hello) {
  const Instant now = mesh_.clock_.Now();
  if (Status status = mesh_.membership_.OnAnswer(dial_, hello, now); !status.ok()) return status;
  greeted_ = true;
  if (dial_.node_id.empty()) return {};
  Peer& peer = mesh_.PeerOf(dial_.node_id);
  SendingLink& link = peer.sending;
  if (Status status = link.OnAnswer(hello, *connection_, now); !status.ok()) return status;
  link_ = &link;
  const peer::v1::Service& service = hello.self().service();
  connection_->set_far(IsFar(mesh_.options_.region, service.region()));
  if (mesh_.Compresses(service)) {
    peer.trunk.emplace(*connection_, peer.compressed);
    mesh_.ChooseTrunks(now);
  }
  // It may have changed since the Hello.
  Tell(mesh_.ServiceNews());
  OnService(service);
  return {};
}

// One that has not joined yet would leave what is asked of its logs unread: it is as good as away.
void Mesh::Dialled::OnService(const peer::v1::Service& service) {
  mesh_.OnService(dial_.node_id, service);
  if (mesh_.logs_ == nullptr || !service.logs() || std::exchange(logs_up_, true)) return;
  mesh_.logs_->OnConnected(dial_.node_id, *connection_, mesh_.clock_.Now());
}

std::optional<bool> Mesh::Dialled::TellReplica(std::string_view node_id, std::string_view message) {
  if (link_ == nullptr || dial_.node_id != node_id) return std::nullopt;
  const auto& members = mesh_.membership_.members();
  const auto member = members.find(dial_.node_id);
  if (member == members.end() || member->second.service.replica_id() == 0) return true;
  if (!connection_->writable(PeerStream::kReplicas)) return false;
  connection_->StartMessage(PeerStream::kReplicas, message.size()).Append(message);
  return true;
}

bool Mesh::Dialled::Relay(std::string_view node_id, const peer::v1::TrunkFrame& frame) {
  if (link_ == nullptr || dial_.node_id != node_id) return false;
  const std::string bytes = frame.SerializeAsString();
  connection_->StartMessage(PeerStream::kRelay, bytes.size()).Append(bytes);
  return true;
}

bool Mesh::Dialled::LooksAt(std::string_view node_id) const {
  if (link_ == nullptr || dial_.node_id != node_id) return false;
  const auto& members = mesh_.membership_.members();
  const auto member = members.find(dial_.node_id);
  return member != members.end() && member->second.service.looks();
}

void Mesh::Dialled::Look(peer::v1::LookQuestion question, Looks::Done done) {
  core::CutNumber& cut = mesh_.node_.cut;
  question.set_cut(cut.Get());
  mesh_.looks_.Ask(dial_.node_id, *connection_, std::move(question), mesh_.clock_.Now(),
                   [&cut, done = std::move(done)](const peer::v1::LookAnswer* answer) {
                     if (answer != nullptr) cut.RaiseTo(answer->cut());
                     done(answer);
                   });
}

void Mesh::Dialled::End(const Status& why) {
  if (over_) return;
  connection_->Close(why);
  OnClosed(why);
}

void Mesh::Dialled::OnClosed(const Status& how) {
  const Instant now = mesh_.clock_.Now();
  over_ = true;
  if (link_ != nullptr) {
    std::exchange(link_, nullptr)->OnDown(how, now);
    if (!how.ok()) mesh_.node_.interest.NoteBrokenLink(now);
    if (std::optional<Trunk>& trunk = mesh_.PeerOf(dial_.node_id).trunk) {
      trunk.reset();
      mesh_.ChooseTrunks(now);
    }
    if (mesh_.logs_ != nullptr) mesh_.logs_->OnDown(dial_.node_id, now);
    mesh_.looks_.OnDown(dial_.node_id);
  } else if (how.code() == StatusCode::kNotFound) {
    mesh_.OnNobodyThere(dial_.node_id);
  }
  mesh_.membership_.OnDialOver(dial_, how, now);
}

}  // namespace belfry::cluster
