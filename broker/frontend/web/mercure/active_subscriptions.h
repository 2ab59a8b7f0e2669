// SPDX-License-Identifier: Apache-2.0
//
// Who subscribes to a topic: the members of Laravel's presence channels. Each stream whose token
// has a payload for a topic is a member of that topic's subscriptions (mercure_subscriptions.h).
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

// False: the settings give these topics no keys, so subscriptions are not recorded.
bool AreRecorded(const Filter& subscriptions, Asker& asker);
// What a stream with these filters joins.
std::vector<api::Members::Member> MembersOf(const std::vector<Filter>& filters, Asker& asker);
// The event for a join or a leave, without its id.
void AppendSubscriptionEvent(const wire::MessageView& message, std::string& out);

// GET /.well-known/mercure/subscriptions/exact/TOPIC[/SUBSCRIBER]. Null: it was answered at once.
std::unique_ptr<Exchange> ListSubscriptions(Asker& asker, const Request& request);

}  // namespace belfry::frontend::web::mercure
