// SPDX-License-Identifier: Apache-2.0
//
// Formats the messages of a stream of server-sent events, and selects those that the client gets.
//
// Threads: Confined to the stream's reactor. Ownership: owned by its EventStream.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "broker/api/encoded_records.h"
#include "broker/core/message/position.h"
#include "broker/core/replay/replay_start.h"
#include "broker/core/session/session_sink.h"
#include "broker/frontend/web/http.h"
#include "common/wire/message_view.h"

namespace belfry::frontend::web {

class EventFormat {
 public:
  // Formats of one kind give a message the same lines.
  enum class Kind : uint8_t { kText, kJson, kMercure };

  virtual ~EventFormat() = default;

  virtual Kind kind() const = 0;
  // Adds headers to the response, once. `is_seamless` is true if the stream resumes without a gap.
  virtual void AddHeaders(bool /*is_seamless*/, Response& /*response*/) {}
  // Called when a subscription starts or is refused, and when it loses its permission.
  virtual void OnResult(const core::SubscribeResult& /*result*/) {}
  // Returns false if the client does not want the message, or gets it through another subscription.
  virtual bool Takes(uint32_t /*lane*/, const wire::MessageView& /*message*/,
                     const core::Position& /*position*/) {
    return true;
  }
  // Returns the id that the publisher gave the message, if any. A live stream uses it as event id.
  virtual std::string_view NameOf(const wire::MessageView& /*message*/) const { return {}; }
  // Appends the lines of the message's event, except for the id.
  virtual Unescaped Append(const wire::MessageView& message, const core::Position& position,
                           std::string& out) const = 0;
};

// The lines of large messages, which all streams of a reactor share.
class SharedEventLines {
 public:
  explicit SharedEventLines(reactor::Reactor& reactor)
      : by_kind_{Cache(reactor), Cache(reactor), Cache(reactor)} {}

  struct Lines {
    Ref<const rpc::SharedBytes> bytes;
    Unescaped unescaped;
  };
  // `message` is the content of `record`.
  const Lines& Of(const EventFormat& format, const core::Record& record,
                  const wire::MessageView& message);

 private:
  using Cache = api::EncodedRecords<Lines>;

  std::array<Cache, 3> by_kind_;
};

// Appends one "data:" line for each line of `text`.
void AppendData(std::string_view text, std::string& out);
// Like AppendData, but a payload that is not UTF-8 becomes an event of the type "base64".
Unescaped AppendPayload(std::string_view payload, std::string& out);

}  // namespace belfry::frontend::web
