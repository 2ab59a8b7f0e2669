// SPDX-License-Identifier: Apache-2.0
//
// A line in the log for each message that belongs to a traced request, where log.traces asks for
// it. Such a message has the header `traceparent` of W3C Trace Context, with the flag "sampled":
//
//     00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01
//        trace                            span             flags
//
// Subscribers get the header as every other, and go on with the trace. Source:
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
