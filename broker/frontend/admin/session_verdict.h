// SPDX-License-Identifier: Apache-2.0
//
// Decides whether a message on a topic would reach one session, as far as the session's node can
// tell, and what an operator should do if not.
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

// The caller fills in the session's node id.
v1::DeliveryVerdict VerdictOf(const core::Broker& broker, const core::Session& session,
                              const peer::v1::LookDelivery& question);
v1::DeliveryVerdict VerdictOf(const core::Departure& departure, Instant now);

}  // namespace belfry::frontend::admin
