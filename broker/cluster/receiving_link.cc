// SPDX-License-Identifier: Apache-2.0
#include "broker/cluster/receiving_link.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/core/node_news.h"

namespace belfry::cluster {

// ---- connections

void ReceivingLink::OnHello(const peer::v1::Hello& hello, uint64_t own_incarnation,
                            PeerConnection& connection, Instant now) {
  // Versions mean nothing to another life of this node; "everything" does.
  constexpr uint64_t kEverything = std::numeric_limits<uint64_t>::max();
  const bool is_ours = hello.interest_of() == own_incarnation;
  const bool same_link = hello.link_id() == link_id_;
  uint64_t routed = is_ours || hello.routed_through() == kEverything ? hello.routed_through() : 0;
  // What it took in after we had stopped waiting for it came too late for some subscriptions.
  if (same_link && !awaited_ && routed != kEverything) routed = std::min(routed, acknowledged_);

  uint64_t known = same_link || settled_ ? routed : 0;
  if (core::Mutated(core::Mutant::kNoGapAtHeal) && settled_ && !same_link) known = kEverything;
  // The last connection may have ended before the peer routed for all.
  if (debt_ && debt_->missed) known = std::min(known, debt_->known);
  debt_ = Debt{.known = known};

  if (!same_link) {
    link_id_ = hello.link_id();
    received_through_ = 0;
  }
  acknowledged_through_ = received_through_;
  const bool has_some = is_ours && hello.interest_applied() <= broker_.node().interest.version();
  acknowledged_ = interest_sent_ = has_some ? hello.interest_applied() : 0;
  owes_ack_since_.reset();
  connection_ = &connection;
  awaited_ = true;
  SetState(LinkState::kSyncing, now);
}

void ReceivingLink::BeginInterest(uint64_t joined, uint64_t told) {
  debt_->version = told;
  // Version 1 is that of a table in which nothing was ever wanted.
  debt_->missed = std::max<uint64_t>(debt_->known, 1) < joined;
}

void ReceivingLink::OnDown(const Status& how, bool is_quiet, Instant now) {
  ended_quiet_ = is_quiet && state_ == LinkState::kUp && how.code() == kClosedInOrder;
  connection_ = nullptr;
  problem_ = MessageOf(how);
  if (state_ != LinkState::kLeft) SetState(LinkState::kDown, now);
}

// The peer routes for all that this node wanted at the Hello.
void ReceivingLink::OnRouting(Instant now) {
  if (debt_->missed) TellUnknownLoss(debt_->known);
  debt_.reset();
  settled_ = may_publish_unheard_ = false;
  SetState(LinkState::kUp, now);
  // What it committed before stands in its logs, but was never told here.
  if (!logs_of_.empty()) TellLogsBack(broker_.node(), logs_of_);
}

void ReceivingLink::TellUnknownLoss(uint64_t known) {
  broker_.LoseFromPeer(core::Gap::OfUnknownCount(core::GapCause::kPeerLink), known);
  just_told_ = true;
}

void ReceivingLink::Tick(uint64_t joined, Instant now) {
  just_told_ = false;
  trunk_bytes_.reset();
  if (state_ != LinkState::kDown) return;
  // Who was waiting for it when it was found dead does not begin anew.
  if (overdue(now) || now - since_ >= options_.dead_after) awaited_ = false;
  if (now - since_ < options_.keep_for) return;
  may_publish_unheard_ = may_publish_unheard_ || !settled_;
  TellMissing(joined);
}

void ReceivingLink::OnProcessGone(uint64_t joined, Instant now) {
  // Longer than it takes to dial the peer again. After that, the peer may have outlived the link.
  constexpr Duration kEndedWithLink = std::chrono::seconds(1);
  awaited_ = false;
  if (state_ != LinkState::kDown) return;
  if (std::exchange(may_publish_unheard_, false)) settled_ = false;
  if (ended_quiet_ && now - since_ < kEndedWithLink) settled_ = true;
  TellMissing(joined);
}

void ReceivingLink::OnLeft(uint64_t joined) {
  if (state_ != LinkState::kDown || !std::exchange(may_publish_unheard_, false)) return;
  settled_ = false;
  TellMissing(joined);
}

void ReceivingLink::OnIncarnation(uint64_t incarnation, uint64_t joined, Instant now) {
  if (std::exchange(incarnation_, incarnation) != incarnation) OnProcessGone(joined, now);
}

// Gives a gap to the lanes that may miss something that the peer had, or has taken in since.
void ReceivingLink::TellMissing(uint64_t joined) {
  const uint64_t known = settled_ ? (debt_ ? debt_->known : joined) : 0;
  settled_ = true;
  debt_.reset();
  if (known < joined) TellUnknownLoss(known);
}

// ---- records

Status ReceivingLink::OnRecords(std::string_view bytes, Instant now) {
  if (Status status = frame_.Parse(bytes); !status.ok()) return status;
  trunk_bytes_.reset();
  return TakeFrame(now);
}

Status ReceivingLink::OnTrunkRecords(std::string_view bytes, Instant now) {
  if (Status status = frame_.Parse(bytes); !status.ok()) return status;
  if (frame_.goodbye()) return InvalidArgument("a peer sent its Goodbye by a trunk");
  if (frame_.first_sequence() > received_through_ + 1) {
    if (!core::Mutated(core::Mutant::kTrunkHoleIgnored)) return {};
    received_through_ = frame_.first_sequence() - 1;
  }
  if (acknowledged_through_ == received_through_) trunk_bytes_ = 0;
  if (trunk_bytes_) *trunk_bytes_ += bytes.size();
  return TakeFrame(now);
}

Status ReceivingLink::TakeFrame(Instant now) {
  if (debt_ && frame_.interest_version() >= debt_->version) OnRouting(now);
  // A frozen peer reads the interest that waited in its last connection before it sees that close.
  if (debt_ && debt_->missed && frame_.interest_version() > std::max(debt_->known, debt_->told)) {
    debt_->told = frame_.interest_version();
    TellUnknownLoss(debt_->known);
  }

  uint64_t sequence = frame_.first_sequence();
  if (sequence > received_through_ + 1) {
    return InvalidArgument(fmt::format("records {} to {} on a peer's link did not arrive",
                                       received_through_ + 1, sequence - 1));
  }
  broker_.node().cut.RaiseTo(frame_.cut());
  // What has come before is passed over.
  if (frame_.gap() && sequence++ > received_through_) {
    broker_.LoseFromPeer(*frame_.gap(), /*known_through=*/0, frame_.interest_version());
    ++received_through_;
  }
  Status status;
  // Of the first.
  Ref<const core::DeliveryTimer> timer = broker_.NextTimer();
  frame_.ForEachRecord([&](std::string_view record, const core::Position& position) {
    if (sequence++ <= received_through_) return true;
    status = Receive(record, position, std::exchange(timer, {}));
    return status.ok();
  });
  if (!status.ok() || !frame_.goodbye()) return status;

  if (debt_) OnRouting(now);
  settled_ = true;
  awaited_ = false;
  SetState(LinkState::kLeft, now);
  return {};
}

Status ReceivingLink::Receive(std::string_view bytes, const core::Position& position,
                              const Ref<const core::DeliveryTimer>& timer) {
  const uint64_t version = frame_.interest_version();
  const Ref<core::Record> record =
      core::Record::Copy(bytes, {.budget = &broker_.node().memory, .timer = timer.get()});
  if (!record) return InvalidArgument("a record from a peer is not a valid message");
  record->Place(position);
  broker_.ReceiveFromPeer(record, version, frame_.cut());
  if (core::Mutated(core::Mutant::kForwardedTwice)) {
    broker_.ReceiveFromPeer(record, version, frame_.cut());
  }
  ++received_through_;
  ++received_;
  return {};
}

void ReceivingLink::EndTurn() {
  if (connection_ == nullptr || acknowledged_through_ == received_through_) return;
  constexpr size_t kUnacknowledgedBytesMax = 64 << 10;
  if (trunk_bytes_ && *trunk_bytes_ < kUnacknowledgedBytesMax) return;
  acknowledged_through_ = received_through_;
  WriteRecordsAck(*connection_, received_through_);
}

// ---- this node's interest

void ReceivingLink::OnInterestSent(uint64_t through, Instant now) {
  interest_sent_ = std::max(interest_sent_, through);
  if (core::Mutated(core::Mutant::kInterestAckEarly)) acknowledged_ = interest_sent_;
  if (!owes_ack_since_) owes_ack_since_ = now;
}

Status ReceivingLink::OnInterestAck(uint64_t version, bool is_quiet, Instant now) {
  if (version > interest_sent_) {
    return InvalidArgument(
        fmt::format("a peer acknowledged version {} of this node's interest, but the latest is {}",
                    version, interest_sent_));
  }
  acknowledged_ = std::max(acknowledged_, version);
  // A sign of life, at least.
  owes_ack_since_ = now;
  if (version == interest_sent_) owes_ack_since_.reset();
  if (!debt_ || acknowledged_ < debt_->version) return {};
  // The news of a publish would have come before this frame.
  if (is_quiet && settled_) debt_->missed = false;
  OnRouting(now);
  return {};
}

bool ReceivingLink::overdue(Instant now) const {
  return owes_ack_since_ && now - *owes_ack_since_ >= options_.dead_after;
}

bool ReceivingLink::stuck(Instant now) const { return connection_ != nullptr && overdue(now); }

void ReceivingLink::FillStatus(PeerStatus& status, Instant now) const {
  status.receiving = state_;
  status.receiving_since = since_;
  status.received = received_;
  if (connection_ != nullptr) {
    status.packet_bytes = std::max<uint64_t>(status.packet_bytes, connection_->packet_bytes());
  } else if (state_ == LinkState::kDown && status.problem.empty() && !problem_.empty()) {
    status.problem = fmt::format("its connection to this node was lost: {}", problem_);
  }
  if (owes_ack_since_) status.interest_lag = now - *owes_ack_since_;
}

void ReceivingLink::SetState(LinkState state, Instant now) {
  state_ = state;
  since_ = now;
}

}  // namespace belfry::cluster
