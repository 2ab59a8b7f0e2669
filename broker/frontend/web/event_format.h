// SPDX-License-Identifier: Apache-2.0
//
// What a message looks like in a stream of server-sent events, and which ones the client gets.
//
// Threads: Confined to the stream's reactor. Ownership: by its EventStream.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "broker/core/message/position.h"
#include "broker/core/replay/replay_start.h"
#include "broker/core/session/session_sink.h"
#include "broker/frontend/web/http.h"
#include "common/wire/message_view.h"

namespace belfry::frontend::web {

class EventFormat {
 public:
  virtual ~EventFormat() = default;

  // `is_seamless`: the stream continues without a gap.
  virtual void AddHeaders(bool /*is_seamless*/, Response& /*response*/) const {}
  // A subscription has begun, or has lost its right.
  virtual void OnResult(const core::SubscribeResult& /*result*/) {}
  // False: the client does not want the message, or has it by another subscription.
  virtual bool Takes(uint32_t /*lane*/, const wire::MessageView& /*message*/,
                     const core::Position& /*position*/) {
    return true;
  }
  // What its publisher calls it; the id of its event in a stream that has no position.
  virtual std::string_view NameOf(const wire::MessageView& /*message*/) const { return {}; }
  // The lines of its event, but for the id.
  virtual void Append(const wire::MessageView& message, const core::Position& position,
                      std::string& out) const = 0;
};

// A line for each of the text's, as the format of events asks.
void AppendData(std::string_view text, std::string& out);
// The same; of a payload that is no text an event "base64".
void AppendPayload(std::string_view payload, std::string& out);

}  // namespace belfry::frontend::web
