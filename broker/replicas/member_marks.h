// SPDX-License-Identifier: Apache-2.0
//
// Whether members of the groups that keep copies remember what they have promised. Each says a mark
// that rises with its promises (StoredRaftLog::mark). One whose process began no further than
// the greatest mark that was heard of it has an old copy of its disk: its messages do not count.
//
// Threads: Confined to its owner.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/membership.h"
#include "broker/observability/logging.h"

namespace belfry::replicas {

class MemberMarks {
 public:
  explicit MemberMarks(observability::Log& log) : log_(log) {}

  // What text() was before this process began.
  void Load(const std::string& text);
  std::string text() const;
  // Whether it is another one since the last call.
  bool TakeChanged() { return std::exchange(changed_, false); }
  // False: that member has forgotten something since it was met last.
  bool Meet(const cluster::Member& node);
  // How many have, and are to hear of it.
  size_t forgetful() const { return forgetful_.size(); }
  void FillService(peer::v1::Service& service) const;

 private:
  struct Mark {
    // cluster::Member::incarnation
    uint64_t life = 0;
    uint64_t mark = 0;
    bool operator==(const Mark&) const = default;
  };

  observability::Log& log_;
  std::map<uint64_t, Mark> marks_;
  std::set<uint64_t> forgetful_;
  bool changed_ = false;
};

}  // namespace belfry::replicas
