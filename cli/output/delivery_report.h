// SPDX-License-Identifier: Apache-2.0
//
// Formats subscriptions, and whether a message would reach a client, as text and as JSON.
//
// Threads: pure functions.
#pragma once

#include <string>
#include <vector>

#include "belfry/v1/admin.pb.h"
#include "cli/options/options.h"
#include "cli/terminal/style.h"
#include "cli/terminal/table.h"

namespace belfry::cli {

std::vector<Table::Column> SubscriptionColumns();
void AddTo(Table& table, const v1::SubscriptionStatus& subscription);
std::string SubscriptionJson(const v1::SubscriptionStatus& subscription);
// Returns the filter, followed by any special properties of the subscription.
std::string FilterText(const v1::SubscriptionStatus& subscription);

// These describe the client that holds a member or a lease.
std::string HolderText(const v1::SubscriptionStatus& holder);
std::string HolderJson(const v1::SubscriptionStatus& holder);

std::string DeliveryText(const WhyCommand& command, const v1::DeliveryVerdict& verdict,
                         const Style& style);
std::string DeliveryJson(const WhyCommand& command, const v1::DeliveryVerdict& verdict,
                         const v1::DeliveryExplanation& explanation);

std::string MissingNodeJson(const v1::MissingNode& node);

}  // namespace belfry::cli
