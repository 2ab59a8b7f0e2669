// SPDX-License-Identifier: Apache-2.0
#include "broker/cluster/sending_link.h"

#include <fmt/format.h>

#include <chrono>
#include <limits>
#include <optional>
#include <utility>

#include "broker/cluster/wire/control_frame.h"
#include "broker/cluster/wire/records_frame.h"
#include "broker/core/node/known_interest.h"
#include "broker/core/node/mutant.h"
#include "common/random_id.h"

namespace belfry::cluster {

SendingLink::SendingLink(core::InterestTable& table, core::DestinationId peer,
                         const MeshOptions& options)
    : options_(options),
      link_id_(RandomId()),
      interest_(table, peer),
      queue_(options.queue_bytes, options.window_bytes) {}

void SendingLink::FillHello(peer::v1::Hello& hello, bool open) {
  told_link_id_ = link_id_;
  told_closed_ = !open;
  hello.set_link_id(link_id_);
  connection_id_ = link_id_ + ++connections_;
  hello.set_connection_id(connection_id_);
  hello.set_routed_through(open ? interest_.applied() : std::numeric_limits<uint64_t>::max());
  hello.set_interest_applied(interest_.applied());
  hello.set_interest_of(incarnation_);
}

Status SendingLink::OnAnswer(const peer::v1::Hello& hello, PeerConnection& connection,
                             Instant now) {
  if (told_link_id_ != link_id_) {
    return Unavailable("the response arrived too late; reconnecting");
  }
  if (incarnation_ != hello.self().incarnation()) {
    // What its last life wanted died with it.
    Forget();
    incarnation_ = hello.self().incarnation();
  }
  Resume(hello.received_through(), now);
  kept_ = true;
  connection_ = &connection;
  counts_asked_ = counts_told_ = 0;
  SetState(LinkState::kSyncing, now);
  return {};
}

void SendingLink::Resume(uint64_t through, Instant now) {
  queue_.Resume(through);
  const uint64_t next = queue_.unacknowledged() == 0 ? 0 : through + 1;
  if (std::exchange(blocked_at_, next) != next) {
    blocked_since_ = now;
    blocked_by_ = 1;
  }
  if (next == 0 || now - blocked_since_ < options_.keep_for) return;
  // It may be one behind the first, or many.
  queue_.LoseSent(std::exchange(blocked_by_, 2 * blocked_by_));
}

Status SendingLink::OnInterest(const peer::v1::InterestDelta& delta, bool open, Instant now) {
  if (Status status = interest_.Apply(delta); !status.ok()) return status;
  // A part is answered, too: as a sign of life.
  owes_ack_ = true;
  if (delta.version() == 0 || up()) return {};
  if (told_closed_ && open) {
    // It has opened to clients since, without knowing what the peer wants: what they sent is lost.
    queue_.Lose(core::Gap::OfUnknownCount(core::GapCause::kPeerLink), interest_.applied());
  }
  SetState(LinkState::kUp, now);
  return {};
}

Status SendingLink::OnRecordsAck(std::string_view message) {
  peer::v1::RecordsAck ack;
  if (!ack.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
    return InvalidArgument("malformed acknowledgement of records from a peer");
  }
  was_acknowledged_ = true;
  if (queue_.Acknowledge(ack.received_through())) return {};
  return InvalidArgument(
      fmt::format("a peer acknowledged record {}, which was not sent yet", ack.received_through()));
}

void SendingLink::OnDown(const Status& how, Instant now) {
  connection_ = nullptr;
  entry_.clear();
  owes_ack_ = false;
  partly_acknowledged_.reset();
  interest_.Interrupt();
  if (goodbye_sent_ && how.ok()) kept_ = false;
  goodbye_sent_ = false;
  if (state_ != LinkState::kLeft) SetState(LinkState::kDown, now);
}

void SendingLink::OnGoodbye(Instant now) {
  GiveUp();
  SetState(LinkState::kLeft, now);
}

void SendingLink::Send(std::span<core::RoutedParcel> records) {
  for (core::RoutedParcel& routed : records) {
    const std::optional<uint64_t> version = interest_.VersionOf(routed.interest_version);
    if (routed.marker) {
      routed.marker->Arrive();
    } else if (routed.loss) {
      if (version != 0) queue_.Push(routed.loss->gap, version.value_or(interest_.applied()));
    } else if (!version) {
      core::Gap gap{core::GapCause::kPeerLink};
      gap.Add(routed.parcel.topic(), routed.parcel.messages());
      queue_.Lose(gap, interest_.applied());
    } else if (*version != 0) {
      core::ForEachRecord({&routed.parcel, 1}, [&](const core::Record& record) {
        queue_.Push(Ref<const core::Record>::Share(record), *version, routed.cut);
      });
    }
  }
}

void SendingLink::AskCounts(uint64_t question, core::Cut cut) {
  if (!up()) return;
  counts_asked_ = question;
  peer::v1::ControlFrame frame;
  frame.mutable_counts_question()->set_number(question);
  frame.mutable_counts_question()->set_cut(cut);
  WriteControlFrame(*connection_, frame);
}

void SendingLink::EndTurn(uint64_t relayed) {
  if (connection_ == nullptr) return;
  if (owes_ack_ || partly_acknowledged_) {
    const uint64_t applied = interest_.applied();
    const uint64_t version = relayed == core::KnownInterest::kEverything
                                 ? applied
                                 : interest_.VersionOf(relayed).value_or(0);
    if (std::exchange(owes_ack_, false) || version != partly_acknowledged_) {
      peer::v1::ControlFrame frame;
      frame.mutable_interest_ack()->set_version(version);
      WriteControlFrame(*connection_, frame);
    }
    partly_acknowledged_ = version == applied ? std::nullopt : std::optional(version);
  }
  if (entry_.empty()) queue_.SendTo(*connection_);
  if (stopping_ && !goodbye_sent_ && queue_.empty()) {
    WriteGoodbye(*connection_, "the node is stopping");
    goodbye_sent_ = true;
  }
}

void SendingLink::SetEntry(const std::string& node_id, Instant now) {
  if (entry_ == node_id) return;
  // An empty frame opens the call over which the acknowledgements come.
  if (entry_.empty()) WriteRecordsFrame(*connection_, {});
  entry_ = node_id;
  progress_at_ = now;
  if (!core::Mutated(core::Mutant::kTrunkNotRewound)) queue_.Rewind();
}

bool SendingLink::IsStalled(Instant now) const {
  constexpr Duration kPatience = std::chrono::seconds(1);
  return !entry_.empty() && now - progress_at_ >= kPatience + 2 * connection_->round_trip();
}

void SendingLink::AvoidRelays(Instant now) {
  avoids_relays_until_ = now + std::chrono::seconds(15);
}

void SendingLink::Tick(Instant now) {
  interest_.Clean();
  if (std::exchange(was_acknowledged_, false) || queue_.empty()) progress_at_ = now;
  if (kept_ && connection_ == nullptr && now - since_ >= options_.keep_for) GiveUp();
}

bool SendingLink::OwesGoodbye(Instant now) const {
  return kept_ && (connection_ != nullptr || now - since_ < options_.dead_after);
}

void SendingLink::FillStatus(PeerStatus& status) const {
  status.sending = state_;
  status.sending_since = since_;
  if (connection_ != nullptr) {
    status.round_trip = connection_->round_trip();
    status.packet_bytes = connection_->packet_bytes();
  }
  status.entry = entry_;
  status.queued = queue_.waiting();
  status.queued_bytes = queue_.waiting_bytes();
  status.unacknowledged = queue_.unacknowledged();
  status.sent = queue_.records_sent();
  status.lost = queue_.records_lost();
}

void SendingLink::SetState(LinkState state, Instant now) {
  state_ = state;
  since_ = now;
}

void SendingLink::Forget() {
  interest_.Forget();
  queue_.Clear();
}

void SendingLink::Abandon() {
  Forget();
  interest_.CleanAll();
}

// Another link: the peer then knows that this node has lost what it kept.
void SendingLink::GiveUp() {
  Forget();
  link_id_ = RandomId();
  kept_ = false;
}

}  // namespace belfry::cluster
