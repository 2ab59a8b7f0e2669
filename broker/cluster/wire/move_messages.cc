// SPDX-License-Identifier: Apache-2.0
#include "broker/cluster/wire/move_messages.h"

#include "common/topic/topic.h"

namespace belfry::cluster {
namespace {

void ToProto(const core::MoveId& id, peer::v1::MoveId& out) {
  out.set_key(id.key);
  out.set_internal(id.internal);
  out.set_cut(id.cut);
}

core::MoveId FromProto(const peer::v1::MoveId& id) { return {id.key(), id.internal(), id.cut()}; }

}  // namespace

peer::v1::SessionImage ToProto(const core::SessionImage& image) {
  peer::v1::SessionImage out;
  ToProto(image.id, *out.mutable_id());
  out.set_principal(image.principal);
  out.set_client_id(image.client_id);
  out.set_incarnation(image.incarnation);
  if (image.identity) {
    out.mutable_identity()->set_user(image.identity->user);
    out.mutable_identity()->set_issuer(image.identity->issuer);
    out.mutable_identity()->set_certificate(image.identity->certificate);
  }
  for (const core::SessionImage::Subscription& each : image.subscriptions) {
    peer::v1::SessionImage::Subscription& subscription = *out.add_subscriptions();
    subscription.set_id(each.id);
    subscription.set_kind(static_cast<uint32_t>(each.filter.kind));
    subscription.set_text(each.filter.text);
    subscription.set_policy(static_cast<uint32_t>(each.policy));
    subscription.set_is_replay(each.is_replay);
  }
  out.set_owed_lanes(image.owed_gaps.lanes);
  out.mutable_late()->Add(image.owed_gaps.late.begin(), image.owed_gaps.late.end());
  return out;
}

std::optional<core::SessionImage> FromProto(const peer::v1::SessionImage& image) {
  core::SessionImage out{.id = FromProto(image.id()),
                         .principal = image.principal(),
                         .client_id = image.client_id(),
                         .incarnation = image.incarnation()};
  if (image.has_identity()) {
    const peer::v1::SessionImage::Identity& names = image.identity();
    out.identity = {
        .user = names.user(), .issuer = names.issuer(), .certificate = names.certificate()};
  }
  for (const peer::v1::SessionImage::Subscription& each : image.subscriptions()) {
    if (each.kind() > static_cast<uint32_t>(kLastFilterKind)) return std::nullopt;
    const FilterView filter{static_cast<FilterKind>(each.kind()), each.text()};
    // A literal may name a hidden topic, which ValidateFilter would reject.
    const bool is_valid = filter.kind == FilterKind::kLiteral
                              ? !filter.text.empty() && filter.text.size() <= kTopicBytesMax
                              : ValidateFilter(filter, kTopicBytesMax).ok();
    if (!is_valid || each.policy() >= core::kOverflowPolicies) return std::nullopt;
    out.subscriptions.push_back({each.id(), Filter(filter),
                                 static_cast<core::OverflowPolicy>(each.policy()),
                                 each.is_replay()});
  }
  out.owed_gaps.lanes = image.owed_lanes();
  out.owed_gaps.late.insert(image.late().begin(), image.late().end());
  return out;
}

peer::v1::EndedMove ToProto(const core::EndedMove& move) {
  peer::v1::EndedMove out;
  ToProto(move.id, *out.mutable_id());
  out.set_result(static_cast<uint32_t>(move.result));
  out.set_frames(move.frames);
  out.mutable_unsubscribed()->Add(move.unsubscribed.begin(), move.unsubscribed.end());
  out.set_cargo(move.cargo);
  return out;
}

core::EndedMove FromProto(const peer::v1::EndedMove& move) {
  // A newer release may send results that this one does not know.
  const bool is_known = move.result() <= static_cast<uint32_t>(core::MoveResult::kCancelled);
  return {
      .id = FromProto(move.id()),
      .result = is_known ? static_cast<core::MoveResult>(move.result()) : core::MoveResult::kLoss,
      .frames = move.frames(),
      .unsubscribed = {move.unsubscribed().begin(), move.unsubscribed().end()},
      .cargo = move.cargo()};
}

}  // namespace belfry::cluster
