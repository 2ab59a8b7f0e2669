// SPDX-License-Identifier: Apache-2.0
//
// Logs a line for each message that belongs to a traced request, if log.traces is on. Such a
// message has the W3C Trace Context header `traceparent` with the flag "sampled":
//
//     00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01
//        trace                            span             flags
//
// Subscribers receive the header like any other, and can continue the trace. Source:
// https://www.w3.org/TR/trace-context/#traceparent-header
//
// Threads: Thread-safe.
#pragma once

#include <string_view>

#include "broker/api/context.h"
#include "broker/core/publishing/publish.h"
#include "common/wire/message_view.h"

namespace belfry::api {

void LogTrace(const Context& context, const wire::PublishView& publish, std::string_view client,
              const core::PublishOutcome& outcome);

}  // namespace belfry::api
