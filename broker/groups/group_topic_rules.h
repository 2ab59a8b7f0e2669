// SPDX-License-Identifier: Apache-2.0
//
// Checks and creates the topic settings that consumer groups need for belfry.group.> and
// belfry.dead.>. Unless the operator has set them, the first group does, as `belfry topic set`
// would. A node that never has a group therefore stores nothing for groups.
//
// Threads: Thread-safe. Ownership: the catalog outlives this object.
#pragma once

#include <functional>
#include <string_view>
#include <utility>

#include "belfry/v1/groups.pb.h"
#include "broker/store/settings/topic_catalog.h"
#include "common/status.h"

namespace belfry::groups {

// Returns true if the request creates its group when the group does not exist.
inline bool MayCreate(const v1::GroupRequest& request) {
  return !request.filter().empty() && request.kind() != v1::GroupRequest::KIND_LEAVE &&
         request.kind() != v1::GroupRequest::KIND_ACKNOWLEDGE && !request.has_list_pending();
}

class GroupTopicRules {
 public:
  struct Sources {
    store::TopicCatalog* topics = nullptr;
    // Changes a topic's settings on all nodes. Null if this node's settings are local.
    std::function<void(const v1::SetTopicRequest&,
                       std::function<void(StatusOr<store::TopicRules::Answer>)>)>
        set_topic;
    std::function<bool()> has_peers;
  };

  explicit GroupTopicRules(Sources sources) : sources_(std::move(sources)) {}

  // Each returns true if the settings allow storing that data: group state, or dead letters.
  bool keeps_state() const;
  bool keeps_dead_letters() const;
  // Creates the missing settings. `done` may run on any thread.
  void Complete(const std::function<void(Status)>& done) const;

  // Like keeps_state and Complete, for any of the broker's topics that hold key-value entries:
  // KeepsValues checks the settings for the topics under `prefix`, and KeepValues creates them.
  bool KeepsValues(std::string_view prefix) const;
  void KeepValues(std::string_view prefix, const std::function<void(Status)>& done) const;

  bool HasReplay(std::string_view topic) const;
  // Returns true if no topic that matches `filter` has replay.
  bool IsLive(std::string_view filter) const;

 private:
  void Set(const v1::SetTopicRequest& request, const std::function<void(Status)>& done) const;

  const Sources sources_;
};

}  // namespace belfry::groups
