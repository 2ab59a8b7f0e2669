// SPDX-License-Identifier: Apache-2.0
//
// Reports a missing permission. The text does not reveal whether the topic exists.
//
// Threads: as the guard.
#pragma once

#include <string>
#include <string_view>

#include "broker/rights/guard.h"
#include "common/status.h"

namespace belfry::rights {

// Returns a text such as "chat may not publish orders.eu".
std::string DeniedText(std::string_view user, Right right, std::string_view topic);

// These functions return PERMISSION_DENIED if the guard refuses.
[[nodiscard]] Status Ask(Guard& guard, Right right, FilterView what);
[[nodiscard]] Status AskAny(Guard& guard, Right right);

}  // namespace belfry::rights
