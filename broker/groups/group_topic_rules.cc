// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/group_topic_rules.h"

#include <algorithm>
#include <string>

#include "broker/api/topic_settings.h"
#include "common/topic/group_topics.h"

namespace belfry::groups {
namespace {

v1::SetTopicRequest OnDisk(std::string_view prefix) {
  v1::SetTopicRequest request;
  request.set_topic(std::string(prefix) + ">");
  request.set_wildcard(true);
  request.mutable_settings()->set_replay("disk");
  request.mutable_settings()->set_durability("sync");
  request.mutable_settings()->set_keys(0);
  request.mutable_settings()->set_retain_age_ms(0);
  request.mutable_settings()->set_retain_messages(0);
  request.mutable_settings()->set_retain_bytes(0);
  return request;
}

}  // namespace

bool GroupTopicRules::keeps_state() const { return KeepsValues(kGroupStatePrefix); }

bool GroupTopicRules::KeepsValues(std::string_view prefix) const {
  // A rule for ">" was not written with the broker's own topics in mind.
  std::string filter;
  return sources_.topics->rules()->For(std::string(prefix) + "any", &filter).settings.keys != 0 &&
         IsOwnTopic(filter);
}

void GroupTopicRules::KeepValues(std::string_view prefix,
                                 const std::function<void(Status)>& done) const {
  v1::SetTopicRequest state = OnDisk(prefix);
  state.mutable_settings()->set_keys(kKeysMax);
  // Only the key-value entries matter, and retention does not remove them.
  state.mutable_settings()->set_retain_bytes(1 << 20);
  Set(state, done);
}

bool GroupTopicRules::keeps_dead_letters() const {
  return HasReplay(std::string(kDeadLetterPrefix) + "any");
}

bool GroupTopicRules::HasReplay(std::string_view topic) const {
  return sources_.topics->rules()->ReplayOf(topic) != ReplayKind::kNone;
}

bool GroupTopicRules::IsLive(std::string_view filter) const {
  const auto rules = sources_.topics->rules();
  const FilterView topics{FilterKind::kWildcard, filter};
  return rules->ReplayOfAll(topics) == ReplayKind::kNone &&
         !rules->AnyTopic(topics, [](const TopicSettings& settings) {
           return settings.replay != ReplayKind::kNone;
         });
}

void GroupTopicRules::Complete(const std::function<void(Status)>& done) const {
  const auto set_state = [this, done](const Status& before) {
    if (!before.ok() || keeps_state()) return done(before);
    KeepValues(kGroupStatePrefix, done);
  };
  // Dead letters that are already stored under a user's wildcard rule stay under that rule.
  std::string filter;
  sources_.topics->rules()->For(std::string(kDeadLetterPrefix) + "any", &filter);
  if (keeps_dead_letters() && (keeps_state() || IsOwnTopic(filter))) return set_state(Status());
  Set(OnDisk(kDeadLetterPrefix), set_state);
}

void GroupTopicRules::Set(const v1::SetTopicRequest& request,
                          const std::function<void(Status)>& done) const {
  const auto answer = [done](const StatusOr<store::TopicRules::Answer>& set) {
    done(set.status());
  };
  if (sources_.set_topic) return sources_.set_topic(request, answer);
  if (sources_.has_peers()) {
    return done(FailedPrecondition(
        "this node is in a cluster but has no cluster.seeds; set it as on the other nodes"));
  }
  sources_.topics->Change(*api::ChangeOf(request), answer);
}

}  // namespace belfry::groups
