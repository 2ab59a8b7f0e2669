// SPDX-License-Identifier: Apache-2.0
//
// Groups need settings for belfry.group.> and belfry.dead.>. Unless the operator has made them, the
// first group does, as `belfry topic set` would. So a node that never has a group stores nothing.
//
// Threads: Thread-safe. Ownership: the catalog outlives it.
#pragma once

#include <functional>
#include <string_view>
#include <utility>

#include "belfry/v1/groups.pb.h"
#include "broker/store/topic_catalog.h"
#include "common/status.h"

namespace belfry::groups {

inline bool MayCreate(const v1::GroupRequest& request) {
  return !request.filter().empty() && request.kind() != v1::GroupRequest::KIND_LEAVE &&
         request.kind() != v1::GroupRequest::KIND_ACKNOWLEDGE;
}

class GroupTopicRules {
 public:
  struct Sources {
    store::TopicCatalog* topics = nullptr;
    // Changes a topic's settings on all nodes. None: this node has settings of its own.
    std::function<void(const v1::SetTopicRequest&,
                       std::function<void(StatusOr<store::TopicRules::Answer>)>)>
        set_topic;
    std::function<bool()> has_peers;
  };

  explicit GroupTopicRules(Sources sources) : sources_(std::move(sources)) {}

  // The state of groups can be stored.
  bool keeps_state() const;
  bool keeps_dead_letters() const;
  // Sets what is missing. `done` is called on any thread.
  void Complete(const std::function<void(Status)>& done) const;

  // The same for other state of the broker: key-value entries in the topics with this prefix.
  bool KeepsValues(std::string_view prefix) const;
  void KeepValues(std::string_view prefix, const std::function<void(Status)>& done) const;

  bool HasReplay(std::string_view topic) const;
  // No topic that matches has replay.
  bool IsLive(std::string_view filter) const;

 private:
  void Set(const v1::SetTopicRequest& request, const std::function<void(Status)>& done) const;

  const Sources sources_;
};

}  // namespace belfry::groups
