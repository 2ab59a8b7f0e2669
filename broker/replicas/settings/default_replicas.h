// SPDX-License-Identifier: Apache-2.0
//
// Applies `belfry cluster replicas` to runtime settings. A setting of persistent, synchronous
// topics follows the default unless a user has named its replication factor, or it inherits the
// factor from another rule. Settings change in place, so each keeps its precedence.
//
// Threads: pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/store/settings/topic_change.h"
#include "broker/store/settings/topic_rules.h"

namespace belfry::replicas {

// Returns the runtime settings of `rules` under the default factor `replicas`. `tables` are the
// [[topics]] under that default.
store::TopicRules::RunTime WithDefaultReplicas(const store::TopicRules& rules,
                                               const std::vector<store::FilterSettings>& tables,
                                               uint64_t replicas);

// Whether the change makes async topics sync, and nobody has chosen their single replica.
bool EndsAsync(const store::TopicRules& rules, const store::TopicChange& change);

// Says what to do about the sync topics that have a single replica only because that is the
// default. `tables` are the [[topics]] under a default of 3. Empty if there are no such topics.
std::string DescribeSingleReplicas(const store::TopicRules& rules,
                                   const std::vector<store::FilterSettings>& tables,
                                   size_t storage_nodes);

// Names the runtime settings whose factor differs from the default, although no user is known to
// have asked for that. With `only_fewer`, larger factors do not count. Empty if there are none.
std::string DescribePinnedReplicas(const store::TopicRules& rules, uint64_t replicas,
                                   bool only_fewer);

}  // namespace belfry::replicas
