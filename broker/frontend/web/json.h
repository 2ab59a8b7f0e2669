// SPDX-License-Identifier: Apache-2.0
//
// Messages and gaps as JSON, and JSON as text.
//
// Threads: pure functions.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "broker/core/message/gap.h"
#include "broker/core/message/position.h"
#include "broker/frontend/web/http.h"
#include "common/wire/message_view.h"

namespace belfry::frontend::web {

// Appends the message in one line, with `fields` beside its own. A payload that is not UTF-8 stands
// under "base64".
Unescaped AppendJson(const wire::MessageView& message, const core::Position& position,
                     std::string& out, nlohmann::json fields = {});
// {"cause": "overflow", "count": 12, "topics": [{"topic": "news.a", "count": 12}]}
nlohmann::json JsonOf(const core::Gap& gap);

// In one line. Bytes that are not UTF-8 are replaced.
std::string ToText(const nlohmann::json& json);

}  // namespace belfry::frontend::web
