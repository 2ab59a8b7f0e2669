// SPDX-License-Identifier: Apache-2.0
//
// Tracks the cluster's nodes as Raft members: which member each node is, which members are
// connected, and whose Raft messages are trusted. The rules are in node_members.h and
// stale_disk_detector.h.
//
// Threads: Confined to reactor 0, except where noted.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/membership.h"
#include "broker/observability/logging.h"
#include "broker/replicas/disk/raft_host.h"
#include "broker/replicas/node_members.h"
#include "broker/replicas/stale_disk_detector.h"
#include "common/mutex.h"

namespace belfry::replicas {

using MembersByNode = std::map<std::string, MemberId>;

class MemberTracker {
 public:
  explicit MemberTracker(observability::Log& log) : log_(log), marks_(log) {}

  // Reads the marks that this node stored before its restart.
  void Load(RaftHost& groups);
  // Reports the connected members to `groups`, and stores their marks there.
  void Reconcile(const cluster::Membership& membership, RaftHost& groups);
  // Replaces Reconcile on a node without replicas: only records which member each node is.
  void Observe(const cluster::Membership& membership);
  // Returns true if the member is connected and its disk is not stale.
  bool Trusts(MemberId member) const { return trusted_.contains(member); }
  const StaleDiskDetector& marks() const { return marks_; }

  // The remaining public methods are Thread-safe; see NodeMembers.
  void Meet(const std::string& node_id, MemberId member);
  void Remember(const MembersByNode& members);
  MembersByNode all() const;
  std::string NodeOf(MemberId member) const;
  std::string NewNameOf(const std::string& node_id) const;

 private:
  observability::Log& log_;
  StaleDiskDetector marks_;
  std::set<MemberId> trusted_;
  // The connected members, as last reported to RaftHost::Meet.
  MembersByNode connected_;
  // The member that each node was when it was last connected.
  MembersByNode last_seen_;
  mutable Mutex mutex_;
  NodeMembers nodes_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::replicas
