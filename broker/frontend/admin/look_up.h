// SPDX-License-Identifier: Apache-2.0
//
// Looks up a topic by name or a session by id, on this node or in the whole cluster.
//
// Threads: the functions with `then` are called on the reactor `home` and answer there (see
// ask_broker.h). The Await functions block, and must not run on a reactor. Errors: INVALID_ARGUMENT
// for a malformed topic or id, NOT_FOUND for an unknown session, DEADLINE_EXCEEDED if a reactor
// hangs.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

#include "belfry/v1/admin.pb.h"
#include "broker/core/node/destination.h"
#include "broker/frontend/admin/node_sources.h"
#include "common/status.h"

namespace belfry::frontend::admin {

enum class Whose : uint8_t { kNode, kCluster };

// Succeeds even for a topic that is not in use.
void LookUpTopic(const NodeSources& sources, core::DestinationId home, Whose whose,
                 const std::string& topic,
                 std::function<void(const StatusOr<v1::TopicStatus>&)> then);
void LookUpSession(const NodeSources& sources, core::DestinationId home, Whose whose,
                   const std::string& id,
                   std::function<void(const StatusOr<v1::SessionStatus>&)> then);

Status NoSession(std::string_view id);

// The Await functions search the whole cluster. Other nodes get one second of this timeout.
inline constexpr Duration kLookUpPatience = std::chrono::seconds(2);
StatusOr<v1::TopicStatus> AwaitTopic(const NodeSources& sources, const std::string& topic,
                                     Duration patience = kLookUpPatience);
StatusOr<v1::SessionStatus> AwaitSession(const NodeSources& sources, const std::string& id,
                                         Duration patience = kLookUpPatience);

}  // namespace belfry::frontend::admin
