// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/publishing.h"

#include <fmt/format.h>

#include <utility>

#include "common/wire/header_block.h"

namespace belfry::frontend::web {

StatusOr<Query> ReadForm(std::string_view body, api::Admission& admission) {
  // Its values are decoded, and then copied into the message.
  if (Status status = admission.Add(2 * body.size()); !status.ok()) return status;
  return Query::Parse(body);
}

bool Publishing::Take(std::vector<v1::Publish> messages,
                      const std::function<void(v1::Publish&)>& complete, const RequestKey& key) {
  size_t number = 0;
  for (v1::Publish& each : messages) {
    v1::Publish message = std::move(each);
    if (complete) complete(message);
    ++number;
    const bool takes_key = !key.text.empty() && message.idempotency_key().empty();
    if (takes_key) {
      // One byte over the limit is enough for a refusal.
      const std::string_view text = key.text.substr(0, core::kIdempotencyKeyBytesMax + 1);
      message.set_idempotency_key(key.is_numbered ? fmt::format("{}:{}", text, number)
                                                  : std::string(text));
    }
    wire::HeaderBlock headers;
    for (const v1::Header& header : message.headers()) headers.Add(header.key(), header.value());
    batch_.Add({.topic = message.topic(),
                .payload = message.payload(),
                .key = message.key(),
                .headers = headers.view(),
                .ack = static_cast<uint32_t>(message.ack()),
                .idempotency_optional = takes_key && key.is_optional,
                .idempotency_key = message.idempotency_key()});
  }
  return Send();
}

bool Publishing::Take(const wire::PublishView& message) {
  batch_.Add(message);
  return Send();
}

bool Publishing::Send() {
  const bool answered = !batch_.busy();
  batch_.Send([this](auto outcomes) { Answer(outcomes); });
  return answered;
}

}  // namespace belfry::frontend::web
