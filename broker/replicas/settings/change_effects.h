// SPDX-License-Identifier: Apache-2.0
//
// What a change of the shared settings does, which decides whose answers it needs.
//
// Threads: functions without state.
#pragma once

#include <bitset>
#include <cstddef>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "belfry/v1/admin.pb.h"
#include "broker/replicas/remote/shard_map.h"
#include "broker/replicas/settings/settings_exchange.h"
#include "broker/store/topic_change.h"

namespace belfry::replicas {

StatusOr<store::TopicChange> ChangeIn(const peer::v1::LookSettings& what);
inline FilterView TopicsOf(const v1::SetTopicRequest& request) {
  return request.wildcard() ? RuleFilter::Of(request.topic()).widest()
                            : FilterView{FilterKind::kLiteral, request.topic()};
}
// The rules with the change in them.
StatusOr<store::TopicRules> Changed(const store::TopicRules& rules,
                                    const peer::v1::LookSettings& what);

// Whether the change moves logs to or from groups of nodes, or needs groups that there may not be.
bool MovesLogs(const SettingsExchange& settings, const store::TopicRules& before,
               const peer::v1::LookSettings& what);
// Whether it says how many copies topics have, or where they are kept.
bool SaysCopies(const v1::SetTopicRequest& request);
// Whether it makes or ends logs, so that a node which does not know of it loses messages.
bool ChangesReplay(const store::TopicRules& before, const peer::v1::LookSettings& what);
bool ChangesReplay(const std::vector<store::FilterSettings>& before,
                   const std::vector<store::FilterSettings>& next);
// An operator's command that names retention limits and nothing else.
bool IsOnlyRetention(const v1::SetTopicRequest& request);

// By ShardMap::PlaceOf.
using PlaceSet = std::bitset<ShardMap::kPlaces + 1>;
// The places in whose logs the change may delete something without consent.
PlaceSet TightenedPlaces(const store::TopicRules& before, const peer::v1::LookSettings& what,
                         size_t storage_nodes);

}  // namespace belfry::replicas
