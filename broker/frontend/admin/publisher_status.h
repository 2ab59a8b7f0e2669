// SPDX-License-Identifier: Apache-2.0
//
// Publishers as operators see them: the busiest, those of one topic, and those that were refused.
//
// Threads: the functions that take a broker are called on its reactor; the others are pure.
#pragma once

#include <optional>

#include "belfry/peer/v1/peer.pb.h"
#include "belfry/v1/admin.pb.h"
#include "broker/core/broker.h"

namespace belfry::frontend::admin {

using Publishers = google::protobuf::RepeatedPtrField<v1::PublisherStatus>;

// Returns nullopt if the session has not published.
std::optional<v1::PublishStats> PublishesOf(const core::Session& session, Instant now);

// Adds the reactor's publishers to `list`. With a topic, it starts or extends the count of that
// topic's publishers.
void AddPublishers(core::Broker& broker, const peer::v1::LookPublishers& question,
                   v1::ListPublishersResponse& list);
// Adds the list of another reactor or node, and keeps the order and the limit of a response.
void MergePublishers(const v1::ListPublishersResponse& part, v1::ListPublishersResponse& list);

// Adds those of the client's publishers that were refused lately.
void AddRefusedPublishers(const core::Broker& broker, const peer::v1::LookDelivery& question,
                          Publishers& refused);
// Sorts and limits the list as DeliveryExplanation.refused_publishers requires.
void KeepLatestRefused(Publishers& refused);

}  // namespace belfry::frontend::admin
