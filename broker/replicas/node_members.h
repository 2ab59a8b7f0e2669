// SPDX-License-Identifier: Apache-2.0
//
// Maps node ids to Raft member ids. A member id belongs to a replica directory, so a node with a
// new disk becomes a new member, and a node that changes its node.id remains the same member.
//
// Threads: a value.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace belfry::replicas {

class NodeMembers {
 public:
  // Records that the node is now this member. Another node that had the member counts as renamed.
  void Meet(const std::string& node_id, uint64_t member);
  // Records a past assignment, without overriding what is already known.
  void Remember(const std::string& node_id, uint64_t member);

  // Returns the member ids by node id.
  const std::map<std::string, uint64_t>& all() const { return members_; }
  // Returns an empty string if no node is this member.
  std::string NodeOf(uint64_t member) const;
  // Returns the node.id that now uses this node's directory. Empty if the node was not renamed.
  std::string NewNameOf(const std::string& node_id) const;

 private:
  std::map<std::string, uint64_t> members_;
  // The member ids of renamed nodes, by former node id.
  std::map<std::string, uint64_t> renamed_;
};

}  // namespace belfry::replicas
