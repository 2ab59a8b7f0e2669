// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/roster.h"

#include <fmt/format.h>

#include <utility>

#include "broker/frontend/pusher/channel.h"
#include "broker/frontend/pusher/event.h"
#include "broker/frontend/pusher/json.h"

namespace belfry::frontend::pusher {

std::shared_ptr<Roster> Roster::Of(All& all, core::Broker& broker, const std::string& topic) {
  if (const auto known = all.find(topic); known != all.end()) return known->second.lock();
  auto roster = std::make_shared<Roster>(all, broker, topic);
  all.emplace(topic, roster);
  return roster;
}

Roster::Roster(All& all, core::Broker& broker, std::string topic)
    : all_(all), topic_(std::move(topic)), mirror_(broker, {FilterKind::kLiteral, topic_}, *this) {}

Roster::~Roster() { Withdraw(); }

void Roster::Withdraw() {
  if (std::exchange(is_listed_, false)) all_.erase(topic_);
}

bool Roster::Has(const core::Position& change) const {
  const core::Position& through = mirror_.through();
  return mirror_.complete() && through.epoch == change.epoch && through.offset > change.offset;
}

bool Roster::IsHolder(std::string_view user_id, std::string_view holder) const {
  const MemberMirror::Members& members = mirror_.Of(topic_);
  const auto member = members.find(user_id);
  return member != members.end() && member->second.holders.find(holder) != std::string::npos;
}

std::string Roster::Json() const {
  const MemberMirror::Members& members = mirror_.Of(topic_);
  std::string ids;
  std::string hash;
  for (const auto& [user_id, member] : members) {
    const std::string id = (ids.empty() ? "" : ",") + Quote(user_id);
    ids += id;
    hash.append(id).append(":").append(member.user_info);
  }
  return fmt::format(R"({{"presence":{{"ids":[{}],"hash":{{{}}},"count":{}}}}})", ids, hash,
                     members.size());
}

void Roster::OnMemberAdded(std::string_view /*topic*/, std::string_view user_id,
                           const MemberMirror::Member& member) {
  Tell("pusher_internal:member_added",
       fmt::format(R"({{"user_id":{},"user_info":{}}})", Quote(user_id), member.user_info));
}

void Roster::OnMemberRemoved(std::string_view /*topic*/, std::string_view user_id) {
  Tell("pusher_internal:member_removed", fmt::format(R"({{"user_id":{}}})", Quote(user_id)));
}

void Roster::Tell(std::string_view event, std::string_view data) {
  const std::string frame = SystemFrame(event, PartsOf(topic_)->rest, data);
  for (Occupant* const occupant : occupants_) occupant->OnMemberFrame(frame);
}

void Roster::OnMirrorChanged() {
  for (Occupant* const occupant : occupants_) occupant->OnRosterChanged();
}

void Roster::OnMirrorFailed(ErrorCode error) {
  Withdraw();
  for (Occupant* const occupant : occupants_) occupant->OnRosterFailed(error);
}

}  // namespace belfry::frontend::pusher
