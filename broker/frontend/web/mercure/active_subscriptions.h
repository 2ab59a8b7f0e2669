// SPDX-License-Identifier: Apache-2.0
//
// Records the subscribers of a topic, which are the members of Laravel's presence channels. A
// stream whose token has a payload for a topic joins that topic's subscriptions
// (mercure_subscriptions.h).
//
// Threads: Confined to the client's reactor.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "broker/api/members.h"
#include "broker/frontend/web/exchange.h"
#include "common/topic/filter.h"
#include "common/wire/message_view.h"

namespace belfry::frontend::web::mercure {

// Returns false if the topics are not key-value stores, and so cannot record subscriptions.
bool AreRecorded(const Filter& subscriptions, Requester& requester);
// Returns the members as which a stream with these filters joins.
std::vector<api::Members::Member> MembersOf(const std::vector<Filter>& filters,
                                            Requester& requester);
// Appends the event for a join or a leave, without its id.
void AppendSubscriptionEvent(const wire::MessageView& message, std::string& out);

// GET /.well-known/mercure/subscriptions/exact/TOPIC[/SUBSCRIBER]. Returns null if the request has
// already been answered.
std::unique_ptr<Exchange> ListSubscriptions(Requester& requester, const Request& request);

}  // namespace belfry::frontend::web::mercure
