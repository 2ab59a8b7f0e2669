// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/redis/upstream_publisher.h"

#include <array>
#include <chrono>
#include <functional>
#include <string>
#include <utility>

#include "broker/frontend/redis/request_writer.h"
#include "common/check.h"
#include "common/topic/channel.h"
#include "common/wire/message_view.h"

namespace belfry::frontend::redis {
namespace {

// Then messages wait in the session's lane, which is bounded.
constexpr size_t kOutputBytesMax = 1 << 20;

}  // namespace

UpstreamPublisher::UpstreamPublisher(core::Broker& broker, UpstreamServer& server,
                                     const UpstreamOpen& open)
    : server_(server), open_(open) {
  Connect(Duration(0));
  core::SessionOptions options;
  options.client_id = kUpstreamPrincipal;
  options.address = server.options().address;
  options.knows_hidden = true;
  ErrorCode refused = ErrorCode::kNone;
  session_ = broker.Open(*this, std::move(options), &refused);
  ended_ = session_ == nullptr || session_->Subscribe(1, {FilterKind::kChannelGlob, "*"},
                                                      core::OverflowPolicy::kDropOldest) == nullptr;
}

void UpstreamPublisher::Connect(Duration pause) {
  Disconnect();
  upstream_ = open_({.name = std::string(kRelayName)}, pause, *this);
  if (session_ != nullptr && !ended_) session_->Touch();
}

void UpstreamPublisher::Disconnect() {
  upstream_ = nullptr;
  scanner_ = {};
  silent_ticks_ = 0;
  server_.SetSending(false);
  if (unanswered_.empty()) return;
  server_.NoteUnsent("the connection was lost before their replies", unanswered_.size());
  for (const Fingerprint message : std::exchange(unanswered_, {})) CrossOff(message);
}

void UpstreamPublisher::Tick() {
  constexpr size_t kDeadAfterTicks = 15;
  if (unanswered_.empty() || server_.HasProblem()) {
    silent_ticks_ = 0;
  } else if (++silent_ticks_ == kDeadAfterTicks) {
    Connect(Duration(0));
  }
}

void UpstreamPublisher::Pause() {
  Disconnect();
  under_way_.clear();
}

void UpstreamPublisher::OnUpstreamLost(const UpstreamLoss& loss) {
  // Redis closes idle connections, too.
  Connect(loss.kind == UpstreamLoss::Kind::kBroken ? Duration(0) : std::chrono::seconds(1));
}

bool UpstreamPublisher::writable() const {
  return !ended_ && upstream_ != nullptr && upstream_->output().size() < kOutputBytesMax;
}

void UpstreamPublisher::SendDeliver(uint32_t, std::span<const core::Parcel> parcels) {
  for (const core::Parcel& parcel : parcels) {
    const std::optional<std::string_view> channel = ChannelOf(parcel.topic());
    if (!channel) continue;  // of a shard
    core::ForEachMessage(parcel, [&](std::string_view encoded) {
      wire::MessageView message;
      BELFRY_CHECK(wire::MessageView::Parse(encoded, &message));
      if (message.publisher == kUpstreamPrincipal) return;  // it comes from there
      const std::array<std::string_view, 3> request = {"PUBLISH", *channel, message.payload};
      AppendRequest(upstream_->output(), request);
      unanswered_.push_back(Of(*channel, message.payload));
      ++under_way_[unanswered_.back()];
    });
  }
  server_.SetSending(!unanswered_.empty());
  upstream_->Send();
}

void UpstreamPublisher::SendGap(uint32_t, const core::Gap& gap) {
  if (gap.from_upstream) return;
  const bool is_own = gap.cause != core::GapCause::kPeerLink;
  server_.NoteUnsent(is_own ? "slow.queue_bytes" : "they did not reach this node", gap.count);
}

void UpstreamPublisher::Close(ErrorCode) {
  session_->Retire();
  ended_ = true;
}

// ---- what comes back

UpstreamPublisher::Fingerprint UpstreamPublisher::Of(std::string_view channel,
                                                     std::string_view payload) {
  const std::hash<std::string_view> hash;
  return hash(channel) * 31 + hash(payload);
}

void UpstreamPublisher::CrossOff(Fingerprint message) {
  const auto found = under_way_.find(message);
  if (found != under_way_.end() && --found->second == 0) under_way_.erase(found);
}

bool UpstreamPublisher::TakeEcho(std::string_view channel, std::string_view payload) {
  const Fingerprint message = Of(channel, payload);
  if (!under_way_.contains(message)) return false;
  CrossOff(message);
  return true;
}

bool UpstreamPublisher::OnUpstreamBytes(std::string_view bytes) {
  while (!bytes.empty()) {
    size_t taken = 0;
    const ReplyScanner::Outcome outcome = scanner_.Scan(bytes, &taken);
    if (outcome == ReplyScanner::Outcome::kError) return false;
    bytes.remove_prefix(taken);
    if (outcome != ReplyScanner::Outcome::kReply || unanswered_.empty()) continue;
    // It was not published there, so it does not come back.
    if (scanner_.kind() == '-') {
      CrossOff(unanswered_.front());
      server_.NoteUnsent("redis.upstream refuses PUBLISH", 1);
    } else {
      server_.NoteSent();
    }
    unanswered_.pop_front();
  }
  silent_ticks_ = 0;
  server_.SetSending(!unanswered_.empty());
  return true;
}

}  // namespace belfry::frontend::redis
