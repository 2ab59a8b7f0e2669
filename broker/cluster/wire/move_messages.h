// SPDX-License-Identifier: Apache-2.0
//
// Converts between the core's values for a session that moves, and those of belfry.peer.v1.
//
// Threads: Thread-safe, pure functions.
#pragma once

#include <optional>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/core/session/session_image.h"

namespace belfry::cluster {

peer::v1::SessionImage ToProto(const core::SessionImage& image);
peer::v1::EndedMove ToProto(const core::EndedMove& move);
// None: a filter or policy is not valid.
std::optional<core::SessionImage> FromProto(const peer::v1::SessionImage& image);
core::EndedMove FromProto(const peer::v1::EndedMove& move);

}  // namespace belfry::cluster
