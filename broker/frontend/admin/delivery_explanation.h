// SPDX-License-Identifier: Apache-2.0
//
// Puts together what all nodes know of a client and a topic: which of its sessions count, and what
// consumer groups and missing links change about their verdicts.
//
// Threads: Thread-safe, a pure function.
#pragma once

#include "belfry/v1/admin.pb.h"
#include "broker/frontend/admin/other_nodes.h"
#include "broker/frontend/admin/permission.h"

namespace belfry::frontend::admin {

// `nodes`: the answers to a LookDelivery. The result lacks missing_nodes.
v1::DeliveryExplanation Explain(const v1::ExplainDeliveryRequest& request,
                                const OtherAnswers& nodes, Permission& permission);

}  // namespace belfry::frontend::admin
