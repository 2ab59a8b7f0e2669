// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/member_tracker.h"

#include <string_view>
#include <utility>

namespace belfry::replicas {
namespace {

constexpr std::string_view kMarksNote = "marks";

bool IsConnectedMember(const cluster::Member& node) {
  return node.service.replica_id() != 0 && node.connected() && !node.left;
}

}  // namespace

void MemberTracker::Load(RaftHost& groups) { marks_.Load(groups.Note(kMarksNote)); }

void MemberTracker::Reconcile(const cluster::Membership& membership, RaftHost& groups) {
  MembersByNode connected = {{membership.options().node_id, groups.self()}};
  trusted_.clear();
  for (const auto& [node_id, node] : membership.members()) {
    if (!IsConnectedMember(node)) continue;
    for (const peer::v1::ReplicaMark& seen : node.service.remembers()) {
      if (seen.replica_id() == groups.self() && seen.mark() >= groups.began()) groups.Outdate();
    }
    if (!marks_.Meet(node)) continue;
    const MemberId member = node.service.replica_id();
    trusted_.insert(member);
    if (!node.dialled) continue;
    Meet(node_id, member);
    if (node.service.replicas_outdated()) continue;
    connected.emplace(node_id, member);
    MemberId& last = last_seen_.try_emplace(node_id, member).first->second;
    if (std::exchange(last, member) != member) {
      log_.Info("a node has rejoined with different replicas and is catching up",
                {{"node", node_id}});
    }
  }
  if (marks_.TakeChanged()) groups.KeepNote(std::string(kMarksNote), marks_.text());
  if (connected == connected_) return;
  connected_ = connected;
  groups.Meet(std::move(connected));
}

void MemberTracker::Observe(const cluster::Membership& membership) {
  for (const auto& [node_id, node] : membership.members()) {
    if (IsConnectedMember(node)) Meet(node_id, node.service.replica_id());
  }
}

void MemberTracker::Meet(const std::string& node_id, MemberId member) {
  const MutexLock lock(mutex_);
  nodes_.Meet(node_id, member);
}

void MemberTracker::Remember(const MembersByNode& members) {
  const MutexLock lock(mutex_);
  for (const auto& [node_id, member] : members) nodes_.Remember(node_id, member);
}

MembersByNode MemberTracker::all() const {
  const MutexLock lock(mutex_);
  return nodes_.all();
}

std::string MemberTracker::NodeOf(MemberId member) const {
  const MutexLock lock(mutex_);
  return nodes_.NodeOf(member);
}

std::string MemberTracker::NewNameOf(const std::string& node_id) const {
  const MutexLock lock(mutex_);
  return nodes_.NewNameOf(node_id);
}

}  // namespace belfry::replicas
