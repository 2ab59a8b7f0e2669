// SPDX-License-Identifier: Apache-2.0
//
// Whether a message of a topic would reach one session, as far as its own node can tell, and what
// an operator is to do if not.
//
// Threads: called on the session's reactor.
#pragma once

#include <string_view>

#include "belfry/peer/v1/peer.pb.h"
#include "belfry/v1/admin.pb.h"
#include "broker/core/broker.h"

namespace belfry::frontend::admin {

// The values of DeliveryVerdict.reason.
namespace reason {
inline constexpr char kNotConnected[] = "not_connected";
inline constexpr char kPermission[] = "permission";
inline constexpr char kRefused[] = "refused";
inline constexpr char kNoSubscription[] = "no_subscription";
inline constexpr char kDropping[] = "dropping";
inline constexpr char kCutOff[] = "cut_off";
inline constexpr char kUnknown[] = "unknown";
}  // namespace reason

// Without the session's node.
v1::DeliveryVerdict VerdictOf(const core::Broker& broker, const core::Session& session,
                              const peer::v1::LookDelivery& question);
v1::DeliveryVerdict VerdictOf(const core::Departure& departure, Instant now);

}  // namespace belfry::frontend::admin
