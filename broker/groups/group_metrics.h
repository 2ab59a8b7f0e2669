// SPDX-License-Identifier: Apache-2.0
//
// The belfry_group_* metrics, labelled by `group`. The node that runs a group exports them. Its
// previous node still exports its dead letters and gaps for a while (see LossCounters).
//
// Threads: as MetricsPage. Ownership: the host outlives the page.
#pragma once

#include "broker/groups/group_host.h"
#include "broker/observability/metrics.h"

namespace belfry::groups {

void AddGroupMetrics(observability::MetricsPage& page, const GroupHost& host);

}  // namespace belfry::groups
