// SPDX-License-Identifier: Apache-2.0
//
// How a missing permission is reported. The text is the same whether or not there is such a topic.
//
// Threads: as the guard.
#pragma once

#include <string>
#include <string_view>

#include "broker/rights/guard.h"
#include "common/status.h"

namespace belfry::rights {

// "chat may not publish orders.eu"
std::string DeniedText(std::string_view user, Right right, std::string_view topic);

// Code: PERMISSION_DENIED.
[[nodiscard]] Status Ask(Guard& guard, Right right, FilterView what);
[[nodiscard]] Status AskAny(Guard& guard, Right right);

}  // namespace belfry::rights
