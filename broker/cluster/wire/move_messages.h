// SPDX-License-Identifier: Apache-2.0
//
// Converts the core's session move types to and from belfry.peer.v1 messages.
//
// Threads: Thread-safe, pure functions.
#pragma once

#include <optional>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/core/session/session_image.h"

namespace belfry::cluster {

peer::v1::SessionImage ToProto(const core::SessionImage& image);
peer::v1::EndedMove ToProto(const core::EndedMove& move);
// Returns nullopt if a filter or an overflow policy is invalid.
std::optional<core::SessionImage> FromProto(const peer::v1::SessionImage& image);
core::EndedMove FromProto(const peer::v1::EndedMove& move);

}  // namespace belfry::cluster
