// SPDX-License-Identifier: Apache-2.0
//
// Combines what all nodes know about a client and a topic. It selects the relevant sessions, and
// adjusts their verdicts for consumer groups and missing links.
//
// Threads: Thread-safe, a pure function.
#pragma once

#include "belfry/v1/admin.pb.h"
#include "broker/frontend/admin/other_nodes.h"
#include "broker/frontend/admin/permission.h"

namespace belfry::frontend::admin {

// `nodes` has the answers to a LookDelivery. The caller fills in the result's missing_nodes.
v1::DeliveryExplanation Explain(const v1::ExplainDeliveryRequest& request,
                                const OtherAnswers& nodes, Permission& permission);

}  // namespace belfry::frontend::admin
