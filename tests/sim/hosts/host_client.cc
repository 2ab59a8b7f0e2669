// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/hosts/host_client.h"

#include <fmt/format.h>

#include <utility>

#include "common/check.h"

namespace belfry::sim {
namespace {

// Each policy has a lane of its own.
constexpr auto kLiveOnLogs = core::OverflowPolicy::kDropNewest;
constexpr auto kLiveOnly = core::OverflowPolicy::kConflate;

}  // namespace

HostClient::HostClient(core::Broker& broker, std::string name, MessageTruth& truth, Kind kind)
    : broker_(broker),
      name_(std::move(name)),
      kind_(kind),
      truth_(truth),
      session_(broker.session_host(), *this, {}) {
  if (kind == Kind::kPlain) {
    session_.Subscribe(1, {FilterKind::kWildcard, "log.>"}, core::OverflowPolicy::kDropOldest);
    return;
  }
  BELFRY_CHECK(session_.TakeProducer(name_));
  session_.SubscribeReplay(1, {FilterKind::kWildcard, "log.>"}, core::OverflowPolicy::kDropOldest,
                           {.at = core::ReplayStart::At::kEarliest});
  session_.Subscribe(2, {FilterKind::kWildcard, "log.>"}, kLiveOnLogs);
  session_.Subscribe(3, {FilterKind::kWildcard, "live.>"}, kLiveOnly);
}

void HostClient::Fail(std::string_view what) {
  truth_.Fail(fmt::format("client {} {}", name_, what));
}

std::string HostClient::Lacks() const {
  if (open_.empty()) return kind_ == Kind::kPlain ? "" : truth_.Lacks(read_);
  return fmt::format("the outcome of message {} {}", name_, *open_.begin());
}

// ---- as a publisher

void HostClient::Publish(const std::string& topic, size_t messages) {
  for (; messages > 0; --messages) {
    const std::string payload = MessageTruth::Id{name_, ++last_}.Text();
    open_.insert(last_);
    wire::PublishView publish;
    publish.topic = topic;
    publish.payload = payload;
    publish.want_outcome = true;
    session_.Publish(publish, last_);
  }
  session_.EndPublishBatch(abandoned_through_);
}

void HostClient::SendGap(uint32_t lane, const core::Gap& gap) {
  if (lane == static_cast<uint32_t>(kLiveOnLogs)) {
    if (gap.topics.empty()) live_next_.clear();
    for (const core::TopicGap& lost : gap.topics) live_next_.erase(lost.topic);
    return;
  }
  if (lane == static_cast<uint32_t>(kLiveOnly)) {
    const bool knows_settings =
        broker_.node().IsInformed(broker_.clock()) &&
        broker_.node().replay->PlacementOf({FilterKind::kWildcard, "live.>"}).decided;
    if (gap.of_replicated_topics && knows_settings) Fail("gets a new leader's gap on live topics");
    return;
  }
  Fail(fmt::format("gets a gap of cause {} in {} topics", static_cast<int>(gap.cause),
                   gap.topics.size()));
}

void HostClient::SendPublishResults(const core::PublishResults& results) {
  for (const core::PublishOutcome& run : results.outcomes) {
    for (uint64_t sequence = run.sequence; sequence < run.sequence + run.count; ++sequence) {
      if (open_.erase(sequence) == 0) Fail(fmt::format("gets a second outcome for {}", sequence));
      if (run.ok()) {
        truth_.NoteAcknowledged({name_, sequence}, run.replicated);
        continue;
      }
      error_ = run.error;
      if (run.unknown) abandoned_through_ = std::max(abandoned_through_, sequence);
      if (!run.unknown) truth_.NoteFailed({name_, sequence});
    }
  }
}

// ---- as a reader

void HostClient::SendSubscribeResults(std::span<const core::SubscribeResult> results) {
  for (const core::SubscribeResult& result : results) {
    if (result.error != ErrorCode::kNone) Fail("cannot subscribe");
  }
}

void HostClient::SendAttached(uint32_t, const core::TopicAttached& attached) {
  if (attached.verdict == core::Verdict::kGapped || attached.verdict == core::Verdict::kReset) {
    Fail(fmt::format("cannot go on in {}", attached.topic));
  }
}

void HostClient::ReadLive(const core::Record& record) {
  const core::Offset offset = record.position().offset;
  core::Offset& next = live_next_.try_emplace(std::string(record.topic()), offset).first->second;
  if (std::exchange(next, offset + 1) == offset) return;
  Fail(fmt::format("gets offset {} of {} live, with no gap before it", offset, record.topic()));
}

void HostClient::SendDeliver(uint32_t lane, std::span<const core::Parcel> parcels) {
  core::ForEachRecord(parcels, [&](const core::Record& record) {
    if (record.topic() == kLiveTopic) return;
    if (lane == static_cast<uint32_t>(kLiveOnLogs)) return ReadLive(record);
    Read(record.bytes(), record.position().offset);
  });
}

void HostClient::SendChunk(uint32_t, const Ref<const core::RecordBatch>& chunk) {
  core::Offset offset = chunk->base();
  core::ForEachFramedRecord(chunk->bytes(), [&](std::string_view record) {
    Read(record, offset++);
    return true;
  });
}

void HostClient::Read(std::string_view record, core::Offset offset) {
  if (kind_ == Kind::kPlain) return;
  wire::MessageView message;
  BELFRY_CHECK(wire::MessageView::Parse(record, &message));
  const std::string topic(message.topic);
  if (const core::Offset next = read_[topic]++; offset != next) {
    return Fail(fmt::format("gets offset {} of {} in place of {}", offset, topic, next));
  }
  truth_.NoteRead(topic, offset, MessageTruth::Id::Parse(message.payload));
}

}  // namespace belfry::sim
