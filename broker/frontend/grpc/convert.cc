// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/convert.h"

#include <fmt/format.h>

#include <algorithm>

namespace belfry::frontend::grpc {
namespace {

StatusCode StatusCodeOf(ErrorCode reason) {
  switch (reason) {
    case ErrorCode::kShuttingDown:
    case ErrorCode::kHeartbeatTimeout:
    case ErrorCode::kKicked:
    case ErrorCode::kNodeJoining:
    case ErrorCode::kNodeDrained:
    case ErrorCode::kStoreOffline:
    case ErrorCode::kOwnerAway:
    case ErrorCode::kGroupUnavailable:
      return StatusCode::kUnavailable;
    case ErrorCode::kVersionMismatch:
    case ErrorCode::kStaleIncarnation:
    case ErrorCode::kNoReplay:
    case ErrorCode::kLogNotServed:
    case ErrorCode::kNoKeys:
      return StatusCode::kFailedPrecondition;
    case ErrorCode::kHelloTimeout:
      return StatusCode::kDeadlineExceeded;
    case ErrorCode::kUnauthenticated:
    case ErrorCode::kLoginEnded:
      return StatusCode::kUnauthenticated;
    case ErrorCode::kPermissionDenied:
      return StatusCode::kPermissionDenied;
    case ErrorCode::kTakenOver:
    case ErrorCode::kSessionMoved:
      return StatusCode::kAborted;
    case ErrorCode::kTooManySubscriptions:
    case ErrorCode::kNodeMemory:
    case ErrorCode::kSlowSubscriber:
    case ErrorCode::kStoreFull:
    case ErrorCode::kStoreBusy:
    case ErrorCode::kRateLimited:
      return StatusCode::kResourceExhausted;
    case ErrorCode::kStoreDamaged:
      return StatusCode::kDataLoss;
    case ErrorCode::kBadPosition:
      return StatusCode::kOutOfRange;
    default:
      return StatusCode::kInvalidArgument;
  }
}

}  // namespace

void ToProto(ErrorCode code, v1::Error* out) {
  const std::string_view text = ErrorCodeText(code);
  out->set_code(static_cast<uint32_t>(code));
  out->set_text(text.data(), text.size());
  out->set_retryable(IsRetryable(code));
}

void ToProto(const core::SubscribeResult& result, v1::SubscribeResult* out) {
  out->set_id(result.id);
  out->set_verdict(static_cast<v1::Verdict>(result.verdict));
  out->set_lane(result.lane);
  if (result.error != ErrorCode::kNone) ToProto(result.error, out->mutable_error());
  if (result.error == ErrorCode::kPermissionDenied) {
    out->mutable_error()->set_text(
        "the user may not subscribe to every topic that the filter matches, or may not read its "
        "history; belfry whoami shows the rules");
  }
  out->set_live_too(result.live_too);
  out->set_nothing_left_out(result.nothing_left_out);
  out->set_topics_with_values(result.topics_with_values);
  for (const core::StorePosition& position : result.as_of) {
    v1::StorePosition* entry = out->add_as_of();
    entry->set_store(position.store);
    entry->set_sequence(position.sequence);
  }
}

void ToProto(const core::Position& position, v1::Position* out) {
  out->set_epoch(position.epoch);
  out->set_offset(position.offset);
}

void ToProto(uint32_t lane, const core::TopicAttached& attached, v1::TopicAttached* out) {
  out->set_lane(lane);
  if (attached.caught_up) return out->set_caught_up(true);
  if (attached.checkpoint != nullptr) {
    v1::Checkpoint& checkpoint = *out->mutable_checkpoint();
    for (const core::StorePosition& position : attached.checkpoint->as_of) {
      v1::StorePosition& told = *checkpoint.add_as_of();
      told.set_store(position.store);
      told.set_sequence(position.sequence);
    }
    for (const std::string& topic : attached.checkpoint->forgotten) checkpoint.add_forgotten(topic);
    return;
  }
  out->set_topic(attached.topic);
  if (attached.next.epoch != 0) ToProto(attached.next, out->mutable_next());
  out->set_floor(attached.floor);
  out->set_head(attached.head);
  out->set_passed(attached.passed);
  out->set_values_sent(attached.values_sent);
  out->set_verdict(static_cast<v1::Verdict>(attached.verdict));
}

void ToProto(uint32_t lane, const core::Gap& gap, v1::Gap* out) {
  out->set_lane(lane);
  out->set_cause(static_cast<v1::GapCause>(gap.cause));
  out->set_count(gap.count);
  out->set_count_known(gap.count_known);
  for (const core::TopicGap& topic : gap.topics) {
    v1::TopicGap* entry = out->add_topics();
    entry->set_topic(topic.topic);
    entry->set_count(topic.count);
    entry->set_epoch(topic.epoch);
    entry->set_from_offset(topic.from);
    entry->set_to_offset(topic.to);
  }
}

void ToProto(const core::PublishOutcome& outcome, v1::PublishOutcome* out) {
  out->set_sequence(outcome.sequence);
  if (outcome.count > 1) out->set_count(outcome.count);
  if (outcome.position.epoch != 0) ToProto(outcome.position, out->mutable_position());
  if (outcome.ok()) {
    out->set_outcome(v1::OUTCOME_OK);
    out->set_achieved(outcome.replicated ? v1::ACK_LEVEL_REPLICATED
                      : outcome.stored   ? v1::ACK_LEVEL_STORED
                                         : v1::ACK_LEVEL_ACCEPTED);
    if (outcome.sum) out->set_sum(*outcome.sum);
    out->set_idempotent(outcome.idempotency != core::Idempotency::kNone);
    out->set_duplicate(outcome.idempotency == core::Idempotency::kDuplicate);
    out->set_subscribers(outcome.subscribers);
    out->set_nodes(outcome.nodes);
  } else {
    out->set_outcome(outcome.unknown ? v1::OUTCOME_UNKNOWN : v1::OUTCOME_FAILED);
    ToProto(outcome.error, out->mutable_error());
  }
}

core::OverflowPolicy FromProto(v1::OverflowPolicy policy) {
  // Not a plain cast: 256 would become DROP_OLDEST.
  return v1::OverflowPolicy_IsValid(policy) ? static_cast<core::OverflowPolicy>(policy)
                                            : core::OverflowPolicy::kUnknown;
}

FilterView FromProto(const v1::Filter& filter) {
  switch (filter.kind()) {
    case v1::FILTER_KIND_LITERAL:
      return {FilterKind::kLiteral, filter.text()};
    case v1::FILTER_KIND_WILDCARD:
      return {FilterKind::kWildcard, filter.text()};
    case v1::FILTER_KIND_GLOB:
      return {FilterKind::kGlob, filter.text()};
    default:
      return {};
  }
}

std::optional<core::ReplayStart> FromProto(const v1::Start& start, const core::Broker& broker) {
  using At = core::ReplayStart::At;
  core::ReplayStart out;
  out.skip_damaged = start.skip_damaged();
  out.wants_caught_up = start.caught_up();
  out.checkpoints = start.checkpoints();
  switch (start.at_case()) {
    case v1::Start::kNow:
      out.at = At::kNow;
      return out;
    case v1::Start::kEarliest:
      out.at = At::kEarliest;
      return out;
    case v1::Start::kState:
      out.at = At::kState;
      out.values = true;
      return out;
    case v1::Start::kLastN:
      out.at = At::kLastN;
      out.value = start.last_n();
      return out;
    case v1::Start::kLastMatching:
      out.at = At::kLastMatching;
      out.value = start.last_matching();
      return out;
    case v1::Start::kOffset:
      out.at = At::kOffset;
      out.value = start.offset();
      return out;
    case v1::Start::kTimeUnixUs:
      out.at = At::kTime;
      out.value =
          static_cast<uint64_t>(start.age_us() == 0 ? std::max<int64_t>(start.time_unix_us(), 0)
                                                    : broker.UnixMicrosAgo(start.age_us()));
      return out;
    case v1::Start::kResume:
      out.at = At::kResume;
      out.others_from_earliest = start.resume().others_from_earliest();
      out.values = start.resume().state();
      for (const v1::TopicPosition& topic : start.resume().topics()) {
        out.topics.push_back(
            {topic.topic(), {topic.next().epoch(), topic.next().offset()}, topic.values_end()});
      }
      for (const v1::StorePosition& position : start.resume().others_after()) {
        out.others_after.push_back({position.store(), position.sequence()});
      }
      return out;
    case v1::Start::AT_NOT_SET:
      return std::nullopt;
  }
  return std::nullopt;
}

Status ToStatus(ErrorCode reason) {
  return MakeStatus(StatusCodeOf(reason),
                    fmt::format("{}: {}", ErrorCodeName(reason), ErrorCodeText(reason)));
}

}  // namespace belfry::frontend::grpc
