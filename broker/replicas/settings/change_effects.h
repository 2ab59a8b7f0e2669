// SPDX-License-Identifier: Apache-2.0
//
// Works out what a change of the shared settings does to logs. The effects decide which nodes must
// answer before the change is made.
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
#include "broker/store/settings/topic_change.h"

namespace belfry::replicas {

StatusOr<store::TopicChange> ChangeIn(const peer::v1::LookSettings& what);
inline FilterView TopicsOf(const v1::SetTopicRequest& request) {
  return request.wildcard() ? RuleFilter::Of(request.topic()).widest()
                            : FilterView{FilterKind::kLiteral, request.topic()};
}
// Returns `rules` with the change applied.
StatusOr<store::TopicRules> Changed(const store::TopicRules& rules,
                                    const peer::v1::LookSettings& what);

// See store::OverriddenRules.
std::string OverriddenRules(const store::TopicRules& before, const peer::v1::LookSettings& what);
// Whether the change moves logs to or from shards, or needs shards that may not exist yet.
bool MovesLogs(const SettingsExchange& settings, const store::TopicRules& before,
               const peer::v1::LookSettings& what);
// Whether the request can affect replication or placement: it sets `replicas` or `replay`, or is a
// reset.
bool AffectsReplication(const v1::SetTopicRequest& request);
// Whether the change creates or removes logs, so that a node that misses it would lose messages.
bool ChangesReplay(const store::TopicRules& before, const peer::v1::LookSettings& what);
bool ChangesReplay(const std::vector<store::FilterSettings>& before,
                   const std::vector<store::FilterSettings>& next);
// Whether the request is an operator's command that sets only retention limits.
bool IsOnlyRetention(const v1::SetTopicRequest& request);

// Indexed by ShardMap::PlaceOf.
using PlaceSet = std::bitset<ShardMap::kPlaces + 1>;
// Returns the places (shards and homes) in whose logs the change may delete data without consent.
PlaceSet TightenedPlaces(const store::TopicRules& before, const peer::v1::LookSettings& what,
                         size_t storage_nodes);

}  // namespace belfry::replicas
